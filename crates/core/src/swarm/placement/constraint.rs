//! Evaluates placement constraints as Docker's scheduler does: against the text that a node reports, ignoring case. For
//! example, `node.platform.arch==amd64` does not match a node that reports `x86_64`.
//!
//! The keys and operators come from swarmkit's `constraint` package.

use core::net::IpAddr;
use std::collections::BTreeMap;

use crate::reference::Platform;
use crate::swarm::Node;

const ARCHITECTURE: &str = "node.platform.arch";
const NODE_LABEL: &str = "node.labels.";
const ENGINE_LABEL: &str = "engine.labels.";

/// A parsed placement constraint: `key==value` or `key!=value`.
struct Constraint<'a> {
    key: &'a str,
    equal: bool,
    value: &'a str,
}

impl<'a> Constraint<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let (parts, equal) = match text.split_once("==") {
            Some(parts) => (parts, true),
            None => (text.split_once("!=")?, false),
        };
        Some(Self { key: parts.0.trim(), equal, value: parts.1.trim() })
    }
}

/// True if a node satisfies a constraint. A key that Docker does not know matches no node.
pub(super) fn holds(node: &Node, constraint: &str) -> bool {
    let Some(Constraint { key, equal, value }) = Constraint::parse(constraint) else { return false };
    let Some(actual) = compared_value(node, constraint) else { return false };
    if key.eq_ignore_ascii_case("node.ip") {
        return address_holds(actual, value, equal);
    }
    (actual.to_lowercase() == value.to_lowercase()) == equal
}

/// Returns the node's value for the key of a constraint. The value is empty if the node lacks the label, and `None` for
/// a key that Docker does not know.
pub(crate) fn compared_value<'a>(node: &'a Node, constraint: &str) -> Option<&'a str> {
    let key = Constraint::parse(constraint)?.key;
    let lower = key.to_lowercase();
    Some(match lower.as_str() {
        "node.id" => &node.id,
        "node.hostname" => &node.hostname,
        "node.role" => node.role.as_str(),
        "node.platform.os" => &node.platform.os,
        ARCHITECTURE => &node.offer.architecture,
        "node.ip" => &node.address,
        // The label's name is case-sensitive.
        _ if lower.starts_with(NODE_LABEL) => label(&node.labels, &key[NODE_LABEL.len()..]),
        _ if lower.starts_with(ENGINE_LABEL) => label(&node.engine_labels, &key[ENGINE_LABEL.len()..]),
        _ => return None,
    })
}

/// Returns the node label that a constraint requires, as `name=value`; `None` for any other kind of constraint.
pub(crate) fn demanded_label(constraint: &str) -> Option<String> {
    let Constraint { key, equal, value } = Constraint::parse(constraint)?;
    let (prefix, name) = key.split_at_checked(NODE_LABEL.len())?;
    (equal && prefix.eq_ignore_ascii_case(NODE_LABEL)).then(|| format!("{name}={value}"))
}

/// Returns a label's value; an absent label is compared like an empty one.
fn label<'a>(labels: &'a BTreeMap<String, String>, name: &str) -> &'a str {
    labels.get(name).map_or("", String::as_str)
}

/// Compares a node's address with an IP address or a network such as `10.0.0.0/24`. Any other `value` matches no node.
fn address_holds(address: &str, value: &str, equal: bool) -> bool {
    let own: Option<IpAddr> = address.parse().ok();
    if let Ok(wanted) = value.parse::<IpAddr>() {
        return (own == Some(wanted)) == equal;
    }
    let network = value.split_once('/').and_then(|(base, length)| Some((base.parse().ok()?, length.parse().ok()?)));
    network.is_some_and(|(base, length): (IpAddr, u32)| own.is_some_and(|own| is_within(own, base, length)) == equal)
}

fn is_within(address: IpAddr, base: IpAddr, length: u32) -> bool {
    let (address, base, width) = match (address, base) {
        (IpAddr::V4(address), IpAddr::V4(base)) => (u128::from(address.to_bits()), u128::from(base.to_bits()), 32),
        (IpAddr::V6(address), IpAddr::V6(base)) => (address.to_bits(), base.to_bits(), 128),
        _ => return false,
    };
    let host_bits = width - length.min(width);
    address.checked_shr(host_bits) == base.checked_shr(host_bits)
}

/// Suggests a corrected constraint that some node satisfies, if the constraint only spells an architecture or a label
/// name differently from the nodes.
pub(super) fn spelling<'a>(constraint: &str, mut nodes: impl Iterator<Item = &'a Node>) -> Option<String> {
    let Constraint { key, equal: true, value } = Constraint::parse(constraint)? else { return None };
    let lower = key.to_lowercase();
    if lower == ARCHITECTURE {
        let wanted = Platform::new("", &value.to_lowercase()).architecture;
        let node = nodes.find(|node| node.platform.architecture == wanted)?;
        return Some(format!("{ARCHITECTURE}=={}", node.offer.architecture));
    }
    let name = lower.strip_prefix(NODE_LABEL)?;
    nodes.find_map(|node| {
        let mut labels = node.labels.iter();
        let (name, _) = labels.find(|(own, text)| own.to_lowercase() == name && text.eq_ignore_ascii_case(value))?;
        Some(format!("{NODE_LABEL}{name}=={value}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    fn node() -> Node {
        let mut node = sample::node("mgr-1");
        node.labels.insert("disk".into(), "ssd".into());
        node
    }

    #[test]
    fn constraints_are_compared_as_text() {
        for (constraint, fits) in [
            ("node.hostname==MGR-1", true),
            ("node.hostname!=mgr-1", false),
            ("node.id == mgr-1-id", true),
            ("NODE.Labels.disk==SSD", true),
            ("node.labels.Disk==ssd", false),
            ("node.labels.none!=x", true),
            ("node.labels.none==x", false),
            ("node.role==worker", false),
            ("node.platform.os==Linux", true),
            ("node.platform.arch==x86_64", true),
            ("node.platform.arch==amd64", false),
            ("node.platform.arch!=amd64", true),
            ("node.ip==10.0.0.1", true),
            ("node.ip!=10.0.0.0/24", false),
            ("node.ip==10.0.1.0/24", false),
            ("node.ip==0.0.0.0/0", true),
            ("node.ip==fe80::/10", false),
            ("node.ip!=nonsense", false),
            ("something.new==1", false),
            ("something.new!=1", false),
        ] {
            assert_eq!(holds(&node(), constraint), fits, "{constraint}");
        }
    }

    #[test]
    fn the_spelling_that_fits() {
        for (constraint, fitting) in [
            ("node.platform.arch==amd64", Some("node.platform.arch==x86_64")),
            ("node.platform.arch==AMD64", Some("node.platform.arch==x86_64")),
            ("node.platform.arch==arm64", None),
            ("node.labels.Disk==ssd", Some("node.labels.disk==ssd")),
            ("node.labels.disk==hdd", None),
            ("node.hostname==web", None),
        ] {
            assert_eq!(spelling(constraint, [node()].iter()).as_deref(), fitting, "{constraint}");
        }
    }
}
