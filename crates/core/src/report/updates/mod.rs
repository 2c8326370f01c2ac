//! Finds out which services have a newer image available.
//!
//! An *offer* is a newer image that a service could be updated to: a new digest for the same tag, the newest patch,
//! minor or major version, or a later commit. Offers follow from facts alone, that is, from the answers of registries.
//! Taking an offer is an edit of the pins, and the `refresh` module chooses which offers to take.
//!
//! Checking a whole swarm costs one tag list for each repository and one HEAD request for each running tag, plus a few
//! requests for each tag with a new digest. Build times and base images need requests that Docker Hub counts as pulls.
//! They are read only if the caller wants details, or if nothing else orders the builds and the registry does not count
//! pulls.
//!
//! Start at [`UpdateFinder::of`], which returns an [`Outdated`] for one service.
//!
//! - `moved_tag` finds a new digest for the same tag.
//! - `newer_tags` finds tags with a higher version.
//! - `newer_builds` finds later commits and rebuilt local images.
//! - `obstacle` is the only place that decides why a newer image is not offered.
//! - `rule` reads the service labels that restrict updates.

mod moved_tag;
mod newer_builds;
mod newer_tags;
mod obstacle;
mod rule;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use self::newer_tags::Level;
use self::newer_tags::NewerTags;
pub(crate) use self::obstacle::Obstacle;
use self::obstacle::{PassedOver, Subject};
pub use self::rule::UpdateRule;
use crate::history::RolledBack;
use crate::history::rebuilt::local_name;
use crate::image::registry::tags::{CommitTags, DateReach};
use crate::image::registry::{Build, Fact, FactQuery, Facts, LookupError, Tags};
use crate::image::version_tags::VersionTags;
use crate::plan::{Rebuilt, TagVersions};
use crate::planner::check::data_step::named_product;
use crate::planner::check::running_image_checks;
use crate::reference::commit::{DIGITS, shortened};
use crate::reference::product::release_lines::{changes_data, is_one_way};
use crate::reference::{Digest, ImageRef};
use crate::swarm::safety_labels::UPDATE_LABEL;
use crate::swarm::{GroupKey, Service, ServiceId, is_postgres};
use crate::time::{Time, age};
use crate::world::World;
use crate::world::exposure::Data;

pub const OLD_BASE: &str = "the base image is outdated";

#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact about the update")]
pub struct Offer {
    pub level: Level,
    /// How far the version changes, such as by a patch. This differs from `level` only if the tag has a new digest, and
    /// the versions of both builds are known.
    pub size: Level,
    pub versions: Option<TagVersions>,
    pub tag: String,
    /// The offered image, as `repository:tag`.
    pub image: String,
    /// The digest that the offered tag points to. `None` until the registry has answered.
    pub(crate) digest: Option<Digest>,
    /// True if the image was built on the node. In that case, `digest` holds the image id.
    pub(crate) is_local: bool,
    /// The build time of the offered image. `None` until the time has been read.
    pub built: Option<Time>,
    /// The abbreviated commit from the image's labels, unless the tag already contains a commit.
    pub commit: Option<String>,
    /// True if the offered version changes the format of the service's data.
    pub changes_data: bool,
    /// True if the currently running version would refuse the data after the update, which prevents a rollback.
    pub is_one_way: bool,
    /// True if the running and the offered version are both known, and differ by a patch at most.
    pub(crate) is_proven_patch: bool,
}

impl Offer {
    /// True if the update needs a backup first. Such an update is never taken automatically.
    pub fn risks_data(&self) -> bool {
        self.changes_data || self.is_one_way
    }

    fn new(level: Level, tag: &str, image: String, build: Option<&Build>) -> Self {
        let commit = build.and_then(|build| build.commit_beside(tag)).map(str::to_owned);
        Self {
            level,
            size: level,
            versions: None,
            tag: tag.to_owned(),
            image,
            digest: build.map(|build| build.digest.clone()),
            is_local: false,
            built: build.and_then(|build| build.time),
            commit,
            changes_data: false,
            is_one_way: false,
            is_proven_patch: false,
        }
    }

    /// True if a floating tag such as `latest` points to a new major version. Using such a tag does not imply consent
    /// to a major update, so the operator has to pin the image explicitly.
    pub(crate) fn crosses_major(&self) -> bool {
        self.level == Level::Digest && self.size == Level::Major
    }

    /// Returns the update's tag in short form, or the word `moved` if the update is a new digest for the running tag.
    pub fn word(&self) -> String {
        if self.level == Level::Digest { "moved".to_owned() } else { shortened(&self.tag, DIGITS) }
    }
}

/// The available updates for one service, and the reasons why further updates are unknown or were skipped.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outdated {
    pub service: ServiceId,
    pub name: String,
    pub image: String,
    /// Whether the service's tag points to a new digest. `None` if unknown.
    pub moved: Option<bool>,
    /// The available updates, at most one for each level, smallest first.
    pub offers: Vec<Offer>,
    pub(crate) passed_over: Vec<PassedOver>,
    pub(crate) rule: UpdateRule,
    /// The reason why newer tags could not be determined.
    pub unknown: Option<String>,
    /// Remarks for the user, such as which images were skipped and why.
    pub notes: Vec<String>,
    /// Remarks about the offers, such as that an update cannot be rolled back.
    pub offer_notes: Vec<String>,
    /// Inexpensive registry queries that identify the old and the new version when the service's tag has a new digest.
    pub version_queries: Vec<FactQuery>,
    /// Additional queries that identify the running version. `pinnace refresh` needs that version to tell whether a
    /// tag's new digest is a major update.
    old_version_queries: Vec<FactQuery>,
    pub(crate) versions: Option<TagVersions>,
    /// The queries for the build dates and other image metadata that are needed to tell builds apart.
    pub date_queries: BTreeSet<FactQuery>,
    pub unread: BTreeSet<UnreadRegistryData>,
    /// The abbreviated commit from the running image's labels, unless the tag already contains a commit.
    pub commit: Option<String>,
    /// True while a registry query for this service is unanswered.
    pub is_pending: bool,
    /// True if a registry query failed, so a newer image may have been missed.
    pub has_failed: bool,
    /// The build time of the running image, or `None` until the image's details have been read.
    pub built: Option<Time>,
    pub base_is_old: Option<bool>,
}

/// Registry data that was not read, and that may hide a newer image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum UnreadRegistryData {
    /// The build dates of images that are tagged by commit. Only the dates show which commit is newer, but they are
    /// read only on request.
    Dates,
    /// The end of a tag list that was too long to read completely.
    Tags,
}

/// Finds the updates for services. Caches the newer tags of each image until the tag list changes, because a list can
/// have 20,000 tags.
#[derive(Clone, Debug, Default)]
pub struct UpdateFinder {
    images: BTreeMap<String, SurveyedTags>,
    pub reach: DateReach,
    /// The largest kind of update that the caller would apply, such as a minor version. Build dates are not read for
    /// larger updates.
    pub most: Option<Level>,
}

#[derive(Clone, Debug)]
struct SurveyedTags {
    tags: Arc<Tags>,
    newer: Result<NewerTags, String>,
    commits: CommitTags,
    /// The version tags of the repository. Computed only once the running tag has a new digest.
    versions: Option<VersionTags>,
}

/// Returns the unanswered queries for a basic update check of a service, chiefly the repository's tag list and the
/// current digest of the service's tag.
pub fn queries(service: &Service, world: &World, facts: &Facts) -> BTreeSet<FactQuery> {
    let Some(image) = tagged_image(service, world) else {
        return BTreeSet::new();
    };
    let head = image.digest.as_ref().map(|_| FactQuery::Digest(image.without_digest().to_owned()));
    let all = head
        .into_iter()
        .chain([FactQuery::Tags(image.repository().to_owned())])
        .chain(is_postgres(service).then_some(FactQuery::Versions))
        .chain(Rebuilt::queries(service, world, facts));
    all.filter(|query| !crate::image::registry::is_answered(query, facts)).collect()
}

fn tagged_image(service: &Service, world: &World) -> Option<ImageRef> {
    ImageRef::parse(service.image())
        .ok()
        .filter(|image| image.tag.is_some() && !image.is_id())
        .or_else(|| local_name(service, world))
}

fn is_moving_name(image: &ImageRef, facts: &Facts) -> bool {
    facts.tag_pattern(image).is_none() && is_word(image.tag_or_latest())
}

fn is_word(tag: &str) -> bool {
    !tag.contains(|letter: char| letter.is_ascii_digit())
}

impl UpdateFinder {
    pub fn reaching(reach: DateReach) -> Self {
        Self { reach, ..Self::default() }
    }

    /// Returns the known updates for a service, following the update rule in the service's labels.
    pub fn of(&mut self, service: &Service, world: &World, facts: &Facts) -> Outdated {
        self.under(UpdateRule::of(service), service, world, facts)
    }

    /// Returns the known updates for a service, following `rule` instead of the service's own labels.
    pub(crate) fn under(&mut self, rule: UpdateRule, service: &Service, world: &World, facts: &Facts) -> Outdated {
        let (id, name, text) = (service.id.clone(), service.name.clone(), service.image().to_owned());
        let mut row = Outdated { service: id, name, image: text, rule, ..Outdated::default() };
        let Some(image) = tagged_image(service, world) else {
            row.set_build(Build::of(service.image(), facts).as_ref(), "");
            return Outdated { unknown: Some("the image has no tag".to_owned()), ..row };
        };
        row.set_build(Build::of(service.image(), facts).as_ref(), image.tag_or_latest());
        let rolled_back = &RolledBack::of(world, &GroupKey::of(service), service);
        let subject = Subject { service, image: &image, rolled_back, world, facts };
        row.base_is_old = running_image_checks::is_described(service.image(), facts)
            .then(|| running_image_checks::old_base(service.image(), facts).is_some());
        row.is_pending = !queries(service, world, facts).is_empty();
        if !row.note_rebuilt(subject) {
            row.note_moved(subject);
        }
        let (reach, most) = (self.reach, self.most);
        match facts.tags(image.repository()) {
            Fact::Known { value: tags, .. } => {
                let surveyed = self.surveyed(&image, tags, facts);
                row.ask_for_versions(subject, surveyed);
                match &surveyed.newer {
                    _ if surveyed.commits.form.is_some() => row.note_later_commit(subject, &surveyed.commits, reach),
                    Ok(newer) => row.note_newer(subject, newer, most),
                    // For a tag such as `latest`, a new digest is the only possible update.
                    Err(_) if row.moved.is_some() && is_moving_name(&image, facts) => {}
                    Err(why) => row.unknown = Some(why.clone()),
                }
                row.unread.extend(tags.cut.then_some(UnreadRegistryData::Tags));
                row.notes.extend(tags.cut.then(|| "the registry has more tags than were read".to_owned()));
            }
            Fact::Failed { why, .. } => {
                row.has_failed |= *why != LookupError::NotFound;
                row.unknown = Some(why.sentence(&image.host, "such repository"));
            }
            Fact::Unknown | Fact::Pending => {}
        }
        row
    }

    fn surveyed(&mut self, image: &ImageRef, tags: &Arc<Tags>, facts: &Facts) -> &mut SurveyedTags {
        let find = || SurveyedTags {
            tags: tags.clone(),
            newer: NewerTags::of(image, &tags.names, facts.tag_pattern(image)),
            commits: CommitTags::of(image, &tags.names, facts),
            versions: None,
        };
        let known = self.images.entry(image.without_digest().to_owned()).or_insert_with(find);
        if !Arc::ptr_eq(&known.tags, tags) {
            *known = find();
        }
        known
    }
}

impl Outdated {
    /// Returns why it is unknown whether newer versions exist. Unlike the field `unknown`, this also gives a reason for
    /// a tag without a version number, such as `latest`.
    pub(crate) fn why_no_versions(&self) -> Option<&str> {
        let has_word = ImageRef::parse(&self.image).is_ok_and(|image| image.tag.as_deref().is_some_and(is_word));
        self.unknown.as_deref().or(has_word.then_some("the tag has no version number"))
    }

    fn set_build(&mut self, build: Option<&Build>, tag: &str) {
        self.built = build.and_then(|build| build.time);
        self.commit = build.and_then(|build| build.commit_beside(tag)).map(str::to_owned);
    }

    fn note_newer(&mut self, subject: Subject<'_>, newer: &NewerTags, most: Option<Level>) {
        let Subject { service, image, facts, .. } = subject;
        let product = named_product(service, image);
        // pgEdge pushes builds before testing them and listing them in its version manifest.
        let manifest = facts.versions().known().filter(|_| is_postgres(service));
        let is_unlisted = |tag: &str| {
            let offered = || ImageRef::parse(&format!("{}:{tag}", image.repository())).ok();
            manifest.is_some_and(|manifest| offered().is_some_and(|offered| manifest.omits(&offered)))
        };
        if let Some((_, tag)) = newer.all.first().filter(|(_, tag)| is_unlisted(tag)) {
            self.notes.push(format!("{tag} is not in pgEdge's version manifest"));
        }
        for level in [Level::Patch, Level::Minor, Level::Major] {
            let tags = newer.all.iter().filter(|(its, tag)| *its == level && !is_unlisted(tag));
            let texts = tags.map(|(_, tag)| (tag, format!("{}:{tag}", image.repository())));
            let may_be_taken = most.into_iter().chain(self.rule.most).all(|most| level <= most);
            for (passed, (tag, text)) in texts.clone().enumerate() {
                let build = Build::of(&text, facts);
                let offer = Offer::new(level, tag, text.clone(), build.as_ref());
                let mut offer = Offer { digest: facts.digest(&text).or(offer.digest), ..offer };
                self.clear_inherited_date(&mut offer, facts);
                if self.clears(subject, tag, &offer, build.as_ref()) {
                    if self.rule.min_age.is_some() && self.rule.hold().is_none() && may_be_taken && build.is_none() {
                        // Each round reads as many dates as there were too-recent tags so far, so a long series takes
                        // few rounds.
                        let next: Vec<String> = texts.skip(passed).take(passed.max(1)).map(|(_, text)| text).collect();
                        self.date_queries.extend(Build::queries(next.iter().map(String::as_str), facts));
                    }
                    let changes_data = product.is_some_and(|product| changes_data(product, image, tag));
                    let is_same = image.digest.is_some() && image.digest == facts.digest(&text);
                    let is_one_way = !is_same
                        && Data::of(service).is_mounted()
                        && product.is_some_and(|product| is_one_way(product, image, tag));
                    if is_same {
                        self.offer_notes.push(format!("{tag} is the same image as the running one"));
                    } else if is_one_way && !changes_data {
                        self.offer_notes.push(format!("an update to {tag} cannot be rolled back"));
                    }
                    let is_proven_patch = level == Level::Patch
                        && (facts.tag_pattern(image).is_some()
                            || Level::is_patch_at_most(image, image.tag_or_latest(), tag));
                    self.offers.push(Offer { changes_data, is_one_way, is_proven_patch, ..offer });
                    break;
                }
            }
        }
        self.notes.extend(newer.by_suffix.as_ref().map(|tag| format!("{tag} has a newer version in its suffix")));
        self.notes.extend(
            newer.elsewhere.as_ref().map(|tag| format!("newer versions exist only in other variants, such as {tag}")),
        );
    }

    /// True if the service has an offer or a remark to show.
    pub fn has_news(&self) -> bool {
        !self.offers.is_empty() || !self.remarks().is_empty()
    }

    /// Returns all remarks to show beside the offers, including why newer tags are unknown.
    pub fn remarks(&self) -> Vec<String> {
        self.describe_unknown().into_iter().chain(self.known_remarks()).collect()
    }

    pub fn describe_unknown(&self) -> Option<String> {
        self.unknown.as_ref().map(|why| format!("newer tags are unknown: {why}"))
    }

    /// Returns the remarks to show beside the offers, except for the reason why newer tags are unknown.
    pub fn known_remarks(&self) -> Vec<String> {
        let mut all = Vec::new();
        let risky = self.offers.iter().find(|offer| offer.changes_data);
        all.extend(risky.map(|offer| format!("{} changes the data format", offer.tag)));
        all.extend((self.base_is_old == Some(true)).then(|| OLD_BASE.to_owned()));
        if self.rule.mistakes.is_empty() {
            all.extend(self.rule.hold().filter(|_| !self.offers.is_empty()).map(|hold| hold.why));
        }
        all.extend(self.rule.mistakes.iter().map(|mistake| format!("{}; {}", mistake.why, mistake.hint)));
        all.extend(self.restraint(Level::Minor));
        all.extend_from_slice(&self.offer_notes);
        all.extend(self.major_move().map(|_| "a refresh skips new major versions".to_owned()));
        all.extend_from_slice(&self.notes);
        all
    }

    pub fn offer(&self, level: Level) -> Option<&Offer> {
        self.offers.iter().find(|offer| offer.level == level)
    }

    /// Iterates over the available updates that are no larger than `most` and do not put data at risk, largest first.
    ///
    /// A new digest for a floating tag is included whatever `most` is, because using such a tag means accepting
    /// whichever version it points to. The exception is a new major version.
    fn safe_offers(&self, most: Level) -> impl Iterator<Item = &Offer> {
        self.offers
            .iter()
            .rev()
            .filter(move |offer| offer.level <= most && !offer.risks_data() && !offer.crosses_major())
    }

    pub fn best(&self, most: Level) -> Option<&Offer> {
        self.safe_offers(most).next()
    }

    /// Returns the largest update, up to `most`, that does not put data at risk and that the service's labels allow. A
    /// label that requires a minimum age does not exclude an image whose age is unknown.
    pub fn allowed(&self, most: Level) -> Option<&Offer> {
        self.all_allowed(most).next()
    }

    /// Iterates over all updates that [`Self::allowed`] chooses from, largest first.
    pub(crate) fn all_allowed(&self, most: Level) -> impl Iterator<Item = &Offer> {
        let is_allowed = |offer: &&Offer| self.rule.most.is_none_or(|limit| offer.size <= limit);
        self.safe_offers(most).filter(is_allowed).filter(|_| self.rule.hold().is_none())
    }

    /// Returns an explanation if the best available update, up to `most`, is larger than the service's update label
    /// allows.
    pub(crate) fn restraint(&self, most: Level) -> Option<String> {
        let (limit, best) = (self.rule.most?, self.best(most)?);
        (best.size > limit)
            .then(|| format!("{} is not allowed by the label `{UPDATE_LABEL}={}`", best.name(), limit.label()))
    }

    /// If a floating tag points to a new major version, returns that offer and a message for the user.
    pub(crate) fn major_move(&self) -> Option<(&Offer, String)> {
        let offer = self.offers.iter().find(|offer| offer.crosses_major())?;
        let (old, new) = offer.versions.as_ref()?.ends()?;
        Some((offer, format!("`{}` moved from {old} to {new}, a new major version", offer.tag)))
    }

    /// Explains why updates up to `most` are not applied: either the service's labels forbid them, or a floating tag
    /// points to a new major version.
    pub fn label_remarks(&self, most: Level) -> Vec<String> {
        let hold = self.rule.hold().map(|hold| hold.why);
        let age = self.allowed(most).and_then(|offer| self.lacks_age(offer));
        let major = self.major_move().map(|(_, why)| why);
        hold.into_iter().chain(self.restraint(most)).chain(major).chain(age).collect()
    }

    /// Lists the tags of the available updates, up to `most`, that need a backup first, each with the reason.
    pub fn data_risks(&self, most: Level) -> impl Iterator<Item = (&str, &'static str)> {
        self.offers.iter().filter(move |offer| offer.level <= most && offer.risks_data()).map(|offer| {
            let why = if offer.changes_data {
                "it changes the data format"
            } else {
                "it cannot be rolled back; back up, then pin it"
            };
            (offer.tag.as_str(), why)
        })
    }

    /// Returns the queries for the build metadata of the running image and the available updates. Skips registries that
    /// would count these requests as pulls.
    pub fn build_queries(&self, facts: &Facts) -> BTreeSet<FactQuery> {
        let offers = self.offers.iter().filter(|offer| offer.level != Level::Digest).map(|offer| offer.image.as_str());
        let running = Some(self.image.as_str()).filter(|image| image.contains('@'));
        let mut wants = Build::queries(running.into_iter().chain(offers), facts);
        wants.extend(self.date_queries.iter().cloned());
        wants
    }

    /// Returns the queries for the build times of the running image and of the updates in `offers`, and for the running
    /// image's base image. The answers can lead to more queries.
    pub fn detail_queries<'a>(&'a self, offers: impl Iterator<Item = &'a Offer>, facts: &Facts) -> BTreeSet<FactQuery> {
        let (mut wants, mut has_moved_tag) = (running_image_checks::wants_of(&self.image, facts), false);
        for offer in offers {
            has_moved_tag |= offer.level == Level::Digest;
            let about = ImageRef::parse(&offer.image).ok().zip(facts.digest(&offer.image));
            wants.insert(about.map_or_else(
                || FactQuery::Image(offer.image.clone()),
                |(image, digest)| FactQuery::ImageInfo(image.by_digest(&digest)),
            ));
        }
        wants.retain(|query| !crate::image::registry::is_answered(query, facts));
        // Send these last, because the image may state its own version, which makes them unnecessary.
        if wants.is_empty() && has_moved_tag {
            wants.extend(self.old_version_queries.iter().cloned());
        }
        wants
    }
}

/// Returns a suffix for an image name, such as ` (commit 1360f43, built 2h ago)`. Empty if neither value is known.
pub fn describe_build(commit: Option<&str>, built: Option<Time>, now: Time) -> String {
    let commit = commit.map(|commit| format!("commit {commit}"));
    let parts: Vec<String> =
        commit.into_iter().chain(built.map(|at| format!("built {} ago", age(now.since(at))))).collect();
    if parts.is_empty() { String::new() } else { format!(" ({})", parts.join(", ")) }
}

/// Summarizes an update check, such as `2 of 5 services can be updated; 3 are up to date`.
pub fn summary(rows: &[Outdated]) -> String {
    counts(rows, true)
}

/// Summarizes an update check like [`summary`], but omits the counts of services that are up to date or have no usable
/// update.
pub fn news(rows: &[Outdated]) -> String {
    counts(rows, false)
}

fn counts(rows: &[Outdated], has_current: bool) -> String {
    let (updatable, others): (Vec<&Outdated>, Vec<&Outdated>) = rows.iter().partition(|row| !row.offers.is_empty());
    let pending = others.iter().filter(|row| row.is_pending).count();
    let (unchecked, checked): (Vec<&Outdated>, Vec<&Outdated>) = others
        .into_iter()
        .filter(|row| !row.is_pending)
        .partition(|row| row.unknown.is_some() || row.moved.is_none() || !row.unread.is_empty());
    let (unchecked, passed) = (unchecked.len(), checked.iter().filter(|row| !row.passed_over.is_empty()).count());
    let mut parts = vec![format!(
        "{} of {} can be updated",
        updatable.len(),
        crate::text::name_list::counted(rows.len(), "service")
    )];
    if unchecked > 0 {
        parts.push(format!("{unchecked} could not be checked"));
    }
    if has_current && passed > 0 {
        parts.push(format!("{passed} {} no usable update", if passed == 1 { "has" } else { "have" }));
    }
    if has_current && let current @ 1.. = checked.len() - passed {
        parts.push(format!("{current} {} up to date", if current == 1 { "is" } else { "are" }));
    }
    if pending > 0 {
        parts.push(format!("{pending} being looked up"));
    }
    parts.join("; ")
}
