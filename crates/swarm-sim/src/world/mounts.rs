//! Simulates the host paths and local volumes that tasks mount.

use serde_json::Value;

use super::World;
use super::model::{Id, Task};

fn volumes(task: &Task) -> impl Iterator<Item = (&str, &Value)> {
    let mounts = task.spec.container_list("Mounts").iter().filter(|mount| mount["Type"] == "volume");
    mounts.filter_map(|mount| Some((mount["Source"].as_str()?, &mount["VolumeOptions"])))
}

impl World {
    pub(super) fn is_missing(&self, path: &str) -> bool {
        path.starts_with("/nosuch") || self.missing_paths.contains(path)
    }

    /// Creates a task's volumes on its node. A volume that already exists keeps its old options.
    pub(super) fn create_volumes(&mut self, id: &Id) {
        let Some(task) = self.tasks.get(id) else { return };
        let Some(node) = task.node.as_ref().and_then(|node| self.nodes.get_mut(node)) else { return };
        for (name, options) in volumes(task) {
            node.volumes.entry(name.to_owned()).or_insert_with(|| options.clone());
        }
    }

    /// Returns the engine's error if the device of one of a task's volumes is missing.
    pub(super) fn volume_error(&self, task: &Task) -> Option<String> {
        let node = self.nodes.get(task.node.as_ref()?)?;
        volumes(task).find_map(|(name, _)| {
            let options = &node.volumes.get(name)?["DriverConfig"]["Options"];
            let device = options["device"].as_str().filter(|device| self.is_missing(device))?;
            let data = format!("/var/lib/docker/volumes/{name}/_data");
            Some(format!(
                "error while mounting volume '{data}': failed to mount local volume: mount {device}:{data}, \
                 flags: 0x1000: no such file or directory"
            ))
        })
    }
}
