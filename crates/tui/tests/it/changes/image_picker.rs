//! Tests of the image picker, which pins an image without opening the editor.

use pinnace_core::change::{ChangeEventKind, ChangeState};
use pinnace_core::image::registry::{Fact, FactQuery, FactUpdate, LookupError};
use pinnace_core::plan::Goal;
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};

use crate::changes::completion_states::{REPOSITORY, TAGS, digest, image, manifest, tags};
use crate::fixture::{One, console, press, seen, six_nodes};
use crate::pictures::screens::{lines_of, picture};
use crate::scenario::{self, night, type_text};

const NEWER: &str = "17.10-spock5.0.10-standard-1";

/// Returns the console with the cursor on the database's failing service.
fn on_failing(width: u16, height: u16) -> State {
    let mut state = night(width, height);
    press(&mut state, "/");
    type_text(&mut state, "custom");
    press(&mut state, "enter");
    state
}

/// Opens the image picker, and answers its queries.
fn opened(width: u16, height: u16) -> State {
    let mut state = on_failing(width, height);
    let effects = press(&mut state, "I");
    let tags_of = FactQuery::Tags(REPOSITORY.into());
    let is_asked = |effect: &Effect| matches!(effect, Effect::SendQueries { wants, .. } if wants.contains(&tags_of));
    assert!(effects.iter().any(is_asked), "{effects:?}");
    assert!(lines_of(&state).join("\n").contains("loading the tags"), "{:?}", lines_of(&state));
    manifest(&mut state);
    tags(&mut state, REPOSITORY, TAGS);
    image(&mut state, NEWER, 'c', 2);
    image(&mut state, "17.9-spock5.0.6-standard-2", '1', 41);
    state
}

#[test]
fn the_list_shows_ages_and_digests_the_newest_of_the_family_first() {
    for (width, height) in [(80, 24), (120, 40)] {
        insta::assert_snapshot!(format!("image_picker_{width}x{height}"), picture(&opened(width, height)));
    }
}

#[test]
fn a_tag_that_moved_is_not_called_unlikely_to_move() {
    const TAG: &str = "17.9-spock5.0.6-standard-2";
    let old = format!("{REPOSITORY}:{TAG}@{}", digest('1'));
    let new = format!("{REPOSITORY}:{TAG}@{}", digest('c'));
    // In the second case, one service already runs the tag's new digest.
    for images in [&[&old][..], &[&old, &new]] {
        let names = ["n1-a", "n1-b"].iter().zip(images);
        let services =
            names.map(|(name, image)| One::new(name, image, 1).database("storefront", "n1").up("mgr-1", 900));
        let mut state = console(120, 40, seen(services.collect(), six_nodes(), Vec::new()));
        press(&mut state, "home down");
        image(&mut state, TAG, 'c', 2);
        assert!(lines_of(&state).join("\n").contains("tag moved"), "{:?}", lines_of(&state));
        press(&mut state, "I");
        tags(&mut state, REPOSITORY, TAG);
        let text = lines_of(&state).join("\n");
        assert!(text.contains("now points to @cf2e3d4c") && !text.contains("unlikely to move"), "{text}");
    }
}

#[test]
fn an_image_of_the_list_is_applied_with_few_keys_and_by_digest() {
    let mut state = opened(120, 40);
    press(&mut state, "down down enter");
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!("{:?}", state.screens) };
    let Goal::Pins { text, .. } = &plan.goal else { panic!("{:?}", plan.goal) };
    assert!(text.contains(&format!("[node.n1]\nimage = \"{REPOSITORY}:{NEWER}\"")), "{text}");
    scenario::found(&mut state, &format!("{REPOSITORY}:{NEWER}"), 'c');
    // This is only the fifth key, counting the key that opened the picker.
    let effects = press(&mut state, "a");
    let applied = effects.iter().find_map(|effect| match effect {
        Effect::Execute { admitted, .. } => {
            admitted.plan().active().next().map(|(_, unit)| unit.image().unwrap().to.image.clone())
        }
        _ => None,
    });
    let applied = applied.unwrap_or_else(|| panic!("{effects:?} {:?}", lines_of(&state)));
    assert!(applied.starts_with(&format!("{REPOSITORY}:{NEWER}@sha256:cf2e")), "{applied}");
}

#[test]
fn a_list_that_is_opened_again_after_a_push_asks_for_the_tags_again() {
    let tags_of = FactQuery::Tags(REPOSITORY.into());
    let is_asked = |effect: &Effect| matches!(effect, Effect::SendQueries { wants, .. } if wants.contains(&tags_of));
    for (milliseconds, asks) in [(1000, false), (15_000, true)] {
        let mut state = opened(120, 40);
        press(&mut state, "esc");
        scenario::pass(&mut state, milliseconds);
        assert_eq!(press(&mut state, "I").iter().any(is_asked), asks, "after {milliseconds} ms");
    }
}

#[test]
fn a_typed_tag_is_planned_also_if_no_registry_lists_it() {
    let mut state = on_failing(120, 40);
    press(&mut state, "I");
    let why = LookupError::Unreachable("no answer in 10 s".into());
    let learned = FactUpdate::Tags(REPOSITORY.into(), Fact::Failed { why, at: state.model.now });
    scenario::send(&mut state, Msg::QueryAnswered { cluster: ClusterId::FIRST, learned });
    press(&mut state, "enter");
    let said = state.model.notice.take().map(|notice| notice.text);
    assert_eq!(said.as_deref(), Some("choose: select a row, or type an image"));
    type_text(&mut state, "9.9-hotfix");
    let text = lines_of(&state).join("\n");
    assert!(text.contains("▌9.9-hotfix         as typed"), "{text}");
    press(&mut state, "enter");
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!("{}", lines_of(&state).join("\n")) };
    let Goal::Pins { text, .. } = &plan.goal else { panic!("{:?}", plan.goal) };
    assert!(text.contains(&format!("image = \"{REPOSITORY}:9.9-hotfix\"")), "{text}");
}

#[test]
fn a_mistyped_tag_is_planned_as_typed_and_the_similar_one_is_named() {
    let mut state = opened(160, 40);
    type_text(&mut state, "17.10-spock5.0.01-standard-1");
    crate::fixture::not_found(&mut state, &format!("{REPOSITORY}:17.10-spock5.0.01-standard-1"));
    let text = lines_of(&state).join("\n");
    assert!(text.contains(&format!("Did you mean {NEWER}?")), "{text}");
    press(&mut state, "enter");
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!("{}", lines_of(&state).join("\n")) };
    let Goal::Pins { text, .. } = &plan.goal else { panic!("{:?}", plan.goal) };
    assert!(text.contains(":17.10-spock5.0.01-standard-1\""), "{text}");
}

#[test]
fn the_selected_tag_is_in_view() {
    for width in [80, 120] {
        let mut state = scenario::pins(width, 40);
        scenario::pin(&mut state, &format!("{REPOSITORY}:{NEWER}@sha256:{}", "0".repeat(64)));
        press(&mut state, "home ctrl-t");
        let text = lines_of(&state).join("\n");
        assert!(text.contains(&format!(":{NEWER}@sha256:0")), "{width}: {text}");
    }
}

#[test]
fn typing_filters_the_tags_and_the_draft_of_the_pins_stays() {
    let mut state = opened(120, 40);
    type_text(&mut state, "1710s");
    press(&mut state, "down enter");
    scenario::found(&mut state, &format!("{REPOSITORY}:{NEWER}"), 'c');
    let mut state = scenario::applied(state);
    let ended = ChangeEventKind::Ended { state: ChangeState::Done, text: String::new() };
    let effects = scenario::event(&mut state, ended);
    assert!(!effects.iter().any(|effect| matches!(effect, Effect::DropDraft { .. })), "{effects:?}");
}

#[test]
fn one_key_selects_the_tag_in_the_editor_and_typing_replaces_it() {
    let mut state = scenario::pins(120, 40);
    scenario::pin(&mut state, &format!("{REPOSITORY}:1.2@sha256:{}", "0".repeat(64)));
    press(&mut state, "end ctrl-t");
    type_text(&mut state, "17");
    let text = lines_of(&state).join("\n");
    assert!(text.contains(&format!("image = \"{REPOSITORY}:17\"")), "{text}");
}

#[test]
fn the_key_that_selects_the_tag_makes_a_pin_of_a_proposal() {
    let mut state = scenario::pins(120, 40);
    press(&mut state, "e");
    let lines = |state: &State| match state.screens.last() {
        Some(OpenScreen::Pins(screen)) => screen.text().unwrap().editor.lines().to_vec(),
        _ => panic!("no pins"),
    };
    let at = lines(&state).iter().position(|text| text.starts_with("# image = ") && !text.contains('…')).unwrap();
    press(&mut state, "ctrl-home");
    press(&mut state, &"down ".repeat(at));
    press(&mut state, "ctrl-t");
    type_text(&mut state, "17.10");
    let now = &lines(&state)[at];
    assert!(now.starts_with("image = ") && now.contains(":17.10\""), "{now}");
}

#[test]
fn a_key_takes_the_suggested_tag() {
    for keys in ["tab enter", "down enter"] {
        let mut state = opened(120, 40);
        type_text(&mut state, "17.10-spock5.0.01-standard-1");
        press(&mut state, keys);
        let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!("{}", lines_of(&state).join("\n")) };
        assert!(matches!(&plan.goal, Goal::Pins { text, .. } if text.contains(NEWER)), "{:?}", plan.goal);
    }
}
