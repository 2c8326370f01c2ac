//! What a slot says about the holds of its steps.

use serde::{Deserialize, Serialize};

use super::SlotContent;

/// The label with a letter for each step, up to the last that was held.
const HOLD: &str = "pinnace.hold";

/// Where a step with a canary stands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum HoldState {
    #[default]
    None,
    /// The hold is in the spec.
    Standing,
    /// An operator has ordered its release; the slot does not say so yet.
    Ordered,
    Released,
    /// It was released although the probe decided nothing, so that is not asked again.
    Overruled,
}

impl HoldState {
    const LETTERS: [(char, Self); 3] = [('h', Self::Standing), ('r', Self::Released), ('R', Self::Overruled)];

    pub fn stands(self) -> bool {
        matches!(self, Self::Standing | Self::Ordered)
    }

    pub fn is_released(self) -> bool {
        matches!(self, Self::Released | Self::Overruled)
    }
}

impl SlotContent {
    pub(crate) fn hold(&self, unit: usize) -> HoldState {
        let letter = self.extra.get(HOLD).and_then(|letters| letters.chars().nth(unit));
        HoldState::LETTERS
            .into_iter()
            .find(|(known, _)| Some(*known) == letter)
            .map_or(HoldState::None, |(_, state)| state)
    }

    pub fn set_hold(&mut self, unit: usize, state: HoldState) {
        let letter = |at| {
            let state = if at == unit { state } else { self.hold(at) };
            HoldState::LETTERS.into_iter().find(|(_, known)| *known == state).map_or('-', |(letter, _)| letter)
        };
        self.extra.insert(HOLD.to_owned(), (0..=unit).map(letter).collect());
    }
}
