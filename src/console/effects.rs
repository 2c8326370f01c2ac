//! The effects of the console: each one is performed on the async runtime and answered with a message.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::change_records::read_records;
use super::change_runner::{ChangeRunner, taken_over};
use super::cluster_task::ClusterTask;
use super::event_loop::MsgSender;
use super::external_deploys::{log_events, note, watch_on};
use super::start::ConsoleCluster;
use pinnace_core::change::{ExecutionPolicy, OperatorCommand, SentCommand};
use pinnace_core::finding::Severity;
use pinnace_core::image::ImageRef;
use pinnace_core::plan::{ChangeRecord, Plan};
use pinnace_core::registry::{FactQuery, ImageFilesState, ImageInfo};
use pinnace_core::swarm::GroupKey;
use pinnace_core::world::Observation;
use pinnace_engine::docker::Docker;
use pinnace_engine::execute::{ExecuteOptions, ExecutionStart, new_change};
use pinnace_engine::observe::{self, OperatorAttention};
use pinnace_engine::pin_drafts::PinDraftStore;
use pinnace_engine::{clock, identity};
use pinnace_tui::clusters::ClusterId;
use pinnace_tui::config::Settings;
use pinnace_tui::msg::{Effect, Msg};
use pinnace_tui::state::Notice;

/// How often a registry is asked whether it answers.
const PING: Duration = Duration::from_secs(60);
/// The interval while one of them does not answer.
const PING_AFTER_FAILURE: Duration = Duration::from_secs(12);

/// The time that a unit in work has to finish after the end of the console.
const LAST_UNIT: Duration = Duration::from_secs(300);

/// A change that this console applies: the channel for orders and the task.
struct RunningChange {
    orders: mpsc::UnboundedSender<SentCommand>,
    task: JoinHandle<()>,
}

/// The executor of effects, with everything that runs in the background.
pub struct EffectRunner {
    pub(super) handle: Handle,
    pub(super) inbox: MsgSender,
    clusters: BTreeMap<ClusterId, Arc<ClusterTask>>,
    pub(super) state: Option<PathBuf>,
    settle: Duration,
    stuck: Duration,
    changes: BTreeMap<String, RunningChange>,
    /// The tasks that ask registries whether they answer, by cluster.
    pings: BTreeMap<ClusterId, JoinHandle<()>>,
    pub(super) logs: Option<JoinHandle<()>>,
    files: Option<JoinHandle<()>>,
    keeping: mpsc::UnboundedSender<DraftOrder>,
    keeper: JoinHandle<()>,
}

impl EffectRunner {
    /// Starts an observer for each cluster, that of the shown one first, and the task that saves drafts.
    pub fn start(
        handle: Handle,
        inbox: MsgSender,
        clusters: Vec<ConsoleCluster>,
        shown: ClusterId,
        state: Option<PathBuf>,
        settings: &Settings,
    ) -> Self {
        let clusters = ClusterTask::start_all(&handle, &inbox, clusters, shown, state.as_deref());
        let (keeping, queue) = mpsc::unbounded_channel();
        let keeper = handle.spawn(keep_drafts(queue, inbox.clone()));
        Self {
            handle,
            inbox,
            clusters,
            state,
            settle: Duration::from_secs(settings.settle_seconds.into()),
            stuck: Duration::from_secs(settings.stuck_seconds.into()),
            changes: BTreeMap::new(),
            pings: BTreeMap::new(),
            logs: None,
            files: None,
            keeping,
            keeper,
        }
    }

    /// Performs one effect; returns at once.
    pub fn run(&mut self, effect: Effect) {
        match effect {
            Effect::Poll { cluster, in_view, node, at_keys } => self.attend(cluster, |attention| {
                attention.in_view = in_view.into_iter().collect();
                attention.node = node;
                attention.at_keys = at_keys;
            }),
            Effect::Connect { cluster } => self.connect(cluster),
            Effect::Refresh { cluster } => {
                if let Some(task) = self.clusters.get(&cluster) {
                    task.cluster.forget_versions();
                }
                self.attend(cluster, |attention| attention.ask += 1);
            }
            Effect::WatchRegistries { cluster, hosts } => self.watch_registries(cluster, hosts),
            Effect::SendQueries { cluster, wants } => self.ask(cluster, wants),
            Effect::FollowLogs { cluster, log, services, since } => self.follow_logs(cluster, log, services, since),
            Effect::ReadTaskLog { cluster, task } => self.read_task_log(cluster, task),
            Effect::StopLogs => self.stop_logs(),
            Effect::ReadFiles { cluster, image, abouts } => self.read_files(cluster, image, abouts),
            Effect::StopFiles => self.stop_files(),
            Effect::LoadDraft { cluster, group } => self.load_draft(cluster, group),
            Effect::SaveDraft { cluster, group, text } => self.keep_draft(cluster, group, Some(text)),
            Effect::DropDraft { cluster, group } => self.keep_draft(cluster, group, None),
            Effect::SavePlan { name, text } => self.save_plan(&name, text),
            Effect::SaveLog { name, text } => self.save_log(&name, text),
            Effect::Apply { cluster, plan, mode, why } => self.apply(cluster, *plan, mode, why),
            Effect::Resume { cluster, change, order, plan, mode, why } => {
                self.resume(cluster, (change, plan), order, self.options(mode, why));
            }
            Effect::OperatorCommand { change, order, .. } => {
                if let Some(at_work) = self.changes.get(&change) {
                    let _ = at_work.orders.send(order.into());
                }
            }
            Effect::Login { cluster, host, user, password } => {
                let (Some(task), inbox) = (self.clusters.get(&cluster), self.inbox.clone()) else { return };
                let remote = task.cluster.clone();
                self.spawn(async move {
                    remote.login(&host, user.clone(), password).await;
                    inbox.send(Msg::LoggedIn { cluster, host, user });
                });
            }
            Effect::RecordExternal { cluster, records } => self.record_external(cluster, records),
            Effect::RecordEvents { cluster, events } => {
                let Some(task) = self.clusters.get(&cluster).cloned() else { return };
                self.spawn(async move { log_events(&task.cluster, &task.swarm(), events).await });
            }
            Effect::WatchOn { cluster, swarm } => {
                let Some(task) = self.clusters.get(&cluster).cloned() else { return };
                self.spawn(watch_on(task.cluster.clone(), cluster, swarm, self.inbox.clone()));
            }
            // The event loop performs these itself, or its caller.
            Effect::Copy(text) => self.keep_copy(text),
            Effect::Redraw | Effect::Notify(_) | Effect::SaveLayout(_) | Effect::Suspend | Effect::Quit => {}
        }
    }

    /// Orders all changes to stop, and blocks until their current units have finished and the drafts are saved. A unit that does
    /// not finish in time is left to whoever resumes its change: nobody could answer for it here. Set
    /// `is_quit` if the operator ended the console, and not a signal or the loss of the terminal.
    pub fn finish(self, is_quit: bool) {
        let handle = self.handle.clone();
        handle.block_on(self.finished(is_quit));
    }

    /// Finishes like [`EffectRunner::finish`], without blocking the thread.
    pub async fn finished(self, is_quit: bool) {
        let Self { changes, keeping, keeper, clusters, .. } = self;
        drop(keeping);
        let signal = (!is_quit).then_some("a signal, or the closed terminal");
        for change in changes.values() {
            let _ = change.orders.send(SentCommand { command: OperatorCommand::Stop, signal, is_last: true });
        }
        let until = tokio::time::Instant::now() + LAST_UNIT;
        for mut change in changes.into_values() {
            if tokio::time::timeout_at(until, &mut change.task).await.is_err() {
                let _ = change.orders.send(SentCommand { command: OperatorCommand::Detach, signal, is_last: true });
                let _ = change.task.await;
            }
        }
        let _ = keeper.await;
        for task in clusters.values() {
            if let Err(error) = task.cluster.end_watch(&task.swarm()).await {
                tracing::warn!(%error, "cannot record the end of the watched time");
            }
        }
    }

    fn connect(&self, cluster: ClusterId) {
        if let Some(task) = self.clusters.get(&cluster) {
            task.opened.notify_one();
        }
    }

    pub(super) fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
        self.handle.spawn(work)
    }

    fn record_external(&self, cluster: ClusterId, records: Vec<ChangeRecord>) {
        let Some(task) = self.clusters.get(&cluster).cloned() else { return };
        self.spawn(async move {
            if let Err(error) = note(&task.cluster, records).await {
                tracing::warn!(%error, "cannot record external deploys");
            }
        });
    }

    fn attend(&self, cluster: ClusterId, change: impl FnOnce(&mut OperatorAttention)) {
        if let Some(task) = self.clusters.get(&cluster) {
            task.attention.send_modify(change);
        }
    }

    /// Asks each host once a minute whether it answers, until the next call for the cluster.
    fn watch_registries(&mut self, cluster: ClusterId, hosts: BTreeSet<String>) {
        if let Some(task) = self.pings.remove(&cluster) {
            task.abort();
        }
        let Some(task) = self.clusters.get(&cluster) else { return };
        let (remote, inbox) = (task.cluster.clone(), self.inbox.clone());
        let task = self.spawn(async move {
            let mut wait = PING;
            loop {
                tokio::time::sleep(wait).await;
                wait = PING;
                // One after another: nobody waits for the answers, and they must not all come at once.
                for host in &hosts {
                    let down = remote.ping(host).await.err().map(|why| why.text().into_owned());
                    // An outage must not wait a minute for its confirmation, nor stay a minute after its end.
                    wait = if down.is_some() { PING_AFTER_FAILURE } else { wait };
                    inbox.send(Msg::RegistryPinged { cluster, host: host.clone(), down });
                }
            }
        });
        self.pings.insert(cluster, task);
    }

    fn ask(&self, cluster: ClusterId, wants: BTreeSet<FactQuery>) {
        let Some(task) = self.clusters.get(&cluster) else { return };
        let (records, others): (BTreeSet<_>, BTreeSet<_>) =
            wants.into_iter().partition(|want| matches!(want, FactQuery::Record(_)));
        if !records.is_empty() {
            self.spawn(read_records(task.cluster.clone(), self.inbox.clone(), cluster, records));
        }
        for want in others {
            let (remote, inbox, swarm) = (task.cluster.clone(), self.inbox.clone(), task.swarm());
            self.spawn(async move {
                let asked = want.clone();
                let answer = match want {
                    FactQuery::Tasks(service) => {
                        let histories = observe::histories_of(&remote.docker, std::slice::from_ref(&service)).await;
                        histories.map(|all| {
                            all.into_iter().map(|(service, tasks)| Observation::Tasks { service, tasks }).collect()
                        })
                    }
                    FactQuery::Network(id) => remote.docker.observe_network(&id).await.map(|seen| vec![seen]),
                    FactQuery::Journal => remote.journal.slots().await.map(|slots| vec![Observation::Slots(slots)]),
                    FactQuery::ExternalDeploys(group) => remote.sightings(&group, &swarm).await.map(|seen| vec![seen]),
                    FactQuery::Image(_)
                    | FactQuery::ImageInfo(_)
                    | FactQuery::Packages(_)
                    | FactQuery::Tags(_)
                    | FactQuery::Engine(_)
                    | FactQuery::Versions
                    | FactQuery::Record(_)
                    | FactQuery::Secret { .. }
                    | FactQuery::Login(_) => {
                        if let Some(learned) = remote.fact(&want).await {
                            inbox.send(Msg::QueryAnswered { cluster, learned });
                        }
                        return;
                    }
                };
                match answer {
                    Ok(seen) => inbox.send(Msg::Observed { cluster, seen }),
                    Err(fault) => {
                        inbox.send(Msg::QueryFailed { cluster, want: asked, why: fault.to_string() });
                        inbox.send(notice(Severity::Warning, fault.to_string(), fault.hint()))
                    }
                };
            });
        }
    }

    /// Returns the engine of a cluster.
    pub(super) fn docker(&self, cluster: ClusterId) -> Option<Docker> {
        Some(self.clusters.get(&cluster)?.cluster.docker.clone())
    }

    fn read_files(&mut self, cluster: ClusterId, image: String, abouts: Vec<Arc<ImageInfo>>) {
        self.stop_files();
        let Some(task) = self.clusters.get(&cluster) else { return };
        let (remote, inbox) = (task.cluster.clone(), self.inbox.clone());
        self.files = Some(self.spawn(async move {
            let Ok(reference) = ImageRef::parse(&image) else { return };
            for about in abouts {
                let tell = |files: ImageFilesState| {
                    let (image, manifest) = (image.clone(), about.manifest.clone());
                    inbox.send(Msg::Files { cluster, image, manifest, files });
                };
                let files = remote.files(&reference, &about, |reading| tell(ImageFilesState::Reading(reading))).await;
                tell(files);
            }
        }));
    }

    fn stop_files(&mut self) {
        if let Some(files) = self.files.take() {
            files.abort();
        }
    }

    fn drafts(&self, cluster: ClusterId) -> Option<PinDraftStore> {
        let task = self.clusters.get(&cluster)?;
        // Drafts are stored under the cluster's name: the swarm's id is not known before the cluster answers.
        Some(PinDraftStore::new(self.state.as_ref()?, &task.name, task.cluster.docker.is_read_only()))
    }

    fn load_draft(&self, cluster: ClusterId, group: GroupKey) {
        let (drafts, inbox) = (self.drafts(cluster), self.inbox.clone());
        self.spawn(async move {
            let kept = match drafts {
                Some(drafts) => drafts.load(&group).await.unwrap_or_default(),
                None => None,
            };
            let (text, at) = kept.map_or((None, None), |(text, at)| (Some(text), at));
            inbox.send(Msg::Draft { cluster, group, text, at });
        });
    }

    fn keep_draft(&self, cluster: ClusterId, group: GroupKey, text: Option<String>) {
        if let Some(drafts) = self.drafts(cluster) {
            let _ = self.keeping.send(DraftOrder { drafts, group, text });
        }
    }

    fn apply(&mut self, cluster: ClusterId, plan: Plan, mode: ExecutionPolicy, why: String) {
        let Some(task) = self.clusters.get(&cluster) else { return };
        let (change, name, remote) = (new_change(), plan.id.clone(), task.cluster.clone());
        let start = ExecutionStart::New { plan: Box::new(plan), change: change.clone() };
        let (orders, given) = mpsc::unbounded_channel();
        let at_work = ChangeRunner { cluster, plan: name, change: change.clone(), inbox: self.inbox.clone() };
        let task = self.spawn(at_work.carry_out(remote, start, self.options(mode, why), given));
        self.changes.insert(change, RunningChange { orders, task });
    }

    fn resume(
        &mut self,
        cluster: ClusterId,
        (change, plan): (String, String),
        order: OperatorCommand,
        options: ExecuteOptions,
    ) {
        let Some(task) = self.clusters.get(&cluster).cloned() else { return };
        let (orders, given) = mpsc::unbounded_channel();
        let at_work = ChangeRunner { cluster, plan, change: change.clone(), inbox: self.inbox.clone() };
        let task = self.spawn(async move {
            let silent = |config: &str| task.silent.lock().unwrap_or_else(PoisonError::into_inner).get(config).copied();
            match taken_over(&task.cluster, &at_work.change, order, silent).await {
                Ok(start) => at_work.carry_out(task.cluster.clone(), start, options, given).await,
                Err((why, hint)) => at_work.refused(why, hint),
            }
        });
        self.changes.insert(change, RunningChange { orders, task });
    }

    fn options(&self, mode: ExecutionPolicy, why: String) -> ExecuteOptions {
        ExecuteOptions { mode, settle: self.settle, stuck: self.stuck, by: identity::operator(), why }
    }
}

/// An order to save a draft; without a text, to delete it.
struct DraftOrder {
    drafts: PinDraftStore,
    group: GroupKey,
    text: Option<String>,
}

/// Saves drafts one after another, so that the newest one is saved last.
async fn keep_drafts(mut queue: mpsc::UnboundedReceiver<DraftOrder>, inbox: MsgSender) {
    while let Some(DraftOrder { drafts, group, text }) = queue.recv().await {
        let kept = match text {
            Some(text) => drafts.save(&group, text).await,
            None => drafts.remove(&group).await,
        };
        if let Err(error) = kept {
            let text = format!("cannot save the draft of {group}: {error}");
            inbox.send(notice(Severity::Warning, text, "apply it before you quit: it is only in memory".into()));
        }
    }
}

pub(super) fn notice(severity: Severity, text: String, hint: String) -> Msg {
    tracing::info!("{text}; hint: {hint}");
    Msg::Notice(Notice { at: clock::now(), severity, text, hint })
}
