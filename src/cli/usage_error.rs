//! Gives a mistake in the command line the form of every other error.

use clap::error::ErrorKind;
use pinnace_core::text::passwords::without_logins;

use super::Exit;
use crate::out::Printer;

pub(super) fn report(error: &clap::Error, out: &Printer) -> Exit {
    let text = without_logins(&error.to_string());
    if error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        out.note(text.trim_end());
        return Exit::Usage;
    }
    let (message, hints) = split(&text);
    out.failure(&message, "");
    for hint in &hints {
        out.hint(hint);
    }
    Exit::Usage
}

/// Takes clap's text apart into its message and its advice.
fn split(text: &str) -> (String, Vec<String>) {
    let mut message = Vec::new();
    let mut hints = Vec::new();
    let mut verb = Vec::new();
    for line in text.trim_start_matches("error: ").lines().map(str::trim).filter(|line| !line.is_empty()) {
        if let Some(hint) = line.strip_prefix("tip: ").or_else(|| line.strip_prefix("hint: ")) {
            // No name begins with a dash.
            if !hint.starts_with("to pass '") {
                hints.push(hint.to_owned());
            }
        } else if let Some(usage) = line.strip_prefix("Usage: ") {
            verb = usage.split(' ').take_while(|word| word.starts_with(char::is_lowercase)).collect();
        } else if line.starts_with("For more information") {
            let command = [&verb[..], &["--help"]].concat().join(" ");
            hints.push(format!("`{command}` shows the usage"));
        } else if verb.is_empty() {
            message.push(line);
        }
    }
    (message.join(" "), hints)
}
