//! Stores the state of each step's hold in the ticket. A *hold* keeps a rollout waiting after its canary tasks.

use super::TicketContent;
use crate::change::HoldState;

/// The ticket label that stores each step's canary hold state as one letter. The letters end with the last step that
/// was held.
const HOLD: &str = "pinnace.hold";

const LETTERS: [(char, HoldState); 3] =
    [('h', HoldState::Standing), ('r', HoldState::Released), ('R', HoldState::Overruled)];

impl TicketContent {
    pub(crate) fn hold(&self, unit: usize) -> HoldState {
        let letter = self.extra.get(HOLD).and_then(|letters| letters.chars().nth(unit));
        LETTERS.into_iter().find(|(known, _)| Some(*known) == letter).map_or(HoldState::None, |(_, state)| state)
    }

    pub fn set_hold(&mut self, unit: usize, state: HoldState) {
        let letter = |at| {
            let state = if at == unit { state } else { self.hold(at) };
            LETTERS.into_iter().find(|(_, known)| *known == state).map_or('-', |(letter, _)| letter)
        };
        self.extra.insert(HOLD.to_owned(), (0..=unit).map(letter).collect());
    }
}
