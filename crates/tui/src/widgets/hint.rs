//! A hint with the keys of the operator's keymap.

use pinnace_core::text::hint::{Control, Hint, HintPiece};
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence;

use crate::action::{Action, KeyContext};
use crate::config::{Keymap, StyleRole};
use crate::model::Model;

/// Returns the action of a control, and where it is pressed: an option of a plan is pressed there, wherever a hint names it.
fn binding(control: Control, here: KeyContext) -> (KeyContext, Action) {
    match control {
        Control::AcceptDrift => (here, Action::AcceptDrift),
        Control::Candidates => (here, Action::Candidates),
        Control::CopyFix => (here, Action::CopyFix),
        Control::History => (here, Action::History),
        Control::Inspect => (here, Action::Inspect),
        Control::Login => (here, Action::Login),
        Control::Logs => (here, Action::Logs),
        Control::MakePermanent => (here, Action::MakePermanent),
        Control::Rollback => (here, Action::Rollback),
        Control::SetReplicas => (here, Action::SetReplicas),
        Control::ToPin => (here, Action::ToPin),
        Control::AcceptUnverified => (KeyContext::Plan, Action::AcceptUnverified),
        Control::Credentials => (KeyContext::Plan, Action::Credentials),
        Control::MarkAll => (KeyContext::Plan, Action::MarkAll),
        Control::Override => (KeyContext::Plan, Action::Override),
        Control::StopFirst => (KeyContext::Plan, Action::StopFirst),
        Control::ToggleFold => (KeyContext::Plan, Action::ToggleFold),
        Control::MoveUnitDown => (KeyContext::Plan, Action::MoveUnitDown),
        Control::Via => (KeyContext::Plan, Action::Via),
        Control::WholeDeploy => (KeyContext::Plan, Action::WholeDeploy),
        Control::Variables => (KeyContext::Service, Action::Variables),
    }
}

/// Returns the words and keys of a hint. If one of its controls has no key here, it names the commands instead.
fn resolved(hint: &Hint, keymap: &Keymap, here: KeyContext) -> Vec<(StyleRole, String)> {
    let mut parts = Vec::new();
    for piece in hint.pieces() {
        match piece {
            HintPiece::Text(text) => parts.push((StyleRole::Hint, clean(&text))),
            HintPiece::Key(control) => {
                let (context, action) = binding(control, here);
                let Some(keys) = keymap.keys_for(context, action) else { return vec![(StyleRole::Hint, clean(hint))] };
                parts.push((StyleRole::Key, keys.to_string()));
                if context == KeyContext::Plan && here != context {
                    parts.push((StyleRole::Hint, " in the plan".to_owned()));
                }
            }
        }
    }
    parts
}

/// Returns a hint as the parts of a sentence.
pub(crate) fn parts(hint: &Hint, keymap: &Keymap, here: KeyContext) -> Vec<(StyleRole, String)> {
    let mut parts = resolved(hint, keymap, here);
    parts.retain(|(_, text)| !text.is_empty());
    if let Some((StyleRole::Hint, first)) = parts.first_mut() {
        *first = sentence::begin_instruction(first);
    }
    match parts.last_mut() {
        Some((StyleRole::Hint, last)) => *last = sentence::end(last),
        Some(_) => parts.push((StyleRole::Hint, ".".to_owned())),
        None => {}
    }
    parts
}

/// Returns the same for a place with one style, in which keys are quoted.
pub(crate) fn text(hint: &Hint, keymap: &Keymap, here: KeyContext) -> String {
    joined(parts(hint, keymap, here))
}

/// Returns a hint as a clause that follows a label, with its keys quoted.
pub(crate) fn clause(hint: &Hint, keymap: &Keymap, here: KeyContext) -> String {
    joined(resolved(hint, keymap, here))
}

fn joined(parts: Vec<(StyleRole, String)>) -> String {
    parts.into_iter().map(|(role, text)| if role == StyleRole::Key { format!("`{text}`") } else { text }).collect()
}

impl Model {
    /// Names the keys of an action for a sentence.
    pub(crate) fn key(&self, context: KeyContext, action: Action) -> String {
        self.config.keymap.name_keys(context, action)
    }

    /// Returns the last line of a confirmation.
    pub(crate) fn how_to_answer(&self, verb: &str) -> String {
        format!(
            "press {} to {verb}, {} to cancel",
            self.key(KeyContext::Ask, Action::Open),
            self.key(KeyContext::Ask, Action::Back)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hint_names_the_key_that_works_here_or_else_the_command() {
        let logs = Hint::logs("api") + " shows why";
        let option = "use " + Control::AcceptUnverified.or("--unverified");
        let accept = "accept it with " + Control::AcceptDrift.or("--drift=accept");
        for (hint, keymap, here, expected) in [
            (&logs, "default", KeyContext::Plan, "`l` shows why."),
            (&logs, "vim", KeyContext::Plan, "`g l` shows why."),
            (&accept, "default", KeyContext::Pins, "Accept it with `A`."),
            (&accept, "default", KeyContext::Plan, "Accept it with `--drift=accept`."),
            (&option, "default", KeyContext::Plan, "Use `!`."),
            (&option, "default", KeyContext::Pins, "Use `!` in the plan."),
            (&Hint::default(), "default", KeyContext::Plan, ""),
        ] {
            assert_eq!(text(hint, &Keymap::load(keymap, &[]).0, here), expected);
        }
        assert_eq!(logs.to_string(), "`pinnace logs api` shows why");
    }
}
