//! The conversion of the names in a service spec. Values of environment variables are cut off here.

use serde_json::Value;

use super::{flag, list, member, number, text};
use pinnace_core::sanitize::clean;
use pinnace_core::secret_reference::{SecretKind, SecretReference};
use pinnace_core::swarm::SpecNames;

/// Reads the names in a service spec.
pub(super) fn spec_names(spec: &Value) -> SpecNames {
    let container = member(spec, "/TaskTemplate/ContainerSpec").unwrap_or(&Value::Null);
    let container = |part: &str| list(container, part).iter();
    // Older specs have their networks beside the task template.
    let networks = match list(spec, "/TaskTemplate/Networks") {
        [] => list(spec, "/Networks"),
        networks => networks,
    };
    let variable = |entry: &Value| entry.as_str().map(|entry| clean(entry.split('=').next().unwrap_or_default()));
    let secrets = container("/Secrets").map(|entry| reference(entry, SecretKind::Secret, "Secret"));
    let configs = container("/Configs").map(|entry| reference(entry, SecretKind::Config, "Config"));
    SpecNames {
        ports: list(spec, "/EndpointSpec/Ports").iter().map(port).collect(),
        mounts: container("/Mounts").map(mount).collect(),
        networks: networks.iter().map(|network| text(network, "/Target")).collect(),
        secrets: container("/Secrets").map(|secret| text(secret, "/SecretName")).collect(),
        configs: container("/Configs").map(|config| text(config, "/ConfigName")).collect(),
        environment: container("/Env").filter_map(variable).collect(),
        references: secrets.chain(configs).collect(),
    }
}

/// Reads a reference to a secret or a config; `key` begins the names of its members.
fn reference(entry: &Value, kind: SecretKind, key: &str) -> SecretReference {
    // The defaults are those of `docker service update`.
    let option = |name: &str, value: String, default: &str| {
        if value.is_empty() || value == default { String::new() } else { format!(",{name}={value}") }
    };
    let mode = number(entry, "/File/Mode").map(|mode| format!("{mode:04o}")).unwrap_or_default();
    let options = [
        option("target", text(entry, "/File/Name"), ""),
        option("uid", text(entry, "/File/UID"), "0"),
        option("gid", text(entry, "/File/GID"), "0"),
        option("mode", mode, "0444"),
    ];
    let (id, name) = (text(entry, &format!("/{key}ID")), text(entry, &format!("/{key}Name")));
    SecretReference { kind, id, name, options: options.concat() }
}

fn port(port: &Value) -> String {
    let published = number(port, "/PublishedPort").filter(|number| *number > 0);
    let published = published.map_or_else(|| "auto".to_owned(), |number| number.to_string());
    let protocol = Some(text(port, "/Protocol")).filter(|protocol| !protocol.is_empty());
    let host = if text(port, "/PublishMode") == "host" { " (host)" } else { "" };
    let target = number(port, "/TargetPort").unwrap_or(0);
    format!("{published}:{target}/{}{host}", protocol.as_deref().unwrap_or("tcp"))
}

fn mount(mount: &Value) -> String {
    let source = Some(text(mount, "/Source")).filter(|source| !source.is_empty());
    let source = source.unwrap_or_else(|| text(mount, "/Type"));
    format!("{source}:{}{}", text(mount, "/Target"), if flag(mount, "/ReadOnly") { ":ro" } else { "" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn names_are_read_and_values_are_not() {
        let names = spec_names(&json!({
            "EndpointSpec": {"Ports": [
                {"PublishMode": "ingress", "PublishedPort": 8080, "TargetPort": 80, "Protocol": "tcp"},
                {"PublishMode": "host", "PublishedPort": 5432, "TargetPort": 5432},
                {"TargetPort": 53, "Protocol": "udp"}]},
            "TaskTemplate": {
                "Networks": [{"Target": "net1", "Aliases": ["api"]}],
                "ContainerSpec": {
                    "Env": ["PASSWORD=hunter2=x", "DEBUG", "EMPTY="],
                    "Secrets": [{"SecretID": "s1", "SecretName": "tls-key"}],
                    "Configs": [{"ConfigID": "c1", "ConfigName": "nginx.conf"}],
                    "Mounts": [
                        {"Type": "volume", "Source": "pgdata", "Target": "/data"},
                        {"Type": "bind", "Source": "/etc/tls", "Target": "/tls", "ReadOnly": true},
                        {"Type": "tmpfs", "Target": "/tmp"}]}}}));
        let listed = |names: &pinnace_core::swarm::NameList| names.iter().collect::<Vec<_>>().join(" ");
        assert_eq!(listed(&names.ports), "8080:80/tcp 5432:5432/tcp (host) auto:53/udp");
        assert_eq!(listed(&names.mounts), "pgdata:/data /etc/tls:/tls:ro tmpfs:/tmp");
        assert_eq!((listed(&names.networks), listed(&names.secrets)), ("net1".into(), "tls-key".into()));
        assert_eq!(
            (listed(&names.configs), listed(&names.environment)),
            ("nginx.conf".into(), "PASSWORD DEBUG EMPTY".into())
        );
        assert!(!format!("{names:?}").contains("hunter2"));
        assert_eq!(spec_names(&Value::Null), SpecNames::default());
    }
}
