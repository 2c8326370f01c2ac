//! Writes files for the operator from the console: saved plans, saved logs and copied text.

use std::path::PathBuf;

use pinnace_core::finding::Severity;
use pinnace_core::text::command::Command;
use pinnace_core::text::name_list::plural;
use pinnace_engine::private_files::{private_folder, replace, safe_name};
use pinnace_tui::msg::Msg;

use super::effects::EffectRunner;
use super::messages::notice;

impl EffectRunner {
    /// Saves copied text to a file as well, because a terminal may silently ignore the clipboard request.
    pub(super) fn keep_copy(&self, text: String) {
        let (state, inbox) = (self.state.clone(), self.inbox.clone());
        self.handle.spawn_blocking(move || {
            let Some(state) = state else { return };
            let path = state.join("copied.txt");
            inbox.send(match private_folder(&state).and_then(|()| replace(&path, &text)) {
                Ok(()) => Msg::CopyKept(path.display().to_string()),
                Err(error) => {
                    notice(Severity::Warning, format!("copied, but not saved to a file: {error}"), String::new())
                }
            });
        });
    }

    pub(super) fn save_plan(&self, name: &str, text: String) {
        let (state, name, inbox) = (self.state.clone(), safe_name(name), self.inbox.clone());
        self.handle.spawn_blocking(move || {
            inbox.send(match save(state, "plans", &format!("{name}.json"), &text) {
                Ok(path) => {
                    let hint = format!("apply it with {}", Command::ApplyFile(path.clone()));
                    notice(Severity::Info, format!("plan saved to {}", path.display()), hint)
                }
                Err(error) => notice(Severity::Warning, format!("cannot save the plan: {error}"), String::new()),
            });
        });
    }

    pub(super) fn save_log(&self, name: &str, text: String) {
        let (state, name, inbox) = (self.state.clone(), safe_name(name), self.inbox.clone());
        self.handle.spawn_blocking(move || {
            inbox.send(match save(state, "logs", &format!("{name}.log"), &text) {
                Ok(path) => {
                    let count = text.lines().count();
                    let text = format!("{count} {} saved to {}", plural(count, "line"), path.display());
                    notice(Severity::Info, text, String::new())
                }
                Err(error) => notice(Severity::Warning, format!("cannot save the lines: {error}"), String::new()),
            });
        });
    }
}

/// Writes a file to a subfolder of the state folder, and returns the file's path.
fn save(state: Option<PathBuf>, folder: &str, name: &str, text: &str) -> std::io::Result<PathBuf> {
    let folder = state.ok_or_else(|| std::io::Error::other("no state folder is available"))?.join(folder);
    let path = folder.join(name);
    private_folder(&folder).and_then(|()| replace(&path, text)).map(|()| path)
}
