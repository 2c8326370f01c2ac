//! What is outdated: for each service, whether its tag has moved, and the newest tag of each level.
//!
//! A whole swarm costs one list of tags for each repository and one HEAD for each running tag, and a few more for one that has moved.
//! Build times and base images need requests that Docker Hub counts. They are asked for where the caller wants details, and where
//! nothing else orders the builds and the registry counts no pulls.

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

pub const OLD_BASE: &str = "the base image is outdated";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    pub level: Level,
    /// The size of the step. That is `level`, except for a moving tag whose two versions are known.
    pub size: Level,
    pub versions: Option<TagVersions>,
    pub tag: String,
    /// The repository with the tag.
    pub image: String,
    /// What that names, once it is known.
    pub(crate) digest: Option<Digest>,
    /// Set if it was built on the node, and `digest` is its id.
    pub(crate) is_local: bool,
    /// Its build time, once that was read.
    pub built: Option<Time>,
    /// The short commit that its labels name, if its tag names none.
    pub commit: Option<String>,
    /// Set if its tag names a version that changes the data.
    pub changes_data: bool,
    /// Set if the version that runs refuses the data afterwards.
    pub is_one_way: bool,
}

impl Offer {
    /// Returns whether it needs a backup first, so that it is never taken unasked.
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
        }
    }

    /// True if a moving tag has moved on to another major version. No tag asks for that, so only a pin takes it.
    pub(crate) fn crosses_major(&self) -> bool {
        self.level == Level::Digest && self.size == Level::Major
    }

    /// Returns its tag in short form, or `moved` for the one that runs.
    pub fn word(&self) -> String {
        if self.level == Level::Digest { "moved".to_owned() } else { shortened(&self.tag, DIGITS) }
    }
}

/// What is newer than the image of one service.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outdated {
    pub service: ServiceId,
    pub name: String,
    pub image: String,
    /// Whether its tag names another image now; `None` if that is not known.
    pub moved: Option<bool>,
    /// At most one of each level, the smallest first.
    pub offers: Vec<Offer>,
    pub(crate) passed_over: Vec<PassedOver>,
    pub(crate) rule: UpdateRule,
    /// Why newer tags are not known.
    pub unknown: Option<String>,
    /// What was left out and why, and what else is known.
    pub notes: Vec<String>,
    /// What is known about the offers.
    pub offer_notes: Vec<String>,
    /// The cheap queries that would show the versions behind a moved tag.
    pub version_queries: Vec<FactQuery>,
    /// Further queries for the version that runs, which a refresh needs to rule out a new major version.
    old_version_queries: Vec<FactQuery>,
    pub(crate) versions: Option<TagVersions>,
    /// The queries for the dates without which nothing tells its builds apart.
    pub date_queries: BTreeSet<FactQuery>,
    pub unread: BTreeSet<Unread>,
    /// The short commit that the labels of its image name, if its tag names none.
    pub commit: Option<String>,
    /// Set if a registry has yet to answer.
    pub is_pending: bool,
    /// Set if a registry has failed to, so that something newer may have been missed.
    pub has_failed: bool,
    /// The build time of its image, and whether its base image is outdated, once details were asked for.
    pub built: Option<Time>,
    pub base_is_old: Option<bool>,
}

/// Where something newer may hide.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unread {
    /// Dates of commits, which are read on request.
    Dates,
    /// The end of a list that is too long.
    Tags,
}

/// The newer tags of images, kept while their lists stay the same: a list can have 20,000 tags.
#[derive(Clone, Debug, Default)]
pub struct Survey {
    images: BTreeMap<String, SurveyedTags>,
    pub reach: DateReach,
    /// The largest update that the caller could take. No ages are read for larger ones.
    pub most: Option<Level>,
}

#[derive(Clone, Debug)]
struct SurveyedTags {
    tags: Arc<Tags>,
    newer: Result<NewerTags, String>,
    commits: CommitTags,
    /// Found once the tag has moved.
    versions: Option<VersionTags>,
}

/// Returns the queries for a service that are cheap: its repository's tags, and what its tag names now.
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

impl Survey {
    pub fn reaching(reach: DateReach) -> Self {
        Self { reach, ..Self::default() }
    }

    /// Returns what is known to be newer than the image of a service.
    pub fn of(&mut self, service: &Service, world: &World, facts: &Facts) -> Outdated {
        self.under(UpdateRule::of(service), service, world, facts)
    }

    /// Does the same under another rule than that of its own labels.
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
                row.ask_for_versions(&image, surveyed, facts);
                match &surveyed.newer {
                    _ if surveyed.commits.form.is_some() => row.note_later_commit(subject, &surveyed.commits, reach),
                    Ok(newer) => row.note_newer(subject, newer, most),
                    // What a moving name stands for is all that can be newer.
                    Err(_) if row.moved.is_some() && is_moving_name(&image, facts) => {}
                    Err(why) => row.unknown = Some(why.clone()),
                }
                row.unread.extend(tags.cut.then_some(Unread::Tags));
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
    /// Says why newer versions are not known. That holds for a moving name too, which otherwise counts as checked.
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
        // pgEdge pushes builds before it has tested and listed them.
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
                self.doubt_date(&mut offer, facts);
                if self.clears(subject, tag, &offer, build.as_ref()) {
                    if self.rule.min_age.is_some() && self.rule.hold().is_none() && may_be_taken && build.is_none() {
                        // Each round reads as many as were too young before, so a long series takes few rounds.
                        let next: Vec<String> = texts.skip(passed).take(passed.max(1)).map(|(_, text)| text).collect();
                        self.date_queries.extend(Build::queries(next.iter().map(String::as_str), facts));
                    }
                    let changes_data = product.is_some_and(|product| changes_data(product, image, tag));
                    let is_same = image.digest.is_some() && image.digest == facts.digest(&text);
                    let is_one_way = !is_same
                        && service.keeps_data()
                        && product.is_some_and(|product| is_one_way(product, image, tag));
                    if is_same {
                        self.offer_notes.push(format!("{tag} is the same image as the running one"));
                    } else if is_one_way && !changes_data {
                        self.offer_notes.push(format!("an update to {tag} cannot be rolled back"));
                    }
                    self.offers.push(Offer { changes_data, is_one_way, ..offer });
                    break;
                }
            }
        }
        self.notes.extend(newer.by_suffix.as_ref().map(|tag| format!("{tag} has a newer version in its suffix")));
        self.notes.extend(
            newer.elsewhere.as_ref().map(|tag| format!("newer versions exist only in other variants, such as {tag}")),
        );
    }

    /// Returns whether there is anything to say of it.
    pub fn has_news(&self) -> bool {
        !self.offers.is_empty() || !self.remarks().is_empty()
    }

    /// Returns all that is to be said beside the offers.
    pub fn remarks(&self) -> Vec<String> {
        self.describe_unknown().into_iter().chain(self.known_remarks()).collect()
    }

    pub fn describe_unknown(&self) -> Option<String> {
        self.unknown.as_ref().map(|why| format!("newer tags are unknown: {why}"))
    }

    /// Returns the remarks without that on what is not known.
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

    /// Iterates over the offers up to a level that leave the data alone, the largest first. A moving tag asks for whatever version
    /// it names, so the level does not limit it.
    fn safe_offers(&self, most: Level) -> impl Iterator<Item = &Offer> {
        self.offers
            .iter()
            .rev()
            .filter(move |offer| offer.level <= most && !offer.risks_data() && !offer.crosses_major())
    }

    pub fn best(&self, most: Level) -> Option<&Offer> {
        self.safe_offers(most).next()
    }

    /// Returns the best offer that its labels allow, but for an age that is not known yet.
    pub fn allowed(&self, most: Level) -> Option<&Offer> {
        let is_allowed = |offer: &&Offer| self.rule.most.is_none_or(|limit| offer.size <= limit);
        self.safe_offers(most).find(is_allowed).filter(|_| self.rule.hold().is_none())
    }

    /// Says that a label keeps it below its best offer.
    pub(crate) fn restraint(&self, most: Level) -> Option<String> {
        let (limit, best) = (self.rule.most?, self.best(most)?);
        (best.size > limit)
            .then(|| format!("{} is not allowed by the label `{UPDATE_LABEL}={}`", best.name(), limit.label()))
    }

    /// Returns the offer of a moving tag that has reached a new major version, and says so.
    pub(crate) fn major_move(&self) -> Option<(&Offer, String)> {
        let offer = self.offers.iter().find(|offer| offer.crosses_major())?;
        let (old, new) = offer.versions.as_ref()?.ends()?;
        Some((offer, format!("`{}` moved from {old} to {new}, a new major version", offer.tag)))
    }

    /// Says why its labels, or a new major version, keep an offer up to a level from it.
    pub fn label_remarks(&self, most: Level) -> Vec<String> {
        let hold = self.rule.hold().map(|hold| hold.why);
        let age = self.allowed(most).and_then(|offer| self.lacks_age(offer));
        let major = self.major_move().map(|(_, why)| why);
        hold.into_iter().chain(self.restraint(most)).chain(major).chain(age).collect()
    }

    /// Lists the tags up to a level that need a backup first, each with the reason.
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

    /// Returns the queries for the builds of its image and of its offers, where they are not counted as pulls.
    pub fn build_queries(&self, facts: &Facts) -> BTreeSet<FactQuery> {
        let offers = self.offers.iter().filter(|offer| offer.level != Level::Digest).map(|offer| offer.image.as_str());
        let running = Some(self.image.as_str()).filter(|image| image.contains('@'));
        let mut wants = Build::queries(running.into_iter().chain(offers), facts);
        wants.extend(self.date_queries.iter().cloned());
        wants
    }

    /// Returns the queries for the build times of its image and of these offers, and for its base image. More can follow an answer.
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
        // The image may state its version, which saves these requests.
        if wants.is_empty() && has_moved_tag {
            wants.extend(self.old_version_queries.iter().cloned());
        }
        wants
    }
}

/// Describes a build after the name of its image: ` (commit 1360f43, built 2h ago)`; empty if nothing is known.
pub fn describe_build(commit: Option<&str>, built: Option<Time>, now: Time) -> String {
    let commit = commit.map(|commit| format!("commit {commit}"));
    let parts: Vec<String> =
        commit.into_iter().chain(built.map(|at| format!("built {} ago", age(now.since(at))))).collect();
    if parts.is_empty() { String::new() } else { format!(" ({})", parts.join(", ")) }
}

/// Counts the services by what is known of them.
pub fn summary(rows: &[Outdated]) -> String {
    counts(rows, true)
}

/// Counts the services like [`summary`], without those that are up to date.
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
