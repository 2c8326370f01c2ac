//! The list of Docker's contexts.

use std::path::Path;

use super::endpoint::{EndpointInputs, LARGEST, read_meta};
use crate::private_files::read_file;
use pinnace_core::sanitize::clean;

/// Docker's contexts, as far as they can be read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ContextList {
    /// The names of the contexts with an engine, sorted.
    pub names: Vec<String>,
    /// The files that cannot be read, with the reason.
    pub unreadable: Vec<String>,
}

impl EndpointInputs {
    /// Lists the contexts that `docker context create` made. The context `default` is none of them.
    pub fn contexts(&self) -> ContextList {
        let mut list = ContextList::default();
        let Some(folder) = self.config_dir.as_ref().map(|folder| folder.join("contexts/meta")) else { return list };
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
            let file = entry.path().join("meta.json");
            match name_in(&file) {
                Ok(name) => list.names.extend(name),
                Err(why) => list.unreadable.push(clean(&format!("{}: {why}", file.display()))),
            }
        }
        list.names.sort();
        list.unreadable.sort();
        list
    }
}

/// Returns the name of a context; `None` if it has no Docker endpoint, or was just removed.
fn name_in(file: &Path) -> Result<Option<String>, String> {
    let text = match read_file(file, LARGEST) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error.to_string()),
    };
    let meta: serde_json::Value = serde_json::from_slice(&text).map_err(|error| error.to_string())?;
    let name = meta.get("Name").and_then(serde_json::Value::as_str).ok_or("it has no name")?;
    Ok(read_meta(&text).map(|_| name.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contexts_with_an_engine_are_listed_and_broken_ones_are_named() {
        let dir = tempfile::tempdir().unwrap();
        let docker = |name: &str| format!(r#"{{"Name":"{name}","Endpoints":{{"docker":{{"Host":"tcp://h:1"}}}}}}"#);
        let kubernetes = r#"{"Name":"k8s","Endpoints":{"kubernetes":{}}}"#.to_owned();
        for (folder, text) in [("b", docker("prod")), ("a", docker("lab")), ("c", kubernetes), ("d", "{".to_owned())] {
            let folder = dir.path().join("contexts/meta").join(folder);
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(folder.join("meta.json"), text).unwrap();
        }
        let inputs = EndpointInputs { config_dir: Some(dir.path().into()), ..EndpointInputs::default() };
        let found = inputs.contexts();
        assert_eq!(found.names, ["lab", "prod"]);
        assert!(found.unreadable.len() == 1 && found.unreadable[0].contains("d/meta.json: "), "{found:?}");
        assert_eq!(EndpointInputs::default().contexts(), ContextList::default());
    }
}
