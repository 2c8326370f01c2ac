//! Reads and edits pin documents.
//!
//! A *pin document* is a TOML text that specifies which images a group should run. A *pin* sets the image for the whole
//! group, for one db node of a pgEdge database, or for one service (see [`PinScope`]). This module handles only the
//! text, and knows nothing about registries. The `pinning` module works out what the pins mean in a swarm.
//!
//! Start at [`read()`], which never fails. It returns a [`PinDoc`] with the pins and their positions. Anything
//! unreadable becomes a [`PinError`], and the rest of the document still applies.
//!
//! `text_edits.rs` sets and clears pins, and `draft.rs` keeps an unapplied draft up to date.

mod draft;
mod read;
mod text_edits;

use std::collections::BTreeMap;
use std::ops::Range;

pub use draft::{rebase_draft, restore_draft, store_draft};
pub use read::read;
use serde::{Deserialize, Serialize};
pub use text_edits::{clear, set, with_place_for};
pub(crate) use text_edits::{edit_as_read, with_images_as_comments};

use super::swarm::{GroupKey, GroupKind, Service, is_postgres, member_of};
use crate::finding::{Code, Severity};

/// What a pin applies to. The variants are ordered from lowest to highest precedence.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, derive_more::Display)]
#[serde(rename_all = "kebab-case")]
pub enum PinScope {
    /// The whole group: `image = …`.
    #[display("the group's pin")]
    Group,
    /// One db node of a database: `[node.n1]`.
    #[display("pin {_0}")]
    Member(String),
    /// One service: `[service.api]`.
    #[display("pin of {_0}")]
    Service(String),
}

impl PinScope {
    /// Returns the name of the db node or service, or `all` for a group-wide pin.
    pub fn name(&self) -> &str {
        match self {
            Self::Group => "all",
            Self::Member(name) | Self::Service(name) => name,
        }
    }

    /// Returns the scope as it is written in a pin document: `image`, `[node.n1]` or `[service.api]`.
    pub(crate) fn written(&self) -> String {
        let quoted = |name: &str| -> String {
            let bare = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
            if bare { name.to_owned() } else { toml::Value::from(name).to_string() }
        };
        match self {
            Self::Group => "image".to_owned(),
            Self::Member(name) => format!("[node.{}]", quoted(name)),
            Self::Service(name) => format!("[service.{}]", quoted(name)),
        }
    }
}

/// The special `image` value that selects the image from pgEdge's version manifest.
pub const MANIFEST: &str = "manifest";

/// The options that can accompany a pin, either for the whole document or in one section.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PinOptions {
    /// `Some(true)` deploys the bare tag instead of locking the tag to a digest. `None` if the option is not set.
    pub floating: Option<bool>,
    /// The base image to check for updates, if the image's metadata does not name a base.
    pub base: Option<String>,
    /// The name of a contract, which is a file of rules that the image must meet, such as a maximum size.
    pub contract: Option<String>,
}

/// A problem in a pin document, such as a syntax error or an unknown key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PinError {
    /// The byte range of the problem in the document.
    pub at: Range<usize>,
    /// The 1-based line number on which the problem starts.
    pub line: usize,
    /// The severity is `Error`, unless ignoring the faulty text leaves the document's meaning unchanged.
    pub severity: Severity,
    pub code: Code,
    pub message: String,
    /// How to correct the problem. May be empty.
    pub hint: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PinDoc {
    /// The image of each pin, as written. Blank images are omitted.
    pub pins: BTreeMap<PinScope, String>,
    /// The byte range of each pin's value in the text, quotes included.
    pub place: BTreeMap<PinScope, Range<usize>>,
    /// The byte range of each section's name in the text.
    pub headers: BTreeMap<PinScope, Range<usize>>,
    /// The problems that were found while parsing, ordered by position.
    pub slips: Vec<PinError>,
    /// The options (`floating`, `base` and `contract`) that are set in each scope.
    pub rules: BTreeMap<PinScope, PinOptions>,
    /// The requested PostgreSQL version, such as `17.9`.
    pub postgres_version: Option<String>,
    /// The requested Spock version, such as `5`.
    pub spock_version: Option<String>,
}

impl PinDoc {
    /// Returns the pins that apply to a service, highest precedence first. The first pin decides the image.
    pub fn covering(&self, group: &GroupKey, service: &Service) -> Vec<(&PinScope, &str)> {
        let keys = keys_of(group, service).into_iter();
        keys.filter_map(|key| self.pins.get_key_value(&key)).map(|(key, image)| (key, image.as_str())).collect()
    }

    /// Returns the pin options for a service. For each option, the most specific scope wins.
    ///
    /// Options at the top of the document apply to every service of the group, even to a service that the top-level
    /// `image` does not apply to.
    pub fn rules_for(&self, group: &GroupKey, service: &Service) -> PinOptions {
        let mut options = PinOptions::default();
        if self.rules.is_empty() {
            return options;
        }
        let keys = keys_of(group, service).into_iter().filter(|key| *key != PinScope::Group).chain([PinScope::Group]);
        for rules in keys.filter_map(|key| self.rules.get(&key)) {
            options.floating = options.floating.or(rules.floating);
            options.base = options.base.or_else(|| rules.base.clone());
            options.contract = options.contract.or_else(|| rules.contract.clone());
        }
        options
    }

    /// True if both documents have the same pins, versions and options, regardless of formatting.
    pub fn means_as(&self, other: &Self) -> bool {
        self.pins == other.pins && self.has_same_options(other)
    }

    /// True if both documents have the same versions and options. Pins are not compared.
    pub(crate) fn has_same_options(&self, other: &Self) -> bool {
        let rules = |doc: &Self| -> Vec<(PinScope, PinOptions)> {
            let chosen = doc.rules.iter().filter(|(_, rules)| **rules != PinOptions::default());
            chosen.map(|(key, rules)| (key.clone(), rules.clone())).collect()
        };
        let versions = |doc: &Self| (doc.postgres_version.clone(), doc.spock_version.clone());
        versions(self) == versions(other) && rules(self) == rules(other)
    }

    /// Returns the pin that decides a service's image, or `None` if no pin applies.
    pub fn effective(&self, group: &GroupKey, service: &Service) -> Option<(&PinScope, &str)> {
        self.covering(group, service).into_iter().next()
    }
}

/// Returns the scopes that can pin a service, highest precedence first.
pub fn keys_of(group: &GroupKey, service: &Service) -> Vec<PinScope> {
    let member = member_of(service);
    let mut keys = vec![PinScope::Service(service.name.clone())];
    if group.kind == GroupKind::Stack && member != service.name {
        keys.push(PinScope::Service(member.clone()));
    }
    keys.extend([PinScope::Member(member), PinScope::Group]);
    keys.retain(|key| covers(key, group, service));
    keys
}

/// Returns every scope under which this service's own pin can be written, highest precedence first.
///
/// For example, `shop_api` and `api` name the same pin in the stack `shop`. A standalone service and its group also
/// share one pin.
pub(crate) fn names_of(group: &GroupKey, service: &Service) -> Vec<PinScope> {
    let mut keys = keys_of(group, service);
    keys.retain(|key| group.kind != GroupKind::Database || matches!(key, PinScope::Service(_)));
    keys
}

/// True if `image` equals `pin`, or is `pin` with a digest appended.
pub(crate) fn means(pin: &str, image: &str) -> bool {
    pin == image || image.split('@').next() == Some(pin)
}

/// True if a pin with the scope `key` applies to the service.
pub fn covers(key: &PinScope, group: &GroupKey, service: &Service) -> bool {
    match key {
        PinScope::Group => match group.kind {
            GroupKind::Database => is_postgres(service),
            GroupKind::Service => true,
            GroupKind::Stack | GroupKind::Nodes => false,
        },
        PinScope::Member(name) => {
            group.kind == GroupKind::Database && is_postgres(service) && member_of(service) == *name
        }
        PinScope::Service(name) => {
            service.name == *name || (group.kind == GroupKind::Stack && member_of(service) == *name)
        }
    }
}

/// Returns the scope under which to write a pin for `service`. `name` is what the operator typed, which is either the
/// service's name or the name of its pgEdge db node.
pub(crate) fn key_by(group: &GroupKey, service: &Service, name: &str) -> PinScope {
    match group.kind {
        GroupKind::Database if is_postgres(service) && service.name != name => PinScope::Member(name.to_owned()),
        GroupKind::Service | GroupKind::Nodes => PinScope::Group,
        _ => PinScope::Service(name.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::Code;
    use crate::pinning::template;
    use crate::sample;
    use crate::swarm::STACK;
    use crate::world::{Observation, World};

    const DOC: &str = "# pins\npostgres_version = \"17.9\"\nimage = \"r/pg:1\"\n\n[node.n1]\nimage = \"r/pg:2\" # why\n\n[service.\"postgres-s-n1-a\"]\nimage = \"  \"\n";

    fn storefront() -> World {
        let mut world = World::default();
        let mut services = Vec::new();
        for (name, member) in [("postgres-s-n1-a", "n1"), ("postgres-s-n1-b", "n1"), ("postgres-s-n2-c", "n2")] {
            let mut service = sample::service(name, "r/pg:0");
            for (key, value) in
                [("pgedge.database.id", "s"), ("pgedge.component", "postgres"), ("pgedge.node.name", member)]
            {
                service.labels.insert(key.into(), value.into());
            }
            services.push(service);
        }
        let mut support = sample::service("s-mcp-x", "r/mcp:0");
        support.labels.insert("pgedge.database.id".into(), "s".into());
        support.labels.insert("pgedge.component".into(), "service".into());
        services.push(support);
        world.apply(Observation::Services(services), sample::NOW);
        world
    }

    #[test]
    fn precedence_and_shadows() {
        let world = storefront();
        let group = GroupKey::parse("database/s").unwrap();
        let doc = read(&DOC.replace("\"  \"", "\"r/pg:3\""));
        let effective = |name: &str| doc.effective(&group, world.service_named(name).unwrap()).map(|(_, image)| image);
        assert_eq!(effective("postgres-s-n1-a"), Some("r/pg:3"));
        assert_eq!(effective("postgres-s-n1-b"), Some("r/pg:2"));
        assert_eq!(effective("postgres-s-n2-c"), Some("r/pg:1"));
        assert_eq!(effective("s-mcp-x"), None, "a database pin does not cover support services");
        assert_eq!(doc.covering(&group, world.service_named("postgres-s-n1-a").unwrap()).len(), 3);
        assert_eq!(
            read(DOC).effective(&group, world.service_named("postgres-s-n1-a").unwrap()).unwrap().1,
            "r/pg:2",
            "a blank image is no pin"
        );
    }

    /// This test would take hours if the parser made one pass over the document for each bad line.
    #[test]
    fn very_many_lines_without_a_value_lose_only_themselves() {
        let doc = read(&format!("{}[node.n1]\nimage = \"r/pg:1\"\n", "word\n".repeat(20_000)));
        assert_eq!(doc.slips.len(), 20_000);
        assert_eq!(doc.slips[1].at, 5..9);
        assert_eq!(doc.pins.get(&PinScope::Member("n1".into())).map(String::as_str), Some("r/pg:1"));
    }

    #[test]
    fn a_broken_line_loses_only_itself() {
        let doc = read(
            "image = \"r/pg:1\"\nbogus = 3\n[node.n1]\nimage = \"r/pg:2\nx = 1\n[node.n2]\nimage = \"r/pg:4\"\n[service.a]\nimage = 7\n",
        );
        assert_eq!(doc.pins.get(&PinScope::Group).map(String::as_str), Some("r/pg:1"));
        assert_eq!(doc.pins.get(&PinScope::Member("n2".into())).map(String::as_str), Some("r/pg:4"));
        let codes: Vec<_> = doc.slips.iter().map(|slip| slip.code).collect();
        assert!(codes.contains(&Code::PinSyntax) && codes.contains(&Code::PinUnknown), "{:?}", doc.slips);
        assert!(doc.slips.iter().all(|slip| slip.at.start > 0));
    }

    #[test]
    fn a_key_being_typed_loses_only_its_line() {
        let doc = read("image = \"r/pg:1\"\ni\n[node.n1]\nima\n\n[node.n2]\nimage = \"r/pg:4\"\nx");
        assert_eq!(doc.pins.len(), 2, "{doc:?}");
        let at: Vec<_> = doc.slips.iter().map(|slip| slip.at.clone()).collect();
        assert_eq!(at, [17..18, 29..32, 61..62]);
    }

    #[test]
    fn editing_keeps_the_rest_of_the_text() {
        let n1 = PinScope::Member("n1".into());
        assert_eq!(set(DOC, &n1, "r/pg:9"), DOC.replace("r/pg:2", "r/pg:9"));
        let n2 = PinScope::Member("n2".into());
        let more = set(DOC, &n2, "r/pg:9");
        assert!(more.starts_with(DOC) && read(&more).pins[&n2] == "r/pg:9");
        assert_eq!(read(&clear(&more, &n2)).pins, read(DOC).pins);
        let top = set("# c\n[node.n1]\n", &PinScope::Group, "r/pg:9");
        assert_eq!(read(&top).pins[&PinScope::Group], "r/pg:9");
        let under = set("[node.n1]\n[node.n2]\n", &n1, "r/pg:9");
        assert_eq!(under, "[node.n1]\nimage = \"r/pg:9\"\n[node.n2]\n");
        let odd = PinScope::Service("a.b c".into());
        assert_eq!(read(&set("", &odd, "r/a:1")).pins[&odd], "r/a:1");
    }

    #[test]
    fn an_edit_changes_one_pin_in_any_form_of_toml() {
        let (n1, n2) = (PinScope::Member("n1".into()), PinScope::Member("n2".into()));
        for (text, key) in [
            ("# no line feed", &PinScope::Group),
            ("postgres_version = '17.9'", &PinScope::Group),
            ("node.n1.floating = true\n", &n1),
            ("[node]\nn1.floating = true", &n1),
            ("[node]\nn1 = { floating = true }\n", &n1),
            ("node = { n1 = {} }\n", &n1),
            ("[node.n1]\r\nfloating = true\r\n", &n1),
        ] {
            let doc = read(&set(text, key, "r/pg:9"));
            assert_eq!((doc.slips, doc.pins), (Vec::new(), [(key.clone(), "r/pg:9".to_owned())].into()), "{text}");
        }
        let both = "node = { n1 = { image = 'r/pg:1' }, n2 = { image = 'r/pg:2' } }\n";
        assert_eq!(read(&clear(both, &n1)).pins, [(n2, "r/pg:2".to_owned())].into());
    }

    #[test]
    fn an_unknown_key_is_an_error_if_it_may_stand_for_something() {
        for (text, line, severity, hint) in [
            ("[services.api]\nimage = 'a:1'", 1, Severity::Error, "did you mean `service`?"),
            ("[service.api]\nImage = 'a:1'", 2, Severity::Error, "did you mean `image`?"),
            ("image = 'a:1'\n\nflaoting = true", 3, Severity::Error, "did you mean `floating`?"),
            ("image = 'a:1'\n[api]\nimage = 'a:2'", 2, Severity::Error, "use `image`"),
            ("[[service]]\nimage = 'a:1'", 1, Severity::Error, "write `[service.NAME]`"),
            ("[service.api]\ntag = '1'", 2, Severity::Error, "use `image`"),
            ("[service.api]\nauthor = 'ann'\nimage = 'a:1'", 2, Severity::Warning, "use `image`"),
        ] {
            let slips = read(text).slips;
            let [slip] = slips.as_slice() else { panic!("{text}: {slips:?}") };
            assert!((slip.line, slip.severity) == (line, severity) && slip.hint.starts_with(hint), "{text}: {slip:?}");
        }
    }

    #[test]
    fn the_template_pins_nothing() {
        let world = storefront();
        let text = template(&world, &GroupKey::parse("database/s").unwrap());
        let doc = read(&text);
        assert!(doc.pins.is_empty() && doc.slips.is_empty(), "{text}");
        assert!(text.contains("[node.n1]\n# image = \"r/pg:0\""), "{text}");
    }

    #[test]
    fn a_service_without_a_pin_gets_a_place_for_one() {
        let mut world = World::default();
        let service = |name: &str| {
            let mut service = sample::service(name, "r/web:1");
            service.labels.insert(STACK.into(), "shop".into());
            service
        };
        world.apply(Observation::Services(vec![service("shop_db"), service("shop_web")]), sample::NOW);
        let (group, web) = (GroupKey::parse("stack/shop").unwrap(), service("shop_web"));
        let text = with_place_for("[service.shop_db]\nimage = \"r/db:1\"\n", &group, &web);
        assert!(text.ends_with("\n\n[service.web]\n# image = \"r/web:1\"\n"), "{text}");
        assert_eq!(read(&text).pins.len(), 1, "nothing is pinned by it");
        assert_eq!(with_place_for(&text, &group, &web), text);
        assert_eq!(with_place_for(&text, &group, &service("shop_db")), text);
    }
}
