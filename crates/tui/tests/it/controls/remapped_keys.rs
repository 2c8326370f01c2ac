//! Tests that no screen mentions a default key after every key has been remapped.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use pinnace_tui::app::State;
use pinnace_tui::config::{Keymap, SourceText};

use crate::drawing::{draw_now, lines};
use crate::fixture::press;
use crate::scenario;
use crate::screen_states::{self, Condition, SCREENS};

const SIZE: (u16, u16) = (160, 48);
const NAMED_KEYS: [&str; 4] = ["esc", "enter", "tab", "space"];

/// Returns the default keymap, with each key replaced by a letter from another alphabet.
fn remapped() -> Keymap {
    let mut letters = BTreeMap::new();
    let mut text = String::new();
    for line in include_str!("../../../../../keymaps/default.toml").lines() {
        match line.strip_prefix('"').and_then(|binding| binding.split_once("\" = ")) {
            Some((keys, action)) => {
                let next = char::from_u32(0x1200 + u32::try_from(letters.len()).unwrap()).unwrap();
                writeln!(text, "\"alt-{}\" = {action}", letters.entry(keys).or_insert(next)).unwrap();
            }
            None => writeln!(text, "{line}").unwrap(),
        }
    }
    let (keymap, warnings) = Keymap::load("other", &[SourceText::new("other.toml", &text)]);
    assert_eq!(warnings, []);
    keymap
}

/// Finds mentions of default keys on the screen: key names, and single letters in phrases such as "press x".
fn default_keys(state: &State) -> Vec<String> {
    let mut found = Vec::new();
    for line in lines(&draw_now(state, SIZE)) {
        let words: Vec<&str> = line
            .split([' ', ',', ';', '`'])
            .map(|word| word.trim_end_matches(['.', ':']))
            .filter(|word| !word.is_empty())
            .collect();
        let is_letter = |word: &str| {
            word.len() == 1
                && word != "a"
                && word.starts_with(|letter: char| letter.is_ascii_alphabetic() || letter == '?')
        };
        let is_named = words.iter().any(|word| NAMED_KEYS.contains(word) || word.starts_with("ctrl-"));
        let is_pressed = words.windows(2).any(|pair| {
            (["press", "Press", "or", "then"].contains(&pair[0]) && is_letter(pair[1]))
                || (is_letter(pair[0])
                    && ["for", "to", "shows", "opens", "copies"].contains(&pair[1])
                    && pair[0] != "s")
        });
        if is_named || is_pressed {
            found.push(line.trim().to_owned());
        }
    }
    found
}

#[test]
fn no_screen_names_a_default_key() {
    let mut states = Vec::new();
    for (_, keys, needs_service) in SCREENS {
        for condition in Condition::ALL {
            states.push(screen_states::open(screen_states::start(condition, needs_service, SIZE), keys, condition));
        }
    }
    for story in
        ["pins-bad", "plan", "back", "working", "asking", "stuck", "done", "left", "scaling", "drain", "draining"]
    {
        states.push(scenario::told(story, SIZE.0, SIZE.1).unwrap());
    }
    for (story, keys) in [("plan", "e"), ("scale-up", "#")] {
        let mut state = scenario::told(story, SIZE.0, SIZE.1).unwrap();
        press(&mut state, keys);
        states.push(state);
    }
    assert!(states.iter().filter(|state| !default_keys(state).is_empty()).count() > states.len() / 2);

    let keymap = remapped();
    let mut found = std::collections::BTreeSet::new();
    for mut state in states {
        state.model.config.keymap = keymap.clone();
        // The notice was written before the keymap changed, so it may still mention a default key.
        state.model.notice = None;
        found.extend(default_keys(&state));
    }
    assert!(found.is_empty(), "{found:#?}");
}
