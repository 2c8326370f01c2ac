//! The settings in the user's `config.toml`, and the defaults that the commands and the console share.
//!
//! Start at [`Settings::parse`]. Each submodule parses the kind of table that it is named after: for example,
//! `guards.rs` parses `[[guard]]`, and `trust.rs` parses `[[trust]]`.
//!
//! This module does no I/O and never rejects a file. Anything invalid becomes a [`ConfigWarning`], and the rest of the
//! file is used. If a mistake may have disabled a guard (a rule that restricts changes to a cluster), the settings
//! become read-only. Any syntax error has the same effect: what the parser recovers is good enough for viewing a
//! cluster, but a guard must not depend on a guess.

mod accents;
mod control_plane;
mod guards;
mod manifest;
mod trust;

use std::collections::BTreeMap;
use std::time::Duration;

use toml::de::DeValue;

pub use self::accents::{AccentColor, ClusterAccent};
pub use self::guards::{ClusterGuard, GuardedSwarm, WriteProtection};
pub use self::manifest::{VersionManifestSettings, VersionManifestSource};
use crate::reference::ImageRef;
use crate::swarm::ControlPlaneSettings;
use crate::text::source_text::WARNINGS;
pub use crate::text::source_text::{ConfigWarning, SourceText};
use crate::text::toml_entry::{TomlEntry, keep, read_each};

const SETTLE_SECONDS: u32 = 10;

const STUCK_SECONDS: u32 = 120;

const PROBE_IMAGE: &str = "busybox:1.37";
/// The default address of a node's Docker Engine, used by [`Settings::shell_host`].
pub(crate) const NODE_HOST: &str = "ssh://{hostname}";
/// The maximum for `settle_seconds` and `stuck_seconds`. A larger value is treated as a mistake.
const LONGEST_SECONDS: u32 = 3600;

/// The valid top-level keys of `config.toml`.
pub const KEYS: [&str; 20] = [
    "theme",
    "keymap",
    "ascii",
    "read_only",
    "settle_seconds",
    "stuck_seconds",
    "probe_image",
    "node_host",
    "journal",
    "notify",
    "title",
    "mouse",
    "manifest",
    "bases",
    "cluster",
    "accent",
    "guard",
    "control_plane",
    "trust",
    "tag_patterns",
];
/// The maximum number of tag patterns in the configuration.
const TAG_PATTERNS: usize = 500;
const CLUSTER_KEYS: [&str; 6] = ["name", "host", "context", "swarm", "read_only", "protected"];

/// The settings of `config.toml`, with defaults for missing options.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option of its own")]
pub struct Settings {
    pub theme: String,
    pub keymap: String,
    /// True if symbols and lines are drawn in ASCII.
    pub ascii: bool,
    /// True if nothing may be changed, in any cluster.
    pub read_only: bool,
    /// The first mistake in the configuration file that may have disabled a cluster's write protection. To be safe,
    /// such a mistake also sets `read_only`.
    pub locked_by: Option<ConfigWarning>,
    /// How many seconds a service must stay healthy before its step counts as done.
    pub settle_seconds: u32,
    /// How many seconds a step may wait for something that will not resolve by itself before the step counts as stuck.
    pub stuck_seconds: u32,
    /// The image for the helper job that runs a probe.
    pub probe_image: String,
    /// The address template for reaching a node's Docker Engine, such as `ssh://ops@{hostname}`. Used, for example, to
    /// open a shell in a task on that node.
    pub node_host: Option<String>,
    pub journal: JournalStore,
    /// How to notify the operator when a change ends or asks a question.
    pub notify: NotificationKind,
    /// True if the terminal's title shows the cluster and the running change.
    pub title: bool,
    /// True if the console starts with mouse support enabled.
    pub mouse: bool,
    pub manifest: VersionManifestSettings,
    /// The base image of each repository, for images that do not record their base image. Keys are spelled as in image
    /// references.
    pub bases: BTreeMap<String, String>,
    /// The `[[cluster]]` tables, in file order.
    pub clusters: Vec<ClusterSettings>,
    /// The `[[accent]]` tables, which style clusters in the console's header, in file order.
    pub accents: Vec<ClusterAccent>,
    /// The `[[guard]]` tables, which restrict changes to clusters by name.
    pub guards: Vec<ClusterGuard>,
    /// The swarms of the guarded clusters. The console adds them when it starts; they are not part of the file.
    pub guarded_swarms: Vec<GuardedSwarm>,
    pub control_planes: Vec<ControlPlaneSettings>,
    pub trust: Vec<crate::image::registry::signature::TrustRule>,
    /// For each repository (including its registry), a regular expression that extracts the version from a tag.
    pub tag_patterns: BTreeMap<String, String>,
}

/// Where the journal of changes is stored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum JournalStore {
    /// Store the journal in Docker configs, which every manager can read.
    #[default]
    Swarm,
    /// Store the journal on this machine's disk, for swarms in which configs may not be created.
    Disk,
}

/// How to notify the operator when a change ends or asks a question.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum NotificationKind {
    None,
    #[default]
    Bell,
    /// A desktop notification (OSC 9), where the terminal supports it.
    Desktop,
    /// A desktop notification with a title (OSC 777), for terminals such as urxvt and foot.
    Osc777,
}

/// One `[[cluster]]` table of the configuration file: a named Docker endpoint and its protection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterSettings {
    pub name: String,
    pub reach: EndpointSetting,
    /// The id of the cluster's swarm, which identifies the cluster at any address.
    pub swarm: Option<String>,
    /// True if nothing may be changed in this cluster.
    pub read_only: bool,
    /// True if a change in this cluster needs an additional confirmation.
    pub protected: bool,
}

/// How to connect to a cluster: through a Docker context, or by address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EndpointSetting {
    Context(String),
    /// The addresses of the cluster's managers, in the format of `DOCKER_HOST`. If one manager does not respond, the
    /// next is tried.
    Hosts(Vec<String>),
}

/// The valid values of the `keymap` and `theme` settings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AvailableNames<'t> {
    pub keymaps: Vec<&'t str>,
    pub themes: Vec<&'t str>,
}

/// The mistakes in a configuration file, grouped by their consequence.
#[derive(Default)]
struct Mistakes {
    /// Mistakes that may have disabled a guard. These make pinnace read-only.
    locking: Vec<ConfigWarning>,
    /// Mistakes that only cause the affected value to be ignored.
    other: Vec<ConfigWarning>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            // This theme suits every terminal, because the theme has no colours of its own.
            theme: "terminal".to_owned(),
            keymap: "default".to_owned(),
            ascii: false,
            read_only: false,
            locked_by: None,
            settle_seconds: SETTLE_SECONDS,
            stuck_seconds: STUCK_SECONDS,
            journal: JournalStore::default(),
            notify: NotificationKind::default(),
            title: true,
            mouse: false,
            manifest: VersionManifestSettings::default(),
            bases: BTreeMap::new(),
            clusters: Vec::new(),
            accents: Vec::new(),
            guards: Vec::new(),
            guarded_swarms: Vec::new(),
            control_planes: Vec::new(),
            trust: Vec::new(),
            tag_patterns: BTreeMap::new(),
            probe_image: PROBE_IMAGE.to_owned(),
            node_host: None,
        }
    }
}

impl Settings {
    /// Returns the address template of a node's Docker Engine, for shells and for commands that the user runs by hand.
    /// The default is `ssh://{hostname}`. pinnace connects to the default address only when the user asks.
    pub fn shell_host(&self) -> &str {
        self.node_host.as_deref().unwrap_or(NODE_HOST)
    }

    /// Parses `config.toml`. An invalid value is ignored with a warning. A syntax error, or a mistake that may have
    /// disabled a guard, also makes the settings read-only and is listed first among the warnings.
    #[expect(clippy::needless_pass_by_value, reason = "every caller makes the text for this call")]
    pub fn parse(text: SourceText<'_>, names: &AvailableNames<'_>) -> (Self, Vec<ConfigWarning>) {
        let mut syntax_errors = Vec::new();
        let table = text.parse(&mut syntax_errors);
        // Keep only the first error on each line, because that error causes the others.
        syntax_errors.sort();
        syntax_errors.dedup_by_key(|error| error.line);
        let (mut settings, mut mistakes) = (Self::default(), Mistakes::default());
        for entry in TomlEntry::all(&text, &table) {
            if !["read_only", "cluster", "guard"].contains(&entry.key) && mistakes.locking.len() < WARNINGS {
                mistakes.locking.extend(guards::stray(&entry).or_else(|| trust::stray(&entry)));
            }
            // Finding the line of each of thousands of unknown keys would take seconds.
            if KEYS.contains(&entry.key) || mistakes.other.len() < WARNINGS {
                let result = settings.set(&entry, names, &mut mistakes);
                mistakes.other.extend(result.err());
            }
        }
        // After a syntax error the values are the parser's guesses, which are good enough for viewing a cluster but not
        // worth warnings.
        let Mistakes { locking: mut warnings, mut other } =
            if syntax_errors.is_empty() { mistakes } else { Mistakes { locking: syntax_errors, other: Vec::new() } };
        if let Some(first) = warnings.first() {
            settings.lock(first.clone());
        }
        // A misplaced guard is also an unknown key. Report it only once.
        other.retain(|warning| {
            !warnings.iter().any(|known| (known.line, known.column) == (warning.line, warning.column))
        });
        warnings.append(&mut other);
        (settings, warnings)
    }

    /// Returns how long a service must stay healthy before its step counts as done.
    pub fn settle(&self) -> Duration {
        Duration::from_secs(self.settle_seconds.into())
    }

    /// Returns how long a step or a task may wait before it counts as stuck.
    pub fn stuck(&self) -> Duration {
        Duration::from_secs(self.stuck_seconds.into())
    }

    /// Makes the settings read-only because of a mistake that may have disabled a guard.
    pub fn lock(&mut self, mistake: ConfigWarning) {
        self.read_only = true;
        self.locked_by = Some(mistake);
    }

    fn set(
        &mut self,
        entry: &TomlEntry<'_>,
        names: &AvailableNames<'_>,
        mistakes: &mut Mistakes,
    ) -> Result<(), ConfigWarning> {
        let Mistakes { locking, other } = mistakes;
        match entry.key {
            "theme" => self.theme = entry.one_of(&names.themes)?,
            "keymap" => self.keymap = entry.one_of(&names.keymaps)?,
            "ascii" => self.ascii = entry.boolean()?,
            "read_only" => self.read_only = keep(entry.boolean(), locking) == Some(true),
            "settle_seconds" => self.settle_seconds = seconds(entry, 0)?,
            "stuck_seconds" => self.stuck_seconds = seconds(entry, 1)?,
            "probe_image" => self.probe_image = entry.string()?,
            "node_host" => self.node_host = Some(node_host(entry)?),
            "journal" => {
                let disk = entry.one_of(&["swarm", "disk"])? == "disk";
                self.journal = if disk { JournalStore::Disk } else { JournalStore::Swarm };
            }
            "notify" => {
                self.notify = match entry.one_of(&["bell", "desktop", "osc777", "none"])?.as_str() {
                    "none" => NotificationKind::None,
                    "desktop" => NotificationKind::Desktop,
                    "osc777" => NotificationKind::Osc777,
                    _ => NotificationKind::Bell,
                };
            }
            "title" => self.title = entry.boolean()?,
            "mouse" => self.mouse = entry.boolean()?,
            "accent" => {
                for table in entry.tables(other) {
                    self.accents.extend(keep(accents::read(&table, other), other));
                }
            }
            "bases" => self.bases.extend(read_each(&entry.table()?, base, other)),
            "manifest" => self.manifest = manifest::read(entry, other)?,
            "control_plane" => self.control_planes = read_each(&entry.tables(other), control_plane::read, other),
            // Mistakes here make pinnace read-only, because a dropped trust rule would let any image pass.
            "trust" => self.trust = read_each(&entry.tables(locking), trust::read, locking),
            "tag_patterns" if entry.table()?.len() > TAG_PATTERNS => {
                return Err(entry.warning(format!("there are more than {TAG_PATTERNS} tag patterns")));
            }
            "tag_patterns" => self.tag_patterns.extend(read_each(&entry.table()?, tag_pattern, other)),
            "guard" => self.guards = read_each(&entry.tables(other), guards::read, locking),
            "cluster" => self.clusters(entry, mistakes),
            _ => return Err(entry.unknown("key", KEYS)),
        }
        Ok(())
    }

    /// Parses the `[[cluster]]` tables. Any mistake in a table makes the settings read-only, because write protection
    /// is matched to a cluster by its name, address and swarm id, and so might no longer apply.
    fn clusters(&mut self, entry: &TomlEntry<'_>, mistakes: &mut Mistakes) {
        for table in entry.tables(&mut mistakes.other) {
            match cluster(&table, &mut mistakes.locking) {
                Ok(cluster) if self.clusters.iter().any(|known| known.name == cluster.name) => {
                    let message = format!("cluster `{}` is defined twice; pinnace uses the first", cluster.name);
                    mistakes.locking.push(table.warning(message));
                }
                Ok(cluster) => self.clusters.push(cluster),
                Err(warning) => mistakes.locking.push(warning),
            }
        }
    }
}

fn cluster(entry: &TomlEntry<'_>, warnings: &mut Vec<ConfigWarning>) -> Result<ClusterSettings, ConfigWarning> {
    let (mut name, mut host, mut context, mut swarm) = (None, None, None, None);
    let (mut read_only, mut protected) = (false, false);
    for part in entry.table()? {
        match part.key {
            "name" => name = keep(part.string(), warnings),
            "host" => host = keep(part.strings(), warnings),
            "context" => context = keep(part.string(), warnings),
            "swarm" => swarm = keep(swarm_id(&part), warnings),
            "read_only" => read_only = keep(part.boolean(), warnings) == Some(true),
            "protected" => protected = keep(part.boolean(), warnings) == Some(true),
            _ => warnings.push(part.unknown("key", CLUSTER_KEYS)),
        }
    }
    let Some(name) = name else {
        return Err(entry.warning("this cluster has no name, so pinnace ignores it"));
    };
    let reach = match (host, context) {
        (Some(_), Some(_)) => {
            let message = format!("cluster `{name}` has both a host and a context, so pinnace ignores it");
            return Err(entry.warning(message).with_hint("keep one of the two"));
        }
        (Some(hosts), None) => EndpointSetting::Hosts(hosts),
        (None, Some(context)) => EndpointSetting::Context(context),
        (None, None) => EndpointSetting::Context(name.clone()),
    };
    Ok(ClusterSettings { name, reach, swarm, read_only, protected })
}

/// Parses one entry of `[bases]`. The key is a repository whose images do not record their base image, and the value is
/// the reference of that base image.
fn base(entry: &TomlEntry<'_>) -> Result<(String, String), ConfigWarning> {
    let base = entry.string()?;
    ImageRef::parse(&base).map_err(|error| entry.warning(format!("`{base}`: {error}")))?;
    Ok((entry.key.to_owned(), base))
}

fn node_host(entry: &TomlEntry<'_>) -> Result<String, ConfigWarning> {
    let text = entry.string()?;
    let rest = text.replace("{hostname}", "").replace("{address}", "");
    let has_scheme = ["ssh://", "tcp://", "unix://"].iter().any(|scheme| text.starts_with(scheme));
    if !has_scheme || rest == text || rest.contains(['{', '}']) || text.len() > 255 {
        let message = "`node_host` should be a Docker address of at most 255 bytes, with {hostname} or {address} in it";
        return Err(entry.warning(message).with_hint("write it as \"ssh://ops@{hostname}\""));
    }
    Ok(text)
}

fn tag_pattern(entry: &TomlEntry<'_>) -> Result<(String, String), ConfigWarning> {
    let repository =
        repository(entry.key).ok_or_else(|| entry.key_warning(format!("`{}` is not a repository", entry.key)))?;
    let pattern = entry.string()?;
    let hint = r"write it as 'v(\d+)\.(\d+)\.(\d+)-prod'";
    crate::reference::release::compile_tag_pattern(&pattern)
        .map_err(|why| entry.warning(format!("the pattern cannot be used: {why}")).with_hint(hint))?;
    Ok((repository, pattern))
}

/// Returns the canonical name of a repository, including the registry. `None` if `name` is invalid, or has a tag or a
/// digest.
fn repository(name: &str) -> Option<String> {
    let image = ImageRef::parse(name).ok().filter(|image| image.tag.is_none() && image.digest.is_none())?;
    Some(image.canonical_repository())
}

/// Parses a swarm id. The id must be complete, because an abbreviated id would match no swarm.
fn swarm_id(entry: &TomlEntry<'_>) -> Result<String, ConfigWarning> {
    let id = entry.string()?;
    if id.len() != 25 {
        let hint = "copy all 25 characters of the ClusterID that `docker info` prints";
        return Err(entry.warning("`swarm` is not a swarm ID").with_hint(hint));
    }
    Ok(id)
}

fn seconds(entry: &TomlEntry<'_>, least: u32) -> Result<u32, ConfigWarning> {
    let value = match entry.value {
        DeValue::Integer(number) => u32::from_str_radix(number.as_str(), number.radix()).ok(),
        DeValue::String(text) => {
            let unread = |hint| entry.warning(format!("`{}` is not a duration: {hint}", entry.key));
            u32::try_from(crate::text::duration::parse_seconds(text).map_err(unread)?).ok()
        }
        _ => return Err(entry.mistyped("a whole number")),
    };
    value
        .filter(|value| (least..=LONGEST_SECONDS).contains(value))
        .ok_or_else(|| entry.warning(format!("`{}` should be from {least} to {LONGEST_SECONDS}", entry.key)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> (Settings, Vec<String>) {
        let names = AvailableNames { keymaps: vec!["default", "emacs"], themes: vec!["night", "day"] };
        let (settings, warnings) = Settings::parse(SourceText::new("c", text), &names);
        (settings, warnings.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn reads_every_option() {
        let (settings, warnings) = parse(
            "theme = 'day'\nkeymap = 'emacs'\nascii = true\nread_only = true\nsettle_seconds = 30\njournal = 'disk'\n\
         notify = 'desktop'\ntitle = false\nmouse = true\n\
         stuck_seconds = '4 minutes'\n[[cluster]]\nname = 'prod'\nhost = 'ssh://ops@mgr-1'\nprotected = true\n\
         [[cluster]]\nname = 'dr'\ncontext = 'dr-eu'\nread_only = true\n[[cluster]]\nname = 'lab'\n\
         [bases]\n'ghcr.io/acme/api' = 'debian:12'\n",
        );
        let cluster = |name: &str, reach, read_only, protected| ClusterSettings {
            name: name.to_owned(),
            reach,
            swarm: None,
            read_only,
            protected,
        };
        let expected = Settings {
            theme: "day".to_owned(),
            keymap: "emacs".to_owned(),
            ascii: true,
            read_only: true,
            locked_by: None,
            settle_seconds: 30,
            stuck_seconds: 240,
            journal: JournalStore::Disk,
            notify: super::NotificationKind::Desktop,
            title: false,
            mouse: true,
            guards: Vec::new(),
            guarded_swarms: Vec::new(),
            control_planes: Vec::new(),
            trust: Vec::new(),
            tag_patterns: BTreeMap::new(),
            probe_image: PROBE_IMAGE.to_owned(),
            node_host: None,
            accents: Vec::new(),
            manifest: VersionManifestSettings::default(),
            bases: [("ghcr.io/acme/api".to_owned(), "debian:12".to_owned())].into(),
            clusters: vec![
                cluster("prod", EndpointSetting::Hosts(vec!["ssh://ops@mgr-1".to_owned()]), false, true),
                cluster("dr", EndpointSetting::Context("dr-eu".to_owned()), true, false),
                cluster("lab", EndpointSetting::Context("lab".to_owned()), false, false),
            ],
        };
        assert_eq!((settings, warnings), (expected, vec![]));
        assert_eq!(parse(""), (Settings::default(), vec![]));
    }

    #[test]
    fn a_bad_value_loses_only_itself() {
        for (text, warning) in [
            ("them = 'day'", "c:1:1: unknown key `them`\nhint: did you mean `theme`?"),
            ("bases = { 'r/a' = 'A' }", "c:1:19: `A`: a repository name must be lower case"),
            ("theme = 'dya'", "c:1:9: unknown theme `dya`\nhint: did you mean `day`?"),
            ("keymap = 'zzz'", "c:1:10: unknown keymap `zzz`\nhint: choose one of: default, emacs"),
            ("keymap = ' '", "c:1:10: `keymap` is empty"),
            ("journal = 'disc'", "c:1:11: unknown journal `disc`\nhint: did you mean `disk`?"),
            ("ascii = 1", "c:1:9: `ascii` should be true or false, not a whole number"),
            ("settle_seconds = -1", "c:1:18: `settle_seconds` should be from 0 to 3600"),
            ("stuck_seconds = '2h'", "c:1:17: `stuck_seconds` should be from 1 to 3600"),
            ("stuck_seconds = 0", "c:1:17: `stuck_seconds` should be from 1 to 3600"),
            ("stuck_seconds = 3601", "c:1:17: `stuck_seconds` should be from 1 to 3600"),
            ("settle_seconds = 1.5", "c:1:18: `settle_seconds` should be a whole number, not a decimal number"),
        ] {
            let (settings, warnings) = parse(&format!("{text}\n[[cluster]]\nname = 'x'\n"));
            assert_eq!(warnings, [warning]);
            let clusters = settings.clusters.clone();
            assert_eq!(settings, Settings { clusters, ..Settings::default() });
            assert_eq!(settings.clusters.len(), 1);
        }
    }

    #[test]
    fn a_mistake_that_may_cost_a_guard_locks_and_says_where() {
        for (text, line) in [
            ("// no changes\nread_only = true", 1),
            ("read_only: true", 1),
            ("theme = 'day\nascii = true", 1),
            ("read_only = true\nread_only = false", 2),
            ("them = 'day'\nread_only = 'yes'", 2),
            ("read_only = ", 1),
            ("readonly = true", 1),
            ("READ_ONLY = true", 1),
            ("readOnlyMode = true", 1),
            ("protected = true", 1),
            ("protected = 'true'", 1),
            ("protected_clusters = ['prod']", 1),
            ("[manifest]\nreadonly = true", 2),
            ("[settings]\nread_only = true", 2),
            ("[[accent]]\ncluster = 'a'\nprotected = true", 3),
            ("[[guards]]\ncluster = 'a'\nread_only = true", 1),
            ("[[clusters]]\nname = 'a'", 1),
            ("[protection]\nprod = true", 1),
            ("[cluster.prod]\nprotected = true", 1),
            ("[[cluster]]\nname = 'a'\nlocked = true", 3),
            ("[[cluster]]\nname = 'a'\nprotected = 1", 3),
            ("[[cluster]]\nname = 'a'\nprotected = flase", 3),
            ("[[cluster]]\nname = 'a'\nhots = 'tcp://a'\nprotected = true", 3),
            ("[[cluster]]\nname = 'a'\n[[cluster]]\nname = 'a'\nread_only = true", 3),
            ("[[cluster]]\nhost = 'x'\nprotected = true", 1),
            ("[[guard]]\ncluster = 'a'\nprotectd = true", 3),
            ("[[guard]]\ncluster = ['a', 'b']\nprotected = true", 2),
            ("[[guard]]\ncluster = 'a['\nprotected = true", 2),
            ("[[guard]]\nprotected = true", 1),
            ("[[guard]]\ncluster = 'a'", 1),
            ("guard = 'prod'", 1),
        ] {
            let (settings, warnings) = parse(text);
            let mistake = settings.locked_by.unwrap_or_else(|| panic!("{text}: {warnings:?}"));
            assert!(settings.read_only && mistake.line == line, "{text}: {mistake}");
            assert_eq!(warnings[0], mistake.to_string(), "{text}");
        }
    }

    #[test]
    fn a_mistake_that_costs_no_guard_does_not_lock() {
        for text in [
            "colour = 'red'",
            "[manifest]\nread_only = false",
            "[bases]\n'acme/guardian' = 'debian:12'",
            "[[accent]]\ncluster = 'a'\ncolour = 'red'",
            "[cluster]\nname = 'a'\nprotected = true",
            "[[guard]]\ncluster = 'a'\nprotected = false",
        ] {
            let (settings, warnings) = parse(text);
            assert!(!settings.read_only && settings.locked_by.is_none(), "{text}: {warnings:?}");
        }
    }

    #[test]
    fn a_guard_is_found_behind_more_mistakes_than_are_listed() {
        let keys: Vec<_> = (0..2000).map(|nth| format!("key{nth} = 1\n")).collect();
        let (settings, warnings) = parse(&(keys.concat() + "readonly = true\n"));
        assert_eq!((settings.locked_by.unwrap().line, warnings.len()), (2001, WARNINGS + 1));
    }

    #[test]
    fn clusters_that_cannot_be_meant_are_left_out() {
        for (text, message, left) in [
            ("[[cluster]]\nhost = 'x'\n", "c:1:1: this cluster has no name, so pinnace ignores it", 0),
            (
                "[[cluster]]\nname = 'a'\nhost = 'x'\ncontext = 'y'\n",
                "c:1:1: cluster `a` has both a host and a context, so pinnace ignores it\nhint: keep one of the two",
                0,
            ),
            (
                "[[cluster]]\nname = 'a'\n[[cluster]]\nname = 'a'\n",
                "c:3:1: cluster `a` is defined twice; pinnace uses the first",
                1,
            ),
            ("[cluster]\nname = 'a'\n", "c:1:2: `[cluster]` should be `[[cluster]]`", 1),
            ("cluster = 3\n", "c:1:11: `cluster` should be a table, not a whole number", 0),
        ] {
            let (settings, warnings) = parse(text);
            assert_eq!((warnings, settings.clusters.len()), (vec![message.to_owned()], left));
        }
    }

    #[test]
    fn an_accent_is_for_the_clusters_of_its_pattern() {
        let (settings, warnings) =
            parse("[[accent]]\ncluster = 'prod*'\nword = 'PRODUCTION'\n[[accent]]\ncluster = 'lab'\ncolor = 'green'\n");
        assert_eq!(warnings, Vec::<String>::new());
        let of = |name: &str| settings.accents.iter().find(|one| one.is_for([name, name])).map(|one| one.word.as_str());
        assert_eq!([of("prod-eu"), of("lab"), of("staging")], [Some("PRODUCTION"), Some(""), None]);
        for (text, warning) in [
            ("[[accent]]\ncluster = 'a'\ncolor = 'rde'", "c:3:9: unknown color `rde`\nhint: did you mean `red`?"),
            ("[[accent]]\ncolor = 'red'", "c:1:1: this accent has no `cluster`, so pinnace ignores it"),
        ] {
            let (settings, warnings) = parse(text);
            assert_eq!((settings.accents.len(), warnings), (0, vec![warning.to_owned()]));
        }
    }

    #[test]
    fn a_guard_protects_the_clusters_of_its_pattern() {
        for (line, expected) in [("protected = true", (false, true)), ("read_only = true", (true, false))] {
            let (settings, warnings) = parse(&format!("[[guard]]\ncluster = 'prod*'\n{line}\n"));
            let [guard] = settings.guards.as_slice() else { panic!("{warnings:?}") };
            assert!(guard.is_for("prod-eu") && !guard.is_for("lab"));
            assert_eq!((guard.read_only, guard.protected), expected);
        }
    }
}
