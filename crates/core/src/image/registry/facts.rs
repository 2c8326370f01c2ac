//! The cache of facts: a single map from each query that was sent to its answer.
//!
//! Start at [`Facts::ask`], which filters out the queries that need not be sent, and [`Facts::take`], which stores an
//! answer. The kind of a query determines when the answer expires (`Expiry` in `fact_query.rs`). [`Facts`] also tracks
//! the rate limits of registries, and carries the settings that checks of images need.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::fact_query::Expiry;
use super::fact_update::FactStatus;
use super::signature::{SignatureQuery, Signed, TrustRule};
use super::typed_tag::{TypedTag, similar_tag};
use super::{
    Build, Fact, FactQuery, FactSource, FactUpdate, ImageInfo, LocalImage, LookupError, PackageList, RateLimit,
    ResolvedImage, RunningBuild, Tags, VersionManifest,
};
use crate::image::contract::{Contract, Contracts};
use crate::reference::{Digest, ImageRef, digest_of};
use crate::swarm::browse::{BrowseQuery, Browsed};
use crate::swarm::databases::{DatabaseQuery, DatabaseReport, Effort};
use crate::swarm::{CanaryComparison, Checkup, ComparisonQuery, ControlPlaneSettings, GroupKey, Node, ServiceId};
use crate::text::Problem;
use crate::time::Time;

/// How long to wait before repeating a query that the cluster failed to answer. Task comparisons and queries about
/// health checks are repeated after the same pause.
const PAUSE: Duration = Duration::from_secs(10);

/// The most recent request for a service's logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct AskedLog {
    at: Time,
    after: Option<Time>,
    /// The number of task logs that the request covers, if the request belongs to the background scan that reads each
    /// service's logs in turn. Otherwise 0.
    routine_logs: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct FactEntry {
    /// The latest answer, which is kept while the query is sent again. Answers from the cluster are stored in the
    /// `World` instead.
    answer: Option<FactUpdate>,
    state: QueryState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum QueryState {
    Sent(Time),
    Answered,
    /// The query may be sent again from this time on.
    Due(Time),
}

impl FactEntry {
    fn status(&self) -> FactStatus<'_> {
        self.answer.as_ref().map_or(FactStatus::Open, FactUpdate::status)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Facts {
    entries: BTreeMap<FactQuery, FactEntry>,

    /// The most recent log request of each service. Logs are read repeatedly and every reading is a distinct query, so
    /// storing them in `entries` would make that map grow without limit.
    postmortems: BTreeMap<ServiceId, AskedLog>,
    first_turn: Option<Time>,
    usage_round: Option<u64>,
    /// The stack whose activity chart was requested most recently, and the time of the request.
    pub(crate) chart_asked: Option<(GroupKey, Time)>,

    /// For each image reference whose registry has stopped responding, the time at which the registry last confirmed
    /// the image.
    had: BTreeMap<String, Time>,
    allowances: BTreeMap<String, RateLimit>,
    /// The registry hosts that have answered at least once. The first answer reveals whether a registry limits pulls.
    heard: BTreeSet<String>,
    /// The registry hosts that have rejected a request because of their rate limit.
    exhausted: BTreeSet<String>,

    pub(crate) trust: Arc<[TrustRule]>,
    tag_patterns: Arc<BTreeMap<String, String>>,
    control_plane: Option<ControlPlaneSettings>,
    contracts: Arc<Contracts>,
    bases: Arc<BTreeMap<String, String>>,
}

/// Looks up a query and extracts the `Fact` from the answer with the given pattern. Evaluates to `Pending` or `Unknown`
/// if there is no answer.
macro_rules! fact {
    ($facts:expr, $query:expr, $answer:pat => $fact:expr) => {
        match $facts.entries.get(&$query).map(|entry| &entry.answer) {
            Some(Some($answer)) => $fact,
            Some(_) => &Fact::Pending,
            None => &Fact::Unknown,
        }
    };
}

/// Reading the stored answers.
impl Facts {
    /// Returns the digest and platforms that `reference` resolves to.
    pub fn image(&self, reference: &str) -> &Fact<ResolvedImage> {
        fact!(self, FactQuery::Image(reference.into()), FactUpdate::Image(_, fact) => fact)
    }

    /// Returns the digest and platforms that `reference` resolves to according to the Docker Engine.
    pub fn engine(&self, reference: &str) -> &Fact<ResolvedImage> {
        fact!(self, FactQuery::Engine(reference.into()), FactUpdate::Engine(_, fact) => fact)
    }

    /// Returns the answer to a query. While a service's spec is read again, this is the spec from before.
    pub fn browsed(&self, query: &BrowseQuery) -> &Fact<Arc<Browsed>> {
        let mut oldest = query.clone();
        if let BrowseQuery::Spec { index, .. } = &mut oldest {
            *index = 0;
        }
        let entries = self.entries.range(FactQuery::Browse(oldest)..=FactQuery::Browse(query.clone()));
        match entries.rev().find_map(|(_, entry)| entry.answer.as_ref()) {
            Some(FactUpdate::Browse(_, fact)) => fact,
            _ => &Fact::Pending,
        }
    }

    /// Returns the answer to a digest-only query (a HEAD request) for `reference`.
    pub fn head(&self, reference: &str) -> &Fact<Digest> {
        fact!(self, FactQuery::Digest(reference.into()), FactUpdate::Digest(_, fact, _) => fact)
    }

    /// Iterates over the tags of `repository` that are known, from digest-only queries, to point to `digest`.
    pub(crate) fn tags_of_digest<'a>(&'a self, repository: &str, digest: &'a Digest) -> impl Iterator<Item = &'a str> {
        let (first, beyond) = (format!("{repository}:"), format!("{repository};"));
        let tag_start = first.len();
        let heads = self.entries.range(FactQuery::Digest(first)..FactQuery::Digest(beyond));
        let references = heads.filter_map(|(query, _)| query.reference());
        references.filter(move |text| self.head(text).known() == Some(digest)).map(move |text| &text[tag_start..])
    }

    pub fn date(&self, reference: &str) -> &Fact<Build> {
        fact!(self, FactQuery::Date(reference.into()), FactUpdate::Date(_, fact) => fact)
    }

    /// Returns the image with this name in the connected Docker Engine's image store.
    pub(crate) fn local(&self, reference: &str) -> &Fact<Option<LocalImage>> {
        fact!(self, FactQuery::Local(reference.into()), FactUpdate::Local(_, fact) => fact)
    }

    /// Returns an image's manifest and configuration. `reference` must have the form `repository@digest`.
    pub fn image_info(&self, reference: &str) -> &Fact<Arc<ImageInfo>> {
        fact!(self, FactQuery::ImageInfo(reference.into()), FactUpdate::ImageInfo(_, fact) => fact)
    }

    /// Returns an image's package list. `reference` must have the form `repository@digest`.
    pub fn packages(&self, reference: &str) -> &Fact<Arc<PackageList>> {
        fact!(self, FactQuery::Packages(reference.into()), FactUpdate::Packages(_, fact) => fact)
    }

    pub(crate) fn changed_files(&self, query: &super::ChangedFilesQuery) -> &Fact<Vec<String>> {
        fact!(self, FactQuery::ChangedFiles(query.clone()), FactUpdate::ChangedFiles(_, fact) => fact)
    }

    pub fn tags(&self, repository: &str) -> &Fact<Arc<Tags>> {
        fact!(self, FactQuery::Tags(repository.into()), FactUpdate::Tags(_, fact) => fact)
    }

    pub fn versions(&self) -> &Fact<Arc<VersionManifest>> {
        fact!(self, FactQuery::Versions, FactUpdate::Versions(fact) => fact)
    }

    pub fn signature(&self, query: &SignatureQuery) -> &Fact<Signed> {
        fact!(self, FactQuery::Signature(query.clone()), FactUpdate::Signature(_, fact) => fact)
    }

    /// Returns whether the operator has credentials for a registry host.
    pub fn login(&self, host: &str) -> &Fact<bool> {
        fact!(self, FactQuery::Login(host.into()), FactUpdate::Login(_, fact) => fact)
    }

    /// Returns the answer to [`FactQuery::Secret`] or [`FactQuery::Public`].
    pub(crate) fn exists(&self, query: &FactQuery) -> &Fact<bool> {
        fact!(self, *query, FactUpdate::Exists(_, fact) => fact)
    }

    pub(crate) fn build(&self, task: &str) -> &Fact<RunningBuild> {
        fact!(self, FactQuery::Build(task.into()), FactUpdate::Build(_, fact) => fact)
    }

    pub fn comparison(&self, query: &ComparisonQuery) -> Option<&CanaryComparison> {
        let FactUpdate::Comparison(_, found, _) = self.answer(&FactQuery::Comparison(query.clone()))? else {
            return None;
        };
        found.as_ref()
    }

    pub fn checkup(&self, task: &str) -> Option<&Checkup> {
        let FactUpdate::Checkup(_, found, _) = self.answer(&FactQuery::Checkup(task.into()))? else { return None };
        Some(found)
    }

    pub fn database(&self, query: &DatabaseQuery) -> Option<&DatabaseReport> {
        let FactUpdate::Database(_, report, _) = self.answer(&FactQuery::Database(query.clone()))? else { return None };
        Some(report)
    }

    fn answer(&self, query: &FactQuery) -> Option<&FactUpdate> {
        self.entries.get(query)?.answer.as_ref()
    }

    /// Returns the `repository:tag` references in `repository` whose lookup has succeeded. The build times of these
    /// tags may be known.
    ///
    /// The cost depends on the number of stored answers, not on the number of tags in the repository.
    pub(crate) fn dated_in(&self, repository: &str) -> BTreeSet<&str> {
        let mut dated = BTreeSet::new();
        for kind in [FactQuery::Date, FactQuery::Image, FactQuery::Local] {
            // `;` follows `:` in ASCII, so this range covers every `repository:tag`.
            for (query, entry) in self.entries.range(kind(format!("{repository}:"))..kind(format!("{repository};"))) {
                if entry.status() == FactStatus::Known {
                    dated.extend(query.reference().filter(|reference| !reference.contains('@')));
                }
            }
        }
        dated
    }

    /// Iterates over the image references for which a lookup was started, whether or not an answer has arrived.
    pub fn looked_up(&self) -> impl Iterator<Item = &str> {
        self.entries.keys().filter(|query| matches!(query, FactQuery::Image(_))).filter_map(FactQuery::reference)
    }

    /// Iterates over the image references whose registry rejected the credentials or requires a login.
    pub fn refused(&self) -> impl Iterator<Item = &str> {
        self.entries.iter().filter_map(|(query, entry)| {
            let is_refused = matches!(entry.status(), FactStatus::Failed(why) if why.concerns_login());
            let holds_up_operator = query.is_awaited_from_registry() || matches!(query, FactQuery::Engine(_));
            query.reference().filter(|_| is_refused && holds_up_operator)
        })
    }

    /// Returns the registry host of the oldest unanswered query, and the time at which that query was sent.
    pub fn awaited(&self) -> Option<(String, Time)> {
        let sent = self.entries.iter().filter_map(|(query, entry)| match entry.state {
            QueryState::Sent(since) if query.is_awaited_from_registry() => Some((since, query.reference()?)),
            _ => None,
        });
        let (since, reference) = sent.min_by_key(|(since, _)| *since)?;
        Some((ImageRef::parse(reference).ok()?.host, since))
    }
}

/// Tracking queries, storing answers and expiring answers.
impl Facts {
    /// Returns the queries in `wants` that need to be sent, and marks them as sent. Pending queries and queries with a
    /// valid answer are left out.
    pub fn ask(&mut self, wants: &BTreeSet<FactQuery>, now: Time) -> BTreeSet<FactQuery> {
        wants.iter().filter(|want| self.mark_sent(want, now)).cloned().collect()
    }

    /// Marks a query as sent. Returns false if the query is already pending or has a valid answer.
    fn mark_sent(&mut self, query: &FactQuery, now: Time) -> bool {
        match *query {
            FactQuery::Postmortem { ref service, after, .. } => {
                return self.mark_log_sent(service, AskedLog { at: now, after, routine_logs: 0 });
            }
            FactQuery::Logs(ref query) => {
                let routine_logs = if query.is_routine { query.tasks.len() } else { 0 };
                let asked = AskedLog { at: now, after: query.after, routine_logs };
                self.first_turn = self.first_turn.or(query.is_routine.then_some(now));
                return self.mark_log_sent(&query.service, asked);
            }
            FactQuery::ChartLogs(ref chart) => self.chart_asked = Some((chart.group.clone(), now)),
            FactQuery::Usage(ref usage) => return self.usage_round.replace(usage.round) != Some(usage.round),
            _ => match self.entries.get_mut(query) {
                Some(FactEntry { state, .. }) => match *state {
                    QueryState::Due(due) if due <= now => *state = QueryState::Sent(now),
                    _ => return false,
                },
                None => {
                    drop(self.entries.insert(query.clone(), FactEntry { answer: None, state: QueryState::Sent(now) }));
                }
            },
        }
        true
    }

    /// Marks a log request as sent. Returns false for a duplicate, so that a service has only one log request at a
    /// time.
    fn mark_log_sent(&mut self, service: &ServiceId, asked: AskedLog) -> bool {
        if self.awaits_log(service, asked.after) {
            return false;
        }
        self.postmortems.insert(service.clone(), asked);
        true
    }

    /// True if the service's logs have been requested since they were read at `last_read`.
    pub(crate) fn awaits_log(&self, service: &ServiceId, last_read: Option<Time>) -> bool {
        self.postmortems.get(service).is_some_and(|asked| asked.after == last_read)
    }

    /// Stores the answer to a query, along with any rate limit that the answer reports.
    pub fn take(&mut self, answer: FactUpdate) {
        let mut state = QueryState::Answered;
        match &answer {
            FactUpdate::Image(reference, fact) => {
                self.note_limit(reference, fact, fact.known().and_then(|image| image.allowance));
                if fact.known().is_some() {
                    self.had.remove(reference);
                }
            }
            FactUpdate::Digest(reference, fact, allowance) => self.note_limit(reference, fact, *allowance),
            FactUpdate::Date(reference, fact) => self.note_limit(reference, fact, None),
            FactUpdate::Tags(repository, Fact::Known { value: tags, at, via }) => {
                for (tag, build) in &tags.dated {
                    let fact = Fact::Known { value: build.clone(), at: *at, via: *via };
                    let date = FactUpdate::Date(format!("{repository}:{tag}"), fact);
                    self.entries.insert(date.query(), FactEntry { answer: Some(date), state });
                }
            }
            // A screen shows one spec or config, so others need not be kept.
            FactUpdate::Browse(new @ (BrowseQuery::Spec { .. } | BrowseQuery::Config { .. }), _) => {
                self.entries.retain(|_, entry| match &entry.answer {
                    Some(FactUpdate::Browse(old, _)) => std::mem::discriminant(old) != std::mem::discriminant(new),
                    _ => true,
                });
            }
            FactUpdate::Comparison(_, _, at) | FactUpdate::Checkup(_, _, at) => {
                state = QueryState::Due(at.after(PAUSE));
                // Drop old health check results, because a crash loop creates new tasks endlessly.
                self.entries.retain(|query, entry| match (query, entry.state) {
                    (FactQuery::Checkup(_), QueryState::Due(due)) => at.since(due) < 5 * PAUSE,
                    _ => true,
                });
            }
            _ => {}
        }
        self.entries.insert(answer.query(), FactEntry { answer: Some(answer), state });
    }

    pub fn learn(&mut self, reference: &str, fact: Fact<ResolvedImage>) {
        self.take(FactUpdate::Image(reference.to_owned(), fact));
    }

    /// Records that the cluster did not answer a query. The query may be sent again after a pause.
    pub fn fail(&mut self, query: &FactQuery, now: Time) {
        if let Some(entry) = self.entries.get_mut(query) {
            entry.state = QueryState::Due(now.after(PAUSE));
        }
    }

    /// Discards a query's answer so that the query can be sent again. A known version manifest stays in use until the
    /// new manifest arrives.
    pub fn renew(&mut self, query: &FactQuery) {
        match self.entries.get_mut(query) {
            Some(entry) if *query == FactQuery::Versions && entry.status() == FactStatus::Known => {
                entry.state = QueryState::Due(Time(i64::MIN));
            }
            _ => drop(self.entries.remove(query)),
        }
    }

    /// Discards a database's report if the report is at least `age` old, so that the query can be sent again. Returns
    /// the query.
    pub fn renew_database(&mut self, query: DatabaseQuery, age: Duration, now: Time) -> FactQuery {
        let query = FactQuery::Database(query);
        if matches!(self.answer(&query), Some(FactUpdate::Database(.., at)) if now.since(*at) >= age) {
            self.entries.remove(&query);
        }
        query
    }

    /// Discards failed lookups and the answers that may have changed, so that reloading the data reads them again.
    /// Pending queries are kept, except queries to the cluster.
    pub fn expire_for_refresh(&mut self) {
        self.exhausted.clear();
        self.entries.retain(|query, entry| match (query.expiry(), &entry.answer) {
            (Expiry::WithWorld, _) | (Expiry::AtRefresh | Expiry::AtNextPlan, Some(_)) => false,
            (Expiry::AfterPause, _) | (_, None) => true,
            (Expiry::Never, Some(FactUpdate::Signature(_, fact))) => matches!(fact.known(), Some(Ok(_))),
            (Expiry::Never, Some(answer)) => answer.status() == FactStatus::Known,
        });
    }

    /// Discards what was read for browsing, unless that was only seconds ago. Docker reports no changes of most of it.
    pub fn renew_browsed(&mut self, now: Time) {
        self.entries.retain(|_, entry| match &entry.answer {
            Some(FactUpdate::Browse(_, Fact::Known { at, .. })) => now.since(*at) < PAUSE,
            Some(FactUpdate::Browse(..)) => false,
            _ => true,
        });
    }

    pub fn forget_browsed(&mut self) {
        self.entries.retain(|query, _| !matches!(query, FactQuery::Browse(_)));
    }

    /// Discards the tag lists and tag digests that failed or were read no later than `limit`, so that they are read
    /// again. Only queries that `is_wanted` accepts are affected.
    pub fn renew_tags_from_before(&mut self, limit: Time, is_wanted: impl Fn(&FactQuery) -> bool) {
        self.entries.retain(|query, entry| {
            let is_old = match &entry.answer {
                Some(
                    FactUpdate::Tags(_, Fact::Known { at, .. }) | FactUpdate::Digest(_, Fact::Known { at, .. }, _),
                ) => *at <= limit,
                Some(FactUpdate::Tags(_, Fact::Failed { .. }) | FactUpdate::Digest(_, Fact::Failed { .. }, _)) => true,
                _ => false,
            };
            !(is_old && is_wanted(query))
        });
    }

    /// Discards the answers about secrets, configs and the Docker Engine's images, because these objects may have been
    /// removed in the meantime.
    pub fn expire_for_next_plan(&mut self) {
        self.entries.retain(|query, entry| entry.answer.is_none() || query.expiry() != Expiry::AtNextPlan);
    }

    /// Discards what Patroni or pgEdge's control plane reported for planning a change to `group`. For a change to
    /// nodes, the reports of all groups are discarded, because a drain can affect any database.
    pub fn forget_databases(&mut self, group: &GroupKey) {
        self.entries.retain(|_, entry| {
            let Some(FactUpdate::Database(query, ..)) = &entry.answer else { return true };
            query.effort != Effort::Plan || (query.group != *group && *group != GroupKey::nodes())
        });
    }

    /// Discards the failed and pending queries to a registry host, because new credentials may change the answers.
    /// Returns true if any query was discarded.
    pub fn forget_failed(&mut self, host: &str) -> bool {
        self.entries.remove(&FactQuery::Login(host.to_owned()));
        self.exhausted.remove(host);
        let before = self.entries.len();
        self.entries.retain(|query, entry| {
            entry.status() == FactStatus::Known || matches!(query, FactQuery::Local(_)) || !is_about_host(query, host)
        });
        self.entries.len() < before
    }

    /// Discards the lookups of an image reference. A successful lookup by digest is kept, because the result cannot
    /// change.
    pub fn forget(&mut self, reference: &str) {
        for query in [FactQuery::Image(reference.into()), FactQuery::Engine(reference.into())] {
            if query.expiry() != Expiry::Never || self.answer(&query).map(FactUpdate::status) != Some(FactStatus::Known)
            {
                self.entries.remove(&query);
            }
        }
    }

    /// Discards the image lookups of a registry host that has stopped responding, because the results cannot be relied
    /// on until the host is asked again. [`Facts::had`] still returns when each image was last confirmed.
    pub(crate) fn registry_down(&mut self, host: &str) {
        self.entries.retain(|query, entry| {
            let Some(FactUpdate::Image(reference, fact)) = &entry.answer else { return true };
            match fact {
                Fact::Known { at, via: FactSource::Registry, .. } if is_about_host(query, host) => {
                    self.had.insert(reference.clone(), *at);
                    false
                }
                Fact::Failed { why, .. } if why.is_missing() => !is_about_host(query, host),
                _ => true,
            }
        });
    }
}

fn is_about_host(query: &FactQuery, host: &str) -> bool {
    query.reference().is_some_and(|reference| ImageRef::parse(reference).is_ok_and(|image| image.host == host))
}

/// Conclusions from the stored answers and from the configuration.
impl Facts {
    /// Returns the digest in `reference`, or else the digest that the registry or the Docker Engine resolved the
    /// reference to.
    pub fn digest(&self, reference: &str) -> Option<Digest> {
        let resolved = || self.image(reference).known().or_else(|| self.engine(reference).known());
        digest_of(reference).or_else(|| Some(resolved()?.digest.clone()))
    }

    /// True if the registry answered that the image does not exist.
    pub fn is_gone(&self, reference: &str) -> bool {
        self.image(reference).failed() == Some(&LookupError::NotFound)
    }

    /// Returns an error that proves that at least one of `nodes` cannot pull the image. `None` if the facts hold no
    /// such proof.
    pub(crate) fn why_unpullable<'n>(
        &self,
        reference: &str,
        nodes: impl IntoIterator<Item = &'n Node>,
    ) -> Option<LookupError> {
        let found = match self.image(reference) {
            Fact::Known { value, .. } => value,
            Fact::Failed { why, .. } => return why.prevents_pull().then(|| why.clone()),
            Fact::Unknown | Fact::Pending => return None,
        };
        if let Some(node) = nodes.into_iter().find(|node| found.lost.contains(&node.platform)) {
            return Some(LookupError::lost_platform(&node.platform));
        }
        let why = self.image_info(&ImageRef::parse(reference).ok()?.by_digest(&found.digest)).failed()?;
        matches!(why, LookupError::Broken(_)).then(|| why.clone())
    }

    /// Suggests the tag that the user probably meant, if the registry does not have the tag of `image`.
    pub fn meant_tag(&self, image: &ImageRef) -> Option<String> {
        let typed = image.tag.as_deref().filter(|_| image.digest.is_none() && self.is_gone(&image.text))?;
        let tags = self.tags(image.repository()).known()?;
        match TypedTag::read(typed, [], Some(tags)) {
            TypedTag::Is(tag) | TypedTag::Unsure(tag) => Some(tag).filter(|tag| tag != typed),
            TypedTag::Ambiguous(_) => None,
            TypedTag::Unknown => similar_tag(typed, tags.names.iter().map(String::as_str)).map(str::to_owned),
        }
    }

    /// True if the build time of a listed tag is known or has been requested, so no other query is needed for the tag.
    pub fn is_dated(&self, reference: &str) -> bool {
        matches!(self.date(reference), Fact::Pending | Fact::Known { .. })
    }

    /// Returns whether the connected Docker Engine has the image locally. `None` until that lookup has succeeded.
    pub fn is_here(&self, reference: &str) -> Option<bool> {
        self.local(reference).known().map(Option::is_some)
    }

    /// True if the registry has answered at least once, which reveals whether the registry limits pulls.
    pub(crate) fn has_heard(&self, host: &str) -> bool {
        self.heard.contains(host)
    }

    /// True if build times can be read freely from the registry: the registry is known not to limit pulls, and has not
    /// rejected a request as rate-limited.
    pub fn has_free_lookups(&self, host: &str) -> bool {
        self.has_heard(host) && !self.allowances.contains_key(host) && !self.is_exhausted(host)
    }

    /// True if the query goes to a registry that is known not to limit pulls, and that has not rejected a request as
    /// rate-limited.
    pub fn is_free(&self, query: &FactQuery) -> bool {
        query
            .reference()
            .and_then(|text| ImageRef::parse(text).ok())
            .is_some_and(|image| self.has_free_lookups(&image.host))
    }

    pub fn is_exhausted(&self, host: &str) -> bool {
        self.exhausted.contains(host)
    }

    /// True if less than a quarter of the registry's rate limit remains. The last quarter is reserved for the nodes'
    /// pulls.
    pub fn is_scarce(&self, host: &str) -> bool {
        self.is_exhausted(host) || self.allowance(host).is_some_and(|left| !left.can_spare(0))
    }

    /// Records what an answer reveals about the rate limit of its registry.
    fn note_limit<T>(&mut self, reference: &str, fact: &Fact<T>, allowance: Option<RateLimit>) {
        let Ok(ImageRef { host, .. }) = ImageRef::parse(reference) else { return };
        self.allowances.extend(allowance.map(|allowance| (host.clone(), allowance)));
        match fact {
            Fact::Known { via: FactSource::Registry, .. } => drop(self.heard.insert(host)),
            Fact::Failed { why: LookupError::RateLimited, .. } => drop(self.exhausted.insert(host)),
            _ => {}
        }
    }

    /// Returns the compressed size in bytes of the build of `image` that has `digest`. `None` if the size is unknown.
    pub fn image_size(&self, image: &ImageRef, digest: &Digest) -> Option<u64> {
        let of_layers = self.image_info(&image.by_digest(digest)).known().map(|about| about.size());
        let named =
            [image.text.as_str(), image.without_digest()].into_iter().filter_map(|text| self.image(text).known());
        let of_manifest = || named.filter(|fact| fact.digest == *digest).find_map(|fact| fact.size);
        of_layers.filter(|bytes| *bytes > 0).or_else(of_manifest).filter(|bytes| *bytes > 0)
    }

    pub(crate) fn needs_signature(&self, image: &ImageRef) -> bool {
        self.trust.iter().any(|rule| rule.covers(image))
    }

    /// Returns the query that verifies an image's signature. `None` if no trust rule covers the image, or the digest is
    /// not known yet.
    pub fn signature_query(&self, image: &ImageRef) -> Option<SignatureQuery> {
        let rules: Vec<TrustRule> = self.trust.iter().filter(|rule| rule.covers(image)).cloned().collect();
        (!rules.is_empty())
            .then(|| Some(SignatureQuery { image: image.by_digest(&self.digest(&image.text)?), rules }))?
    }

    /// Counts the services whose logs were requested in the last few seconds, not counting the background scan that
    /// reads each service's logs in turn.
    pub(crate) fn recent_postmortems(&self, now: Time) -> usize {
        self.postmortems.values().filter(|asked| asked.routine_logs == 0 && now.since(asked.at) < PAUSE).count()
    }

    /// Yields the number of task logs in each request that the background scan of logs sent after `time`.
    pub(crate) fn turns_after(&self, time: Time) -> impl Iterator<Item = usize> {
        let turns = self.postmortems.values().filter(move |asked| asked.routine_logs > 0 && asked.at > time);
        turns.map(|asked| asked.routine_logs)
    }

    pub(crate) fn had_turns_by(&self, time: Time) -> bool {
        self.first_turn.is_some_and(|first| first <= time)
    }

    pub(crate) fn log_asked(&self, service: &ServiceId) -> Option<Time> {
        Some(self.postmortems.get(service)?.at)
    }

    pub fn has_asked_usage(&self, round: u64) -> bool {
        self.usage_round == Some(round)
    }

    /// Adds the user's contracts to the built-in contracts.
    #[must_use]
    pub fn with_contracts(self, contracts: &Contracts) -> Self {
        Self { contracts: Arc::new(contracts.clone()), ..self }
    }

    /// Sets the configured base image of each repository, for images that do not record their base image.
    #[must_use]
    pub fn with_bases(self, bases: &BTreeMap<String, String>) -> Self {
        let canonical = |name: &String| ImageRef::parse(name).map(|image| image.canonical_repository()).ok();
        let bases = bases.iter().filter_map(|(name, base)| Some((canonical(name)?, base.clone())));
        Self { bases: Arc::new(bases.collect()), ..self }
    }

    /// Sets the cluster's pgEdge control plane from the configuration.
    #[must_use]
    pub fn with_control_plane(self, settings: Option<&ControlPlaneSettings>) -> Self {
        Self { control_plane: settings.cloned(), ..self }
    }

    /// Sets the configured trust rules for signatures, and the patterns that extract versions from tags.
    #[must_use]
    pub fn with_rules(self, trust: &[TrustRule], tag_patterns: &BTreeMap<String, String>) -> Self {
        Self { trust: trust.into(), tag_patterns: Arc::new(tag_patterns.clone()), ..self }
    }

    pub(crate) fn tag_pattern(&self, image: &ImageRef) -> Option<&str> {
        self.tag_patterns.get(&image.canonical_repository()).map(String::as_str)
    }

    pub(crate) fn control_plane(&self) -> Option<&ControlPlaneSettings> {
        self.control_plane.as_ref()
    }

    /// Returns the base image that the `[bases]` setting gives for the image's repository.
    pub fn base_of(&self, image: &ImageRef) -> Option<&str> {
        self.bases.get(&image.canonical_repository()).map(String::as_str)
    }

    pub fn contract(&self, name: &str) -> Result<Contract, Problem> {
        self.contracts.get(name)
    }

    /// True if the registry of `reference` has reported a pull limit. Each image lookup there costs one or two pulls.
    ///
    /// A pull-through cache under its own host name hides the limit of its upstream registry, so listing commits
    /// through such a cache can use up the operator's allowance.
    pub fn counts_pulls(&self, reference: &str) -> bool {
        ImageRef::parse(reference).is_ok_and(|image| self.allowances.contains_key(&image.host))
    }

    /// Returns the rate limit that a registry host reported most recently, if any.
    pub fn allowance(&self, host: &str) -> Option<RateLimit> {
        self.allowances.get(host).copied()
    }

    /// Returns when the registry last confirmed that it has the image. `None` unless the registry has since stopped
    /// responding.
    pub fn had(&self, reference: &str) -> Option<Time> {
        self.had.get(reference).copied()
    }
}

/// True if the query has succeeded or failed. Always false for a query whose answer is stored in the `World`.
pub(crate) fn is_answered(query: &FactQuery, facts: &Facts) -> bool {
    facts.answer(query).is_some_and(|answer| answer.status() != FactStatus::Open)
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
        facts.fail(&FactQuery::Journal, later(1));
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
        facts.expire_for_refresh();
        assert_eq!(facts.image("r/a:1"), &Fact::Unknown);
        assert_eq!(facts.ask(&one(&FactQuery::Image(by_digest)), NOW), BTreeSet::new());
        assert_eq!(facts.ask(&one(&asked), NOW), BTreeSet::new());
    }
}
