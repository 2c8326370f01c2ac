//! Reads the mounts of a spec, and where each keeps its files.

use pinnace_core::swarm::{Mount, MountKind};
use serde_json::Value;

use super::{flag, list, text};

/// The filesystem types of `local` volumes whose files are on another machine.
const NETWORK_FILESYSTEMS: [&str; 9] = ["nfs", "cifs", "smb", "ceph", "gluster", "lustre", "fuse", "davfs", "9p"];

pub(super) fn read(spec: &Value) -> Vec<Mount> {
    let read = |mount: &Value| {
        let mut source = text(mount, "/Source");
        let (kind, subpath) = (kind(mount, &source), text(mount, "/VolumeOptions/Subpath"));
        if !subpath.is_empty() {
            source = format!("{source}/{subpath}");
        }
        Mount { source, target: text(mount, "/Target"), kind }
    };
    list(spec, "/TaskTemplate/ContainerSpec/Mounts").iter().map(read).collect()
}

fn kind(mount: &Value, source: &str) -> MountKind {
    let driver = text(mount, "/VolumeOptions/DriverConfig/Name");
    let filesystem = text(mount, "/VolumeOptions/DriverConfig/Options/type");
    match text(mount, "/Type").as_str() {
        _ if flag(mount, "/ReadOnly") => MountKind::ReadOnly,
        "image" | "npipe" => MountKind::ReadOnly,
        kind if kind == "tmpfs" || filesystem == "tmpfs" => MountKind::Tmpfs,
        _ if source.is_empty() => MountKind::Anonymous,
        "cluster" => MountKind::Shared,
        _ if !matches!(driver.as_str(), "" | "local" | "local-persist") => MountKind::Shared,
        _ if NETWORK_FILESYSTEMS.iter().any(|known| filesystem.starts_with(known)) => MountKind::Shared,
        _ => MountKind::Local,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn where_a_mount_keeps_its_files() {
        let volume =
            |driver: Value| json!({"Type": "volume", "Source": "v", "VolumeOptions": {"DriverConfig": driver}});
        for (mount, wanted) in [
            (volume(json!({"Name": "local"})), MountKind::Local),
            (volume(json!({"Options": {"type": "ext4"}})), MountKind::Local),
            (volume(json!({"Options": {"type": "bind"}})), MountKind::Local),
            (json!({"Type": "bind", "Source": "/srv"}), MountKind::Local),
            (volume(json!({"Options": {"type": "nfs4"}})), MountKind::Shared),
            (volume(json!({"Name": "rexray"})), MountKind::Shared),
            (json!({"Type": "cluster", "Source": "pgdata"}), MountKind::Shared),
            (volume(json!({"Options": {"type": "tmpfs"}})), MountKind::Tmpfs),
            (json!({"Type": "volume"}), MountKind::Anonymous),
            (json!({"Type": "bind", "Source": "/etc/x", "ReadOnly": true}), MountKind::ReadOnly),
        ] {
            assert_eq!(
                read(&json!({"TaskTemplate": {"ContainerSpec": {"Mounts": [mount]}}}))[0].kind,
                wanted,
                "{mount}"
            );
        }
    }
}
