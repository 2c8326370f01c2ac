//! Prints clap's command-line errors in the same `error:` and `hint:` format as all other errors.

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

/// Splits the text of a clap error into the message and the hints.
fn split(text: &str) -> (String, Vec<String>) {
    let mut message = Vec::new();
    let mut hints = Vec::new();
    let mut verb = Vec::new();
    for line in text.trim_start_matches("error: ").lines().map(str::trim).filter(|line| !line.is_empty()) {
        if let Some(hint) = line.strip_prefix("tip: ").or_else(|| line.strip_prefix("hint: ")) {
            // Drop clap's tip about passing a value that starts with a dash: no name starts with a dash.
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
