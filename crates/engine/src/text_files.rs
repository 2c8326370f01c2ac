//! Reads the files that users give to pinnace, with a size limit for each kind of file.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

pub use pinnace_core::text::saved_text::InputFileKind;
use pinnace_core::text::saved_text::decode;

/// True if the path is `-`, which stands for standard input or output.
pub fn is_standard_stream(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Returns the name of an input file for use in a message. `-` becomes "standard input".
pub fn name_of(path: &Path) -> String {
    if is_standard_stream(path) { "standard input".to_owned() } else { path.display().to_string() }
}

/// Reads a text file, and decodes it from the encoding in which it was saved. `-` reads standard input.
///
/// # Errors
///
/// Fails if the file cannot be read, is not text, or exceeds the size limit for `kind`.
pub fn read_text(path: &Path, kind: InputFileKind) -> io::Result<String> {
    decode(read_file(path, kind)?).map_err(|why| io::Error::new(io::ErrorKind::InvalidData, why))
}

/// Reads a file, or standard input for `-`. Fails without reading if the file exceeds the size limit for `kind`.
pub fn read_file(path: &Path, kind: InputFileKind) -> io::Result<Vec<u8>> {
    let (most, too_large) = (kind.limit(), || io::Error::other(kind.too_large()));
    let mut bytes = Vec::new();
    if is_standard_stream(path) {
        io::stdin().lock().take(most + 1).read_to_end(&mut bytes)?;
    } else {
        let file = File::open(path)?;
        if file.metadata()?.len() > most {
            return Err(too_large());
        }
        // Limit the read as well, because devices and pipes report no length.
        file.take(most + 1).read_to_end(&mut bytes)?;
    }
    if bytes.len() as u64 > most { Err(too_large()) } else { Ok(bytes) }
}
