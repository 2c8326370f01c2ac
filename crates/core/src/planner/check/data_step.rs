//! Checks whether a new version of a database can use the data that an earlier version wrote.
//!
//! The rules come from the table of known products, such as PostgreSQL and Elasticsearch. Start at [`check`].

use std::cmp::Ordering;
use std::collections::BTreeSet;

use crate::finding::{Code, FindingWithoutSubject, Severity};
use crate::history::{evidence, last_healthy, ran_here, tag_versions};
use crate::image::registry::{Fact, FactQuery, FactSource, ImageInfo};
use crate::image::version_tags::labelled_version;
use crate::plan::StepState;
use crate::planner::check::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::reference::product::release_lines::ReleaseLines;
use crate::reference::product::{Product, Upgrade, UpgradeRules, earlier_majors_in};
use crate::reference::tag::{Version, leading};
use crate::reference::{ImageRef, same};
use crate::swarm::{GroupKey, HealthState, Service, has_started, is_postgres};
use crate::world::exposure::Data;

/// Identifies the product, such as PostgreSQL, from the service's labels or the image's name.
pub(crate) fn named_product(service: &Service, image: &ImageRef) -> Option<&'static Product> {
    if is_postgres(service) { Some(Product::postgresql()) } else { Product::of_image(image) }
}

fn has_versioned_data(product: &Product, service: &Service) -> bool {
    product.data_step.is_some() || (product.has_dump_formats() && Data::of(service).is_mounted())
}

/// Compares the image being checked with a current or earlier image of the same service.
pub(super) struct ImageComparison<'a> {
    case: &'a ImageCheckInput<'a>,
    service: &'a Service,
    /// The service's current or earlier image, which serves as the baseline.
    pub before: ImageRef,
}

/// A move between two release series of a product that affects the data, such as PostgreSQL 16 to 17.
struct Crossing {
    product: &'static Product,
    step: &'static UpgradeRules,
    old: Version,
    new: Version,
    /// The first intermediate release that the upgrade must not skip, if any.
    skipped: Option<Version>,
    /// True if the newer image also contains the older server, as Spilo images do.
    is_bundled: bool,
}

/// An update that cannot be rolled back, because the older server refuses the data afterwards.
pub(crate) struct OneWay {
    pub product: &'static str,
    pub older: Version,
    pub newer: Version,
}

impl OneWay {
    /// Checks whether the update makes the data unusable for the service's current image. That image is the baseline,
    /// because a failed step would be rolled back to it. Returns `None` unless the update is known to be one-way.
    pub(crate) fn of(case: &ImageCheckInput<'_>, service: &Service) -> Option<Self> {
        let comparison = ImageComparison::with(case, service, service.image())?;
        let product = comparison.common_product()?;
        let (older, newer) = comparison.versions(product);
        Self::between(product, service, older?, newer?)
    }

    fn between(product: &Product, service: &Service, older: Version, newer: Version) -> Option<Self> {
        let is_one_way = has_versioned_data(product, service) && product.is_one_way(&older, &newer);
        is_one_way.then_some(Self { product: product.name, older, newer })
    }
}

impl<'a> ImageComparison<'a> {
    /// Compares the image being checked with the last image that ran healthy in the service. The image in the service's
    /// spec would be a poor baseline, because it may never have started.
    pub(crate) fn with_last_healthy(case: &'a ImageCheckInput<'a>, service: &'a Service) -> Option<Self> {
        Self::with(case, service, &last_healthy(case.world, service)?)
    }

    /// Creates a comparison with the image `before`. Returns `None` if `before` is malformed, or is the image being
    /// checked.
    fn with(case: &'a ImageCheckInput<'a>, service: &'a Service, before: &str) -> Option<Self> {
        let before = ImageRef::parse(before).ok().filter(|before| before.text != case.image.text)?;
        Some(Self { case, service, before })
    }

    /// Returns the metadata of the earlier image, if it has been loaded.
    pub(crate) fn about_before(&self) -> Option<&'a ImageInfo> {
        let digest = self.before.digest.as_ref()?;
        self.case.facts.image_info(&self.before.by_digest(digest)).known().map(AsRef::as_ref)
    }

    /// Identifies the product that wrote the data, from the service's labels or the earlier image's name.
    fn named_product(&self) -> Option<&'static Product> {
        named_product(self.service, &self.before)
    }

    /// Returns the products whose data directories the service mounts.
    fn mounted_products(&self) -> impl Iterator<Item = &'static Product> {
        self.service.storage().flat_map(|mount| Product::all_of_data_directory(&mount.target))
    }

    /// Identifies the product that wrote the service's data.
    ///
    /// A custom-named image counts only if it sets the product's version variables and the service mounts the product's
    /// data directory. A backup tool that is built on the server's image has the variables, but not the mount.
    pub fn product(&self) -> Option<&'static Product> {
        let is_in_image = |product: &&Product| {
            self.about_before().and_then(|info| product.configured_version(&info.config.versions)).is_some()
        };
        self.named_product().or_else(|| self.mounted_products().find(is_in_image))
    }

    /// Returns the product's version in the earlier image and in the image being checked, in that order.
    pub fn versions(&self, product: &Product) -> (Option<Version>, Option<Version>) {
        let is_named = self.named_product().is_some();
        let of = |image: &ImageRef, about: Option<&ImageInfo>, behind_tag: Option<String>| {
            // The tag of a custom-named image is that image's own version, not the product's version.
            let named = if is_named || Product::of_image(image).is_some() {
                let exact = behind_tag.map(|tag| ImageRef { tag: Some(tag), ..image.clone() });
                let label = about.and_then(|about| labelled_version(image, about));
                exact.and_then(|exact| product.named_version(&exact, None)).or(product.named_version(image, label))
            } else {
                None
            };
            about.and_then(|about| product.configured_version(&about.config.versions)).or(named)
        };
        let ImageCheckInput { world, facts, image, .. } = *self.case;
        let new = facts.digest(&image.text).filter(|_| image.without_digest() == self.before.without_digest());
        let moved = new.and_then(|new| tag_versions(world, facts, self.service, &self.before, &new));
        let (from, to) = moved.map_or((None, None), |moved| (moved.from, moved.to));
        (of(&self.before, self.about_before(), from), of(image, self.case.image_info(), to))
    }

    /// Returns the old and new product if the image switches to a different product, and the old product's data format
    /// matters.
    fn products_that_differ(&self) -> Option<(&'static Product, &'static Product)> {
        let pair = self.product().zip(Product::of_image(self.case.image));
        pair.filter(|(old, new)| old.name != new.name && old.data_step.is_some())
    }

    fn common_product(&self) -> Option<&'static Product> {
        self.product().filter(|old| Product::of_image(self.case.image).is_none_or(|new| new.name == old.name))
    }

    fn crossing(&self) -> Option<Crossing> {
        let product = self.common_product()?;
        let step = product.data_step.as_ref()?;
        let (Some(old), Some(new)) = self.versions(product) else { return None };
        let bundled = earlier_majors_in(&self.before).min(earlier_majors_in(self.case.image));
        let is_bundled = (1..=bundled).contains(&old.major().abs_diff(new.major()));
        if !step.separates(&old, &new) || (is_bundled && old < new) {
            return None;
        }
        let skipped = step.skipped(&old, &new);
        Some(Crossing { product, step, old: step.series(&old), new: step.series(&new), skipped, is_bundled })
    }

    /// True if a task of this service has started with the earlier image, even if the task never became healthy.
    fn has_started(&self) -> bool {
        let mut tasks = self.case.world.tasks(&self.service.id).iter();
        tasks.any(|task| same(&self.before.text, &task.image) && has_started(&task.state, &task.error))
            || self.has_run()
    }

    /// True if the service mounts its volume at the data directory that the official PostgreSQL image used before
    /// version 18.
    fn has_old_postgres_mount(&self) -> bool {
        self.case.image.path.rsplit('/').next() == Some("postgres")
            && self.service.storage().any(|mount| mount.target.trim_end_matches('/') == "/var/lib/postgresql/data")
            && !self.service.names.environment.iter().any(|name| name == "PGDATA")
    }

    /// True if the earlier image is known to have run on this service's data, even if it failed later.
    fn has_run(&self) -> bool {
        let (world, group, service, image) = (self.case.world, self.case.group, self.service, &self.before.text);
        let mut remembered = world.task_log(&service.id).remembered.iter();
        let mut done = world.history(group).updates_of(&service.id).filter(|change| change.state == StepState::Done);
        let was_done = done.any(|change| change.step.effect.restarts > 0 && same(image, &change.image.to.image));
        (same(image, service.image()) && world.state(&service.id) == HealthState::Ok)
            || was_done
            || ran_here(world, service, image)
            || remembered.any(|known| known.clue.is_proof() && same(image, &known.image))
            || world.timeline(service).proven_tasks().any(|task| same(image, &task.image))
    }

    /// Returns the queries that load the metadata of both images.
    pub(crate) fn descriptions(&self) -> impl Iterator<Item = FactQuery> {
        let image = self.case.image;
        // If only Docker Engine could reach the registry, further queries by pinnace would fail too.
        let ours = match self.case.facts.image(&image.text) {
            Fact::Known { value, via: FactSource::Registry, .. } => Some(image.by_digest(&value.digest)),
            _ => None,
        };
        let earlier = self.before.digest.as_ref().map(|digest| self.before.by_digest(digest));
        ours.into_iter().chain(earlier).map(FactQuery::ImageInfo)
    }

    /// True if the service may hold data whose format depends on the version, so that the images' metadata is worth
    /// loading.
    pub(crate) fn may_hold_data(&self) -> bool {
        self.named_product()
            .into_iter()
            .chain(self.mounted_products())
            .any(|product| has_versioned_data(product, self.service))
    }

    /// True if both tags give a version that is precise enough to decide compatibility without the images' metadata.
    fn is_decided_by_tags(&self) -> bool {
        let Some(product) = self.named_product() else { return false };
        let is_exact = |version: Version| match &product.data_step {
            Some(step) => step.is_decided_by(&version),
            None => version.numbers().len() >= 2,
        };
        let decides = |image| product.named_version(image, None).is_some_and(is_exact);
        decides(&self.before) && decides(self.case.image)
    }
}

/// Reports a version change that affects the service's data, such as a major upgrade of PostgreSQL. For a rollback, the
/// finding is at most a warning.
pub(crate) fn check(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let healthy = ImageComparison::with_last_healthy(case, service);
    let present = ImageComparison::with(case, service, service.image());
    of_series(present.as_ref(), healthy.as_ref())
        .or_else(|| present.iter().chain(&healthy).find_map(refused_data))
        .or_else(|| other_spock(healthy.as_ref()?))
        .or_else(|| skipped_gitlab_stop(healthy.as_ref()?))
}

fn refused_data(comparison: &ImageComparison<'_>) -> Option<FindingWithoutSubject> {
    let product = comparison.common_product()?;
    let (newer, older) = comparison.versions(product);
    let OneWay { product, older, newer } = OneWay::between(product, comparison.service, older?, newer?)?;
    let message = format!("{product} {newer} has started on this data, so {older} will likely refuse it");
    let hint = format!("restore a backup made with {older}, or stay on {newer} or later");
    comparison.has_started().then(|| FindingWithoutSubject::new(Severity::Warning, Code::Downgrade, message, hint))
}

/// Reports a change of Spock's major version, which pgEdge's control plane refuses (see its changelog for 0.11).
fn other_spock(ImageComparison { case, service, before }: &ImageComparison<'_>) -> Option<FindingWithoutSubject> {
    let major = |image: &ImageRef| Some(Version::at_start(image.tag.as_deref()?.split_once("-spock")?.1)?.0.major());
    let (old, new) = major(before).zip(major(case.image)).filter(|(old, new)| old != new)?;
    let severity = if case.ran_in(service) { Severity::Warning } else { Severity::Error };
    let message = format!("the database has Spock {old}; a new image alone does not upgrade it to Spock {new}");
    Some(FindingWithoutSubject::new(severity, Code::MajorJump, message, format!("pin an image with Spock {old}")))
}

fn skipped_gitlab_stop(
    ImageComparison { case, service, before }: &ImageComparison<'_>,
) -> Option<FindingWithoutSubject> {
    let (old, new) = (leading(before.tag.as_deref()?)?, leading(case.image.tag.as_deref()?)?);
    let stop = ReleaseLines::of(before, &old).skipped_gitlab_stop(old.numbers(), new.numbers())?;
    let severity = if case.ran_in(service) { Severity::Warning } else { Severity::Error };
    let message = format!("GitLab cannot skip {stop} on the way from {old} to {new}");
    Some(FindingWithoutSubject::new(severity, Code::MajorJump, message, format!("update to {stop} first")))
}

fn of_series<'a>(
    present: Option<&ImageComparison<'a>>,
    healthy: Option<&ImageComparison<'a>>,
) -> Option<FindingWithoutSubject> {
    let [present, healthy] =
        [present, healthy].map(|comparison| comparison.filter(|comparison| comparison.may_hold_data()));
    let ImageComparison { case, service, .. } = healthy.or(present)?;
    if !case.ran_in(service) {
        return of_new_image(healthy?);
    }
    // A newer server may have changed the data even if it failed afterwards.
    let comparison = present
        .into_iter()
        .chain(healthy)
        .find(|comparison| comparison.crossing().is_some() && comparison.has_run())?;
    let crossing = comparison.crossing()?;
    let found = if crossing.is_upgrade() { crossing.upgrade(comparison) } else { crossing.downgrade(true) };
    Some(FindingWithoutSubject { severity: Severity::Warning, ..found })
}

fn of_new_image(comparison: &ImageComparison<'_>) -> Option<FindingWithoutSubject> {
    if let Some((old, new)) = comparison.products_that_differ() {
        let message = format!("the service's data was written by {}; {} may not read it", old.name, new.name);
        let hint = format!("move the data by dump and restore, or stay on {}", old.name);
        return Some(FindingWithoutSubject::new(Severity::Error, Code::MajorJump, message, hint));
    }
    let Some(crossing) = comparison.crossing() else {
        return unknown_origin(comparison).or_else(|| unknown_target(comparison));
    };
    Some(if crossing.is_upgrade() { crossing.upgrade(comparison) } else { crossing.downgrade(comparison.has_run()) })
}

/// Warns if the version that wrote the data is unknown, and the product needs a migration between versions.
fn unknown_origin(comparison: &ImageComparison<'_>) -> Option<FindingWithoutSubject> {
    let ImageComparison { case, service, before } = comparison;
    let product = comparison.product()?;
    let step = product.data_step.as_ref().filter(|step| step.upgrade == Upgrade::Migration)?;
    let (None, Some(new)) = comparison.versions(product) else { return None };
    let description = before.digest.as_ref().map(|digest| case.facts.image_info(&before.by_digest(digest)));
    if !Data::of(service).is_mounted() || description.is_some_and(|fact| fact.failed().is_none()) {
        return None;
    }
    let (name, new) = (product.name, step.series(&new));
    let reported = case.world.managed(&GroupKey::of(service)).and_then(|managed| managed.instance(service));
    if reported.is_some_and(|instance| instance.version.starts_with(&format!("{new}."))) {
        return None;
    }
    let message = format!(
        "the new image has {name} {new}, and the version in the earlier image {} is unknown",
        before.short(false)
    );
    let hint = format!("check the server's version: if it is not {new}, {}", step.advice);
    Some(FindingWithoutSubject::new(Severity::Warning, Code::MajorJump, message, hint))
}

/// Warns if the new image's version is unknown, for example with `latest` in a registry that only Docker Engine can
/// reach.
fn unknown_target(comparison: &ImageComparison<'_>) -> Option<FindingWithoutSubject> {
    let ImageComparison { case, service, before } = comparison;
    let product =
        comparison.product().filter(|product| product.data_step.is_some() && Data::of(service).is_mounted())?;
    let (_, None) = comparison.versions(product) else { return None };
    let Fact::Known { value, via, .. } = case.facts.image(&case.image.text) else { return None };
    let description = case.facts.image_info(&case.image.by_digest(&value.digest));
    let is_unreadable = *via != FactSource::Registry || description.failed().is_some();
    if before.digest.as_ref() == Some(&value.digest) || !is_unreadable {
        return None;
    }
    let message =
        format!("the {} version in this image is unknown, and a newer version may convert the data", product.name);
    let hint = "use a tag that includes the version";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::MajorJump, message, hint))
}

impl Crossing {
    fn is_upgrade(&self) -> bool {
        self.old.compare(&self.new) == Ordering::Less
    }

    fn upgrade(&self, comparison: &ImageComparison<'_>) -> FindingWithoutSubject {
        let Self { product: Product { name, .. }, step, old, new, skipped, .. } = self;
        let ImageComparison { case, service, before } = comparison;
        let known = if evidence(case.world, service, &before.text).ran_healthy() {
            "the service last ran healthy on"
        } else if comparison.has_run() {
            "the service last ran on"
        } else {
            "the service's newest known version is"
        };
        let (severity, message, hint) = if step.upgrade == Upgrade::Migration {
            let hint = format!("{}, or stay on {old}", step.advice);
            let moves = old.major() < 18 && new.major() >= 18 && comparison.has_old_postgres_mount();
            let mount =
                if moves { ", and the volume mounted at /var/lib/postgresql unless `PGDATA` is set" } else { "" };
            (Severity::Error, format!("{known} {old}; {new} requires a data migration{mount}"), hint)
        } else if let Some(stop) = skipped {
            let message = format!("{known} {old}; {name} cannot skip {stop} on the way to {new}");
            (Severity::Error, message, format!("update to {stop} first"))
        } else {
            let message =
                format!("{known} {old}; {name} {new} upgrades the data in place, after which {old} may not read it");
            (Severity::Warning, message, step.advice.to_owned())
        };
        FindingWithoutSubject::new(severity, Code::MajorJump, message, hint)
    }

    fn downgrade(&self, has_run: bool) -> FindingWithoutSubject {
        let Self { product: Product { name, .. }, old, new, .. } = self;
        let known = if has_run { "ran here" } else { "is the service's newest known version" };
        let message = format!("{name} {old} {known}; {new} may not read the data that {old} wrote");
        let hint = format!("restore a backup made with {new}, or stay on {old}");
        if self.is_bundled {
            let message = format!("this image cannot read the data if the data was upgraded to {name} {old}");
            let hint = format!("check the server's version: continue if it is {new} or older");
            FindingWithoutSubject::new(Severity::Warning, Code::Downgrade, message, hint)
        } else if old.major() == new.major() {
            FindingWithoutSubject::new(Severity::Warning, Code::Downgrade, message, hint)
        } else {
            FindingWithoutSubject::new(Severity::Error, Code::MajorJump, message, hint)
        }
    }
}

/// Warns if the service's tag has moved to a version that affects the data, such as a new major version of PostgreSQL.
/// The image in `case` must be the tag without a digest.
pub(super) fn behind_moved_tag(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let Crossing { product, old, new, .. } = ImageComparison::with(case, service, service.image())?.crossing()?;
    let (tag, name) = (case.image.tag_or_latest(), product.name);
    let message =
        format!("`{tag}` now points to {name} {new}, but the service has {old}: the next deploy installs {new}");
    let hint = format!("use a tag for version {old} until the data is ready for {new}");
    Some(FindingWithoutSubject::new(Severity::Warning, Code::MajorJump, message, hint))
}

/// Returns the metadata queries that are needed if the tags alone cannot show whether the data is compatible.
///
/// A rollback only queries the registry of its target image, which has already answered. It never waits for a second
/// registry.
pub(crate) fn queries_beyond_tags(case: &ImageCheckInput<'_>, service: &Service) -> BTreeSet<FactQuery> {
    if !matches!(case.facts.image(&case.image.text), Fact::Known { via: FactSource::Registry, .. }) {
        return BTreeSet::new();
    }
    let earlier =
        [ImageComparison::with(case, service, service.image()), ImageComparison::with_last_healthy(case, service)];
    let is_open = |comparison: &ImageComparison<'_>| {
        let may_wait = case.by != ImageCheckReason::Back || comparison.before.host == case.image.host;
        may_wait && comparison.may_hold_data() && !comparison.is_decided_by_tags()
    };
    earlier.iter().flatten().filter(|comparison| is_open(comparison)).flat_map(ImageComparison::descriptions).collect()
}
