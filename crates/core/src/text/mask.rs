//! Hides what is secret in a task's spec wherever the task repeats it.

use super::passwords::{MASK, replace_passwords};
use super::sanitize::clean;

/// The least length of a value that is hidden; shorter ones match by chance.
const HIDDEN: usize = 4;

pub(crate) struct Mask<'a> {
    variables: Vec<(&'a str, &'a str)>,
    /// Each text with what is shown instead.
    hidden: Vec<(String, String)>,
}

impl<'a> Mask<'a> {
    /// Hides the values of the variables (`NAME=value`), and the passwords in them and in the task's command.
    pub(crate) fn new(variables: &'a [String], command: &[String]) -> Self {
        let variables: Vec<(&str, &str)> = variables.iter().filter_map(|entry| entry.split_once('=')).collect();
        let mut mask = Self { variables: variables.clone(), hidden: Vec::new() };
        mask.take_passwords(command);
        for (name, value) in variables {
            // In a text, a value such as a URL may have lost its password by now.
            let mut forms = mask.take_passwords(&[value.to_owned()]);
            forms.push(value.to_owned());
            forms.extend(value.lines().map(clean));
            mask.hidden.extend(forms.into_iter().map(|form| (form, format!("${name}"))));
        }
        mask
    }

    /// Returns words without their passwords, which are hidden in other texts from now on.
    pub(crate) fn take_passwords(&mut self, words: &[String]) -> Vec<String> {
        replace_passwords(words, &mut |password| {
            let variable = self.variables.iter().find(|(_, value)| *value == password);
            let shown = variable.map_or_else(|| MASK.to_owned(), |(name, _)| format!("${name}"));
            // A header's scheme is not always echoed with its token.
            let token = password.rsplit(' ').next().unwrap_or(password);
            self.hidden.extend([password, token].map(|text| (text.to_owned(), shown.clone())));
            shown
        })
    }

    /// Returns a text as one clean line, without what is hidden.
    pub(crate) fn apply(&self, text: &str) -> String {
        let mut hidden: Vec<_> = self.hidden.iter().filter(|(value, _)| value.len() >= HIDDEN).collect();
        hidden.sort_by_key(|(value, _)| std::cmp::Reverse(value.len()));
        let text = hidden.into_iter().fold(text.to_owned(), |text, (value, shown)| text.replace(value, shown));
        clean(&text.split_whitespace().collect::<Vec<_>>().join(" "))
    }
}
