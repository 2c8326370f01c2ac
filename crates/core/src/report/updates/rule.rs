//! Reads the service labels that restrict automatic updates. A label that cannot be understood blocks all automatic
//! updates of the service.

use std::time::Duration;

use super::Level;
use crate::swarm::Service;
use crate::swarm::label_mistakes::mistakes;
use crate::swarm::safety_labels::{HOLD, MIN_AGE_LABEL, UPDATE_LABEL};
use crate::text::duration;
use crate::text::problem::Problem;

const LEVELS: [Level; 3] = [Level::Digest, Level::Patch, Level::Minor];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UpdateRule {
    /// The label that blocks all updates, as `KEY=VALUE`.
    holding_label: Option<String>,
    pub(crate) most: Option<Level>,
    pub(crate) min_age: Option<Duration>,
    /// The problems with update labels that could not be understood.
    pub(super) mistakes: Vec<Problem>,
}

impl UpdateRule {
    pub fn of(service: &Service) -> Self {
        let has_limit = |word: &str| {
            service.safety_label(UPDATE_LABEL).is_some_and(|value| value.trim().eq_ignore_ascii_case(word))
        };
        // pinnace's own label takes precedence, so that a service can migrate from another updater.
        let exclusion = service.exclusion().filter(|_| service.safety_label(UPDATE_LABEL).is_none());
        let holding = mistakes(service).into_iter().filter(|mistake| mistake.holds_updates);
        Self {
            holding_label: service.holds_its_build().then(|| format!("{UPDATE_LABEL}={HOLD}")).or(exclusion),
            most: LEVELS.into_iter().find(|level| has_limit(level.label())),
            min_age: service.safety_label(MIN_AGE_LABEL).and_then(|value| duration::read(value).ok()),
            mistakes: holding.map(|mistake| mistake.problem).collect(),
        }
    }

    /// Combines the rules of two services that are updated together. The stricter limits apply.
    #[must_use]
    pub(crate) fn with(mut self, other: Self) -> Self {
        self.mistakes.extend(other.mistakes);
        Self {
            holding_label: self.holding_label.or(other.holding_label),
            most: self.most.into_iter().chain(other.most).min(),
            min_age: self.min_age.max(other.min_age),
            mistakes: self.mistakes,
        }
    }

    /// Returns why the service's labels block all updates: a label either forbids updates, or cannot be understood.
    /// Returns `None` if some updates are allowed.
    pub fn hold(&self) -> Option<Problem> {
        let by_label = |label| Problem::new(format!("the label `{label}` blocks updates"), "");
        self.mistakes.first().cloned().or_else(|| self.holding_label.as_ref().map(by_label))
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
            ("pinnace.min-age", "3 weeks", false, None, Some(504)),
            ("pinnace.min-age", "1 month", true, None, None),
            ("pinnace.refresh", "hold", true, None, None),
            ("pinnace.prob", "tcp://:80", true, None, None),
            ("pinnace.probe", "tcp://:80", false, None, None),
            ("pinnace.min-ag", "3d", true, None, None),
            ("com.example.update", "hold", false, None, None),
            ("gantry.services.excluded", "true", true, None, None),
            ("gantry.services.excluded", "false", false, None, None),
            ("com.centurylinklabs.watchtower.enable", "False", true, None, None),
            ("com.centurylinklabs.watchtower.enable", "true", false, None, None),
            ("com.centurylinklabs.watchtower.monitor-only", "true", true, None, None),
            ("pinnace.backup", "dump", false, None, None),
            ("pinnace.backup", " ", true, None, None),
            ("pinnace.bakup", "dump", true, None, None),
            ("pinnace.backup-timeout", "1h", false, None, None),
            ("pinnace.backup-timeout", "soon", true, None, None),
        ] {
            let mut service = sample::service("web", "r.io/web:1");
            service.labels.insert(key.into(), value.into());
            let rule = UpdateRule::of(&service);
            let found = (rule.hold().is_some(), rule.most, rule.min_age.map(|age| age.as_secs() / 3600));
            assert_eq!(found, (is_held, most, hours), "{key}={value}");
        }
    }
}
