//! Cached answers to queries, and the queries in progress.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::signature::{SignatureQuery, Signed, TrustRule};
use super::{
    Build, Fact, FactQuery, FactSource, ImageInfo, LocalImage, LookupError, PackageList, RateLimit, ResolvedImage,
    Tags, VersionManifest,
};
use crate::image::contract::{Contract, Contracts};
use crate::image::typed_tag::{TypedTag, similar_tag};
use crate::reference::tag::constancy;
use crate::reference::{Digest, ImageRef, digest_of};
use crate::swarm::databases::{DatabaseQuery, DatabaseReport, Effort};
use crate::swarm::{Checkup, Comparison, ComparisonQuery, ControlPlaneSettings, GroupKey, ServiceId};
use crate::text::Problem;

use crate::time::Time;

/// The delay before a failed query about the swarm, or a comparison, is sent again.
const PAUSE: Duration = Duration::from_secs(10);

/// The last query for a log of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct AskedLog {
    at: Time,
    after: Option<Time>,
    is_routine: bool,
}

/// A query about images with its new state, usually an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FactUpdate {
    /// The image that a reference names, according to its registry or else to the engine.
    Image(String, Fact<ResolvedImage>),
    /// With the limit that the registry has reported beside it.
    Digest(String, Fact<Digest>, Option<RateLimit>),
    Date(String, Fact<Build>),
    /// `None` if the engine does not have it.
    Local(String, Fact<Option<LocalImage>>),
    Signature(SignatureQuery, Fact<Signed>),
    /// The description of an image, by `repository@digest`.
    ImageInfo(String, Fact<Arc<ImageInfo>>),
    /// The packages of an image, by `repository@digest`.
    Packages(String, Fact<Arc<PackageList>>),
    Tags(String, Fact<Arc<Tags>>),
    /// The image that a reference names, according to the engine, which pulls as the nodes do.
    Engine(String, Fact<ResolvedImage>),
    Versions(Fact<Arc<VersionManifest>>),
    /// True if the operator has credentials for a registry, by its host.
    Login(String, Fact<bool>),
    /// The answer to [`FactQuery::Secret`] or [`FactQuery::Public`].
    Exists(FactQuery, Fact<bool>),
    /// The tasks of a held service, if they could be read, and when.
    Comparison(ComparisonQuery, Option<Comparison>, Time),
    /// The names of the image that a task runs: its id, and each `repository@digest`.
    Build(String, Fact<Vec<String>>),
    /// The health check of a task, and when it was read.
    Checkup(String, Checkup, Time),
    /// What a database said, and when. The world follows each report; a plan keeps to the one that it was made from.
    Database(DatabaseQuery, Arc<DatabaseReport>, Time),
}

impl FactUpdate {
    fn query(&self) -> FactQuery {
        match self {
            Self::Image(reference, _) => FactQuery::Image(reference.clone()),
            Self::Digest(reference, ..) => FactQuery::Digest(reference.clone()),
            Self::Date(reference, _) => FactQuery::Date(reference.clone()),
            Self::Local(reference, _) => FactQuery::Local(reference.clone()),
            Self::Signature(query, _) => FactQuery::Signature(query.clone()),
            Self::ImageInfo(reference, _) => FactQuery::ImageInfo(reference.clone()),
            Self::Packages(reference, _) => FactQuery::Packages(reference.clone()),
            Self::Tags(repository, _) => FactQuery::Tags(repository.clone()),
            Self::Engine(reference, _) => FactQuery::Engine(reference.clone()),
            Self::Versions(_) => FactQuery::Versions,
            Self::Login(host, _) => FactQuery::Login(host.clone()),
            Self::Exists(query, _) => query.clone(),
            Self::Comparison(query, ..) => FactQuery::Comparison(query.clone()),
            Self::Build(task, _) => FactQuery::Build(task.clone()),
            Self::Checkup(task, ..) => FactQuery::Checkup(task.clone()),
            Self::Database(query, ..) => FactQuery::Database(query.clone()),
        }
    }
}

/// Cached answers about images, tags, logins and the version manifest, each with the state of its query.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts {
    images: BTreeMap<String, Fact<ResolvedImage>>,
    heads: BTreeMap<String, Fact<Digest>>,
    dates: BTreeMap<String, Fact<Build>>,
    locals: BTreeMap<String, Fact<Option<LocalImage>>>,
    signatures: BTreeMap<SignatureQuery, Fact<Signed>>,
    pub(crate) trust: Arc<[TrustRule]>,
    tag_patterns: Arc<BTreeMap<String, String>>,
    abouts: BTreeMap<String, Fact<Arc<ImageInfo>>>,
    packages: BTreeMap<String, Fact<Arc<PackageList>>>,
    tags: BTreeMap<String, Fact<Arc<Tags>>>,
    engine: BTreeMap<String, Fact<ResolvedImage>>,
    versions: Fact<Arc<VersionManifest>>,
    /// Set if the known version manifest must be queried again; it stays valid until the new one arrives.
    renews_versions: bool,
    /// The states of queries about the swarm; the world holds their answers.
    swarm: BTreeMap<FactQuery, Fact<()>>,
    builds: BTreeMap<String, Fact<Vec<String>>>,
    logins: BTreeMap<String, Fact<bool>>,
    existences: BTreeMap<FactQuery, Fact<bool>>,
    /// The time at which a registry that does not answer now had an image, by reference.
    had: BTreeMap<String, Time>,
    allowances: BTreeMap<String, RateLimit>,
    /// The registry hosts that have answered, and so have said whether they count pulls.
    heard: BTreeSet<String>,
    /// Those that have refused a request as one too many.
    exhausted: BTreeSet<String>,
    /// The pending queries to registries, with the times at which they were sent.
    awaited: BTreeMap<FactQuery, Time>,
    /// The reports with their times; `None` while one is awaited.
    databases: BTreeMap<DatabaseQuery, Option<(Arc<DatabaseReport>, Time)>>,
    /// The last comparisons with their times, which are `None` while the next one is awaited.
    comparisons: BTreeMap<ComparisonQuery, (Option<Comparison>, Option<Time>)>,
    /// The health checks of tasks, kept like the comparisons.
    checkups: BTreeMap<String, (Option<Checkup>, Option<Time>)>,
    /// When the postmortem of each service was asked for last, and after which one.
    postmortems: BTreeMap<ServiceId, AskedLog>,
    /// The round of the last query for usage.
    usage_round: Option<u64>,
    control_plane: Option<ControlPlaneSettings>,
    contracts: Arc<Contracts>,
    bases: Arc<BTreeMap<String, String>>,
}

fn of<'a, T>(known: &'a BTreeMap<String, Fact<T>>, key: &str) -> &'a Fact<T> {
    known.get(key).unwrap_or(&Fact::Unknown)
}

impl Facts {
    /// Returns whether the operator has credentials for a registry host.
    pub fn login(&self, host: &str) -> &Fact<bool> {
        of(&self.logins, host)
    }

    /// Returns the answer to [`FactQuery::Secret`] or [`FactQuery::Public`].
    pub(crate) fn exists(&self, query: &FactQuery) -> &Fact<bool> {
        self.existences.get(query).unwrap_or(&Fact::Unknown)
    }

    /// Returns the image that a reference names.
    pub fn image(&self, reference: &str) -> &Fact<ResolvedImage> {
        of(&self.images, reference)
    }

    /// Returns the digest that a reference names, if it has one, or if its registry or the engine said it.
    pub(crate) fn digest(&self, reference: &str) -> Option<Digest> {
        let said = || self.image(reference).known().or_else(|| self.engine(reference).known());
        digest_of(reference).or_else(|| Some(said()?.digest.clone()))
    }

    /// Returns whether the registry answered that it does not have the image that a reference names.
    pub fn is_gone(&self, reference: &str) -> bool {
        self.image(reference).failed() == Some(&LookupError::NotFound)
    }

    /// Returns the tag that was likely meant by one that does not exist.
    pub fn meant_tag(&self, image: &ImageRef) -> Option<String> {
        let typed = image.tag.as_deref().filter(|_| image.digest.is_none() && self.is_gone(&image.text))?;
        let tags = self.tags(image.repository()).known()?;
        match TypedTag::read(typed, [], Some(tags)) {
            TypedTag::Is(tag) | TypedTag::Unsure(tag) => Some(tag).filter(|tag| tag != typed),
            TypedTag::Ambiguous(_) => None,
            TypedTag::Unknown => similar_tag(typed, tags.names.iter().map(String::as_str)).map(str::to_owned),
        }
    }

    pub(super) fn date(&self, reference: &str) -> &Fact<Build> {
        of(&self.dates, reference)
    }

    /// Returns whether the build of a listed tag was asked for, so that no other query about it is needed.
    pub fn is_dated(&self, reference: &str) -> bool {
        matches!(self.date(reference), Fact::Pending | Fact::Known { .. })
    }

    /// Iterates over the tags of a repository whose builds may be known, as references. The work follows what was read.
    pub(crate) fn dated_in(&self, repository: &str) -> BTreeSet<&str> {
        fn known<'a, T>(facts: &'a BTreeMap<String, Fact<T>>, start: &str) -> impl Iterator<Item = &'a str> {
            let all = facts.range(start.to_owned()..).take_while(move |(text, _)| text.starts_with(start));
            all.filter(|(text, fact)| fact.known().is_some() && !text.contains('@')).map(|(text, _)| text.as_str())
        }
        let start = format!("{repository}:");
        known(&self.dates, &start).chain(known(&self.images, &start)).chain(known(&self.locals, &start)).collect()
    }

    /// Returns the image that the connected engine has under a name.
    pub(crate) fn local(&self, reference: &str) -> &Fact<Option<LocalImage>> {
        of(&self.locals, reference)
    }

    /// Returns whether the connected engine has an image; `None` unless it has answered that.
    pub fn is_here(&self, reference: &str) -> Option<bool> {
        self.local(reference).known().map(Option::is_some)
    }

    /// Returns whether a registry has answered, and so has said whether it counts pulls.
    pub(crate) fn has_heard(&self, host: &str) -> bool {
        self.heard.contains(host)
    }

    /// Returns whether a registry is known to count no pulls, and has not asked for a pause.
    pub fn reads_dates(&self, host: &str) -> bool {
        self.has_heard(host) && !self.allowances.contains_key(host) && !self.is_exhausted(host)
    }

    pub fn is_exhausted(&self, host: &str) -> bool {
        self.exhausted.contains(host)
    }

    /// Returns whether less than a quarter is left of a registry's limit. The rest is kept for the pulls of the nodes.
    pub fn is_scarce(&self, host: &str) -> bool {
        self.is_exhausted(host)
            || self.allowance(host).is_some_and(|left| left.remaining.saturating_mul(4) < left.limit)
    }

    /// Notes what an answer says about the limits of its registry.
    fn note_limit<T>(&mut self, reference: &str, fact: &Fact<T>, allowance: Option<RateLimit>) {
        let Ok(ImageRef { host, .. }) = ImageRef::parse(reference) else { return };
        self.allowances.extend(allowance.map(|allowance| (host.clone(), allowance)));
        match fact {
            Fact::Known { via: FactSource::Registry, .. } => drop(self.heard.insert(host)),
            Fact::Failed { why: LookupError::RateLimited, .. } => drop(self.exhausted.insert(host)),
            _ => {}
        }
    }

    /// Returns the description of an image, by `repository@digest`.
    pub fn image_info(&self, reference: &str) -> &Fact<Arc<ImageInfo>> {
        of(&self.abouts, reference)
    }

    /// Returns the compressed size of the image that a reference names, by its digest, in bytes; `None` if it is not known.
    pub fn image_size(&self, image: &ImageRef, digest: &Digest) -> Option<u64> {
        let of_layers = self.image_info(&image.by_digest(digest)).known().map(|about| about.size());
        let named =
            [image.text.as_str(), image.without_digest()].into_iter().filter_map(|text| self.image(text).known());
        let of_manifest = || named.filter(|fact| fact.digest == *digest).find_map(|fact| fact.size);
        of_layers.filter(|bytes| *bytes > 0).or_else(of_manifest).filter(|bytes| *bytes > 0)
    }

    /// Returns the packages of an image, by `repository@digest`.
    pub fn packages(&self, reference: &str) -> &Fact<Arc<PackageList>> {
        of(&self.packages, reference)
    }

    pub fn tags(&self, repository: &str) -> &Fact<Arc<Tags>> {
        of(&self.tags, repository)
    }

    /// Returns the image that a reference names according to the engine.
    pub fn engine(&self, reference: &str) -> &Fact<ResolvedImage> {
        of(&self.engine, reference)
    }

    /// Returns the version manifest, or the state of its query.
    pub fn versions(&self) -> &Fact<Arc<VersionManifest>> {
        &self.versions
    }

    /// Returns the facts with the user's contracts beside the built-in ones.
    #[must_use]
    pub fn with_contracts(self, contracts: &Contracts) -> Self {
        Self { contracts: Arc::new(contracts.clone()), ..self }
    }

    /// Returns the facts with configured base images for images that do not name theirs, by repository.
    #[must_use]
    pub fn with_bases(self, bases: &BTreeMap<String, String>) -> Self {
        let canonical = |name: &String| ImageRef::parse(name).map(|image| image.canonical_repository()).ok();
        let bases = bases.iter().filter_map(|(name, base)| Some((canonical(name)?, base.clone())));
        Self { bases: Arc::new(bases.collect()), ..self }
    }

    /// Returns the facts with the control plane that the configuration names for the cluster.
    #[must_use]
    pub fn with_control_plane(self, settings: Option<&ControlPlaneSettings>) -> Self {
        Self { control_plane: settings.cloned(), ..self }
    }

    /// Returns the facts with what the configuration says about signatures and tags.
    #[must_use]
    pub fn with_rules(self, trust: &[TrustRule], tag_patterns: &BTreeMap<String, String>) -> Self {
        Self { trust: trust.into(), tag_patterns: Arc::new(tag_patterns.clone()), ..self }
    }

    pub(crate) fn tag_pattern(&self, image: &ImageRef) -> Option<&str> {
        self.tag_patterns.get(&image.canonical_repository()).map(String::as_str)
    }

    /// Returns the digest that a reference names, if it alone was asked for.
    pub(crate) fn head(&self, reference: &str) -> &Fact<Digest> {
        of(&self.heads, reference)
    }

    pub(crate) fn needs_signature(&self, image: &ImageRef) -> bool {
        self.trust.iter().any(|rule| rule.covers(image))
    }

    /// Returns the query about an image's signature; `None` without a rule for it, and while its digest is not known.
    pub fn signature_query(&self, image: &ImageRef) -> Option<SignatureQuery> {
        let rules: Vec<TrustRule> = self.trust.iter().filter(|rule| rule.covers(image)).cloned().collect();
        (!rules.is_empty())
            .then(|| Some(SignatureQuery { image: image.by_digest(&self.digest(&image.text)?), rules }))?
    }

    pub fn signature(&self, query: &SignatureQuery) -> &Fact<Signed> {
        self.signatures.get(query).unwrap_or(&Fact::Unknown)
    }

    pub(crate) fn control_plane(&self) -> Option<&ControlPlaneSettings> {
        self.control_plane.as_ref()
    }

    pub fn comparison(&self, query: &ComparisonQuery) -> Option<&Comparison> {
        self.comparisons.get(query)?.0.as_ref()
    }

    pub(crate) fn build(&self, task: &str) -> &Fact<Vec<String>> {
        of(&self.builds, task)
    }

    /// Counts the logs that were asked for out of turn in the last seconds.
    pub(crate) fn recent_postmortems(&self, now: Time) -> usize {
        self.postmortems.values().filter(|asked| !asked.is_routine && now.since(asked.at) < PAUSE).count()
    }

    /// Counts the logs that were asked for in their turn after a time.
    pub(crate) fn routine_logs_after(&self, time: Time) -> usize {
        self.postmortems.values().filter(|asked| asked.is_routine && asked.at > time).count()
    }

    pub(crate) fn log_asked(&self, service: &ServiceId) -> Option<Time> {
        Some(self.postmortems.get(service)?.at)
    }

    pub fn has_asked_usage(&self, round: u64) -> bool {
        self.usage_round == Some(round)
    }

    pub fn checkup(&self, task: &str) -> Option<&Checkup> {
        self.checkups.get(task)?.0.as_ref()
    }

    pub fn database(&self, query: &DatabaseQuery) -> Option<&DatabaseReport> {
        Some(&self.databases.get(query)?.as_ref()?.0)
    }

    /// Lets a query about a database be sent again if its answer has this age, and returns it.
    pub fn renew_database(&mut self, query: DatabaseQuery, age: Duration, now: Time) -> FactQuery {
        if matches!(self.databases.get(&query), Some(Some((_, at))) if now.since(*at) >= age) {
            self.databases.remove(&query);
        }
        FactQuery::Database(query)
    }

    /// Removes the reports that plans for a group are made from; a drain may concern any database.
    pub fn forget_databases(&mut self, group: &GroupKey) {
        let is_meant = |query: &DatabaseQuery| {
            query.effort == Effort::Plan && (query.group == *group || *group == GroupKey::nodes())
        };
        self.databases.retain(|query, report| report.is_none() || !is_meant(query));
    }

    /// Returns the configured base image for the repository of an image.
    pub fn base_of(&self, image: &ImageRef) -> Option<&str> {
        self.bases.get(&image.canonical_repository()).map(String::as_str)
    }

    pub fn contract(&self, name: &str) -> Result<Contract, Problem> {
        self.contracts.get(name)
    }

    /// Returns whether the registry of a reference has said that it counts pulls. Each image that is looked up costs one or two.
    pub fn counts_pulls(&self, reference: &str) -> bool {
        ImageRef::parse(reference).is_ok_and(|image| self.allowances.contains_key(&image.host))
    }

    /// Returns the request limit that a registry host last reported, if any.
    pub fn allowance(&self, host: &str) -> Option<RateLimit> {
        self.allowances.get(host).copied()
    }

    /// Returns the time at which a registry that stopped answering had this image; `None` if it answers, or never
    /// confirmed the image.
    pub fn had(&self, reference: &str) -> Option<Time> {
        self.had.get(reference).copied()
    }

    /// Removes what a registry host said about its images, because it does not answer now: nothing of it can be relied on
    /// before it is asked again. [`Facts::had`] remembers when it had an image.
    pub(crate) fn registry_down(&mut self, host: &str) {
        let had = &mut self.had;
        self.images.retain(|reference, fact| {
            let confirmed = match fact {
                Fact::Known { at, via: FactSource::Registry, .. } => Some(*at),
                Fact::Failed { why: LookupError::NotFound, .. } => None,
                _ => return true,
            };
            let stays = ImageRef::parse(reference).is_ok_and(|image| image.host != host);
            if let Some(at) = confirmed.filter(|_| !stays) {
                had.insert(reference.clone(), at);
            }
            stays
        });
    }

    /// Stores an answer, or another new state of a query.
    pub fn take(&mut self, learned: FactUpdate) {
        self.awaited.remove(&learned.query());
        match learned {
            FactUpdate::Image(reference, fact) => self.learn(&reference, fact),
            FactUpdate::Digest(reference, fact, allowance) => {
                self.note_limit(&reference, &fact, allowance);
                self.heads.insert(reference, fact);
            }
            FactUpdate::Date(reference, fact) => {
                self.note_limit(&reference, &fact, None);
                self.dates.insert(reference, fact);
            }
            FactUpdate::Local(reference, fact) => drop(self.locals.insert(reference, fact)),
            FactUpdate::Signature(query, fact) => drop(self.signatures.insert(query, fact)),
            FactUpdate::ImageInfo(reference, fact) => drop(self.abouts.insert(reference, fact)),
            FactUpdate::Packages(reference, fact) => drop(self.packages.insert(reference, fact)),
            FactUpdate::Tags(repository, fact) => {
                if let Fact::Known { value: tags, at, via } = &fact {
                    for (tag, build) in &tags.dated {
                        self.dates.insert(
                            format!("{repository}:{tag}"),
                            Fact::Known { value: build.clone(), at: *at, via: *via },
                        );
                    }
                }
                self.tags.insert(repository, fact);
            }
            FactUpdate::Engine(reference, fact) => drop(self.engine.insert(reference, fact)),
            FactUpdate::Versions(fact) => (self.versions, self.renews_versions) = (fact, false),
            FactUpdate::Build(task, fact) => drop(self.builds.insert(task, fact)),
            FactUpdate::Login(host, fact) => drop(self.logins.insert(host, fact)),
            FactUpdate::Exists(query, fact) => drop(self.existences.insert(query, fact)),
            FactUpdate::Comparison(query, found, at) => drop(self.comparisons.insert(query, (found, Some(at)))),
            FactUpdate::Checkup(task, found, at) => {
                // A crash loop has new tasks without end.
                self.checkups.retain(|_, (_, read)| read.is_none_or(|read| at.since(read) < 6 * PAUSE));
                self.checkups.insert(task, (Some(found), Some(at)));
            }
            FactUpdate::Database(query, report, at) => drop(self.databases.insert(query, Some((report, at)))),
        }
    }

    /// Stores the state of an image query, and the registry's request limit if the answer has one.
    pub fn learn(&mut self, reference: &str, fact: Fact<ResolvedImage>) {
        self.note_limit(reference, &fact, fact.known().and_then(|fact| fact.allowance));
        if fact.known().is_some() {
            self.had.remove(reference);
        }
        self.images.insert(reference.to_owned(), fact);
    }

    /// Marks those of the queries that are neither asked nor answered as asked, and returns them.
    pub fn ask(&mut self, wants: &BTreeSet<FactQuery>, now: Time) -> BTreeSet<FactQuery> {
        let asked: BTreeSet<FactQuery> = wants.iter().filter(|want| self.is_open(want, now)).cloned().collect();
        let to_registries = asked.iter().filter(|want| want.registry_reference().is_some());
        self.awaited.extend(to_registries.map(|want| (want.clone(), now)));
        for want in &asked {
            match want.clone() {
                FactQuery::Image(reference) => drop(self.images.insert(reference, Fact::Pending)),
                FactQuery::Digest(reference) => drop(self.heads.insert(reference, Fact::Pending)),
                FactQuery::Date(reference) => drop(self.dates.insert(reference, Fact::Pending)),
                FactQuery::Local(reference) => drop(self.locals.insert(reference, Fact::Pending)),
                FactQuery::Signature(query) => drop(self.signatures.insert(query, Fact::Pending)),
                FactQuery::ImageInfo(reference) => drop(self.abouts.insert(reference, Fact::Pending)),
                FactQuery::Packages(reference) => drop(self.packages.insert(reference, Fact::Pending)),
                FactQuery::Tags(repository) => drop(self.tags.insert(repository, Fact::Pending)),
                FactQuery::Engine(reference) => drop(self.engine.insert(reference, Fact::Pending)),
                FactQuery::Versions if self.versions.known().is_some() => {}
                FactQuery::Versions => self.versions = Fact::Pending,
                FactQuery::Build(task) => drop(self.builds.insert(task, Fact::Pending)),
                FactQuery::Login(host) => drop(self.logins.insert(host, Fact::Pending)),
                FactQuery::Comparison(query) => self.comparisons.entry(query).or_default().1 = None,
                FactQuery::Postmortem { service, after, is_routine, .. } => {
                    self.postmortems.insert(service, AskedLog { at: now, after, is_routine });
                }
                FactQuery::Usage(query) => self.usage_round = Some(query.round),
                FactQuery::Checkup(task) => self.checkups.entry(task).or_default().1 = None,
                FactQuery::Database(query) => drop(self.databases.insert(query, None)),
                want @ (FactQuery::Secret { .. } | FactQuery::Public(_)) => {
                    drop(self.existences.insert(want, Fact::Pending));
                }
                want @ (FactQuery::Tasks(_)
                | FactQuery::Record(_)
                | FactQuery::Journal
                | FactQuery::ExternalDeploys(_)
                | FactQuery::Releases { .. }
                | FactQuery::Network(_)
                | FactQuery::EngineEvents) => {
                    self.swarm.insert(want, Fact::Pending);
                }
            }
        }
        self.renews_versions &= !asked.contains(&FactQuery::Versions);
        asked
    }

    /// Returns the registry host that is awaited for the longest time, and since when.
    pub fn awaited(&self) -> Option<(String, Time)> {
        let (want, since) = self.awaited.iter().min_by_key(|(_, since)| **since)?;
        Some((ImageRef::parse(want.registry_reference()?).ok()?.host, *since))
    }

    /// Returns whether a query was never asked, or must be asked again.
    fn is_open(&self, want: &FactQuery, now: Time) -> bool {
        fn unknown<T>(facts: &BTreeMap<String, Fact<T>>, key: &str) -> bool {
            matches!(of(facts, key), Fact::Unknown)
        }
        match want {
            FactQuery::Image(reference) => unknown(&self.images, reference),
            FactQuery::Digest(reference) => unknown(&self.heads, reference),
            FactQuery::Date(reference) => unknown(&self.dates, reference),
            FactQuery::Local(reference) => unknown(&self.locals, reference),
            FactQuery::Signature(query) => !self.signatures.contains_key(query),
            FactQuery::ImageInfo(reference) => unknown(&self.abouts, reference),
            FactQuery::Packages(reference) => unknown(&self.packages, reference),
            FactQuery::Tags(repository) => unknown(&self.tags, repository),
            FactQuery::Engine(reference) => unknown(&self.engine, reference),
            FactQuery::Versions => self.renews_versions || matches!(self.versions, Fact::Unknown),
            FactQuery::Build(task) => unknown(&self.builds, task),
            FactQuery::Login(host) => unknown(&self.logins, host),
            FactQuery::Comparison(query) => {
                self.comparisons.get(query).is_none_or(|(_, at)| at.is_some_and(|at| now.since(at) >= PAUSE))
            }
            FactQuery::Postmortem { service, after, .. } => {
                self.postmortems.get(service).is_none_or(|asked| asked.after != *after)
            }
            FactQuery::Checkup(task) => {
                self.checkups.get(task).is_none_or(|(_, at)| at.is_some_and(|at| now.since(at) >= PAUSE))
            }
            FactQuery::Usage(query) => !self.has_asked_usage(query.round),
            FactQuery::Database(query) => !self.databases.contains_key(query),
            FactQuery::Secret { .. } | FactQuery::Public(_) => {
                matches!(self.exists(want), Fact::Unknown)
            }
            FactQuery::Tasks(_)
            | FactQuery::Record(_)
            | FactQuery::Journal
            | FactQuery::ExternalDeploys(_)
            | FactQuery::Releases { .. }
            | FactQuery::Network(_)
            | FactQuery::EngineEvents => match self.swarm.get(want) {
                Some(Fact::Failed { at, .. }) => now.since(*at) >= PAUSE,
                Some(_) => false,
                None => true,
            },
        }
    }

    /// Returns the references that were queried, answered or not.
    pub fn looked_up(&self) -> impl Iterator<Item = &str> {
        self.images.keys().map(String::as_str)
    }

    /// Stores that the cluster did not answer a query about the swarm, and why. The query may be sent again
    /// after `PAUSE`.
    pub fn fail(&mut self, want: FactQuery, why: LookupError, now: Time) {
        self.swarm.insert(want, Fact::Failed { why, at: now });
    }

    /// Lets a query be sent again. A known version manifest stays valid until the new one arrives.
    pub fn renew(&mut self, want: &FactQuery) {
        self.awaited.remove(want);
        match want {
            FactQuery::Image(reference) => drop(self.images.remove(reference)),
            FactQuery::Digest(reference) => drop(self.heads.remove(reference)),
            FactQuery::Date(reference) => drop(self.dates.remove(reference)),
            FactQuery::Local(reference) => drop(self.locals.remove(reference)),
            FactQuery::Signature(query) => drop(self.signatures.remove(query)),
            FactQuery::ImageInfo(reference) => drop(self.abouts.remove(reference)),
            FactQuery::Packages(reference) => drop(self.packages.remove(reference)),
            FactQuery::Tags(repository) => drop(self.tags.remove(repository)),
            FactQuery::Engine(reference) => drop(self.engine.remove(reference)),
            FactQuery::Versions if self.versions.known().is_some() => self.renews_versions = true,
            FactQuery::Versions => self.versions = Fact::Unknown,
            FactQuery::Build(task) => drop(self.builds.remove(task)),
            FactQuery::Login(host) => drop(self.logins.remove(host)),
            FactQuery::Secret { .. } | FactQuery::Public(_) => drop(self.existences.remove(want)),
            _ => drop(self.swarm.remove(want)),
        }
    }

    /// Removes what can become stale: answers by tag, tag lists, logins, the version manifest, failed
    /// look-ups, and all queries about the swarm. Answers by digest stay, and so do image queries in
    /// progress.
    pub fn forget_tags(&mut self) {
        self.swarm.clear();
        self.databases.retain(|_, report| report.is_none());
        self.logins.retain(|_, fact| matches!(fact, Fact::Pending));
        self.forget_secrets();
        let lasts = |reference: &str, known: bool| reference.contains('@') && known;
        for facts in [&mut self.images, &mut self.engine] {
            facts.retain(|reference, fact| matches!(fact, Fact::Pending) || lasts(reference, fact.known().is_some()));
        }
        self.abouts.retain(|_, fact| matches!(fact, Fact::Pending | Fact::Known { .. }));
        self.packages.retain(|_, fact| matches!(fact, Fact::Pending | Fact::Known { .. }));
        self.tags.retain(|_, fact| matches!(fact, Fact::Pending));
        self.heads.retain(|_, fact| matches!(fact, Fact::Pending));
        let is_fixed = |reference: &str| {
            reference.contains('@') || reference.rsplit(':').next().is_some_and(|tag| !constancy(tag).floats())
        };
        self.dates
            .retain(|reference, fact| matches!(fact, Fact::Pending) || (fact.known().is_some() && is_fixed(reference)));
        self.exhausted.clear();
        self.signatures.retain(|_, fact| matches!(fact, Fact::Pending | Fact::Known { value: Ok(_), .. }));
        if !matches!(self.versions, Fact::Pending) {
            self.versions = Fact::Unknown;
        }
    }

    /// Removes the answers about secrets, configs and the engine's images, which may have been removed since.
    pub fn forget_secrets(&mut self) {
        self.builds.retain(|_, fact| matches!(fact, Fact::Pending));
        self.existences.retain(|_, fact| matches!(fact, Fact::Pending));
        self.locals.retain(|_, fact| matches!(fact, Fact::Pending));
    }

    /// Returns the references whose registry refused the credentials, or requires some.
    pub fn refused(&self) -> impl Iterator<Item = &str> {
        fn of<T>(facts: &BTreeMap<String, Fact<T>>) -> impl Iterator<Item = &str> {
            let refused = facts.iter().filter(|(_, it)| it.failed().is_some_and(LookupError::concerns_login));
            refused.map(|(reference, _)| reference.as_str())
        }
        of(&self.images).chain(of(&self.abouts)).chain(of(&self.tags)).chain(of(&self.engine))
    }

    /// Removes failed and pending queries to a registry host, because another login may change the answers.
    /// Returns whether any were removed.
    pub fn forget_failed(&mut self, host: &str) -> bool {
        fn is_there(reference: &str, host: &str) -> bool {
            ImageRef::parse(reference).is_ok_and(|image| image.host == host)
        }
        fn of<T>(facts: &mut BTreeMap<String, Fact<T>>, host: &str) -> bool {
            let before = facts.len();
            facts.retain(|reference, fact| fact.known().is_some() || !is_there(reference, host));
            facts.len() < before
        }
        self.logins.remove(host);
        self.exhausted.remove(host);
        self.awaited.retain(|want, _| !want.registry_reference().is_some_and(|reference| is_there(reference, host)));
        let signatures = self.signatures.len();
        self.signatures.retain(|query, fact| fact.known().is_some() || !is_there(&query.image, host));
        let images = of(&mut self.images, host) | of(&mut self.engine, host) | of(&mut self.heads, host);
        let images = images || self.signatures.len() < signatures;
        images
            | of(&mut self.dates, host)
            | of(&mut self.abouts, host)
            | of(&mut self.packages, host)
            | of(&mut self.tags, host)
    }

    /// Removes the answers for a reference, except a known one by digest.
    pub fn forget(&mut self, reference: &str) {
        self.awaited.remove(&FactQuery::Image(reference.to_owned()));
        for facts in [&mut self.images, &mut self.engine] {
            let keep = reference.contains('@') && of(facts, reference).known().is_some();
            if !keep {
                facts.remove(reference);
            }
        }
    }
}

/// Returns whether a query about images has succeeded or failed. Always `false` for a query about the
/// swarm: the world holds those answers.
pub(crate) fn is_answered(want: &FactQuery, facts: &Facts) -> bool {
    match want {
        FactQuery::Image(text) => facts.image(text).answered(),
        FactQuery::Digest(text) => facts.head(text).answered(),
        FactQuery::Date(text) => facts.date(text).answered(),
        FactQuery::Local(text) => facts.local(text).answered(),
        FactQuery::Signature(query) => facts.signature(query).answered(),
        FactQuery::ImageInfo(text) => facts.image_info(text).answered(),
        FactQuery::Packages(text) => facts.packages(text).answered(),
        FactQuery::Tags(text) => facts.tags(text).answered(),
        FactQuery::Engine(text) => facts.engine(text).answered(),
        FactQuery::Versions => facts.versions().answered(),
        FactQuery::Build(task) => facts.build(task).answered(),
        FactQuery::Login(host) => facts.login(host).answered(),
        FactQuery::Secret { .. } | FactQuery::Public(_) => facts.exists(want).answered(),
        FactQuery::Comparison(query) => facts.comparison(query).is_some(),
        FactQuery::Checkup(task) => facts.checkup(task).is_some(),
        FactQuery::Database(query) => facts.database(query).is_some(),
        FactQuery::Postmortem { .. }
        | FactQuery::Usage(_)
        | FactQuery::Tasks(_)
        | FactQuery::Record(_)
        | FactQuery::Journal
        | FactQuery::ExternalDeploys(_)
        | FactQuery::Releases { .. }
        | FactQuery::Network(_)
        | FactQuery::EngineEvents => false,
    }
}

pub(crate) fn built(text: &str, facts: &Facts) -> Option<Time> {
    Build::of(text, facts)?.time
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::image::registry::FactSource;
    use crate::reference::Digest;
    use crate::sample::NOW;

    fn later(seconds: i64) -> Time {
        Time(NOW.0 + seconds * 1000)
    }

    fn known(digit: &str) -> Fact<ResolvedImage> {
        let digest = Digest::parse(&format!("sha256:{}", digit.repeat(64))).unwrap();
        Fact::Known { value: ResolvedImage::new(digest, None), at: NOW, via: FactSource::Registry }
    }

    fn one(want: &FactQuery) -> BTreeSet<FactQuery> {
        [want.clone()].into()
    }

    #[test]
    fn each_query_is_asked_once_until_it_is_renewed() {
        let mut facts = Facts::default();
        for want in [
            FactQuery::Image("r/a:1".into()),
            FactQuery::ImageInfo("r/a@sha256:1".into()),
            FactQuery::Tags("r/a".into()),
            FactQuery::Engine("r/a:1".into()),
            FactQuery::Versions,
            FactQuery::Login("r".into()),
            FactQuery::Tasks("service".into()),
            FactQuery::Record("change".into()),
            FactQuery::Journal,
        ] {
            assert_eq!(facts.ask(&one(&want), NOW), one(&want), "{want:?}");
            assert_eq!(facts.ask(&one(&want), NOW), BTreeSet::new(), "{want:?} is asked");
            facts.renew(&want);
            assert_eq!(facts.ask(&one(&want), NOW), one(&want), "{want:?} once more");
        }
    }

    #[test]
    fn an_answer_of_either_kind_ends_the_question() {
        let mut facts = Facts::default();
        let want = FactQuery::Image("r/a:1".into());
        facts.ask(&one(&want), NOW);
        facts.take(FactUpdate::Image("r/a:1".into(), known("1")));
        assert_eq!(facts.ask(&one(&want), later(3600)), BTreeSet::new());
        facts.take(FactUpdate::Image("r/a:1".into(), Fact::Failed { why: LookupError::NotFound, at: NOW }));
        assert_eq!(facts.ask(&one(&want), later(3600)), BTreeSet::new());
        assert!(facts.forget_failed("r") || facts.image("r/a:1").failed().is_some());
    }

    #[test]
    fn another_login_asks_again_for_digests_and_signatures() {
        let signature = SignatureQuery { image: "one.example/a:1".into(), rules: Vec::new() };
        let why = || LookupError::NotFound;
        for update in [
            FactUpdate::Digest("one.example/a:1".into(), Fact::Failed { why: why(), at: NOW }, None),
            FactUpdate::Signature(signature, Fact::Failed { why: why(), at: NOW }),
        ] {
            let mut facts = Facts::default();
            facts.take(update);
            assert!(!facts.forget_failed("two.example") && facts.forget_failed("one.example"));
            assert_eq!(facts, Facts::default());
        }
    }

    #[test]
    fn the_registry_asked_first_is_awaited_until_its_answer_comes_or_is_not_wanted() {
        let first = FactQuery::Image("one.example/a:1".into());
        let mut facts = Facts::default();
        facts.ask(&one(&FactQuery::Login("none.example".into())), later(-1));
        facts.ask(&one(&first), NOW);
        facts.ask(&one(&FactQuery::Tags("two.example/a".into())), later(1));
        assert_eq!(facts.awaited(), Some(("one.example".to_owned(), NOW)));
        facts.take(FactUpdate::Image("one.example/a:1".into(), known("1")));
        assert_eq!(facts.awaited(), Some(("two.example".to_owned(), later(1))));
        let forget: [fn(&mut Facts); 3] = [
            |facts| facts.renew(&FactQuery::Image("one.example/a:1".into())),
            |facts| facts.forget("one.example/a:1"),
            |facts| assert!(facts.forget_failed("one.example")),
        ];
        for forget in forget {
            let mut facts = Facts::default();
            facts.ask(&one(&first), NOW);
            forget(&mut facts);
            assert_eq!(facts, Facts::default(), "nothing is left of the query");
        }
    }

    #[test]
    fn a_registry_that_stops_answering_leaves_no_answer_behind() {
        let mut facts = Facts::default();
        facts.take(FactUpdate::Image("r.example/a:1".into(), known("1")));
        facts.take(FactUpdate::Image("r.example/a:2".into(), Fact::Failed { why: LookupError::NotFound, at: NOW }));
        facts.registry_down("r.example");
        let left = ["r.example/a:1", "r.example/a:2"].map(|image| (facts.image(image).answered(), facts.had(image)));
        assert_eq!(left, [(false, Some(NOW)), (false, None)]);
    }

    #[test]
    fn what_the_cluster_did_not_answer_is_asked_again_after_a_pause() {
        let mut facts = Facts::default();
        facts.ask(&one(&FactQuery::Journal), NOW);
        facts.fail(FactQuery::Journal, LookupError::Unreachable("no route".into()), later(1));
        assert_eq!(facts.ask(&one(&FactQuery::Journal), later(10)), BTreeSet::new());
        assert_eq!(facts.ask(&one(&FactQuery::Journal), later(11)), one(&FactQuery::Journal));
    }

    #[test]
    fn a_known_version_manifest_counts_until_another_comes() {
        let mut facts = Facts::default();
        let manifest = VersionManifest::parse(
            r#"{"schema_version":1,"images":{"postgres":[{"postgres_version":"17.9","spock_version":"5","image":"a:1"}]}}"#,
            "r",
            crate::image::registry::VersionManifestOrigin::BuiltIn,
            None,
        );
        let value = Arc::new(manifest.unwrap());
        facts.take(FactUpdate::Versions(Fact::Known { value, at: NOW, via: FactSource::Curated }));
        facts.renew(&FactQuery::Versions);
        assert_eq!(facts.ask(&one(&FactQuery::Versions), NOW), one(&FactQuery::Versions));
        assert!(facts.versions().known().is_some());
        assert_eq!(facts.ask(&one(&FactQuery::Versions), NOW), BTreeSet::new(), "it is asked");
    }

    #[test]
    fn a_refresh_keeps_digests_and_what_is_asked_just_now() {
        let mut facts = Facts::default();
        let by_digest = format!("r/a@sha256:{}", "1".repeat(64));
        facts.take(FactUpdate::Image("r/a:1".into(), known("1")));
        facts.take(FactUpdate::Image(by_digest.clone(), known("1")));
        let asked = FactQuery::Image("r/b:1".into());
        facts.ask(&one(&asked), NOW);
        facts.forget_tags();
        assert_eq!(facts.image("r/a:1"), &Fact::Unknown);
        assert_eq!(facts.ask(&one(&FactQuery::Image(by_digest)), NOW), BTreeSet::new());
        assert_eq!(facts.ask(&one(&asked), NOW), BTreeSet::new());
    }
}
