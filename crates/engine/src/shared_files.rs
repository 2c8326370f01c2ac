//! Rewrites the operator's own files, such as stack files, without changing who has access to them.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _, fchown};
use std::path::Path;

use rustix::io::Errno;

/// Replaces the content of a file, and keeps its owner, group, mode, ACL and links. The write is atomic if a new file
/// can be given all of these. Otherwise the file is overwritten in place.
pub fn rewrite(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let path = path.canonicalize()?;
    // Opening the file checks for write permission, which a rename within the folder would bypass.
    let file = OpenOptions::new().write(true).open(&path)?;
    let old = file.metadata()?;
    let mut new = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(Path::new("/")))?;
    new.write_all(bytes)?;
    // A new file inherits the default ACL of its folder.
    if old.nlink() > 1
        || has_attributes(&file)
        || has_attributes(new.as_file())
        || fchown(new.as_file(), Some(old.uid()), Some(old.gid())).is_err()
    {
        // The temporary file has shown that the disk has room. Free that room, and overwrite in place.
        drop(new);
        file.write_all_at(bytes, 0)?;
        file.set_len(bytes.len() as u64)?;
        return file.sync_data();
    }
    new.as_file().set_permissions(old.permissions())?;
    new.as_file().sync_data()?;
    new.persist(path).map_err(|error| error.error)?;
    Ok(())
}

/// True if a file may have extended attributes, which is how ACLs are stored.
fn has_attributes(file: &File) -> bool {
    !matches!(rustix::fs::flistxattr(file, &mut [0_u8; 1]), Ok(0) | Err(Errno::NOTSUP))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn attributes_and_links_stay() {
        let folder = tempfile::tempdir().unwrap();
        let [marked, linked, link] = ["marked", "linked", "link"].map(|name| folder.path().join(name));
        for path in [&marked, &linked] {
            fs::write(path, "the old text").unwrap();
        }
        fs::hard_link(&linked, &link).unwrap();
        // Not every file system has attributes.
        let is_set = rustix::fs::setxattr(&marked, "user.team", b"x", rustix::fs::XattrFlags::empty()).is_ok();
        for (written, read) in [(&marked, &marked), (&linked, &link)] {
            rewrite(written, b"new").unwrap();
            assert_eq!(fs::read(read).unwrap(), b"new");
        }
        assert_eq!(rustix::fs::getxattr(&marked, "user.team", &mut [0_u8; 1]).is_ok(), is_set);
    }
}
