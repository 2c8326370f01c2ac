//! Stores the state of each step's hold in the ticket. A *hold* keeps a rollout waiting after its canary tasks.

use super::TicketContent;
use crate::change::HoldState;

/// The label in a change's ticket (its progress in the journal) that stores the state of each step's canary hold. The
/// value has one letter per step, up to the last step that was held. For example, `-h` means that the second step is on
/// hold.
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
