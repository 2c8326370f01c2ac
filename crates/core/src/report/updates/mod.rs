//! What is outdated: for each service, whether its tag has moved, and the newest tag of each level.
//!
//! A whole swarm costs one list of tags for each repository and one HEAD for each running tag, and a few more for one that has moved.
//! Build times and base images need requests that Docker Hub counts, so they are only asked for where the caller wants details.

mod newer_tags;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use self::newer_tags::Level;
use self::newer_tags::NewerTags;
use crate::history::RolledBack;
use crate::image::registry::{Fact, FactQuery, Facts, LookupError, Tags, built};
use crate::image::version_tags::VersionTags;
use crate::pinning;
use crate::plan::Goal;
use crate::planner::check::data_step::named_product;
use crate::planner::check::running_image_checks;
use crate::reference::product::release_lines::{changes_data, is_one_way};
use crate::reference::tag::constancy;
use crate::reference::{Digest, ImageRef};
use crate::swarm::{GroupKey, Service, ServiceId};
use crate::time::Time;
use crate::world::World;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    pub level: Level,
    pub tag: String,
    /// The repository with the tag.
    pub image: String,
    /// Its build time, once details were asked for.
    pub built: Option<Time>,
    /// Set if its tag names a version that changes the data.
    pub changes_data: bool,
}

impl Offer {
    /// Returns its tag, or `moved` for the one that runs.
    pub fn word(&self) -> &str {
        if self.level == Level::Digest { "moved" } else { &self.tag }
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
    /// Why newer tags are not known.
    pub unknown: Option<String>,
    /// What was left out and why, and what else is known.
    pub notes: Vec<String>,
    /// What is known about the offers.
    pub offer_notes: Vec<String>,
    /// The cheap queries that would show the versions behind a moved tag.
    pub version_queries: Vec<FactQuery>,
    /// Set if a registry has yet to answer.
    pub is_pending: bool,
    /// Set if a registry has failed to, so that something newer may have been missed.
    pub has_failed: bool,
    /// The build time of its image, and whether its base image is outdated, once details were asked for.
    pub built: Option<Time>,
    pub base_is_old: Option<bool>,
}

/// The newer tags of images, kept while their lists stay the same: a list can have 20,000 tags.
#[derive(Clone, Debug, Default)]
pub struct Survey(BTreeMap<String, SurveyedTags>);

#[derive(Clone, Debug)]
struct SurveyedTags {
    tags: Arc<Tags>,
    newer: Result<NewerTags, String>,
    /// Found once the tag has moved.
    versions: Option<VersionTags>,
}

/// Returns the queries for a service that are cheap: its repository's tags, and the digest that its tag names now.
pub fn queries(service: &Service, facts: &Facts) -> BTreeSet<FactQuery> {
    let Some(image) = tagged_image(service) else {
        return BTreeSet::new();
    };
    let head = image.digest.as_ref().map(|_| FactQuery::Digest(image.without_digest().to_owned()));
    let all = head.into_iter().chain([FactQuery::Tags(image.repository().to_owned())]);
    all.filter(|query| !crate::image::registry::is_answered(query, facts)).collect()
}

fn tagged_image(service: &Service) -> Option<ImageRef> {
    ImageRef::parse(service.image()).ok().filter(|image| image.tag.is_some() && !image.is_id())
}

impl Survey {
    /// Returns what is known to be newer than the image of a service.
    pub fn of(&mut self, service: &Service, world: &World, facts: &Facts) -> Outdated {
        let (id, name, text) = (service.id.clone(), service.name.clone(), service.image().to_owned());
        let mut row = Outdated { service: id, name, built: built(&text, facts), image: text, ..Outdated::default() };
        let Some(image) = tagged_image(service) else {
            return Outdated { unknown: Some("the image has no tag".to_owned()), ..row };
        };
        let rolled_back = RolledBack::of(world, &GroupKey::of(service), service);
        row.base_is_old = row.built.map(|_| running_image_checks::base_is_old(service.image(), facts));
        row.is_pending = !queries(service, facts).is_empty();
        row.note_moved(&image, &rolled_back, facts);
        match facts.tags(image.repository()) {
            Fact::Known { value: tags, .. } => {
                let surveyed = self.surveyed(&image, tags, facts);
                row.note_versions(&image, surveyed, facts);
                match &surveyed.newer {
                    Ok(newer) => row.note_newer(service, &image, newer, &rolled_back, facts),
                    Err(why) => row.unknown = Some(why.clone()),
                }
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
            versions: None,
        };
        let known = self.0.entry(image.without_digest().to_owned()).or_insert_with(find);
        if !Arc::ptr_eq(&known.tags, tags) {
            *known = find();
        }
        known
    }
}

impl Outdated {
    fn note_moved(&mut self, image: &ImageRef, rolled_back: &RolledBack, facts: &Facts) {
        let (tag, text) = (image.tag_or_latest(), image.without_digest());
        let Some(running) = &image.digest else {
            return self.notes.push("it runs by tag only: whether the tag has moved is not known".to_owned());
        };
        let is_part = |now: &Digest| {
            facts.image(text).known().is_some_and(|it| it.digest == *now && it.children.contains(running))
        };
        match facts.head(text) {
            Fact::Known { value: now, .. } if now == running || is_part(now) => self.moved = Some(false),
            Fact::Known { value: now, .. } => {
                self.moved = Some(true);
                if let Some(reversal) = rolled_back.find(image, Some(now)) {
                    return self.notes.push(format!("what `{tag}` names now {}", reversal.describe()));
                }
                let (tag, image, built) = (tag.to_owned(), text.to_owned(), built(text, facts));
                if built.zip(self.built).is_some_and(|(theirs, ours)| theirs < ours) {
                    return self.notes.push(format!("what `{tag}` names now was built before what runs"));
                }
                self.offers.push(Offer { level: Level::Digest, tag, image, built, changes_data: false });
            }
            Fact::Failed { why, .. } => {
                self.has_failed |= *why != LookupError::NotFound;
                self.notes.push(why.sentence(&image.host, &format!("tag `{tag}` any more")));
            }
            Fact::Unknown | Fact::Pending => {}
        }
    }

    fn note_versions(&mut self, image: &ImageRef, surveyed: &mut SurveyedTags, facts: &Facts) {
        if self.moved == Some(true)
            && constancy(image.tag_or_latest()).floats()
            && let Some((old, new)) = image.digest.as_ref().zip(facts.head(image.without_digest()).known())
        {
            let versions = surveyed.versions.get_or_insert_with(|| VersionTags::of(image, &surveyed.tags.names));
            self.version_queries = versions.queries(old, new, facts);
            self.offer_notes.extend(versions.describe(old, new, facts));
        }
    }

    fn note_newer(
        &mut self,
        service: &Service,
        image: &ImageRef,
        newer: &NewerTags,
        rolled_back: &RolledBack,
        facts: &Facts,
    ) {
        let product = named_product(service, image);
        for level in [Level::Patch, Level::Minor, Level::Major] {
            for (_, tag) in newer.all.iter().filter(|(its, _)| *its == level) {
                let text = format!("{}:{tag}", image.repository());
                let built = built(&text, facts);
                if let Some(reversal) = rolled_back
                    .find(&ImageRef { tag: Some(tag.clone()), ..image.clone() }, facts.digest(&text).as_ref())
                {
                    self.notes.push(format!("{tag} {}", reversal.describe()));
                } else if built.zip(self.built).is_some_and(|(theirs, ours)| theirs < ours) {
                    self.notes.push(format!("{tag} was built before what runs"));
                } else {
                    let changes_data = product.is_some_and(|product| changes_data(product, image, tag));
                    if image.digest.is_some() && image.digest == facts.digest(&text) {
                        self.offer_notes.push(format!("{tag} is the same image as what runs"));
                    } else if !changes_data && product.is_some_and(|product| is_one_way(product, image, tag)) {
                        self.offer_notes.push(format!("{tag} cannot be undone"));
                    }
                    self.offers.push(Offer { level, tag: tag.clone(), image: text, built, changes_data });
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
        self.unknown.as_ref().map(|why| format!("newer tags are not known: {why}"))
    }

    /// Returns the remarks without that on what is not known.
    pub fn known_remarks(&self) -> Vec<String> {
        let mut all = Vec::new();
        let risky = self.offers.iter().find(|offer| offer.changes_data);
        all.extend(risky.map(|offer| format!("{} changes the format of the data", offer.tag)));
        all.extend((self.base_is_old == Some(true)).then(|| "its base image is outdated".to_owned()));
        all.extend_from_slice(&self.offer_notes);
        all.extend_from_slice(&self.notes);
        all
    }

    pub fn offer(&self, level: Level) -> Option<&Offer> {
        self.offers.iter().find(|offer| offer.level == level)
    }

    /// Returns the largest offer up to a level that leaves the data alone.
    pub fn best(&self, most: Level) -> Option<&Offer> {
        self.offers.iter().rfind(|offer| offer.level <= most && !offer.changes_data)
    }

    /// Returns the queries for the build times of its image and of these offers, and for its base image. More can follow an answer.
    pub fn detail_queries<'a>(&'a self, offers: impl Iterator<Item = &'a Offer>, facts: &Facts) -> BTreeSet<FactQuery> {
        let mut wants = running_image_checks::wants_of(&self.image, facts);
        for offer in offers {
            let about = ImageRef::parse(&offer.image).ok().zip(facts.digest(&offer.image));
            wants.insert(about.map_or_else(
                || FactQuery::Image(offer.image.clone()),
                |(image, digest)| FactQuery::ImageInfo(image.by_digest(&digest)),
            ));
        }
        wants.retain(|query| !crate::image::registry::is_answered(query, facts));
        wants
    }
}

/// Counts the services by what is known of them.
pub fn summary(rows: &[Outdated]) -> String {
    let (updatable, others): (Vec<&Outdated>, Vec<&Outdated>) = rows.iter().partition(|row| !row.offers.is_empty());
    let pending = others.iter().filter(|row| row.is_pending).count();
    let unchecked =
        others.iter().filter(|row| !row.is_pending && (row.unknown.is_some() || row.moved.is_none())).count();
    let mut parts = vec![format!(
        "{} of {} can be updated",
        updatable.len(),
        crate::text::name_list::counted(rows.len(), "service")
    )];
    if unchecked > 0 {
        parts.push(format!("{unchecked} could not be checked"));
    }
    if let current @ 1.. = others.len() - pending - unchecked {
        parts.push(format!("{current} {} up to date", if current == 1 { "is" } else { "are" }));
    }
    if pending > 0 {
        parts.push(format!("{pending} being looked up"));
    }
    parts.join("; ")
}

/// Returns the edit of a group's pins that gives these services these images.
pub fn pinning<'a>(
    world: &World,
    group: &GroupKey,
    in_force: &str,
    images: impl Iterator<Item = (&'a str, &'a str)>,
) -> Goal {
    let pins: Vec<_> = images
        .filter_map(|(service, image)| Some((pinning::key_for(world, group, service)?, Some(image.to_owned()))))
        .collect();
    let mut text = in_force.to_owned();
    let set = pinning::edit(&mut text, world, group, &pins);
    Goal::Pins { group: group.clone(), text, set }
}
