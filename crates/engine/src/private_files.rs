//! Files and folders that only their owner may access, and safe file names for untrusted text.

use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;
use std::time::{Duration, Instant};

use pinnace_core::text::hash::hex;
use pinnace_core::text::size::size;
use rustix::fs::OFlags;
use rustix::io::Errno;
use sha2::{Digest as _, Sha256};

/// The timeout for acquiring a file lock that another process holds.
pub(super) const LOCK: Duration = Duration::from_secs(5);

/// Takes a shared or an exclusive lock on a file. Returns false if another process still holds the lock after [`LOCK`].
pub(super) fn lock(file: &File, shared: bool) -> io::Result<bool> {
    let since = Instant::now();
    loop {
        match if shared { file.try_lock_shared() } else { file.try_lock() } {
            Ok(()) => return Ok(true),
            Err(TryLockError::WouldBlock) if since.elapsed() < LOCK => std::thread::sleep(Duration::from_millis(5)),
            Err(TryLockError::WouldBlock) => return Ok(false),
            Err(TryLockError::Error(cause)) => return Err(cause),
        }
    }
}

/// Creates a folder and its parents with mode 0700. An existing folder with wider permissions is reset to 0700. Fails
/// if the path is a symbolic link that belongs to another user.
pub fn private_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    let link = fs::symlink_metadata(path)?;
    if link.is_symlink() && link.uid() != rustix::process::geteuid().as_raw() {
        return Err(io::Error::other("it is a symbolic link that belongs to another user"));
    }
    if fs::metadata(path)?.mode() & 0o077 != 0 {
        fs::set_permissions(path, fs::Permissions::from_mode(0o700))?;
    }
    Ok(())
}

/// Checks that a private folder is writable and has room for another 64 kB, by writing a temporary file.
///
/// # Errors
///
/// Returns the system's error if the write fails.
pub fn check_room(folder: &Path) -> io::Result<()> {
    private_folder(folder)?;
    tempfile::tempfile_in(folder)?.write_all(&vec![1; 1 << 16])
}

/// Opens a file for reading and appending, and creates it with mode 0600 if needed. Wider permissions are reset
/// to 0600. Refuses symbolic links and pipes.
pub fn private_file(path: &Path) -> io::Result<File> {
    let file = open_regular_file(OpenOptions::new().read(true).append(true).create(true).mode(0o600), path)?;
    if file.metadata()?.mode() & 0o077 != 0 {
        file.set_permissions(fs::Permissions::from_mode(0o600))?;
    }
    Ok(file)
}

/// Creates a file with mode 0600. Fails if the file already exists.
pub fn new_private_file(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)
}

/// Opens a regular file. Refuses a symbolic link, and a pipe, which could block forever.
pub(super) fn open_regular_file(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK;
    let flags = i32::try_from(flags.bits()).map_err(io::Error::other)?;
    let file = options.custom_flags(flags).open(path).map_err(|error| match Errno::from_io_error(&error) {
        Some(Errno::LOOP) => io::Error::other("it is a symbolic link"),
        _ => error,
    })?;
    if file.metadata()?.is_file() { Ok(file) } else { Err(io::Error::other("it is not a file")) }
}

/// Reads a UTF-8 file of at most `most` bytes that pinnace itself wrote. Refuses a symbolic link, and a pipe, which
/// could block forever.
pub fn read_own_text(path: &Path, most: u64) -> io::Result<String> {
    let text = read_bytes(open_regular_file(OpenOptions::new().read(true), path)?, most)?;
    String::from_utf8(text).map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "it is not UTF-8 text"))
}

/// Reads a file to its end. Fails without reading if the file is larger than `most` bytes.
pub(super) fn read_bytes(file: File, most: u64) -> io::Result<Vec<u8>> {
    let too_long = || io::Error::other(format!("it is larger than {}", size(most)));
    if file.metadata()?.len() > most {
        return Err(too_long());
    }
    let mut bytes = Vec::new();
    // Limit the read as well, because devices and pipes report no length.
    file.take(most + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > most { Err(too_long()) } else { Ok(bytes) }
}

/// Replaces a file atomically, so that it has either the old text or the complete new text. The new file has mode 0600.
pub fn replace(path: &Path, text: &str) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // A `NamedTempFile` is created with mode 0600.
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(text.as_bytes())?;
    file.as_file().sync_data()?;
    file.persist(path).map_err(|error| error.error)?;
    Ok(())
}

/// Returns a file name for an id. An id of at most 64 letters, digits, `-` and `_` is used as it is, and any other id
/// is hashed.
///
/// Ids come from a Docker Engine, and must not be able to name a path outside the folder.
pub fn safe_name(id: &str) -> String {
    if !id.is_empty() && id.len() <= 64 && id.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_') {
        id.to_owned()
    } else {
        format!("x-{}", &hex(&Sha256::digest(id.as_bytes()))[..20])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn what_exists_becomes_private() {
        let home = tempfile::tempdir().unwrap();
        let (folder, file) = (home.path().join("a/b"), home.path().join("a/b/log"));
        private_folder(&folder).unwrap();
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o755)).unwrap();
        fs::write(&file, "x").unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o666)).unwrap();
        private_folder(&folder).unwrap();
        private_file(&file).unwrap();
        assert_eq!((mode(&folder), mode(&file)), (0o700, 0o600));
    }

    #[test]
    fn a_file_is_neither_a_link_nor_a_pipe() {
        let home = tempfile::tempdir().unwrap();
        let [target, link, pipe] = ["target", "link", "pipe"].map(|name| home.path().join(name));
        std::os::unix::fs::symlink(&target, &link).unwrap();
        assert_eq!(private_file(&link).unwrap_err().to_string(), "it is a symbolic link");
        assert!(!target.exists());
        rustix::fs::mknodat(rustix::fs::CWD, &pipe, rustix::fs::FileType::Fifo, 0o600.into(), 0).unwrap();
        assert_eq!(private_file(&pipe).unwrap_err().to_string(), "it is not a file");
    }

    #[test]
    fn a_text_has_a_limit() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("text");
        fs::write(&path, "12345678").unwrap();
        assert_eq!(read_own_text(&path, 8).unwrap(), "12345678");
        assert_eq!(read_own_text(&path, 7).unwrap_err().to_string(), "it is larger than 7 B");
    }

    #[test]
    fn names_stay_in_their_folder() {
        assert_eq!(safe_name("qk3v0example"), "qk3v0example");
        for id in ["", "..", "a/b", "/etc/passwd", "a\0b", &"a".repeat(65)] {
            let name = safe_name(id);
            assert!(name.starts_with("x-") && name.len() == 22, "{id:?} {name}");
        }
    }
}
