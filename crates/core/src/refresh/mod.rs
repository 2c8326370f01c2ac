//! Chooses which services a *refresh* updates to newer images, and explains why the others are skipped.
//!
//! Both `pinnace refresh` and the console use this module. Start at [`Refresh::choose`]. Whether an image is outdated
//! follows from facts alone: `report/updates/` lists the newer images that are available, called *offers*, and this
//! module chooses among them. A refresh may run unattended, so it takes only updates that pinnace can verify and roll
//! back. Every skipped update is listed as a [`Remark`].
//!
//! Each update is a separate goal. The goal becomes an edit of the pins only when it is planned, so an update can
//! follow another update of the same group. All updates of one refresh record the same start time, which identifies the
//! refresh in the journal.
//!
//! - `units.rs` groups the services that are updated together, and orders the updates.
//! - `vetting.rs` drops updates whose plans show a risk.
//! - `remark.rs` defines the explanations.
//! - `undo.rs` rolls back a whole refresh.

mod remark;
mod undo;
mod units;
mod vetting;

use std::collections::{BTreeMap, BTreeSet};

pub use self::remark::{Remark, RemarkFrequency, RemarkKind};
pub use self::undo::{RefreshUndo, began, last_refresh, next_began};
pub use self::units::goals;
use self::units::units;
pub use self::vetting::{Verdicts, objection, risks_data};
use crate::diagnosis::ServiceReport;
use crate::history::{FailedBuilds, RolledBack, was_replaced_by_choice};
use crate::image::registry::{Build, FactQuery, Facts, is_answered};
use crate::plan::{Plan, Step};
use crate::planner::check::running_image_checks;
use crate::reference::{ImageRef, digest_of, short, without_digest};
use crate::report::updates::{self, Level, Obstacle, Offer, Outdated, UpdateFinder, UpdateRule};
use crate::swarm::safety_labels::{BACKUP_LABEL, UPDATE_LABEL};
use crate::swarm::{GroupKey, GroupKind, HealthState, Service, ServiceId};
use crate::text::command::{Command, Flag};
use crate::text::hint::Hint;
use crate::text::name_list::counted;
use crate::time::Time;
use crate::timeline::Workload;
use crate::world::World;
use crate::world::exposure::Data;

/// The maximum number of rate-limited registry requests that inspecting one update needs: an index and a manifest for
/// each of the two images.
const PULLS: u64 = 4;

#[derive(Clone, Debug, Default)]
pub struct Refresh {
    /// The available updates for each service. A service's labels can limit its updates, and services that are updated
    /// together all get the strictest of their limits.
    pub rows: Vec<Outdated>,
    /// The new image for each service that will be updated.
    pub chosen: BTreeMap<ServiceId, String>,
    pub remarks: Vec<Remark>,
    /// The unanswered queries that may still change which updates are chosen.
    pub wants: BTreeSet<FactQuery>,
    /// The queries that detect outdated base images. The answers never change which updates are chosen.
    pub base_queries: BTreeSet<FactQuery>,
}

struct Chooser<'a> {
    world: &'a World,
    facts: &'a Facts,
    level: Level,
    /// The failed builds of each repository, computed on first use.
    failed_builds: BTreeMap<String, FailedBuilds<'a>>,
    /// For each registry host, how many requests `pinnace refresh` has already budgeted against the host's rate limit.
    spent: BTreeMap<String, u64>,
    found: Refresh,
}

impl Refresh {
    /// Chooses the updates for `services`, up to the given `level`. The services must be sorted by group.
    pub fn choose(
        services: &[&Service],
        level: Level,
        survey: &mut UpdateFinder,
        world: &World,
        facts: &Facts,
    ) -> Self {
        survey.most = Some(level);
        let (failed_builds, spent, found) = Default::default();
        let mut chooser = Chooser { world, facts, level, failed_builds, spent, found };
        for unit in units(world, services) {
            let rule = unit.iter().map(|service| UpdateRule::of(service)).fold(UpdateRule::default(), UpdateRule::with);
            let rows: Vec<Outdated> =
                unit.iter().map(|service| survey.under(rule.clone(), service, world, facts)).collect();
            chooser.consider(&unit, &rows);
            chooser.found.rows.extend(rows);
        }
        let places: BTreeMap<&ServiceId, usize> = services.iter().map(|service| &service.id).zip(0..).collect();
        chooser.found.rows.sort_by_key(|row| places.get(&row.service));
        chooser.found.remarks = Remark::gathered(chooser.found.remarks);
        chooser.found
    }
}

impl<'a> Chooser<'a> {
    fn consider(&mut self, unit: &[&'a Service], rows: &[Outdated]) {
        for service in unit {
            self.found.wants.extend(updates::queries(service, self.world, self.facts));
            self.note_left_down(service);
        }
        if let Some((holder, hold)) = unit.iter().find_map(|service| Some((service, UpdateRule::of(service).hold()?))) {
            let text = if unit.len() > 1 { format!("in {}, {}", holder.name, hold.why) } else { hold.why };
            let withheld = rows.iter().find_map(|row| Some(by_hand(&row.name, row.best(self.level)?)));
            let hint = withheld.filter(|_| hold.hint.is_empty()).unwrap_or(hold.hint);
            return self.say(RemarkKind::Held, unit, text, hint);
        }
        let careful = unit.iter().copied().find(|service| takes_only_patches(service));
        let mut moves = Vec::new();
        for (service, row) in unit.iter().zip(rows) {
            self.found.wants.extend(row.version_queries.iter().cloned());
            self.found.wants.extend(row.date_queries.iter().cloned());
            self.remark_on(service, row, unit[0]);
            let offer = row.all_allowed(self.level).find(|offer| careful.is_none() || offer.is_proven_patch);
            if let Some((keeper, best)) = careful.zip(row.allowed(self.level)).filter(|(_, best)| Some(*best) != offer)
            {
                self.withhold(service, keeper, row, best);
            }
            moves.extend(offer.map(|offer| (*service, row, offer)));
        }

        let objection = moves.iter().find_map(|(service, row, offer)| self.objection(unit, rows, service, row, offer));
        if let Some((kind, text, hint)) = objection {
            self.say(kind, unit, text, hint);
            moves.clear();
        }
        for (service, _, offer) in &moves {
            self.found.chosen.insert(service.id.clone(), offer.image.clone());
        }
        for service in unit.iter().filter(|service| moves.iter().all(|(moved, ..)| moved.id != service.id)) {
            self.note_base(service);
        }
    }

    /// Explains that `service` does not get `offer`, because the offer is not a proven patch and `keeper` has data.
    fn withhold(&mut self, service: &'a Service, keeper: &Service, row: &Outdated, offer: &Offer) {
        if offer.level == Level::Digest {
            // The images may state their versions.
            self.read_details(row, offer);
        }
        let size = if offer.size > Level::Patch { "is more than a patch" } else { "is not known to be a patch" };
        let owner = if keeper.id == service.id { "the service" } else { &keeper.name };
        let text = format!("{} {size}, and {owner} has data without a backup", offer.name());
        let hint = Hint::from(format!("add the label `{BACKUP_LABEL}` or `{UPDATE_LABEL}=minor`; "))
            + by_hand(&service.name, offer);
        self.say(RemarkKind::LeftOut, &[service], text, hint);
    }

    /// Returns the reason, if any, why `service` must not be updated to `offer`. All services in `unit` are then
    /// skipped, because they are updated together.
    fn objection(
        &mut self,
        unit: &[&'a Service],
        rows: &[Outdated],
        service: &'a Service,
        row: &Outdated,
        offer: &Offer,
    ) -> Option<(RemarkKind, String, Hint)> {
        let by_hand = || by_hand(&service.name, offer);
        if let Some(why) = why_unjudged(self.world, unit) {
            return Some((RemarkKind::LeftOut, format!("{}: {why}", offer.name()), by_hand()));
        }
        if !self.read_details(row, offer) {
            let host = ImageRef::parse(&offer.image).map_or_default(|image| image.host);
            return Some((
                RemarkKind::Waits,
                format!("{host} is close to its rate limit, and the nodes may need the remaining pulls"),
                Hint::default(),
            ));
        }
        if let Some(why) = self.why_taken_back(service, row, offer) {
            return Some((RemarkKind::LeftOut, why, by_hand()));
        }
        let of_others = rows.iter().flat_map(|other| other.passed_over.iter().map(move |passed| (other, passed)));
        if let Some((other, passed)) = of_others.into_iter().find(|(_, passed)| passed.offer.image == offer.image) {
            return Some((RemarkKind::LeftOut, format!("for {}, {}", other.name, passed.text), by_hand()));
        }
        row.lacks_age(offer).map(|why| (RemarkKind::Waits, why, by_hand()))
    }

    /// Requests the missing details of an offered image. Returns false if the requests would use up pulls that the
    /// nodes may need under the registry's rate limit.
    fn read_details(&mut self, row: &Outdated, offer: &Offer) -> bool {
        let wants = if offer.is_local { BTreeSet::new() } else { row.detail_queries([offer].into_iter(), self.facts) };
        if let Ok(ImageRef { host, .. }) = ImageRef::parse(&offer.image)
            && let Some(allowance) = self.facts.allowance(&host)
            && !wants.is_subset(&self.found.wants)
        {
            let spent = self.spent.entry(host).or_default();
            if !allowance.can_spare(*spent + PULLS) {
                return false;
            }
            *spent += PULLS;
        }
        self.found.wants.extend(wants);
        true
    }

    /// Returns a reason to skip `offer` if its image has failed, was rolled back or was deliberately replaced before. A
    /// failure or rollback counts even if it happened in another service that uses the same repository.
    fn why_taken_back(&mut self, service: &'a Service, row: &Outdated, offer: &Offer) -> Option<String> {
        let (world, wants) = (self.world, &mut self.found.wants);
        let (image, digest) = offer.build(self.facts)?;
        let failed = self.failed_builds.entry(image.repository().to_owned()).or_insert_with(|| {
            wants.extend(FailedBuilds::queries(world, &image));
            FailedBuilds::of(world, &image)
        });
        wants.extend(RolledBack::task_query(world, service));
        if let Some((other, reversal)) = failed.find(&image, digest).next() {
            return Some(format!("in {}, {} {}", other.name, offer.name(), reversal.describe()));
        }

        // Do not fall back to an older offer after a rollback, or each refresh would try the next lower version.
        let mut larger = row.passed_over.iter().filter(|passed| passed.obstacle == Obstacle::WentBack);
        let since: Option<Time> = service.last_update();
        if let Some(passed) = larger.find(|passed| (offer.level..=self.level).contains(&passed.offer.level))
            && offer.built <= since
        {
            return Some(format!("{} is not tried as a fallback for {}", offer.name(), passed.offer.name()));
        }
        let is_offer = |image: &str| match digest_of(image).zip(offer.digest.as_ref()) {
            Some((had, offered)) => had == *offered,
            None => offer.level != Level::Digest && without_digest(image) == offer.image,
        };
        was_replaced_by_choice(world, service, is_offer)
            .then(|| format!("the service ran {} before, and someone replaced it with the current image", offer.name()))
    }

    /// Adds a remark if the service needs attention, and was last changed by an earlier `pinnace refresh`.
    fn note_left_down(&mut self, service: &'a Service) {
        let Some(change) = refreshed_by(self.world, service) else { return };
        let (state, report) = (self.world.state(&service.id), ServiceReport::of(self.world, self.facts, service));
        let how = match report.concerns.first() {
            _ if state.is_trouble() => format!("is `{}`", state.label()),
            Some(concern) => format!("has the state `{}`", concern.kind.label()),
            None if report.is_wrong() => "makes other services fail".to_owned(),
            None => return,
        };
        let text = format!("the service {how}, and its last change was the refresh {change}");
        self.say(RemarkKind::Down, &[service], text, Command::Why(service.name.clone()).shows("the cause"));
    }

    /// Adds remarks about the newer images that were skipped for a service, and about lookups that failed.
    fn remark_on(&mut self, service: &'a Service, row: &Outdated, first_of_unit: &Service) {
        let (unit, level) = (&[service], self.level);
        let taken = row.allowed(level).map(|offer| offer.level);
        // If several updates of one level are skipped, mention only the newest.
        let passed =
            row.passed_over.iter().filter(|passed| passed.offer.level <= level && Some(passed.offer.level) >= taken);
        for passed in
            passed.collect::<Vec<_>>().chunk_by(|one, next| one.offer.level == next.offer.level).map(|all| all[0])
        {
            let kind = if passed.obstacle == Obstacle::Young { RemarkKind::Waits } else { RemarkKind::LeftOut };
            let (services, text, is_reminder) =
                (vec![service.name.clone()], passed.text.clone(), passed.obstacle == Obstacle::WentBack);
            self.found.remarks.push(Remark { kind, services, text, hint: Hint::default(), is_reminder });
        }
        for (tag, why) in row.data_risks(level) {
            self.say(RemarkKind::LeftOut, unit, format!("{tag}: {why}"), "");
        }
        for (offer, text) in row.best(level).zip(row.restraint(level)).into_iter().chain(row.major_move()) {
            self.say(RemarkKind::Held, unit, text, by_hand(&first_of_unit.name, offer));
        }

        let unknown = row.describe_unknown().filter(|_| level > Level::Digest || row.has_failed);
        let notes = row.notes.iter().filter(|note| row.passed_over.iter().all(|passed| passed.text != **note));
        let texts: Vec<String> = unknown.into_iter().chain(notes.cloned()).collect();
        // An unavailable registry fails each query with a different message, so report only the first.
        let (kind, most) = if row.has_failed { (RemarkKind::Failed, 1) } else { (RemarkKind::Note, usize::MAX) };
        for text in texts.into_iter().take(most) {
            self.say(kind, unit, text, "");
        }
    }

    /// Adds a remark if the service's base image has a newer build. Only registries that do not count pulls are
    /// queried.
    fn note_base(&mut self, service: &'a Service) {
        let facts = self.facts;
        let Ok(image) = ImageRef::parse(service.image()) else { return };
        if facts.has_free_lookups(&image.host) {
            let has_base =
                facts.base_of(&image).is_some() || Build::of(&image.text, facts).is_some_and(|build| build.names_base);
            let wants = if has_base {
                running_image_checks::wants_of(&image.text, facts)
            } else {
                Build::queries([image.text.as_str()], facts)
            };
            self.found.base_queries.extend(wants.into_iter().filter(|want| !is_answered(want, facts)));
        }
        if let Some(base) = running_image_checks::old_base(&image.text, facts) {
            let hint = "rebuild the image with `docker build --pull`, and push it";
            self.say(RemarkKind::Base, &[service], format!("the base image {base} has a newer build"), hint);
        }
    }

    fn say(&mut self, kind: RemarkKind, services: &[&Service], text: String, hint: impl Into<Hint>) {
        let services = services.iter().map(|service| service.name.clone()).collect();
        self.found.remarks.push(Remark { kind, services, text, hint: hint.into(), is_reminder: false });
    }
}

/// Returns the name of the change that gave a service its current image, if that change was part of a refresh.
pub fn refreshed_by(world: &World, service: &Service) -> Option<String> {
    let history = world.history(&GroupKey::of(service));
    let last = history.updates_of(&service.id).find(|change| !change.entry.ticket.labels.is_refused(change.at))?;
    let has_its_image = [&last.image.from.image, &last.image.to.image].iter().any(|image| *image == service.image());
    (last.plan.refresh && has_its_image).then(|| last.entry.ticket.name())
}

/// True if the service gets only proven patches, because a rollback does not restore data that a larger update has
/// converted. A backup command or an update label lifts that limit.
fn takes_only_patches(service: &Service) -> bool {
    Data::of(service).is_mounted() && !service.has_backup_command() && service.safety_label(UPDATE_LABEL).is_none()
}

fn by_hand(service: &str, offer: &Offer) -> Hint {
    Command::Apply(service.to_owned(), vec![Flag::Pin(offer.tag.clone())]) + " updates it anyway"
}

/// Returns the reason, if any, why an update of these services could not be verified: a service is already unhealthy,
/// or no long-running service is up.
fn why_unjudged(world: &World, unit: &[&Service]) -> Option<String> {
    let is_at_rest = |state| matches!(state, HealthState::Ok | HealthState::Finished | HealthState::Stopped);
    if let Some(service) = unit.iter().find(|service| !is_at_rest(world.state(&service.id))) {
        let name =
            if unit.len() > 1 { format!("the state of {}", service.name) } else { "the service's state".to_owned() };
        return Some(format!("{name} is `{}`", world.state(&service.id).label()));
    }
    let serves = |service: &&Service| {
        world.health(&service.id).is_some_and(|health| health.workload == Workload::Server && health.running > 0)
    };
    (!unit.iter().any(serves)).then(|| "no long-running service is up to show whether the update works".to_owned())
}

/// Describes the update of a step: `1.0.0 → 1.0.1`, `latest: 6.4.2 → 6.4.3` or `new build of 1.30.2`.
pub fn describe_update(step: &Step) -> Option<String> {
    let (image, difference) = (step.image()?, step.difference()?);
    let to = image.rebuilt.as_ref().map_or(without_digest(&image.to.image), |rebuilt| &rebuilt.name);
    Some(match &image.versions {
        Some(versions) => format!("{}: {}", short(to), versions.brief()),
        None if image.rebuilt.is_some() || without_digest(&image.from.image) == to => {
            format!("new build of {}", short(to))
        }
        None => format!("{} → {}", difference.from, difference.to),
    })
}

/// Summarizes the plans that `pinnace refresh` made, for example as `4 updates in 3 stacks`.
pub fn describe(plans: &[&Plan]) -> String {
    let groups: BTreeSet<&GroupKey> = plans.iter().map(|plan| &plan.group).collect();
    let has_stacks = groups.len() > 1 && groups.iter().all(|group| group.kind == GroupKind::Stack);
    let place = if has_stacks { format!(" in {} stacks", groups.len()) } else { String::new() };
    format!("{}{place}", counted(plans.len(), "update"))
}
