//! The reader of all files that people give to pinnace.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

pub use pinnace_core::text::saved_text::FileKind;
use pinnace_core::text::saved_text::decode;

/// Returns whether a path on the command line stands for standard input or output.
pub fn is_standard_stream(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Names a file that is read, for a message.
pub fn name_of(path: &Path) -> String {
    if is_standard_stream(path) { "standard input".to_owned() } else { path.display().to_string() }
}

/// Reads a text, however it was saved; `-` is standard input.
///
/// # Errors
/// The system's error; or why it is no text, or that it is beyond the limit of its kind.
pub fn read_text(path: &Path, kind: FileKind) -> io::Result<String> {
    decode(read_file(path, kind)?).map_err(|why| io::Error::new(io::ErrorKind::InvalidData, why))
}

/// Reads the bytes of a file; one beyond the limit of its kind is refused before it is read.
pub fn read_file(path: &Path, kind: FileKind) -> io::Result<Vec<u8>> {
    let (most, too_large) = (kind.limit(), || io::Error::other(kind.too_large()));
    let mut bytes = Vec::new();
    if is_standard_stream(path) {
        io::stdin().lock().take(most + 1).read_to_end(&mut bytes)?;
    } else {
        let file = File::open(path)?;
        if file.metadata()?.len() > most {
            return Err(too_large());
        }
        // Devices and pipes have no length.
        file.take(most + 1).read_to_end(&mut bytes)?;
    }
    if bytes.len() as u64 > most { Err(too_large()) } else { Ok(bytes) }
}
