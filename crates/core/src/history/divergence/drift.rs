//! Drift: a service has another image than its pin in force, because another tool changed it.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::past::Past;
use crate::history::past::earlier_fields::fields_after;
use crate::history::{in_force, rebuilt, unread};
use crate::image::registry::FactQuery;
use crate::journal::{ChangeEntry, ServiceChange};
use crate::pins::{MANIFEST, PinDoc, PinScope, means};
use crate::plan::StepState;
use crate::reference::tag::constancy;
use crate::reference::{ImageRef, digest_of, same};
use crate::swarm::{DATABASE, EditableFields, GroupKey, RollbackOrigin, Service, ServiceId};
use crate::time::Time;
use crate::world::World;

/// The drift of one service: the image that its pin demands, and the image that it has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drift {
    /// The key of the pin in force that covers the service.
    pub key: PinScope,
    /// The demanded image: with the digest that the pin's change resolved, else as the pin names it.
    pub due: String,
    /// The editable fields exactly as the pin's change left them; `None` if no change of ours applied the pin.
    pub editable_fields: Option<EditableFields>,
    /// The image reference that the service has.
    pub has: String,
    /// The time of the external change, as the engine reports it.
    pub since: Option<Time>,
    /// The time at which the service is last known to have had the demanded image.
    pub right: Option<Time>,
    pub by: DriftAuthor,
}

/// The likely author of an external change, deduced from labels, update status and journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DriftAuthor {
    /// `docker stack deploy`: the last update wrote exactly this image into the stack's label.
    StackDeploy,
    /// The pgEdge control plane, because it owns the service.
    ControlPlane,
    /// A change of pinnace that did not complete, but whose image the service still has; holds the change's name.
    Change(String),
    /// The engine, by an automatic rollback.
    Engine,
    /// A client that requested the engine's rollback.
    ServiceRollback,
    Unknown,
}

impl DriftAuthor {
    /// Describes the author, as a phrase with "by".
    pub fn describe(&self) -> String {
        match self {
            Self::StackDeploy => "by `docker stack deploy`".to_owned(),
            // It owns the service, but nothing shows that it was not a person.
            Self::ControlPlane => "by another tool, possibly the pgEdge control plane".to_owned(),
            Self::Change(change) => format!("by change {change}, which did not complete"),
            Self::Engine => "by Docker's automatic rollback".to_owned(),
            Self::ServiceRollback => "by `docker service rollback`".to_owned(),
            Self::Unknown => "by another tool".to_owned(),
        }
    }
}

impl Drift {
    /// Says by whom, and since when that is seen.
    pub(crate) fn brief(&self) -> String {
        self.by_whom("")
    }

    /// Describes the drift in one sentence: the author and both times. It holds no
    /// ages, so that the text stays the same.
    pub fn describe(&self) -> String {
        self.by_whom("changed ") + &dated("last matched", self.right)
    }

    fn by_whom(&self, verb: &str) -> String {
        let likely = if self.by == DriftAuthor::StackDeploy { "likely " } else { "" };
        format!("{likely}{verb}{}{}", self.by.describe(), dated("seen since", self.since))
    }
}

fn dated(what: &str, at: Option<Time>) -> String {
    at.map(|at| format!(", {what} {} {} UTC", at.date(0), &at.clock(0)[..5])).unwrap_or_default()
}

/// Returns the drift of a service from its pin in force; `None` if it has the demanded image, no pin covers it, or a change of
/// it is unfinished, or may be.
pub fn of(world: &World, group: &GroupKey, in_force: &PinDoc, service: &Service) -> Option<Drift> {
    let (key, pinned) = in_force.effective(group, service)?;
    // What a change is replacing has not drifted. Without its record, nobody knows what that is.
    let history = world.history(group);
    let replaces = |entry: &ChangeEntry| {
        entry.update_of(&service.id).is_some() || (entry.record.is_none() && !history.is_gone(entry))
    };
    if history.unfinished().is_some_and(replaces) {
        return None;
    }
    let floating = in_force.rules_for(group, service).floating.unwrap_or(false);
    let steps: Vec<ServiceChange<'_>> = history.updates_of(&service.id).collect();
    let done = steps.iter().find(|step| step.state == StepState::Done);
    // The image that the pin's change left is what the pin resolved to, with digest. A
    // floating pin is held to its tag only.
    let fixed = done.filter(|step| !floating && (pinned == MANIFEST || means(pinned, &step.image.to.image)));
    let due = match fixed {
        Some(step) => step.image.to.image.clone(),
        None if pinned == MANIFEST => return None,
        None => pinned.to_owned(),
    };
    let has = service.image();
    let is_own_id = steps.first().is_some_and(|step| rebuilt::gave_id(step, service));
    if is_right(&due, has) || is_own_id || is_later_build(pinned, has, &steps) {
        return None;
    }
    let since = service.last_update();
    let past = Past::of(world, service);
    let right = past.deploys.iter().find(|deploy| is_right(&due, deploy.image)).and_then(|deploy| deploy.until);
    let by = match steps.first() {
        // A service that is done keeps its image although its change does not complete, and the pins stay as they were.
        Some(step) if step.image.to.image == has => DriftAuthor::Change(step.entry.ticket.name()),
        _ => likely_author(service),
    };
    let editable_fields = fixed.map(|step| fields_after(history, service, step));
    Some(Drift { key: key.clone(), due, editable_fields, has: has.to_owned(), since, right, by })
}

/// Returns whether an image is a further build under the moving tag of a pin. A pin without a digest holds none of those back.
fn is_later_build(pinned: &str, has: &str, steps: &[ServiceChange<'_>]) -> bool {
    let Some(tag) = ImageRef::parse(pinned).ok().filter(|pin| pin.digest.is_none()).and_then(|pin| pin.tag) else {
        return false;
    };
    let was_refreshed = |step: &ServiceChange<'_>| {
        let (before, after) = (&step.image.from.image, &step.image.to.image);
        bare(before) == bare(pinned)
            && bare(after) == bare(pinned)
            && digest_of(before).is_some()
            && !same(before, after)
    };
    bare(pinned) == bare(has)
        && (constancy(&tag).floats() || steps.iter().any(was_refreshed))
        && !steps.iter().any(|step| same(&step.image.from.image, has))
}

/// Returns the drift like [`of`], from the pins in force as far as they were read.
pub fn here(world: &World, group: &GroupKey, service: &Service) -> Option<Drift> {
    of(world, group, &in_force(group, world), service)
}

/// Returns the demanded images of a group's drifted services, and adds the queries for the records that may show more.
pub fn in_group(world: &World, group: &GroupKey, wants: &mut BTreeSet<FactQuery>) -> BTreeMap<ServiceId, String> {
    wants.extend(world.history(group).unread_record().map(|entry| FactQuery::Record(entry.ticket.change.clone())));
    let pins = in_force(group, world);
    let mut drifted = BTreeMap::new();
    for service in world.members(group).filter(|service| pins.effective(group, service).is_some()) {
        // The digest that a pin resolved to is in the record of the change that set it.
        let history = world.history(group);
        if history.updates_of(&service.id).all(|change| change.state != StepState::Done) {
            wants.extend(unread(history, history.unread_changes()));
        }
        drifted.extend(of(world, group, &pins, service).map(|drift| (service.id.clone(), drift.due)));
    }
    drifted
}

/// Returns whether an image is the demanded one: by digest if both have one, else by repository and tag.
fn is_right(due: &str, has: &str) -> bool {
    match (digest_of(due), digest_of(has)) {
        (Some(_), Some(_)) => same(due, has),
        // The same tag may name another image; another finding reports that.
        _ => bare(due) == bare(has),
    }
}

fn bare(image: &str) -> Option<(String, String, Option<String>)> {
    let image = ImageRef::parse(image).ok()?;
    Some((image.host, image.path, image.tag))
}

/// Returns the likely author of a service's last update, if pinnace did not make it.
pub(in crate::history) fn likely_author(service: &Service) -> DriftAuthor {
    match service.rollback() {
        Some(RollbackOrigin::Engine) => DriftAuthor::Engine,
        Some(RollbackOrigin::Client) => DriftAuthor::ServiceRollback,
        None if service.is_stack_deployed() => DriftAuthor::StackDeploy,
        None if service.label(DATABASE).is_some_and(|id| !id.is_empty()) => DriftAuthor::ControlPlane,
        None => DriftAuthor::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::targets::candidates::tests::{HistorySample, at, pinned};
    use crate::journal::ChangeTicket;
    use crate::pins::read;
    use crate::sample;
    use crate::swarm::{STACK_IMAGE, SpecDifference, TaskState, UpdateState, UpdateStatus};
    use crate::world::Observation;

    /// Returns the drift after a change set the image to `left` and another tool set it to `has`.
    fn drift(pin: &str, left: &str, has: &str) -> Option<Drift> {
        let mut tale = HistorySample::of("r/web:0");
        tale.change(10, left, StepState::Done, None);
        has.clone_into(&mut tale.service.editable_fields.image);
        tale.service.updated = Some(at(1));
        tale.seen();
        of(&tale.world, &tale.group, &read(pin), &tale.service)
    }

    #[test]
    fn what_differs_from_its_pin_and_what_does_not() {
        let (one, two) = (pinned("1"), pinned("2"));
        let moved = two.replace(":2@", ":1@");
        let whole = format!("image = '{one}'");
        for (pin, has, due) in [
            ("image = 'r/web:1'", one.as_str(), None),
            ("image = 'r/web:1'", &two, Some(&one)),
            // The tag moves by its form, so the pin holds back no other build of it.
            ("image = 'r/web:1'", &moved, None),
            (&whole, &moved, Some(&one)),
            ("image = 'r/web:1'\nfloating = true", &moved, None),
            // The same tag without a digest: another finding reports that.
            ("image = 'r/web:1'", "r/web:1", None),
            ("image = 'r/web:1'", "r/other:1", Some(&one)),
            (&whole, &one, None),
            (&whole, &one.replace(":1@", ":x@"), None),
            (&whole, &two, Some(&one)),
            ("image = 'manifest'", &two, Some(&one)),
            ("", &two, None),
            // The pin's change left another image: only the pin's text is left to compare with.
            ("image = 'r/web:9'", &one, Some(&"r/web:9".to_owned())),
        ] {
            let found = drift(pin, &one, has).map(|drift| drift.due);
            assert_eq!(found.as_ref(), due, "{pin} {has}");
        }
    }

    #[test]
    fn another_build_under_a_full_version_has_drifted() {
        let [pinned, moved] = ["1", "2"].map(|tag| pinned(tag).replace(&format!(":{tag}@"), ":1.0.0@"));
        assert_eq!(drift("image = 'r/web:1.0.0'", &pinned, &moved).map(|drift| drift.due), Some(pinned));
    }

    #[test]
    fn what_a_change_is_replacing_has_not_drifted() {
        let mut tale = HistorySample::of("r/web:0");
        tale.change(10, &pinned("1"), StepState::Done, None);
        tale.service.editable_fields.image = pinned("2");
        let other = Service { id: "other".into(), ..tale.service.clone() };
        let drifted = |tale: &HistorySample| {
            [&tale.service, &other].map(|one| of(&tale.world, &tale.group, &read("image = 'r/web:1'"), one).is_some())
        };
        assert_eq!(drifted(&tale), [true, true]);
        let ticket = ChangeTicket { seq: 2, ..tale.ticket(&"change-2".into(), 1, StepState::Updating) };
        tale.world.apply(Observation::ChangeTicket(Box::new(ticket)), sample::NOW);
        assert_eq!(drifted(&tale), [false, false], "before its record is read");
        tale.change(1, &pinned("2"), StepState::Updating, None);
        assert_eq!(drifted(&tale), [false, true]);
    }

    #[test]
    fn since_when_and_when_it_was_right() {
        let mut tale = HistorySample::of("r/web:0");
        tale.change(10, &pinned("1"), StepState::Done, None);
        tale.service.editable_fields.image = pinned("2");
        tale.service.updated = Some(at(3));
        tale.seen();
        let old = tale.task(&pinned("1"), "a", TaskState::Shutdown, 10, 2);
        tale.tasks(vec![old]);
        let drift = of(&tale.world, &tale.group, &read("image = 'r/web:1'"), &tale.service).unwrap();
        assert_eq!((drift.since, drift.right), (Some(at(3)), Some(at(3))));
        assert_eq!(
            drift.editable_fields.as_ref().map(|editable_fields| editable_fields.image.clone()),
            Some(pinned("1"))
        );
        assert_eq!(
            drift.describe(),
            "changed by another tool, seen since 2026-11-19 21:00 UTC, last matched 2026-11-19 21:00 UTC"
        );
    }

    #[test]
    fn who_it_likely_was() {
        let written = SpecDifference { names: vec![STACK_IMAGE.into()], ..SpecDifference::of("/Labels") };
        let by_update = |label: Option<(&str, &str)>, state: Option<UpdateState>, differs: &[SpecDifference]| {
            let mut tale = HistorySample::of("r/web:0");
            tale.change(10, &pinned("1"), StepState::Done, None);
            tale.service.editable_fields.image = pinned("2");
            let update = |state| UpdateStatus { state, message: String::new(), started: None, completed: None };
            tale.service.update = state.map(update);
            // A label that names a group would move the service into another group.
            let labels = label.map(|(key, value)| (key.to_owned(), value.to_owned()));
            let labels = labels.into_iter().collect();
            let service = Service { labels, previous_differs: differs.to_vec(), ..tale.service.clone() };
            of(&tale.world, &tale.group, &read("image = 'r/web:1'"), &service).unwrap().by
        };
        let by = |label, state| by_update(label, state, std::slice::from_ref(&written));
        assert_eq!(by(None, None), DriftAuthor::Unknown);
        assert_eq!(by(Some((STACK_IMAGE, "r/web:2")), None), DriftAuthor::StackDeploy);
        let old_label = by_update(Some((STACK_IMAGE, "r/web:2")), None, &[]);
        assert_eq!(old_label, DriftAuthor::Unknown, "another tool went back to the image of the last stack deploy");
        assert_eq!(by(Some((STACK_IMAGE, "r/web:1")), None), DriftAuthor::Unknown, "the label names another image");
        assert_eq!(by(Some((DATABASE, "s")), None), DriftAuthor::ControlPlane);
        assert_eq!(by(None, Some(UpdateState::RollbackCompleted)), DriftAuthor::Engine);
        assert_eq!(by(Some((STACK_IMAGE, "r/web:2")), Some(UpdateState::RollbackStarted)), DriftAuthor::Engine);
        for state in [StepState::Failed, StepState::Done] {
            let mut left = HistorySample::of("r/web:0");
            left.change(10, &pinned("1"), StepState::Done, None);
            left.change(5, &pinned("2"), state, None);
            left.service.editable_fields.image = pinned("2");
            left.seen();
            let drift = of(&left.world, &left.group, &read("image = 'r/web:1'"), &left.service).unwrap();
            assert_eq!(drift.by, DriftAuthor::Change("web#2".into()), "the unit is {state:?}");
        }
        assert!(sample::NOW > at(1));
    }
}
