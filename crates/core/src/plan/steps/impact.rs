//! Summarizes the worst risk that a step poses to the users of its service.

use super::Step;
use super::note::{Rank, StepNote};

/// The risks that are important enough to show in a step's row, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Impact {
    Down,
    NoRollback,
    NoHealthCheck,
}

impl Impact {
    /// Maps a note's code and rank to a risk; `None` if the note describes none of these risks.
    pub(crate) fn of_note(code: &str, rank: Rank) -> Option<Self> {
        match code {
            _ if rank != Rank::Risk => None,
            "outage" | "all-at-once" => Some(Self::Down),
            "one-way-update" | "earlier-build-gone" => Some(Self::NoRollback),
            "no-health-check" => Some(Self::NoHealthCheck),
            _ => None,
        }
    }

    /// Returns the short text shown in a step's row.
    pub fn label(self) -> &'static str {
        match self {
            Self::Down => "down until it starts",
            Self::NoRollback => "no rollback",
            Self::NoHealthCheck => "no health check",
        }
    }

    /// Describes the worst risk among `steps` and how many steps have it, such as `2 will be down`.
    pub fn worst<'a>(steps: impl IntoIterator<Item = &'a Step>) -> Option<String> {
        let all: Vec<Self> = steps.into_iter().filter_map(Step::impact).collect();
        let worst = *all.iter().min()?;
        let count = all.iter().filter(|impact| **impact == worst).count();
        Some(match worst {
            Self::Down => format!("{count} will be down"),
            Self::NoRollback => format!("{count} cannot be undone"),
            Self::NoHealthCheck => format!("{count} without health check"),
        })
    }
}

impl Step {
    /// Returns the step's worst risk; `None` if the step has none, or is not carried out.
    pub fn impact(&self) -> Option<Impact> {
        if !self.action.is_active() {
            return None;
        }
        self.notes.iter().filter_map(|note| Impact::of_note(&note.code, note.rank)).min()
    }

    /// True if the service could not be rolled back after this step, whatever other risks the step has.
    pub fn has_no_rollback(&self) -> bool {
        self.notes.iter().any(|note| Impact::of_note(&note.code, note.rank) == Some(Impact::NoRollback))
    }

    pub fn is_left_out(&self) -> bool {
        self.notes.iter().any(|note| note.code == "left-out")
    }

    /// Returns the note that promises that some of the service's tasks keep running throughout the step.
    pub fn rolling_note(&self) -> Option<&StepNote> {
        let note = self.notes.iter().find(|note| ["rolling", "start-first"].contains(&note.code.as_str()));
        note.filter(|_| self.impact() != Some(Impact::Down))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{AllAtOnceCost, Note, ObjectStep, StepAction, StepKind};

    fn step(notes: &[Note]) -> Step {
        let mut step = Step::new("web", StepAction::Update, StepKind::Object(ObjectStep::Verify));
        step.add_notes(notes.iter().cloned());
        step
    }

    #[test]
    fn the_worst_risk_of_the_notes_decides() {
        let unchecked = Note::NoHealthCheck { is_certain: true, lost: 2, restarts: 3 };
        let one_way = Note::OneWayUpdate { product: "MySQL".into(), older: "8.0".into(), newer: "8.4".into() };
        for (notes, expected) in [
            (vec![Note::StartFirst], None),
            (vec![Note::AllAtOnce(AllAtOnceCost::Nothing)], None),
            (vec![Note::AllAtOnce(AllAtOnceCost::Outage)], Some(Impact::Down)),
            (vec![unchecked.clone()], Some(Impact::NoHealthCheck)),
            (vec![unchecked.clone(), one_way], Some(Impact::NoRollback)),
            (vec![Note::EarlierBuildGone], Some(Impact::NoRollback)),
            (vec![unchecked.clone(), Note::Outage], Some(Impact::Down)),
        ] {
            assert_eq!(step(&notes).impact(), expected, "{notes:?}");
        }
        let steps = [step(&[unchecked]), step(&[Note::Outage]), step(&[])];
        assert_eq!(Impact::worst(&steps).as_deref(), Some("1 will be down"));
        assert_eq!(Impact::worst(&steps[2..]), None);
    }

    #[test]
    fn a_step_is_rolling_only_if_a_note_says_so_and_none_names_an_outage() {
        for (notes, is_rolling) in [
            (vec![], false),
            (vec![Note::Rolling], true),
            (vec![Note::StartFirst], true),
            (vec![Note::StartFirst, Note::AllAtOnce(AllAtOnceCost::Outage)], false),
        ] {
            assert_eq!(step(&notes).rolling_note().is_some(), is_rolling, "{notes:?}");
        }
    }
}
