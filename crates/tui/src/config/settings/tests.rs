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
        locked_by: None,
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
        ("[[accent]]\ncolor = 'red'", "c:1:1: this accent names no `cluster`, so pinnace ignores it"),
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
