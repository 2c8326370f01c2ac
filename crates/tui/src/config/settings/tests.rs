//! Tests of `config.toml`: all options, and the handling of mistakes.

use super::*;

fn parse(text: &str) -> (Settings, Vec<String>) {
    let names = AvailableNames { keymaps: vec!["default", "emacs"], themes: vec!["night", "day"] };
    let (settings, warnings) = Settings::parse(SourceText { file: "c", text }, &names);
    (settings, warnings.iter().map(ToString::to_string).collect())
}

#[test]
fn reads_every_option() {
    let (settings, warnings) = parse(
        "theme = 'day'\nkeymap = 'emacs'\nascii = true\nread_only = true\nsettle_seconds = 30\njournal = 'disk'\n\
         notify = 'desktop'\ntitle = false\nmouse = true\n\
         stuck_seconds = 240\n[[cluster]]\nname = 'prod'\nhost = 'ssh://ops@mgr-1'\nprotected = true\n\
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
        settle_seconds: 30,
        stuck_seconds: 240,
        journal: JournalStore::Disk,
        notify: super::NotificationKind::Desktop,
        title: false,
        mouse: true,
        guards: Vec::new(),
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
        ("bases = { 'r/a' = 'A' }", "c:1:19: `A`: a repository name is lower case"),
        ("theme = 'dya'", "c:1:9: unknown theme `dya`\nhint: did you mean `day`?"),
        ("keymap = 'zzz'", "c:1:10: unknown keymap `zzz`\nhint: choose one of: default, emacs"),
        ("keymap = ' '", "c:1:10: `keymap` is empty"),
        ("journal = 'disc'", "c:1:11: unknown journal `disc`\nhint: did you mean `disk`?"),
        ("ascii = 1", "c:1:9: `ascii` should be true or false, not a whole number"),
        ("settle_seconds = -1", "c:1:18: `settle_seconds` should be from 0 to 3600"),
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
fn a_slip_in_a_guard_still_guards() {
    for (line, read_only, protected) in [
        ("read_only = 'yes'", true, false),
        ("read-only = true", true, false),
        ("readonly = false", true, false),
        ("protectd = true", false, true),
        ("protected = 1", false, true),
        ("protected = flase", false, true),
        ("read_only = ", true, false),
        ("read_only = false", false, false),
    ] {
        let (settings, warnings) = parse(&format!("[[cluster]]\nname = 'x'\n{line}\n"));
        let found = &settings.clusters[0];
        assert_eq!((found.read_only, found.protected), (read_only, protected), "{line}");
        assert_eq!(warnings.is_empty(), line.ends_with("= false") && line.starts_with("read_only"), "{line}");
    }
    assert!(parse("readonly = true\n").0.read_only);
}

#[test]
fn a_guard_in_the_wrong_place_counts_for_all_clusters() {
    for (text, is_read_only) in [
        ("protected = true", false),
        ("protected = 'true'", false),
        ("[manifest]\nreadonly = true", true),
        ("[manifest]\nread_only = true", true),
        ("[[accent]]\ncluster = 'a'\ncolor = 'red'\nprotected = true", false),
        ("[[guards]]\ncluster = 'a'\nread_only = true", true),
        ("[[cluster]]\nname = 'a'\n[[cluster]]\nname = 'a'\nread_only = true", true),
        ("[[cluster]]\nhost = 'x'\nprotected = true", false),
    ] {
        let (settings, warnings) = parse(text);
        let [guard] = &settings.guards[..] else { panic!("{text}: {:?}", settings.guards) };
        assert!(guard.is_for("any") && guard.protected && guard.read_only == is_read_only, "{text}");
        assert!(warnings.iter().any(|warning| warning.contains("counts for all clusters")), "{warnings:?}");
    }
    assert_eq!(parse("[manifest]\nread_only = false").0.guards, []);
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
        ("[[accent]]\ncolor = 'red'", "c:1:1: this accent names no `cluster`, so pinnace ignores it"),
    ] {
        let (settings, warnings) = parse(text);
        assert_eq!((settings.accents.len(), warnings), (0, vec![warning.to_owned()]));
    }
}

#[test]
fn a_guard_protects_the_clusters_of_its_pattern_and_a_mistake_all() {
    for (lines, prod, lab) in [
        ("cluster = 'prod*'\nprotected = true", (false, true), (false, false)),
        ("cluster = 'prod*'\nread_only = true", (true, false), (false, false)),
        ("cluster = 'prod*'\nreadonly = true", (true, false), (false, false)),
        ("cluster = 'prod*'\nprotected = 1", (false, true), (false, false)),
        ("cluster = 7\nprotected = true", (false, true), (false, true)),
        ("protected = true", (false, true), (false, true)),
    ] {
        let (settings, _) = parse(&format!("[[guard]]\n{lines}\n"));
        let [guard] = settings.guards.as_slice() else { panic!("{lines}") };
        let of = |name| if guard.is_for(name) { (guard.read_only, guard.protected) } else { (false, false) };
        assert_eq!((of("prod-eu"), of("lab")), (prod, lab), "{lines}");
    }
}
