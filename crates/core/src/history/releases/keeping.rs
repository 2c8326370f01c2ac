//! Decides whether a capture becomes a new release, and which old releases can be removed.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Capture;
use crate::journal::{CrashMark, GroupReleases, Release, ReleaseFault, SpecStanding};
use crate::time::Time;

/// How long a release is kept if nobody asked for releases. They contain passwords, which may have been replaced since.
const LIFETIME: Duration = Duration::from_secs(90 * 24 * 3600);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Keeping {
    /// There is nothing to store, because the group is not known to work yet.
    Nothing,
    /// No new release is needed, because the latest release already has every spec that works. The value is that
    /// release's number.
    Unchanged(u64),
    /// The group has returned to the earlier release with this number.
    Returned(u64),
    /// A new release is needed. For each spec in `GroupReleases::present`, the list says whether the spec is known to
    /// work.
    New(Vec<SpecStanding>),
}

impl Keeping {
    pub fn decide(capture: &Capture, releases: &GroupReleases) -> Self {
        let mut standings = Vec::new();
        for spec in &releases.present {
            // A spec that has worked before still counts as working during an outage.
            let has_worked = releases.proves(&spec.name);
            let now = capture.services.get(&spec.name).and_then(|service| service.standing);
            let Some(standing) = has_worked.then_some(SpecStanding::Worked).or(now) else { return Self::Nothing };
            standings.push(standing);
        }
        if !capture.is_at_rest || !standings.contains(&SpecStanding::Worked) {
            return Self::Nothing;
        }
        let covers = |release: &Release| {
            let mut present = releases.present.iter().zip(&standings);
            release.services.iter().all(|service| capture.services.contains_key(&service.spec.name))
                && present.all(|(spec, now)| release.standing_of(spec).unwrap_or(SpecStanding::Unproven) >= *now)
        };
        if let Some(last) = releases.kept.first().filter(|last| covers(last) && !last.predates_group) {
            return Self::Unchanged(last.number);
        }
        // Require exactly the current specs. Otherwise an earlier release with another spec of a failing service would
        // become that service's last good release.
        let earlier = releases.kept.iter().find(|release| releases.is_present(release) && covers(release));
        earlier.map_or(Self::New(standings), |release| Self::Returned(release.number))
    }
}

/// Returns all marks for stored specs that worked and later went into a crash loop, updated with the services' health
/// in `capture`. A spec loses its mark when it works again.
pub fn crash_marks(capture: &Capture, releases: &GroupReleases) -> BTreeSet<CrashMark> {
    let mut marks = BTreeSet::new();
    for release in &releases.kept {
        for service in release.services.iter().filter(|service| service.standing == SpecStanding::Worked) {
            let name = &service.spec.name;
            let is_present = releases.present(name).is_some_and(|present| present.state == service.spec.state);
            let has_crashed = match capture.services.get(name) {
                Some(now) if is_present && now.crashes => true,
                Some(now) if is_present && now.standing == Some(SpecStanding::Worked) => false,
                _ => service.crashed_later,
            };
            if has_crashed {
                marks.insert(CrashMark { release: release.number, service: name.clone() });
            }
        }
    }
    marks
}

/// Returns the number for a new release: the first free number above all readable releases and above `dropped`, the
/// highest dropped number.
///
/// An unreadable release blocks only its own number, so a forged release with a huge number cannot exhaust the numbers.
pub fn next_number(releases: &GroupReleases, dropped: u64) -> u64 {
    let highest = releases.kept.iter().map(|release| release.number).fold(dropped, u64::max);
    let taken: BTreeSet<u64> = releases.skipped.iter().map(|skipped| skipped.number).collect();
    (highest.saturating_add(1)..u64::MAX).find(|number| !taken.contains(number)).unwrap_or(u64::MAX)
}

/// Returns the numbers of the releases to delete so that the last `count` releases with distinct contents remain. A
/// release with the last good spec of an existing service is always kept.
pub fn surplus(releases: &GroupReleases, count: usize) -> Vec<u64> {
    let mut states: Vec<&Release> = Vec::new();
    // Releases that a later release repeats do not count towards the limit. They stay as long as that release does,
    // because somebody may have noted their numbers.
    let mut repeated = Vec::new();
    for release in &releases.kept {
        let repeats_it = |later: &&Release| {
            later.services.len() == release.services.len()
                && release.services.iter().all(|service| later.standing_of(&service.spec) >= Some(service.standing))
        };
        if states.iter().any(repeats_it) {
            repeated.push(release);
        } else if states.len() < count {
            states.push(release);
        }
    }
    // The highest release stays, because the next number is derived from it.
    let highest = releases.kept.iter().max_by_key(|release| release.number);
    let needed: BTreeSet<u64> = last_good(releases)
        .chain(highest)
        .chain(repeated)
        .chain(states.iter().copied())
        .map(|release| release.number)
        .collect();
    // An unreadable release may hold the last good spec of a service. Remove it only if it would be removed regardless
    // of its content.
    let has_all = releases.present.iter().all(|spec| releases.worked(&spec.name).next().is_some());
    let oldest = needed.first().filter(|_| states.len() == count && has_all);
    let skipped = releases
        .skipped
        .iter()
        .filter(|skipped| skipped.fault != ReleaseFault::Newer && Some(&skipped.number) < oldest);
    let kept = releases.kept.iter().map(|release| release.number).filter(|number| !needed.contains(number));
    kept.chain(skipped.map(|skipped| skipped.number)).collect()
}

/// Returns the numbers of the releases that have outlived [`LIFETIME`]. A release with the last good spec of an existing
/// service does not expire.
pub fn expired(releases: &GroupReleases, now: Time) -> Vec<u64> {
    let needed: BTreeSet<u64> = last_good(releases).map(|release| release.number).collect();
    let old = releases.kept.iter().filter(|release| release.reached.is_some_and(|at| now.since(at) >= LIFETIME));
    old.map(|release| release.number).filter(|number| !needed.contains(number)).collect()
}

/// Iterates over the releases that a rollback of each existing service would try first.
fn last_good(releases: &GroupReleases) -> impl Iterator<Item = &Release> {
    releases.present.iter().filter_map(|spec| Some(releases.targets(&spec.name).next()?.0))
}

#[cfg(test)]
mod tests {
    use super::super::CapturedService;
    use super::super::sample::{releases, service};
    use super::*;
    use crate::journal::SkippedRelease;
    use crate::journal::SpecStanding::{Idle, Unproven, Worked};
    use crate::swarm::GroupKey;

    /// Builds a sample capture, in which `?` marks a service that is too new to judge, and `x` a service that crashes.
    fn capture(present: &str) -> Capture {
        let captured = |word: &str| {
            let service = service(&word.replace('x', "!"));
            let standing = (!word.ends_with('?')).then_some(service.standing);
            (
                service.spec.name,
                CapturedService { revision: 0, workload: service.workload, standing, crashes: word.ends_with('x') },
            )
        };
        Capture { group: GroupKey::nodes(), services: present.split(' ').map(captured).collect(), is_at_rest: true }
    }

    #[test]
    fn a_spec_is_marked_from_its_crash_loop_until_it_works_again() {
        for (kept, present, expected) in [
            ("a1, a2", "a2x", "2a"),
            ("a1 b1, a1 b2", "a1x b2", "1a 2a"),
            ("a1, a2", "a2!", ""),
            ("a1, a2", "a3x", ""),
            ("a1, a2x", "a3", "2a"),
            ("a1, a2x", "a2?", "2a"),
            ("a1, a2x", "a2", ""),
        ] {
            let marks = crash_marks(&capture(present), &releases(kept, present));
            let marks: Vec<String> = marks.iter().map(|mark| format!("{}{}", mark.release, mark.service)).collect();
            assert_eq!(marks.join(" "), expected, "{kept} | {present}");
        }
    }

    #[test]
    fn only_something_new_that_works_makes_a_release() {
        for (kept, present, expected) in [
            ("", "a1 b1", Keeping::New(vec![Worked, Worked])),
            ("", "a1 b1!", Keeping::New(vec![Worked, Unproven])),
            ("", "a1! b1-", Keeping::Nothing),
            ("a1 b1", "a1 b1", Keeping::Unchanged(1)),
            ("a1 b1", "a1 b1-", Keeping::Unchanged(1)),
            ("a1 b1", "a1 b2!", Keeping::Unchanged(1)),
            ("a1 b1", "a1 b1 c1!", Keeping::Unchanged(1)),
            ("a1 b1", "a2 b2?", Keeping::Nothing),
            ("a1 b1", "a2 b1?", Keeping::New(vec![Worked, Worked])),
            ("a1 b1", "a2 b1!", Keeping::New(vec![Worked, Worked])),
            ("a1 b1", "a1 b2-", Keeping::New(vec![Worked, Idle])),
            ("a1 b1", "a1", Keeping::New(vec![Worked])),
            ("a1 b1!", "a1 b1", Keeping::New(vec![Worked, Worked])),
            ("a1 b1, a2 b2", "a1 b1", Keeping::Returned(1)),
            ("a1 b1, a2 b2", "a1 b3!", Keeping::New(vec![Worked, Unproven])),
        ] {
            assert_eq!(Keeping::decide(&capture(present), &releases(kept, present)), expected, "{kept} | {present}");
        }
    }

    #[test]
    fn the_last_states_and_each_last_good_spec_stay() {
        for (kept, present, expected) in [
            ("a1, a2", "a2", &[][..]),
            ("a1, a2, a3, a4", "a4", &[2, 1]),
            ("a1 b1, a2 b2!, a3 b2!, a4 b2!", "a4 b2", &[2]),
            ("a1 b1, a2, a3", "a3", &[1]),
            ("a1 b1, a2 b2!, a2 b2", "a2 b2", &[]),
            ("a1 b1!, a1 b1, a2 b1, a3 b1", "a3 b1", &[2, 1]),
            ("a1, a2x, a3x, a4x", "a4", &[2]),
        ] {
            assert_eq!(surplus(&releases(kept, present), 2), expected, "{kept}");
        }
    }

    #[test]
    fn old_releases_expire_unless_a_service_would_be_rolled_back_to_them() {
        for (kept, present, days, expected) in [
            ("a1, a2", "a2", 89, &[][..]),
            ("a1, a2", "a2", 90, &[1]),
            ("a1 b1, a2 b2!", "a2 b2", 90, &[]),
            ("a1 b1, a2", "a2", 90, &[1]),
            ("a1, a2x", "a2", 90, &[2]),
            ("a1, a2", "", 90, &[2, 1]),
        ] {
            let mut all = releases(kept, present);
            all.kept.iter_mut().for_each(|release| release.reached = Some(Time(0)));
            assert_eq!(expired(&all, Time(days * 86_400_000)), expected, "{kept} | {present}");
        }
    }

    #[test]
    fn a_release_from_before_a_removal_counts_again_once_the_same_specs_work() {
        let mut all = releases("a1", "a1");
        all.kept[0].predates_group = true;
        assert_eq!(Keeping::decide(&capture("a1!"), &all), Keeping::Nothing);
        assert_eq!(Keeping::decide(&capture("a1"), &all), Keeping::Returned(1));
    }

    #[test]
    fn unreadable_releases_take_no_place_and_no_numbers_away() {
        let mut all = releases("a1, a2, a3, a4", "a4");
        all.kept.truncate(2);
        let skipped = [
            (1, ReleaseFault::Newer),
            (2, ReleaseFault::KeyLost),
            (5, ReleaseFault::Damaged),
            (u64::MAX, ReleaseFault::Damaged),
        ];
        all.skipped = skipped.map(|(number, fault)| SkippedRelease { number, fault }).into();
        assert_eq!(next_number(&all, 8), 9);
        assert_eq!((next_number(&all, 0), surplus(&all, 2), surplus(&all, 3)), (6, vec![2], vec![]));

        all.present.extend(releases("b1", "b1").present);
        assert!(surplus(&all, 2).is_empty(), "it may have the last good spec of the other service");
    }
}
