//! A fuzz target for each parser of outside input. Each target checks properties that must hold for any input.

use std::borrow::Cow;
use std::collections::BTreeMap;

use pinnace::console::player::Player;
use pinnace::console::screen_recording::ScreenRecording;
use pinnace_core::change::ChangeRecord;
use pinnace_core::diagnosis::last_words::{LogCounter, LogTail};
use pinnace_core::finding::Code;
use pinnace_core::image::registry::{Package, VersionManifest, VersionManifestOrigin};
use pinnace_core::journal::local_log::{LocalEvent, fold};
use pinnace_core::journal::{ReleaseFault, StoredConfig};
use pinnace_core::pinning::stack_file::{DroppedParts, Variables, read_env_file, write};
use pinnace_core::pins;
use pinnace_core::plan::SavedPlan;
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::databases::control_plane::{ControlPlaneResponses, DatabaseSpec, ManagedDatabase};
use pinnace_core::swarm::databases::patroni;
use pinnace_core::swarm::logs::LogOrigin;
use pinnace_core::text::TaskInputs;
use pinnace_core::time::Time;
use pinnace_engine::docker::{ReleaseContent, ReleaseKey, ReleasePlace};
use pinnace_tui::config::{ConfigWarning, Keymap, SourceText, Theme};
use pinnace_tui::filter::FleetFilter;

use super::answers;

/// A target's name, the repository's folders that seed the target in addition to its own corpus, and the function to
/// fuzz.
pub type FuzzTarget = (&'static str, &'static [&'static str], fn(&[u8]));

pub const TARGETS: &[FuzzTarget] = &[
    ("reference", &[], reference),
    ("pins", &[], pin_document),
    ("stack-file", &[], stack_file),
    ("env-file", &[], env_file),
    ("version-manifest", &[], version_manifest),
    ("theme", &["themes"], theme),
    ("keymap", &["keymaps"], keymap),
    ("filter", &[], filter),
    ("plan", &[], saved_plan),
    (
        "journal",
        &[
            "tests/compatibility/journal/v1",
            "tests/compatibility/journal/v2",
            "tests/compatibility/journal/v3",
            "tests/compatibility/journal/v6",
        ],
        journal,
    ),
    ("engine", &["tests/captures"], answers::engine),
    ("manifest", &[], answers::manifest),
    ("image-config", &[], answers::image_config),
    ("registry", &[], answers::registry),
    ("packages", &[], packages),
    ("databases", &[], databases),
    ("sample", &[], sample),
    ("task-log", &["tests/captures/running-logs"], task_log),
    ("recording", &[], recording),
    ("release", &["tests/compatibility/releases"], release),
];

/// Parses `data` as the log of both a crashed and a running task. No quoted line may contain the value of a secret
/// environment variable.
fn task_log(data: &[u8]) {
    let (log, variables) = (text(data), vec!["PASSWORD=coupons".to_owned()]);
    let inputs = TaskInputs { variables, has_unknown_secret: true, ..TaskInputs::default() };
    let mut counter = LogCounter::default();
    for (line, nth) in log.lines().zip(0..) {
        counter.push(Time(nth * 100), LogOrigin::Out, line);
    }
    let mut activity = counter.quoted(&inputs);
    let mut last_words = LogTail::read(log.lines().collect(), &inputs).last_words();
    for words in activity.examples_mut().chain(&mut last_words) {
        assert!(!words.text.contains(" coupons "), "{}", words.text);
    }
}

/// Parses `data` as the output of a node's usage sampler. No percentage may exceed 100.
fn sample(data: &[u8]) {
    let samples: Vec<_> = text(data).lines().filter_map(pinnace_engine::docker::Sample::read).collect();
    for pair in samples.windows(2) {
        let (node, tasks) = pair[1].usage_since(&pair[0]);
        assert!(
            [node.cpu_percent, node.memory_bytes.map(pinnace_core::swarm::usage::Share::percent), node.disk_percent()]
                .iter()
                .all(|share| *share <= Some(100))
        );
        assert!(tasks.iter().all(|(_, usage)| usage.throttled_percent <= 100));
    }
}

fn text(data: &[u8]) -> Cow<'_, str> {
    String::from_utf8_lossy(data)
}

/// Decrypts a release, using the key, swarm, group and number of the samples in `tests/compatibility/releases`. If
/// `is_plain` is set, `data` is encrypted first.
pub fn open_release(data: &[u8], is_plain: bool) -> Result<ReleaseContent, ReleaseFault> {
    let key = ReleaseKey::parse("AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=").unwrap();
    let place = ReleasePlace { swarm: "sample", group: &GroupKey::parse("stack/shop").unwrap(), number: 3 };
    let sealed = if is_plain { key.seal(place, data)? } else { data.to_vec() };
    ReleaseContent::open(&key, place, &sealed)
}

fn release(data: &[u8]) {
    let genuine = include_bytes!("../compatibility/releases/v1.sealed");
    assert_eq!(open_release(data, false).is_ok(), data == genuine);
    // Anyone who has the key can encrypt arbitrary data, so decrypted content is untrusted too.
    if let Ok(content) = open_release(data, true) {
        let services = content.outline(open_release(genuine, false).ok().as_ref());
        assert!(services.iter().all(|service| !service.spec.name.contains(char::is_control)));
    }
}

fn reference(data: &[u8]) {
    match ImageRef::parse(&text(data)) {
        Ok(image) => assert_eq!(ImageRef::parse(&image.text).as_ref(), Ok(&image)),
        Err(mistake) => assert!(text(data).is_char_boundary(mistake.at), "{mistake:?}"),
    }
}

fn pin_document(data: &[u8]) {
    let text = text(data);
    let document = pins::read(&text);
    let ranges = document.place.values().chain(document.headers.values()).chain(document.slips.iter().map(|it| &it.at));
    for range in ranges {
        assert!(text.get(range.clone()).is_some(), "{range:?} is not a part of the text");
    }
    for scope in document.pins.keys() {
        let edited = pins::read(&pins::set(&text, scope, "r/a:9"));
        // In an invalid document, an edit can change which pins are readable. If the new pin is lost, the document must
        // still have a syntax error, which blocks every plan.
        let is_whole = document.slips.is_empty();
        let is_set = edited.pins.get(scope).is_some_and(|pin| pin == "r/a:9");
        assert!(is_set || (!is_whole && edited.slips.iter().any(|slip| slip.code == Code::PinSyntax)), "{scope:?}");
        assert!(!is_whole || edited.pins.len() == document.pins.len(), "{scope:?}: other pins change too");
    }
}

fn stack_file(data: &[u8]) {
    if let Err(why) = DroppedParts::default().add("stack.yml", &text(data), &Variables::new()) {
        assert_ne!(why, "");
    }
    let images = ["a", "b", "c", "d"].map(|service| (service.to_owned(), "r/a:9".to_owned())).into();
    if let Ok(written) = write(&text(data), &images, &Variables::new()) {
        let again = write(&written.text, &images, &Variables::new()).unwrap();
        assert_eq!((again.text, again.left.len()), (written.text, written.left.len()));
    }
}

fn env_file(data: &[u8]) {
    let mut variables = Variables::new();
    match read_env_file(&text(data), &Variables::new(), &mut variables) {
        Ok(_) => assert!(variables.iter().all(|(name, value)| !name.contains(['=', '\0']) && !value.contains('\0'))),
        Err(why) => assert!(why.starts_with("line "), "{why}"),
    }
}

fn version_manifest(data: &[u8]) {
    if let Ok(manifest) = VersionManifest::parse(&text(data), "r.example/a", VersionManifestOrigin::BuiltIn, None) {
        assert!(manifest.components.contains_key("postgres"));
    }
}

/// Checks that each warning about `text` has a valid line number. Warnings about inherited files are skipped.
fn check_warnings(text: &str, warnings: &[ConfigWarning]) {
    for warning in warnings.iter().filter(|warning| warning.file == "fuzz.toml") {
        assert!((1..=text.matches('\n').count() + 1).contains(&warning.line), "{warning:?}");
    }
}

fn theme(data: &[u8]) {
    let text = text(data);
    check_warnings(&text, &Theme::load("fuzz", &[SourceText::new("fuzz.toml", &text)]).1);
}

fn keymap(data: &[u8]) {
    let text = text(data);
    check_warnings(&text, &Keymap::load("fuzz", &[SourceText::new("fuzz.toml", &text)]).1);
}

fn packages(data: &[u8]) {
    for package in Package::read_all(data).unwrap_or_default() {
        assert!(!format!("{}{}", package.name, package.version).contains('\x1b'), "{package:?}");
    }
}

/// Parses `data` as a list of Patroni responses, or as control plane responses with a spec file.
fn databases(data: &[u8]) {
    let Ok(value) = serde_json::from_slice::<serde_json::Value>(data) else { return };
    let at = pinnace_core::time::Time::default();
    let seen = |(nth, reply): (usize, patroni::PatroniReply)| {
        let name = format!("pg-{nth}");
        let service = patroni::MemberService {
            id: name.as_str().into(),
            member: name.clone(),
            name,
            db_node: None,
            is_certain: true,
            published: None,
            access: patroni::PatroniAccess::default(),
        };
        patroni::MemberEvidence {
            service,
            task: Some(String::new()),
            node: None,
            hosts: Vec::new(),
            reply: Some(reply),
            log: Vec::new(),
            starts: patroni::ServerStarts::default(),
        }
    };
    let replies: Vec<patroni::PatroniReply> = serde_json::from_value(value.clone()).unwrap_or_default();
    let seen: Vec<_> = replies.into_iter().enumerate().map(seen).collect();
    let survey = patroni::survey(&seen, patroni::SurveySource::Port, None, at);
    for one in &seen {
        let (cluster, member) = survey.find(&one.service.id).unwrap();
        assert!(
            member.role() == "primary"
                || member.streams == Some(true)
                || matches!(cluster.gate(&one.service.id, None), patroni::MemberCheck::Waits(_))
        );
    }
    let answers = ControlPlaneResponses {
        version: &value["version"],
        database: &value["database"],
        tasks: &value["tasks"],
        hosts: &value["hosts"],
        services: &[],
    };
    if let Ok(managed) = ManagedDatabase::read(answers, Some(Ok(value["file"].clone())), at) {
        let posted = DatabaseSpec::of(&value["database"]).unwrap().request(&managed.layout);
        for list in ["nodes", "services"] {
            let count = |spec: &serde_json::Value| spec["spec"][list].as_array().map(Vec::len);
            assert_eq!(count(&posted), count(&value["database"]));
        }
    }
}

fn filter(data: &[u8]) {
    let _ = FleetFilter::read(&text(data));
}

/// Parses `data` as a recording, and steps through the recording in both directions.
fn recording(data: &[u8]) {
    let Ok(recording) = ScreenRecording::read(&text(data)) else { return };
    let mut player = Player::new(recording);
    for key in ["right", "right", "left", "+", "right"] {
        assert!(player.press(key).is_continue());
        player.pass(std::time::Duration::from_secs(1));
        assert!(!player.status((80, 24), 0).is_empty());
    }
}

fn saved_plan(data: &[u8]) {
    if let Ok(saved) = SavedPlan::read(&text(data)) {
        let again = SavedPlan::new(saved.goal, saved.options, saved.plan);
        assert_eq!(SavedPlan::read(&again.write()), Ok(again));
    }
}

/// Parses `data` as a stored config, in the format of `tests/compatibility/journal`, and as the lines of a local log.
fn journal(data: &[u8]) {
    #[derive(serde::Deserialize)]
    struct Stored {
        name: String,
        labels: BTreeMap<String, String>,
        data: serde_json::Value,
    }
    if let Ok(stored) = serde_json::from_slice::<Stored>(data) {
        let body = stored.data.to_string();
        let _ = StoredConfig::read("id", 7, None, &stored.name, &stored.labels, body.as_bytes());
        if let Ok(record) = serde_json::from_str::<ChangeRecord>(&body) {
            assert!(record.size() > 0);
            let written = serde_json::to_string(&record).unwrap();
            assert_eq!(serde_json::from_str::<ChangeRecord>(&written).unwrap(), record);
        }
    }
    let _ = fold(text(data).lines().filter_map(|line| serde_json::from_str::<LocalEvent>(line).ok()));
}
