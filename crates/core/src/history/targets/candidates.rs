//! Lists rollback candidates: every image that a service is known to have had, followed by immutable tags of its
//! repository.
//!
//! Each image appears once. It is identified by its digest if that is known, and otherwise by its reference. Start at
//! [`earlier`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::history::evidence::of_image;
use crate::history::past::Past;
use crate::history::{CandidateSource, RollbackTarget, nodes_that_ran, past_queries};
use crate::image::registry::{Build, Fact, FactQuery, Facts, tags};
use crate::plan::StepState;
use crate::reference::commit::CommitForm;
use crate::reference::tag::{family, guess_mutability};
use crate::reference::{Digest, ImageRef, digest_of, same};
use crate::swarm::{EditableFields, GroupKey, Service, TaskState, with_image};
use crate::time::{Time, age};
use crate::timeline::RunVerdict;
use crate::world::World;

/// The maximum number of registry tags that are offered as rollback candidates.
pub const OFFERED_TAGS: usize = 50;

/// An image that a service could be rolled back to, with what is known about its earlier runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RollbackCandidate {
    /// The image, platforms and other editable spec fields that a rollback would restore.
    pub editable_fields: EditableFields,
    /// `None` if the image is known only by its tag.
    pub digest: Option<Digest>,
    pub source: CandidateSource,
    /// When the service last had the image. For a tag that the service never had, this is the build time.
    pub last: Option<Time>,
    pub run_outcome: ImageRunOutcome,
    /// The host names of the nodes that are known to have run the image.
    pub nodes: Vec<String>,
    /// True if the service's current spec has this candidate.
    pub is_now: bool,
    /// True if Docker's last rollback replaced this candidate.
    pub is_rolled_back: bool,
    /// Whether the rest of the spec that ran with the image can still be restored.
    pub copy: EngineCopy,
}

/// Whether Docker still has a copy of the revision that a rollback candidate ran with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EngineCopy {
    /// No revision is associated with the candidate's image, because revisions were not looked up or the service never
    /// had the image.
    Unknown,
    /// No task or spec has the image any more, so Docker has no copy. A rollback can restore the image, but not the
    /// rest of the spec.
    Gone,
    Kept(ListedRevision),
    /// pinnace saw this revision run, but Docker has no copy of it any more. Docker only has other revisions with the
    /// same image.
    Lost(ListedRevision),
}

/// What the list of rollback candidates shows about a revision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedRevision {
    /// The revision id that `--to` accepts, such as `rev-1f2e3d4c`.
    pub id: String,
    /// Describes how the revision differs from the revision before it. Empty for the oldest revision that has a copy.
    pub difference: String,
    /// The names of the spec parts, besides the image, that differ from the current revision. `None` if no parts
    /// differ, and an empty list if their names are unknown.
    pub other_parts: Option<Vec<String>>,
}

impl EngineCopy {
    pub fn revision(&self) -> Option<&ListedRevision> {
        if let Self::Kept(revision) | Self::Lost(revision) = self { Some(revision) } else { None }
    }

    /// Describes how the revision differs from the revision before it, or states that its settings are no longer known.
    pub fn describe(&self) -> &str {
        match self {
            Self::Unknown => "",
            Self::Gone => "settings no longer known",
            Self::Kept(revision) | Self::Lost(revision) => &revision.difference,
        }
    }
}

/// Lists the rollback candidates. The images that the service has had come first, in the order of [`known`]. Immutable
/// registry tags from the same tag families follow, starting with the current family.
pub fn earlier(world: &World, service: &Service, facts: &Facts, now: Time) -> Vec<RollbackCandidate> {
    let mut all = known(world, service, now);
    let offered = offered(service, facts, &all);
    all.extend(offered);
    all
}

/// Returns the queries that must be answered before the list of candidates is complete. See [`wants_of`] for the
/// queries about a single candidate.
pub fn queries(world: &World, group: &GroupKey, service: &Service, facts: &Facts) -> BTreeSet<FactQuery> {
    let mut wants = past_queries(world, group, service);
    if let Ok(image) = ImageRef::parse(service.image())
        && !facts.tags(image.repository()).answered()
    {
        wants.insert(FactQuery::Tags(image.repository().to_owned()));
    }
    wants
}

/// Returns the open queries about one candidate: whether its image can be pulled, and how it was built.
pub fn wants_of(candidate: &RollbackCandidate, facts: &Facts) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::new();
    let Ok(image) = ImageRef::parse(&candidate.editable_fields.image) else { return wants };
    if candidate.source == CandidateSource::Registry && facts.retains_by_pulls(&image) {
        return Build::queries([image.text.as_str()], facts);
    }
    if !facts.image(&image.text).answered() {
        wants.insert(FactQuery::Image(image.text.clone()));
    }
    if let (CandidateSource::Registry, Some(digest)) = (&candidate.source, &candidate.digest)
        && !facts.image_info(&image.by_digest(digest)).answered()
    {
        wants.insert(FactQuery::ImageInfo(image.by_digest(digest)));
    }
    if candidate.source != CandidateSource::Registry && image.names_one_build() {
        wants.extend(Build::queries([image.text.as_str()], facts));
    }
    wants
}

/// Returns the queries for the build dates that are needed to sort tags named after commits.
pub fn date_queries(service: &Service, facts: &Facts) -> BTreeSet<FactQuery> {
    let Ok(runs) = ImageRef::parse(service.image()) else { return BTreeSet::new() };
    let Some(listed) = facts.tags(runs.repository()).known() else { return BTreeSet::new() };
    let commits = tags::CommitTags::of(&runs, &listed.names, facts);
    if commits.form.is_some() { commits.queries(tags::DateReach::Sample, facts) } else { BTreeSet::new() }
}

/// Lists every image that the service is known to have had. The current image comes first, followed by images that
/// worked, images that worked and later failed, images with an unknown outcome, and images that failed. Each group is
/// sorted newest first.
pub fn known(world: &World, service: &Service, now: Time) -> Vec<RollbackCandidate> {
    let past = Past::of(world, service);
    let mut all = Vec::new();
    for deploy in past.images() {
        let RollbackTarget { editable_fields, source, .. } = past.image_target(deploy);
        let is_now = deploy.until.is_none();
        let editable_fields = if is_now { service.editable_fields.clone() } else { editable_fields };
        all.push(RollbackCandidate {
            digest: digest_of(deploy.image),
            nodes: nodes_that_ran(world, &past.group, deploy.image),
            is_now,
            ..RollbackCandidate::new(editable_fields, source, deploy.until.or(Some(now)), outcome(&past, deploy.image))
        });
    }
    all.sort_by_key(|candidate| (!candidate.is_now, candidate.run_outcome.rank()));
    all
}

fn outcome(past: &Past<'_>, image: &str) -> ImageRunOutcome {
    let Past { world, service, .. } = *past;
    let is_up = world.health(&service.id).is_some_and(|health| health.fresh > 0 && !health.state.is_trouble());
    if is_up && same(image, service.image()) {
        return ImageRunOutcome::Runs;
    }
    let evidence = of_image(past, image);
    let mut longest = evidence.longest;
    // If a change saw the image work, count it as running until the next deploy.
    for (next, deploy) in past.pairs().filter(|(_, deploy)| same(deploy.image, image)) {
        let done = deploy.change.filter(|change| change.state == StepState::Done && !next.traces.is_empty());
        let span = done.and_then(|change| change.began()).map(|began| next.at.since(began));
        longest = longest.max(span.filter(|span| !span.is_zero()));
    }
    let mut tasks = world.tasks(&service.id).iter().filter(|task| same(image, &task.image)).peekable();
    let never_started =
        tasks.peek().is_some() && tasks.all(|task| task.exit_code.is_none() && task.state != TaskState::Running);
    match evidence.verdict {
        RunVerdict::Ran if evidence.in_sibling => ImageRunOutcome::InSibling,
        RunVerdict::Ran if evidence.failed_last => ImageRunOutcome::RanThenFailed(longest),
        RunVerdict::Ran => ImageRunOutcome::Ran(longest),
        RunVerdict::NotKnown => ImageRunOutcome::Unknown,
        RunVerdict::FailedHere if never_started => ImageRunOutcome::NeverStarted,
        RunVerdict::FailedHere => ImageRunOutcome::Failed,
    }
}

/// Lists the images that the service is known to have had, starting with the current image. This is cheaper than
/// [`known`], because no evidence is weighed.
pub fn images_had<'a>(world: &'a World, service: &'a Service) -> Vec<&'a str> {
    Past::of(world, service).images().into_iter().map(|deploy| deploy.image).collect()
}

/// Lists the repository's immutable tags that are not in `known` as rollback candidates.
fn offered(service: &Service, facts: &Facts, known: &[RollbackCandidate]) -> Vec<RollbackCandidate> {
    let Ok(runs) = ImageRef::parse(service.image()) else { return Vec::new() };
    let Some(listed) = facts.tags(runs.repository()).known() else { return Vec::new() };
    // Offer only tag families that the service has used, which excludes other major versions and base systems.
    let had = known.iter().filter_map(|candidate| ImageRef::parse(&candidate.editable_fields.image).ok()?.tag);
    let families: BTreeSet<String> = had.map(|tag| family(&tag)).collect();
    let form = CommitForm::of(runs.tag_or_latest(), &listed.names);
    let is_kin = |name: &&String| match &form {
        Some(form) => form.fits(name),
        None => !guess_mutability(name).floats() && (families.is_empty() || families.contains(&family(name))),
    };
    let names: Vec<String> = listed.names.iter().filter(is_kin).cloned().collect();
    let source = tags::CandidateInput {
        repository: runs.repository(),
        names: Some(&names),
        is_cut: listed.cut,
        runs: std::slice::from_ref(&runs),
        ran: &[],
        failed: &[],
        proposals: &[],
        facts,
    };
    let row = |tag: tags::TagCandidate| {
        let image = ImageRef::parse(&tag.text).ok()?;
        let text = tag.digest.as_ref().map_or_else(|| image.text.clone(), |digest| image.pinned(digest));
        let bare =
            |candidate: &RollbackCandidate| candidate.editable_fields.image.split('@').next() == Some(&image.text);
        let is_known = |candidate: &RollbackCandidate| {
            if tag.digest.is_some() { same(&candidate.editable_fields.image, &text) } else { bare(candidate) }
        };
        if known.iter().any(is_known) {
            return None;
        }
        let platforms = facts.image(&image.text).known().and_then(|fact| fact.platforms.as_deref());
        let editable_fields = with_image(&service.editable_fields, &text, platforms);
        let candidate =
            RollbackCandidate::new(editable_fields, CandidateSource::Registry, tag.created(), ImageRunOutcome::Never);
        Some(RollbackCandidate { digest: tag.digest, ..candidate })
    };
    // In a rollback, an older version is more likely to be wanted than a newer one.
    let present = runs.tag.as_deref().unwrap_or_default();
    let mut rows: Vec<_> = tags::candidates(&source).into_iter().filter_map(row).take(OFFERED_TAGS).collect();
    rows.sort_by_key(|row| form.is_none() && is_newer(&row.editable_fields.image, present));
    rows
}

/// True if the image's tag has a higher version number than the tag `than`.
fn is_newer(image: &str, than: &str) -> bool {
    let numbers = |tag: &str| -> Vec<u64> {
        tag.split(|c: char| !c.is_ascii_digit()).filter_map(|part| part.parse().ok()).collect()
    };
    let tag = ImageRef::parse(image).ok().and_then(|image| image.tag).unwrap_or_default();
    numbers(&tag) > numbers(than)
}

impl RollbackCandidate {
    fn new(
        editable_fields: EditableFields,
        source: CandidateSource,
        last: Option<Time>,
        run_outcome: ImageRunOutcome,
    ) -> Self {
        let copy = EngineCopy::Unknown;
        Self {
            editable_fields,
            digest: None,
            source,
            last,
            run_outcome,
            nodes: Vec::new(),
            is_now: false,
            is_rolled_back: false,
            copy,
        }
    }

    pub fn describe_outcome(&self) -> String {
        if self.is_rolled_back && !self.run_outcome.has_failed() {
            "rolled back".to_owned()
        } else {
            self.run_outcome.describe()
        }
    }

    /// Looks up the candidate's build details in `builds`. Returns `None` for a tag without a digest that may point to
    /// another build by now.
    pub fn build<'a>(&self, builds: &'a BTreeMap<String, Build>) -> Option<&'a Build> {
        let image = ImageRef::parse(&self.editable_fields.image).ok()?;
        builds.get(&image.text).filter(|_| image.names_one_build())
    }

    /// True if the user's input selects this candidate. The input can be a reference, a tag, a digest, or `@` and at
    /// least four leading digits of the digest, such as `@1f2e3d4c`.
    pub(crate) fn is_meant(&self, text: &str) -> bool {
        let image = &self.editable_fields.image;
        if let Some((name, start)) = crate::reference::with_short_digest(text).filter(|(name, _)| !name.contains('@')) {
            let is_named = name.is_empty() || crate::reference::is_shown_as(image, name);
            return is_named && self.digest.as_ref().is_some_and(|digest| digest.begins_with(start));
        }
        let digest = self.digest.as_ref().map(Digest::as_str);
        let is_tagged = ImageRef::parse(image).is_ok_and(|image| image.is_tagged_as(text));
        same(image, text) || image.split('@').next() == Some(text) || is_tagged || digest == Some(text)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Pullable {
    Yes,
    Gone,
    /// The registry lookup failed for this reason, which does not show that the image is gone.
    Unknown(String),
    /// The registry has not answered yet.
    Pending,
}

impl Pullable {
    /// Determines whether an image can be pulled, from the facts known so far.
    pub fn of(facts: &Facts, image: &str) -> Self {
        match facts.image(image) {
            Fact::Known { .. } => Self::Yes,
            Fact::Failed { why, .. } if why.prevents_pull() => Self::Gone,
            Fact::Failed { why, .. } => Self::Unknown(why.text().into_owned()),
            Fact::Unknown | Fact::Pending => Self::Pending,
        }
    }

    /// Returns the word shown in JSON output and the console, or `…` while the lookup is pending.
    pub fn label(&self) -> &'static str {
        match self {
            Self::Yes => "yes",
            Self::Gone => "gone",
            Self::Unknown(_) => "unknown",
            Self::Pending => "…",
        }
    }
}

/// Whether an image worked in a service, as shown in the list of rollback candidates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum ImageRunOutcome {
    /// The image is currently running, and the service is healthy.
    #[strum(serialize = "running")]
    Runs,
    /// The image worked. The value is its longest run, if known.
    Ran(Option<Duration>),
    /// The image is running in another instance of the same database, and nothing else is known.
    #[strum(serialize = "runs-in-sibling")]
    InSibling,
    /// The image worked, but failed afterwards. The value is its longest run, if known.
    RanThenFailed(Option<Duration>),
    /// The image failed in this service, and no long run outweighs the failure.
    Failed,
    /// No task with the image ever started.
    NeverStarted,
    /// The service had the image, but nothing shows whether it worked.
    Unknown,
    /// Nothing shows that the service ever had the image, although Docker may have forgotten it.
    #[strum(serialize = "never-ran")]
    Never,
}

impl ImageRunOutcome {
    pub fn label(self) -> &'static str {
        self.into()
    }

    /// Returns the image's longest run, or `None` if the image did not run or the duration is unknown.
    pub fn span(self) -> Option<Duration> {
        if let Self::Ran(span) | Self::RanThenFailed(span) = self { span } else { None }
    }

    /// True if the image can be a default rollback target, because it worked and is not known to have failed since.
    pub fn is_good(self) -> bool {
        matches!(self, Self::Ran(_) | Self::InSibling)
    }

    pub fn has_failed(self) -> bool {
        matches!(self, Self::Failed | Self::NeverStarted | Self::RanThenFailed(_))
    }

    /// Returns the sort rank among rollback candidates: images that worked come first, then unknown outcomes, then
    /// failures.
    pub(in crate::history) fn rank(self) -> u8 {
        match self {
            Self::Runs | Self::Ran(_) | Self::InSibling => 0,
            Self::RanThenFailed(_) => 1,
            Self::Unknown | Self::Never => 2,
            Self::Failed | Self::NeverStarted => 3,
        }
    }

    /// Describes the outcome in a few words, such as `ran 2d+`. The `+` is there because not every run is known.
    pub fn describe(self) -> String {
        match self {
            Self::Ran(Some(span)) => format!("ran {}+", age(span)),
            Self::RanThenFailed(Some(span)) => format!("ran {}+, failed", age(span)),
            Self::RanThenFailed(None) => "ran, then failed".to_owned(),
            Self::InSibling => "on other db node".to_owned(),
            Self::NeverStarted => "never started".to_owned(),
            Self::Unknown => "not known".to_owned(),
            Self::Never => "no record".to_owned(),
            _ => self.label().to_owned(),
        }
    }
}

#[cfg(test)]
pub(in crate::history) mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::change::{ChangeRecord, ChangeState};
    use crate::history::external_deploy_detection::sighting;
    use crate::image::registry::{Fact, FactSource, FactUpdate, ResolvedImage, Tags};
    use crate::journal::{ChangeTicket, TicketContent};
    use crate::plan::{ImageStep, Plan, PlanKind, SpecEdit, SpecImage, Step, StepAction, StepKind, TaskImpact};
    use crate::sample;
    use crate::swarm::id::ChangeId;
    use crate::swarm::{SpecField, Task};
    use crate::text::hash::hex;
    use crate::world::Observation;

    const HOUR: i64 = 3_600_000;
    const PLATFORMS: &str = "/TaskTemplate/Placement/Platforms";

    pub(crate) fn at(hours_ago: i64) -> Time {
        Time(sample::NOW.0 - hours_ago * HOUR)
    }

    /// Returns `r/web:TAG` with a digest that is computed from the tag.
    pub(crate) fn pinned(tag: &str) -> String {
        use sha2::Digest as _;
        format!("r/web:{tag}@sha256:{}", hex(&sha2::Sha256::digest(tag.as_bytes())))
    }

    /// A service with a history of changes and tasks.
    pub(crate) struct HistorySample {
        pub world: World,
        pub group: GroupKey,
        pub service: Service,
        pub facts: Facts,
        /// The plan kind that `change` gives to the changes it adds.
        pub kind: PlanKind,
        seq: u64,
    }

    impl HistorySample {
        pub fn of(image: &str) -> Self {
            let service = sample::service("web", image);
            let mut world = World::default();
            world.apply(Observation::Nodes(["a", "b"].map(sample::node).to_vec()), sample::NOW);
            world.apply(Observation::Tickets(Vec::new()), sample::NOW);
            let facts = Facts::default();
            let mut tale = Self { world, group: GroupKey::of(&service), service, facts, kind: PlanKind::Pin, seq: 0 };
            tale.seen();
            tale
        }

        pub fn seen(&mut self) {
            self.world.apply(Observation::Services(vec![self.service.clone()]), sample::NOW);
        }

        pub fn tasks(&mut self, tasks: Vec<Task>) {
            self.world.apply(Observation::Tasks { service: self.service.id.clone(), tasks }, sample::NOW);
        }

        pub fn task(&self, image: &str, node: &str, state: TaskState, from: i64, until: i64) -> Task {
            let mut task = sample::task(&format!("{image}{from}"), &self.service, node, state, 0);
            (task.image, task.created, task.since) = (image.into(), Some(at(from)), Some(at(until)));
            Arc::make_mut(&mut task.editable_fields).image = task.image.to_string();
            task
        }

        /// Adds a change to the image `to` that started `hours_ago`, and whose step ended in `state`.
        pub fn change(&mut self, hours_ago: i64, to: &str, state: StepState, platforms: Option<&str>) {
            self.seq += 1;
            let (from, change) = (self.service.image().to_owned(), format!("change-{}", self.seq));
            let edit =
                |path: &str, before, after| SpecEdit { path: path.to_owned(), before, after: Some(after), kept: false };
            let mut edits = vec![edit("/TaskTemplate/ContainerSpec/Image", Some(from.as_str().into()), to.into())];
            let value = |text: &str| serde_json::json!([{ "OS": text }]);
            if let Some(after) = platforms {
                edits.push(edit(PLATFORMS, self.service.editable_fields.platforms.value.clone(), value(after)));
            }
            self.world.apply(
                Observation::ChangeTicket(Box::new(self.ticket(&change.as_str().into(), hours_ago, state))),
                sample::NOW,
            );
            let plan = self.plan(self.unit(&from, to, edits));
            let record = ChangeRecord { v: 1, change: change.clone().into(), plan, extra: serde_json::Map::new() };
            self.world
                .apply(Observation::Record { change: change.into(), record: Some(Box::new(record)) }, sample::NOW);
            if state == StepState::Done {
                self.service.editable_fields.image = to.to_owned();
                self.service.updated = Some(at(hours_ago));
                if let Some(after) = platforms {
                    self.service.editable_fields.platforms =
                        SpecField { path: PLATFORMS.into(), value: Some(value(after)), alone: false };
                }
                self.seen();
            }
        }

        fn unit(&self, from: &str, to: &str, edits: Vec<SpecEdit>) -> Step {
            let (from, to) = (SpecImage::new(from), SpecImage::new(to));
            let image =
                ImageStep { edits, ..ImageStep::new(self.service.id.clone(), from, to, self.service.rest.clone()) };
            let effect = TaskImpact { restarts: 1, ..TaskImpact::default() };
            Step { hosts: "a".into(), effect, ..Step::new("web", StepAction::Update, StepKind::Image(image)) }
        }

        fn plan(&self, unit: Step) -> Plan {
            Plan { parent: self.seq - 1, steps: vec![unit], ..Plan::empty(self.group.clone(), self.kind, sample::NOW) }
        }

        pub fn ticket(&self, change: &ChangeId, hours_ago: i64, state: StepState) -> ChangeTicket {
            let labels = TicketContent {
                group: self.group.to_string(),
                beat: 1,
                state: match state {
                    StepState::Done => ChangeState::Done,
                    StepState::Updating => ChangeState::Running,
                    _ => ChangeState::Failed,
                },
                units: vec![state],
                at: Some(at(hours_ago)),
                ..TicketContent::default()
            };
            ChangeTicket {
                config: change.to_owned().to_string(),
                index: 1,
                created: Some(at(hours_ago)),
                written: Some(Time(at(hours_ago).0 + 60_000)),
                clock_offset: crate::time::ClockOffset::default(),
                seq: self.seq,
                v: 1,
                change: change.to_owned(),
                group_hash: self.group.hash(),
                labels,
            }
        }

        fn list(&self, facts: &Facts) -> Vec<(String, String, &'static str)> {
            let all = earlier(&self.world, &self.service, facts, sample::NOW);
            let row = |candidate: RollbackCandidate| {
                let tag = candidate
                    .editable_fields
                    .image
                    .trim_start_matches("r/web:")
                    .split('@')
                    .next()
                    .unwrap_or_default()
                    .to_owned();
                let source = match candidate.source {
                    CandidateSource::Change(change) => change.to_string(),
                    other => format!("{other:?}"),
                };
                (
                    format!("{tag} {}", candidate.run_outcome.describe()),
                    source,
                    if candidate.digest.is_some() { "digest" } else { "tag only" },
                )
            };
            all.into_iter().map(row).collect()
        }
    }

    fn row(description: &str, source: &str, digest: &'static str) -> (String, String, &'static str) {
        (description.to_owned(), source.to_owned(), digest)
    }

    #[test]
    fn the_journal_the_engine_and_the_tasks_make_one_list() {
        let mut tale = HistorySample::of("r/web:1");
        tale.service.constraints = vec!["node.hostname==a".into()];
        tale.seen();
        tale.change(100, &pinned("2"), StepState::Done, None);
        tale.change(60, &pinned("3"), StepState::RolledBack, None);
        tale.change(50, &pinned("4"), StepState::Done, None);
        // Since then, another tool updated the service.
        tale.service.previous = Some(tale.service.editable_fields.clone());
        tale.service.editable_fields.image = pinned("5");
        tale.service.updated = Some(at(2));
        tale.seen();
        let never = tale.task(&pinned("6"), "b", TaskState::Rejected, 3, 3);
        let old = tale.task(&pinned("4"), "a", TaskState::Shutdown, 50, 2);
        let now = tale.task(&pinned("5"), "b", TaskState::Running, 2, 2);
        tale.tasks(vec![never, old, now]);
        assert_eq!(
            tale.list(&Facts::default()),
            [
                row("5 running", "OldTask", "digest"),
                row("4 ran 1d+", "change-3", "digest"),
                row("2 ran 1d+", "change-3", "digest"),
                row("1 not known", "change-1", "tag only"),
                row("6 never started", "OldTask", "digest"),
                row("3 failed", "change-2", "digest"),
            ]
        );
        let all = earlier(&tale.world, &tale.service, &Facts::default(), sample::NOW);
        let nodes = |tag: &str| all.iter().find(|candidate| candidate.is_meant(tag)).unwrap().nodes.clone();
        assert_eq!((nodes("4"), nodes("2"), nodes("6")), (vec!["a".to_owned()], vec!["a".to_owned()], vec![]));
    }

    #[test]
    fn what_was_seen_running_counts_and_names_who_saw_it() {
        use crate::journal::ExternalDeploy;
        let mut tale = HistorySample::of(&pinned("3"));
        let seen = |tag: &str, hours: i64| {
            let mut service = tale.service.clone();
            service.editable_fields.image = pinned(tag);
            ExternalDeploy { node: "b".into(), ..sighting(&tale.world, &service, at(hours), "ops") }
        };
        let sightings = vec![seen("1", 90), seen("2", 60), seen("2", 30)];
        tale.world
            .apply(Observation::Sightings { group: tale.group.clone(), sightings, known_here: [].into() }, sample::NOW);
        tale.tasks(Vec::new());
        assert_eq!(
            tale.list(&Facts::default())[1..],
            [row("2 ran", "Seen(\"ops\")", "digest"), row("1 ran", "Seen(\"ops\")", "digest")]
        );
        let all = earlier(&tale.world, &tale.service, &Facts::default(), sample::NOW);
        assert_eq!(all[2].nodes, ["b"]);
    }

    #[test]
    fn one_entry_an_image_however_it_is_called() {
        let mut tale = HistorySample::of(&pinned("1"));
        tale.change(20, &pinned("2"), StepState::Done, None);
        tale.change(10, &pinned("1").replace(":1@", ":one@"), StepState::Done, None);
        let all = tale.list(&Facts::default());
        assert_eq!(all.len(), 2, "{all:?}");
        assert!(all[0].0.starts_with("one "), "by the name it has now: {all:?}");
    }

    #[test]
    fn places_are_to_the_letter_what_they_were_at_any_depth() {
        let mut tale = HistorySample::of("r/web:1");
        tale.change(40, &pinned("2"), StepState::Done, Some("amd"));
        tale.change(30, &pinned("3"), StepState::Done, None);
        tale.change(20, &pinned("4"), StepState::Done, Some("arm"));
        let all = earlier(&tale.world, &tale.service, &Facts::default(), sample::NOW);
        let platforms = |tag: &str| {
            let editable_fields = &all.iter().find(|candidate| candidate.is_meant(tag)).unwrap().editable_fields;
            editable_fields.platforms.value.as_ref().map(|value| value[0]["OS"].as_str().unwrap().to_owned())
        };
        let was = ["4", "3", "2", "1"].map(platforms);
        assert_eq!(was, [Some("arm".into()), Some("amd".into()), Some("amd".into()), None]);
    }

    #[test]
    fn immutable_tags_of_the_registry_come_last_and_only_those_not_known() {
        let mut tale = HistorySample::of("r/web:1.2.0-std-1");
        tale.change(20, &pinned("1.3.0-std-1"), StepState::Done, None);
        let names =
            ["1.2.0-std-1", "1.3.0-std-1", "1.3.0-std-2", "1.4.0-std-1", "1.4.0-alpine3-20260101", "latest", "1.4"];
        let tags = Tags { names: names.map(str::to_owned).to_vec(), cut: false, ..Tags::default() };
        let known = |value| Fact::Known { value, at: sample::NOW, via: FactSource::Registry };
        let mut facts = Facts::default();
        facts.take(FactUpdate::Tags("r/web".into(), known(std::sync::Arc::new(tags))));
        let digest = digest_of(&pinned("1.3.0-std-1")).unwrap();
        let fact = |value| Fact::Known { value, at: sample::NOW, via: FactSource::Registry };
        // Another tag of the image that runs.
        facts.take(FactUpdate::Image("r/web:1.3.0-std-2".into(), fact(ResolvedImage::new(digest, None))));
        let all = tale.list(&facts);
        let told: Vec<_> = all.iter().map(|(told, source, _)| format!("{told} / {source}")).collect();
        assert_eq!(
            told,
            ["1.3.0-std-1 running / change-1", "1.2.0-std-1 not known / change-1", "1.4.0-std-1 no record / Registry",]
        );
        assert!(
            queries(&tale.world, &tale.group, &tale.service, &facts)
                .contains(&FactQuery::Tasks(tale.service.id.clone()))
        );
    }

    #[test]
    fn a_person_names_it_by_text_tag_digest_or_its_beginning() {
        let mut tale = HistorySample::of(&pinned("1"));
        tale.change(20, &pinned("2"), StepState::Done, None);
        let all = earlier(&tale.world, &tale.service, &Facts::default(), sample::NOW);
        let digest = digest_of(&pinned("1")).unwrap();
        let short = format!("@{}", digest.short());
        for text in [&pinned("1"), "r/web:1", "1", digest.as_str(), &short] {
            let found: Vec<_> = all
                .iter()
                .filter(|candidate| candidate.is_meant(text))
                .map(|candidate| &candidate.editable_fields.image)
                .collect();
            assert_eq!(found, [&pinned("1")], "{text}");
        }
        for text in ["", "@", "@12", "r/web", "sha256:"] {
            assert!(!all.iter().any(|candidate| candidate.is_meant(text)), "{text}");
        }
    }

    /// Checks that an image's run time does not include periods in which other tools had deployed other images.
    #[test]
    fn what_others_deployed_in_between_ends_a_run() {
        let mut tale = HistorySample::of(&pinned("0"));
        tale.change(100, &pinned("1"), StepState::Done, None);
        // Another tool deployed 2 and then 3, so it is unknown when 1 was replaced.
        tale.service.previous = Some(EditableFields { image: pinned("2"), ..tale.service.editable_fields.clone() });
        tale.service.editable_fields.image = pinned("3");
        tale.service.updated = Some(at(1));
        tale.seen();
        tale.tasks(Vec::new());
        let last = |tale: &HistorySample, tag: &str| {
            let all = earlier(&tale.world, &tale.service, &Facts::default(), sample::NOW);
            let candidate = all.into_iter().find(|candidate| candidate.is_meant(tag)).unwrap();
            (candidate.last, candidate.run_outcome)
        };
        assert_eq!(last(&tale, "1"), (Some(at(100)), ImageRunOutcome::Ran(None)));
        assert_eq!(last(&tale, "2").0, Some(at(1)));
        // The tasks of image 1 show when it ended.
        let ended = tale.task(&pinned("1"), "a", TaskState::Shutdown, 100, 40);
        tale.tasks(vec![Task { exit_code: Some(0), ..ended }]);
        assert_eq!(last(&tale, "1").0, Some(at(40)));
    }

    #[test]
    fn a_node_that_could_not_get_an_image_says_nothing_about_its_runs() {
        let mut tale = HistorySample::of(&pinned("0"));
        tale.change(100, &pinned("1"), StepState::Done, None);
        tale.change(50, &pinned("2"), StepState::Done, None);
        tale.change(2, &pinned("1"), StepState::RolledBack, None);
        let lacked = tale.task(&pinned("1"), "a", TaskState::Rejected, 2, 2);
        let lacked = Task { error: format!("No such image: {}", pinned("1")).into(), ..lacked };
        tale.tasks(vec![lacked.clone()]);
        let run_outcome = |tale: &HistorySample| {
            let all = earlier(&tale.world, &tale.service, &Facts::default(), sample::NOW);
            all.into_iter().find(|candidate| candidate.is_meant("1")).unwrap().run_outcome
        };
        assert!(matches!(run_outcome(&tale), ImageRunOutcome::Ran(_)), "{:?}", run_outcome(&tale));
        tale.tasks(vec![Task { error: "task: non-zero exit (1)".into(), state: TaskState::Failed, ..lacked }]);
        assert!(run_outcome(&tale).has_failed());
    }
}
