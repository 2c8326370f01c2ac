//! What the labels of a service allow an update that nobody has chosen. A slip in one holds the service.

use std::time::Duration;

use super::Level;
use crate::swarm::Service;
use crate::swarm::logs::parse_seconds;
use crate::swarm::safety_labels::{MIN_AGE_LABEL, UPDATE_LABEL, slips};
use crate::text::clean;
use crate::text::problem::Problem;

const HOLD: &str = "hold";
const LEVELS: [Level; 3] = [Level::Digest, Level::Patch, Level::Minor];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UpdateRule {
    /// Set by the value `hold`.
    is_on_hold: bool,
    pub(crate) most: Option<Level>,
    pub(crate) min_age: Option<Duration>,
    pub mistakes: Vec<Problem>,
}

impl UpdateRule {
    pub fn of(service: &Service) -> Self {
        let mistakes = slips(service, "is not understood", |label| [UPDATE_LABEL, MIN_AGE_LABEL].contains(&label));
        let mut rule = Self { mistakes, ..Self::default() };
        let wrong = |label: &str, value: &str, hint: &str| {
            Problem::new(clean(&format!("the label `{label}={value:.40}` is not understood")), hint)
        };

        if let Some(value) = service.safety_label(UPDATE_LABEL).map(str::trim) {
            rule.is_on_hold = value.eq_ignore_ascii_case(HOLD);
            rule.most = LEVELS.into_iter().find(|level| value.eq_ignore_ascii_case(level.label()));
            if !rule.is_on_hold && rule.most.is_none() {
                rule.mistakes.push(wrong(UPDATE_LABEL, value, "write `hold`, `digest`, `patch` or `minor`"));
            }
        }
        if let Some(value) = service.safety_label(MIN_AGE_LABEL).map(str::trim) {
            // A bare number would be seconds, and is meant as days.
            let has_unit = value.ends_with(|letter: char| letter.is_ascii_alphabetic());
            rule.min_age = parse_seconds(value).ok().filter(|_| has_unit).map(Duration::from_secs);
            if rule.min_age.is_none() {
                rule.mistakes.push(wrong(MIN_AGE_LABEL, value, "write a time with its unit, such as `3d` or `12h`"));
            }
        }
        rule
    }

    /// Returns the rule for services that move together.
    #[must_use]
    pub(crate) fn with(mut self, other: Self) -> Self {
        self.mistakes.extend(other.mistakes);
        Self {
            is_on_hold: self.is_on_hold || other.is_on_hold,
            most: self.most.into_iter().chain(other.most).min(),
            min_age: self.min_age.max(other.min_age),
            mistakes: self.mistakes,
        }
    }

    /// Says why it allows no update at all.
    pub fn hold(&self) -> Option<Problem> {
        let by_label = || Problem::new(format!("the label `{UPDATE_LABEL}={HOLD}` allows no update"), "");
        self.mistakes.first().cloned().or_else(|| self.is_on_hold.then(by_label))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn a_label_that_is_not_understood_holds_its_service() {
        for (key, value, is_held, most, hours) in [
            ("pinnace.update", "hold", true, None, None),
            ("pinnace.update", " Patch", false, Some(Level::Patch), None),
            ("Pinnace_Update", "digest", false, Some(Level::Digest), None),
            ("pinnace.update", "major", true, None, None),
            ("pinnace.update", "", true, None, None),
            ("pinnace.updates", "minor", true, None, None),
            ("pinace.update", "hold", true, None, None),
            ("pinnace.min-age", "3d", false, None, Some(72)),
            ("pinnace.minAge", "1d12h", false, None, Some(36)),
            ("pinnace.min-age", "3", true, None, None),
            ("pinnace.min-age", "3 weeks", true, None, None),
            ("pinnace.min-ag", "3d", true, None, None),
            ("com.example.update", "hold", false, None, None),
        ] {
            let mut service = sample::service("web", "r.io/web:1");
            service.labels.insert(key.into(), value.into());
            let rule = UpdateRule::of(&service);
            let found = (rule.hold().is_some(), rule.most, rule.min_age.map(|age| age.as_secs() / 3600));
            assert_eq!(found, (is_held, most, hours), "{key}={value}");
        }
    }
}
