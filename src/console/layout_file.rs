//! Saves the console's layout in the state folder, so that the next console can restore it.

use std::io;
use std::path::{Path, PathBuf};

use pinnace_core::finding::Severity;
use pinnace_engine::private_files::{private_folder, read_own_text, replace};
use pinnace_tui::app::remembered::RememberedLayout;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::{JoinHandle, spawn_blocking};

use super::messages::{MsgSender, notice};

const NAME: &str = "console.json";
/// The maximum size of the layout file, in bytes. pinnace never writes a larger one.
const MOST: u64 = 1 << 16;

/// Reads the layout that the previous console saved. Returns `None` if there is no saved layout.
///
/// # Errors
/// If the file cannot be read or parsed. The error is a message for the operator.
pub fn read_layout(folder: &Path) -> Result<Option<RememberedLayout>, String> {
    let path = folder.join(NAME);
    match read_own_text(&path, MOST) {
        Ok(text) => RememberedLayout::read(&text).map(Some),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error.to_string()),
    }
    .map_err(|why| format!("{} is ignored: {why}", path.display()))
}

/// A background task that saves the console's layout. If several saves are pending, only the newest is written.
pub struct LayoutWriter {
    newest: watch::Sender<String>,
    task: JoinHandle<()>,
}

impl LayoutWriter {
    /// Starts the background task, which writes nothing until the first call to `save`.
    pub fn start(handle: &Handle, folder: PathBuf, inbox: MsgSender) -> Self {
        let (newest, mut changes) = watch::channel(String::new());
        let task = handle.spawn(async move {
            // A save that was requested before the sender was dropped is still written.
            while changes.changed().await.is_ok() {
                let (folder, text) = (folder.clone(), changes.borrow_and_update().clone());
                let write = move || private_folder(&folder).and_then(|()| replace(&folder.join(NAME), &text));
                let written = spawn_blocking(write).await;
                if let Ok(Err(error)) = written {
                    let text = format!("cannot save the console's layout: {error}");
                    inbox.send(notice(
                        Severity::Warning,
                        text,
                        "the console will start with the default layout next time".into(),
                    ));
                }
            }
        });
        Self { newest, task }
    }

    /// Queues the layout for writing, and returns immediately.
    pub fn save(&self, text: String) {
        self.newest.send_replace(text);
    }

    /// Waits until the newest layout is written.
    pub async fn finish(self) {
        drop(self.newest);
        let _ = self.task.await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_newest_layout_is_kept_and_a_broken_file_is_named() {
        let home = tempfile::tempdir().unwrap();
        let folder = home.path().join("pinnace");
        assert_eq!(read_layout(&folder), Ok(None));
        let (inbox, _queue) = MsgSender::new();
        let writer = LayoutWriter::start(&Handle::current(), folder.clone(), inbox);
        for text in ["{}", "{\"services_by\": \"tasks\"}"] {
            writer.save(text.to_owned());
        }
        writer.finish().await;
        let kept = read_layout(&folder).unwrap().unwrap();
        assert!(kept.text().contains("\"services_by\": \"tasks\""), "{}", kept.text());
        std::fs::write(folder.join(NAME), "{\"services_by\": \"colour\"}").unwrap();
        let why = read_layout(&folder).unwrap_err();
        assert!(why.contains("console.json is ignored: unknown variant `colour`"), "{why}");
    }
}
