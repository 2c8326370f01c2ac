//! Tests of the completion list in the pin editor.

use std::collections::BTreeSet;
use std::sync::Arc;

use pinnace_core::image::registry::{
    Fact, FactQuery, FactSource, FactUpdate, LookupError, RateLimit, ResolvedImage, VersionManifest,
    VersionManifestOrigin,
};
use pinnace_core::time::Time;
use pinnace_tui::action::KeyContext;
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};
use pinnace_tui::screens::chooser::ChooserState;

use crate::changes::completion_states::{
    REPOSITORY, TAGS, digest, full, image, known, learn, manifest, refused, tags, typed,
};
use crate::fixture::{PG, press};
use crate::pictures::screens::{lines_of, picture};
use crate::scenario::{self, pass, send, type_text};

fn asked(effects: &[Effect]) -> BTreeSet<FactQuery> {
    let wants = effects
        .iter()
        .filter_map(|effect| if let Effect::SendQueries { wants, .. } = effect { Some(wants) } else { None });
    wants.flatten().cloned().collect()
}

fn list(state: &State) -> &ChooserState {
    match state.screens.last() {
        Some(OpenScreen::Chooser(chooser)) => chooser,
        other => panic!("{other:?}"),
    }
}

fn is_open(state: &State) -> bool {
    matches!(state.screens.last(), Some(OpenScreen::Chooser(_)))
}

/// Returns the tags of the listed completions, in order.
fn picks(state: &State) -> Vec<&str> {
    list(state).listed().map(|text| text.rsplit(':').next().unwrap()).collect()
}

fn line(state: &State) -> String {
    match state.screens.iter().rfind(|screen| !matches!(screen, OpenScreen::Chooser(_))) {
        Some(OpenScreen::Pins(pins)) => {
            let editor = &pins.text().unwrap().editor;
            editor.lines()[editor.cursor().0].clone()
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn it_opens_at_once_and_fills_as_answers_come() {
    let mut state = typed(120, 40, "image = \"");
    let effects = press(&mut state, "tab");
    assert_eq!(state.context(), KeyContext::Complete);
    assert_eq!(
        asked(&effects),
        [FactQuery::Tags(REPOSITORY.into())].into(),
        "the versions were asked for with the pins"
    );
    assert_eq!(picks(&state), Vec::<&str>::new());
    let screen = lines_of(&state).join("\n");
    assert!(screen.contains(&format!("loading the tags of {REPOSITORY} …")), "{screen}");

    let effects = manifest(&mut state);
    let (asked_for, newer) = ("17.9-spock5.0.6-standard-2", "17.10-spock5.0.10-standard-1");
    assert_eq!(picks(&state), [asked_for, "manifest", newer], "by the version that runs, before any tag is known");
    let is_asked = |tag| asked(&effects).contains(&FactQuery::Image(format!("{REPOSITORY}:{tag}")));
    assert!(is_asked(newer) && !is_asked(asked_for), "what runs was asked about when the pins were opened");

    tags(&mut state, "ghcr.io/pgedge/other", "1.0 2.0");
    assert_eq!(picks(&state).len(), 3, "a late answer about another repository");
    let effects = tags(&mut state, REPOSITORY, TAGS);
    assert_eq!(
        picks(&state),
        [
            asked_for,
            "manifest",
            newer,
            "17.9-spock5.0.6-standard-1",
            "17.8-spock5.0.5-standard-1",
            "17.9-spock5.0.6-standard",
            "17",
            "17.10-spock5.0.10-debug-1",
            "18.4-spock5.0.10-standard-1",
            "18.3-spock5.0.6-standard-2",
            "16.10-spock5.0.4-standard-1",
            "latest",
            "my-custom-image",
        ]
    );
    assert!(asked(&effects).contains(&FactQuery::Image(format!("{REPOSITORY}:latest"))), "{effects:?}");
    let effects = image(&mut state, "17", '2', 6);
    assert!(asked(&effects).contains(&FactQuery::ImageInfo(format!("{REPOSITORY}@{}", digest('2')))), "{effects:?}");
}

#[test]
fn only_the_rows_on_the_screen_are_looked_up() {
    let mut state = typed(80, 24, "image = \"");
    press(&mut state, "tab");
    let many: Vec<String> = (10..70).map(|nth| format!("17.{nth}-spock5.0.6-standard-2")).collect();
    let first = asked(&tags(&mut state, REPOSITORY, &many.join(" ")));
    assert!((5..16).contains(&first.len()), "{first:?}");
    let next = asked(&press(&mut state, "page-down page-down"));
    assert!(next.len() > 5 && next.is_disjoint(&first), "{next:?}");
}

#[test]
fn what_is_chosen_is_put_in() {
    let mut state = full(120, 40);
    press(&mut state, "enter");
    assert_eq!((line(&state), is_open(&state)), (format!("image = \"{PG}\""), false));
    assert_eq!(state.context(), KeyContext::Editor);
    type_text(&mut state, "x");
    assert_eq!(line(&state), format!("image = \"{PG}x\""), "the cursor is before the quote");
    press(&mut state, "ctrl-z ctrl-z ctrl-z");
    assert_eq!(line(&state), "image = \"");

    press(&mut state, "tab down tab");
    assert_eq!(line(&state), "image = \"manifest\"");
    for (start, put_in) in [
        ("image =", "image = \"manifest\""),
        ("image = ", "image = \"manifest\""),
        ("image = ''", "image = \"manifest\""),
        ("image = \"\" # why", "image = \"manifest\" # why"),
        ("  image=\"\"", "  image=\"manifest\""),
    ] {
        press(&mut state, "ctrl-u enter up");
        type_text(&mut state, start);
        let keys = if start.ends_with("''") || start.ends_with("\"\"") { "left ctrl-space" } else { "tab" };
        press(&mut state, keys);
        press(&mut state, "shift-tab down enter");
        assert_eq!(line(&state), put_in, "{start}");
    }
}

#[test]
fn typing_goes_on_and_filters() {
    let mut state = full(120, 40);
    type_text(&mut state, "dbg");
    assert_eq!(picks(&state), ["dbg", "17.10-spock5.0.10-debug-1"]);
    press(&mut state, "backspace backspace backspace");
    assert_eq!(picks(&state)[..2], ["17.9-spock5.0.6-standard-2", "manifest"]);
    type_text(&mut state, "mani");
    assert_eq!(picks(&state).last(), Some(&"manifest"));
    press(&mut state, "ctrl-w");
    type_text(&mut state, &format!("{REPOSITORY}:18"));
    assert_eq!(picks(&state)[..3], ["18", "18.4-spock5.0.10-standard-1", "18.3-spock5.0.6-standard-2"]);
    type_text(&mut state, ".3");
    assert_eq!(picks(&state), ["18.3", "18.3-spock5.0.6-standard-2"]);
    press(&mut state, "down enter");
    assert_eq!(line(&state), format!("image = \"{REPOSITORY}:18.3-spock5.0.6-standard-2\""));

    press(&mut state, "tab");
    assert_eq!(list(&state).chosen_image().unwrap(), format!("{REPOSITORY}:18.3-spock5.0.6-standard-2"));
}

#[test]
fn it_closes_without_touching_the_text() {
    let mut state = full(120, 40);
    press(&mut state, "esc");
    assert_eq!((state.context(), line(&state).as_str()), (KeyContext::Editor, "image = \""));
    let mut state = full(120, 40);
    type_text(&mut state, "18");
    press(&mut state, "home ctrl-u esc");
    assert_eq!((is_open(&state), line(&state).as_str()), (false, "image = \""));
}

#[test]
fn nothing_is_asked_while_somebody_types() {
    let other = "reg.example.com:5000/shop/api";
    let mut state = typed(120, 40, "image = \"");
    press(&mut state, "tab");
    let effects = type_text(&mut state, &format!("{other}:2"));
    assert_eq!(asked(&effects), BTreeSet::new(), "not for every letter of a repository");

    let effects = pass(&mut state, 400);
    assert!(asked(&effects).contains(&FactQuery::Tags(other.into())), "{effects:?}");
    tags(&mut state, REPOSITORY, TAGS);
    assert_eq!(picks(&state), ["2"], "what ran is not what is typed");
    let effects = tags(&mut state, other, "2.8.0 2.8.1 1.0");
    assert_eq!(picks(&state), ["2", "2.8.1", "2.8.0"]);
    assert_eq!(asked(&effects).len(), 2);
    assert_eq!(asked(&pass(&mut state, 60_000)), BTreeSet::new(), "each once");

    let mut state = typed(120, 40, &format!("image = \"{other}"));
    let effects = press(&mut state, "tab");
    assert!(asked(&effects).contains(&FactQuery::Tags(other.into())), "asked for as it stands: {effects:?}");
    let mut state = typed(120, 40, "image = \"ghcr.io/pgedge/pgedge-po");
    let effects = press(&mut state, "tab");
    assert!(asked(&effects).contains(&FactQuery::Tags(REPOSITORY.into())), "the beginning of what runs: {effects:?}");
}

#[test]
fn a_registry_that_refuses_says_why_and_the_manifest_is_still_there() {
    let mut state = typed(80, 24, "image = \"");
    press(&mut state, "tab");
    manifest(&mut state);
    for (why, told) in [
        (LookupError::Denied, "ghcr.io refuses the credentials used here"),
        (LookupError::NoCredentials, "ghcr.io requires a login, and pinnace has no credentials for it"),
        (LookupError::Unreachable("connection refused".into()), "ghcr.io cannot be reached: connection refused"),
        (LookupError::NotFound, "ghcr.io has no repository `pgedge/pgedge-postgres`"),
        (LookupError::RateLimited, "ghcr.io is rate-limiting requests"),
        (LookupError::Other("HTTP 405\u{1b}[2J".into()), "ghcr.io does not list the tags: HTTP 405"),
    ] {
        refused(&mut state, REPOSITORY, why);
        let screen = lines_of(&state).join("\n");
        let advice = screen.lines().find_map(|line| line.split_once(told)?.1.split_once(". "));
        assert!(advice.is_some_and(|(_, advice)| advice.starts_with(char::is_uppercase)), "{told}\n{screen}");
        assert_eq!(picks(&state).len(), 3);
    }
    press(&mut state, "esc");
    let effects = press(&mut state, "tab");
    assert!(asked(&effects).contains(&FactQuery::Tags(REPOSITORY.into())), "opened again it asks again: {effects:?}");
    tags(&mut state, REPOSITORY, TAGS);
    press(&mut state, "esc");
    assert_eq!(asked(&press(&mut state, "tab")), BTreeSet::new());
    press(&mut state, "esc");
    pass(&mut state, 301_000);
    let effects = press(&mut state, "tab");
    assert!(asked(&effects).contains(&FactQuery::Tags(REPOSITORY.into())), "and after a while: {effects:?}");
}

#[test]
fn the_word_tells_what_it_follows() {
    let about = |manifest: VersionManifest, state: &mut State| {
        let fact = known(state, Arc::new(manifest), FactSource::Curated);
        learn(state, FactUpdate::Versions(fact));
        lines_of(state).join("\n")
    };
    let mut state = full(200, 60);
    press(&mut state, "down");
    let Fact::Known { value, .. } = state.model.clusters[ClusterId::FIRST].facts.versions().clone() else { panic!() };
    let origin = VersionManifestOrigin::Cache("https://x.example/m.json".into());
    let at = Some(Time(state.model.now.0 - 7_200_000));
    let old = VersionManifest { origin, at, problem: Some("no answer within 10 s".into()), ..(*value).clone() };
    let screen = about(old, &mut state);
    for text in ["(https://x.example/m.json, cached on disk, 2h old;", "could not be updated: no answer within 10 s"] {
        assert!(screen.contains(text), "{text}\n{screen}");
    }
    let fact = Fact::Failed {
        why: LookupError::Other("m.json: unsupported schema_version 2 (want 1)".into()),
        at: state.model.now,
    };
    learn(&mut state, FactUpdate::Versions(fact));
    let screen = lines_of(&state).join("\n");
    assert!(screen.contains("No version manifest: m.json: unsupported schema_version 2 (want 1)"), "{screen}");
    assert!(!picks(&state).contains(&"manifest") && picks(&state).len() > 5, "the tags are there anyway");
}

#[test]
fn a_registry_that_counts_is_asked_about_the_chosen_one_only() {
    let mut state = typed(120, 40, "image = \"");
    press(&mut state, "tab");
    let allowance = Some(RateLimit { limit: 100, remaining: 20, window: None });
    let fact =
        known(&state, ResolvedImage { allowance, ..ResolvedImage::new(digest('7'), None) }, FactSource::Registry);
    learn(&mut state, FactUpdate::Image(format!("{REPOSITORY}:other"), fact));
    let effects = tags(&mut state, REPOSITORY, TAGS);
    // The running images add no queries here, because they were looked up when the pins were opened.
    let images =
        |effects: &[Effect]| asked(effects).iter().filter(|query| matches!(query, FactQuery::Image(_))).count();
    assert!(images(&effects) <= 1, "{effects:?}");
    let more: Vec<usize> = (0..3).map(|_| images(&press(&mut state, "down"))).collect();
    assert!(more.iter().all(|count| *count <= 1) && more.contains(&1), "{more:?}");
}

#[test]
fn the_choice_stays_while_the_list_moves() {
    let mut state = typed(120, 40, "image = \"");
    press(&mut state, "tab");
    tags(&mut state, REPOSITORY, TAGS);
    press(&mut state, "down down down");
    let chosen = |state: &State| list(state).chosen_image().unwrap().to_owned();
    let before = chosen(&state);
    manifest(&mut state);
    assert_eq!(chosen(&state), before);
    let tag = before.rsplit(':').next().unwrap().to_owned();
    image(&mut state, &tag, '1', 3);
    image(&mut state, "17.9-spock5.0.6-standard-2", '1', 3);
    assert_eq!(chosen(&state), PG, "known to be the manifest's image by now: {before}");
}

#[test]
fn a_stack_is_completed_by_its_service_and_not_by_the_whole() {
    let mut state = scenario::night(120, 40);
    state.fleet.cursor = Some(pinnace_tui::screens::fleet::rows::FleetRowId::Service("shop_api-id".into()));
    press(&mut state, "p t");
    let group = pinnace_core::swarm::GroupKey::parse("stack/shop").unwrap();
    send(&mut state, Msg::Draft { cluster: ClusterId::FIRST, group, text: None, at: None });
    press(&mut state, "ctrl-u enter up");
    type_text(&mut state, "image = \"");
    let effects = press(&mut state, "tab");
    assert!(asked(&effects).contains(&FactQuery::Tags("reg.example.com:5000/shop/api".into())), "{effects:?}");
    tags(&mut state, "reg.example.com:5000/shop/api", "2.7.9 2.8.0 2.8.1");
    manifest(&mut state);
    assert_eq!(picks(&state), ["2.8.1", "2.8.0", "2.7.9"], "the manifest says nothing of it");
    press(&mut state, "esc ctrl-home enter up");
    type_text(&mut state, "image = \"");
    press(&mut state, "tab");
    assert_eq!(picks(&state), Vec::<&str>::new());
    let screen = lines_of(&state).join("\n");
    assert!(screen.contains("These services use different repositories. Type a full image reference."), "{screen}");
}

#[test]
fn ten_thousand_tags_are_no_matter() {
    let mut state = typed(120, 40, "image = \"");
    press(&mut state, "tab");
    let many: Vec<String> = (0..10_000).map(|nth| format!("17.{}-spock5.0.{nth}-standard-1", nth % 40)).collect();
    tags(&mut state, REPOSITORY, &many.join(" "));
    type_text(&mut state, "17.39-spock5.0.9999");
    assert_eq!(picks(&state)[0], "17.39-spock5.0.9999-standard-1");
}

#[test]
fn screens() {
    for (width, height) in [(80, 24), (120, 40)] {
        let mut state = full(width, height);
        press(&mut state, "down down");
        insta::assert_snapshot!(format!("complete_{width}x{height}"), picture(&state));
        type_text(&mut state, "dbg");
        insta::assert_snapshot!(format!("complete_filtered_{width}x{height}"), picture(&state));
        press(&mut state, "ctrl-w");
        type_text(&mut state, "reg.example.com:5000/shop/api:");
        pass(&mut state, 400);
        refused(&mut state, "reg.example.com:5000/shop/api", LookupError::NoCredentials);
        insta::assert_snapshot!(format!("complete_refused_{width}x{height}"), picture(&state));
    }
    for (width, height) in [(60, 16), (61, 17), (80, 16), (99, 29), (200, 60)] {
        lines_of(&full(width, height));
    }
    let mut state = full(80, 24);
    state.model.config.settings.ascii = true;
    let screen = lines_of(&state).join("\n");
    assert!(screen.contains("+ ") && !screen.contains('╭'), "{screen}");
}

#[test]
fn a_mistyped_tag_is_offered_as_it_was_meant() {
    let mut state = typed(120, 40, &format!("image = \"{REPOSITORY}:17.9-spock5.0.6-standrad-2"));
    press(&mut state, "tab");
    tags(&mut state, REPOSITORY, TAGS);
    assert_eq!(picks(&state), ["17.9-spock5.0.6-standrad-2", "17.9-spock5.0.6-standard-2"]);
    press(&mut state, "down enter");
    assert_eq!(line(&state), format!("image = \"{PG}\""));
}

#[test]
fn a_proposal_for_all_db_nodes_is_completed_too() {
    let mut state = scenario::pins(120, 40);
    for _ in 0..10 {
        if line(&state).contains('…') {
            break;
        }
        press(&mut state, "up");
    }
    assert!(line(&state).starts_with("# image = \"…\""), "{}", line(&state));
    press(&mut state, "tab");
    assert!(is_open(&state), "{:?}", state.model.notice);
    type_text(&mut state, "manifest");
    press(&mut state, "enter");
    assert!(line(&state).starts_with("image = \"manifest\""), "{}", line(&state));
}
