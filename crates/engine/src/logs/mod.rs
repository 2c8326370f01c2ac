//! Reading the logs of services: a stream for each, with the names of the tasks.
//!
//! A node that does not answer holds up nothing but the end of a stream, so it is found separately, and reported.

pub(crate) mod counting;
mod joiner;
mod repeats;
mod task_directory;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures_util::future::join_all;
use joiner::{LineJoiner, LogLine};
use repeats::{REPEATED, RepeatFilter};
use task_directory::{NodeSuspect, TaskDirectory};
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::docker::{Docker, DockerError, LogPiece, LogRange, LogStream, LogTarget, TaskFilter};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::logs::{LONGEST_LINE, LogEntry, LogNews, LogOrigin, StyledText};
use pinnace_core::time::Time;

/// The most streams at a time. One more is for the services that have none: they are read again and again.
const STREAMS: usize = 15;
/// The most streams at a time over SSH, where all requests share four channels.
const SSH_STREAMS: usize = 1;
/// The time without a line after which a node that sent none is asked, and that it has to answer.
const SILENCE: Duration = Duration::from_secs(5);
/// The time between two looks at the nodes.
const LOOK: Duration = Duration::from_secs(10);
/// The time after which a broken stream is opened again, and a service without a stream read again.
const AGAIN: Duration = Duration::from_secs(3);
/// The silence that ends the lines which existed at the beginning.
const SETTLED: Duration = Duration::from_millis(500);
/// The time for which the rest of a long line is awaited; then its beginning is shown without it.
const REST: Duration = Duration::from_secs(5);
/// The most bytes that are kept of a task's last lines, in equal shares. A line of JSON cannot be read without its end.
const EXCERPT: usize = 40_000_000;
/// The number of existing lines of all tasks that are read unless the request names a number or a time.
const TAIL: u32 = 50_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogRequest {
    pub services: Vec<ServiceId>,
    /// The time of the first line; `None` for the last lines of each task.
    pub since: Option<Time>,
    /// The most lines of each task that exist already; more than 50,000 are not read.
    pub tail: Option<u32>,
    /// Set to wait for new lines.
    pub follow: bool,
}

/// Reads logs, and reports lines as they arrive. Ends with the last line, or never if the request follows.
///
/// # Errors
/// A fault if services and tasks cannot be listed, or if the log of the only service cannot be read.
pub async fn read_logs(
    docker: &Docker,
    request: &LogRequest,
    report: impl Fn(LogNews) + Send + Sync,
) -> Result<(), DockerError> {
    let reader = LogReader {
        docker,
        request,
        report,
        directory: Mutex::default(),
        streams: Semaphore::new(if docker.endpoint().host.is_ssh() { SSH_STREAMS } else { STREAMS }),
        polls: Semaphore::new(1),
        unread: AtomicUsize::new(request.services.len()),
        recovered: watch::Sender::new(()),
        began: docker.clock().now(),
    };
    reader.refresh().await?;
    let services = join_all(request.services.iter().map(|service| reader.read_service(service)));
    let results = if request.follow {
        tokio::select! {
            biased;
            results = services => results,
            () = reader.watch_nodes() => Vec::new(),
        }
    } else {
        let results = services.await;
        (reader.report)(LogNews::Complete);
        results
    };
    if request.services.len() == 1 { results.into_iter().collect() } else { Ok(()) }
}

/// Reads the last lines of a task, within five seconds.
///
/// # Errors
/// A fault if the task does not exist any more or its node does not answer.
pub async fn last_lines(docker: &Docker, task: &str, most: u32) -> Result<Vec<LogEntry>, DockerError> {
    last_lines_within(docker, task, most, EXCERPT / most.max(1) as usize).await
}

/// The same, and keeps so many bytes of each.
pub(crate) async fn last_lines_within(
    docker: &Docker,
    task: &str,
    most: u32,
    bytes: usize,
) -> Result<Vec<LogEntry>, DockerError> {
    let range = LogRange { tail: Some(most), ..LogRange::default() };
    let turn = docker.log_turn(range).await;
    let read = async {
        let mut stream = docker.logs_in_turn(turn, LogTarget::Task(task), range).await?;
        let (mut joiner, mut lines) = (LineJoiner::new(bytes), Vec::new());
        while let Some(piece) = stream.next().await {
            joiner.push(piece?, &mut lines);
        }
        lines.extend(joiner.release(Instant::now()));
        let entry =
            |line: LogLine| LogEntry { at: line.at, task: Arc::default(), origin: line.source, text: line.text };
        Ok(lines.into_iter().map(entry).collect())
    };
    timeout(SILENCE, read)
        .await
        .unwrap_or_else(|_| Err(DockerError::bad("reading logs", "the task's node does not answer")))
}

struct LogReader<'a, F> {
    docker: &'a Docker,
    request: &'a LogRequest,
    report: F,
    directory: Mutex<TaskDirectory>,
    streams: Semaphore,
    polls: Semaphore,
    /// The number of services whose existing lines were not all read yet.
    unread: AtomicUsize,
    /// It is sent when a node answers again.
    recovered: watch::Sender<()>,
    began: Time,
}

struct ServiceProgress {
    /// Set once the existing lines were read.
    is_settled: bool,
    /// The time up to which lines were read.
    newest: Option<Time>,
    repeats: RepeatFilter,
    /// It outlives a stream, which may break in the middle of a line.
    joiner: LineJoiner,
}

impl<F: Fn(LogNews) + Send + Sync> LogReader<'_, F> {
    fn directory(&self) -> MutexGuard<'_, TaskDirectory> {
        crate::lock(&self.directory)
    }

    async fn refresh(&self) -> Result<(), DockerError> {
        let (services, nodes) =
            tokio::try_join!(self.docker.services(Some(&self.request.services)), self.docker.nodes())?;
        let ids: Vec<ServiceId> = services.iter().map(|service| service.id.clone()).collect();
        let tasks = if ids.is_empty() { Vec::new() } else { self.docker.tasks(TaskFilter::History(&ids)).await? };
        self.directory().apply(services, tasks, nodes);
        Ok(())
    }

    /// Reads the log of a service to its end; when following, until the service is gone.
    async fn read_service(&self, service: &ServiceId) -> Result<(), DockerError> {
        let (repeats, joiner) = (RepeatFilter::default(), LineJoiner::new(LONGEST_LINE));
        let mut progress = ServiceProgress { is_settled: false, newest: None, repeats, joiner };
        let permit =
            if self.request.follow { self.streams.try_acquire().ok() } else { self.streams.acquire().await.ok() };
        loop {
            let poll = if permit.is_none() { self.polls.acquire().await.ok() } else { None };
            let done = self.read_stream(service, self.request.follow && permit.is_some(), &mut progress).await;
            drop(poll);
            let is_last = !self.request.follow || done.as_ref().is_err_and(DockerError::is_not_found);
            if is_last {
                let unfinished = progress.joiner.release(Instant::now());
                self.report_lines(service, unfinished, &progress).await;
            }
            self.settle(&mut progress);
            match done {
                _ if is_last => return done,
                Err(fault) => self.set_gap(service, Some(&fault.to_string())),
                Ok(()) => {}
            }
            sleep(AGAIN).await;
        }
    }

    /// Reads one stream of a service until it ends, or is silent although it should end.
    async fn read_stream(
        &self,
        service: &ServiceId,
        follow: bool,
        progress: &mut ServiceProgress,
    ) -> Result<(), DockerError> {
        let mut stream = self.docker.logs(LogTarget::Service(service), self.range(follow, progress)).await?;
        self.set_gap(service, None);
        progress.repeats.reopen();
        let (opened, began) = (self.docker.clock().now(), Instant::now());
        let mut has_lines = false;
        let mut recovered = self.recovered.subscribe();
        loop {
            let wait = match (follow, progress.is_settled) {
                (false, _) => SILENCE,
                (true, false) if has_lines => SETTLED,
                (true, false) => SETTLED * 4,
                (true, true) if progress.joiner.is_waiting() => REST,
                (true, true) => Duration::from_secs(86_400),
            };
            let (pieces, end) = tokio::select! {
                biased;
                // A stream has no more lines of a node that was away; the next one repeats what is lost here.
                _ = recovered.changed() => return Ok(()),
                batch = next_batch(&mut stream, wait) => batch,
            };
            has_lines |= !pieces.is_empty();
            let is_fresh = !pieces.is_empty() && pieces.iter().all(|piece| piece.at >= Some(opened));
            if follow && (is_fresh || matches!(end, BatchEnd::Silence)) {
                self.settle(progress);
            }
            let mut lines = self.join(service, pieces, progress);
            // A stream that was just opened again may still bring the rest of a line.
            if began.elapsed() >= REST || matches!(end, BatchEnd::Over) {
                lines.extend(Instant::now().checked_sub(REST).into_iter().flat_map(|by| progress.joiner.release(by)));
            }
            self.report_lines(service, lines, progress).await;
            match end {
                BatchEnd::More => {}
                BatchEnd::Silence if follow => {}
                BatchEnd::Silence => {
                    drop(stream);
                    self.look_at_nodes().await;
                    return Ok(());
                }
                BatchEnd::Over => return Ok(()),
                BatchEnd::Failed(fault) => return Err(fault),
            }
        }
    }

    /// Returns what to read: at first what was requested, later what came since.
    fn range(&self, follow: bool, progress: &ServiceProgress) -> LogRange {
        if let Some(newest) = progress.newest {
            // The clocks of the nodes differ. But lines before a tail were left out on purpose.
            let skew = if self.request.tail.is_some() { 0 } else { 60_000 };
            let mut since = Time(newest.0 - skew);
            if follow {
                // Any node may have been cut off from the last stream, while the others went on.
                since = since.min(self.began);
            }
            let since = Some(since).max(self.request.since);
            return LogRange { tail: Some(REPEATED), since, follow };
        }
        let tasks = u32::try_from(self.directory().len()).unwrap_or(u32::MAX).max(1);
        let tail = if self.request.since.is_some() { TAIL } else { (TAIL / tasks).clamp(20, REPEATED) };
        LogRange {
            tail: Some(self.request.tail.map_or(tail, |asked| asked.min(TAIL))),
            since: self.request.since,
            follow,
        }
    }

    /// Returns the lines that these pieces complete, and takes note of what the engine reports among them.
    fn join(&self, service: &ServiceId, pieces: Vec<LogPiece>, progress: &mut ServiceProgress) -> Vec<LogLine> {
        let mut lines = Vec::with_capacity(pieces.len());
        for piece in pieces {
            if piece.source == LogOrigin::Engine {
                let report = StyledText::read(&String::from_utf8_lossy(&piece.text));
                if self.directory().read_engine_report(report.as_str()) {
                    self.report_gaps();
                } else if !report.as_str().is_empty() {
                    self.set_gap(service, Some(report.as_str()));
                }
            } else if progress.repeats.note(&piece) {
                progress.newest = piece.at.max(progress.newest);
                progress.joiner.push(piece, &mut lines);
            }
        }
        lines
    }

    async fn report_lines(&self, service: &ServiceId, lines: Vec<LogLine>, progress: &ServiceProgress) {
        let mut entries = Vec::with_capacity(lines.len());
        let mut is_refreshed = false;
        for line in lines {
            if let Some(node) = &line.node {
                self.directory().hear(node, line.task.as_deref().unwrap_or_default(), line.at);
            }
            let id = line.task.clone().unwrap_or_default();
            let mut known = self.directory().task(&id);
            if known.is_none() && !id.is_empty() && !is_refreshed {
                // A new task: its slot is not in the line.
                is_refreshed = true;
                let _ = self.refresh().await;
                known = self.directory().task(&id);
            }
            let task = known.unwrap_or_else(|| self.directory().add_unknown(&id, service, line.node.as_ref()));
            entries.push(LogEntry { at: line.at, task, origin: line.source, text: line.text });
        }
        if !entries.is_empty() {
            (self.report)(LogNews::Lines { lines: entries, is_past: !progress.is_settled });
        }
    }

    /// Marks the existing lines of a service as read; reports it once for all services.
    fn settle(&self, progress: &mut ServiceProgress) {
        if !std::mem::replace(&mut progress.is_settled, true)
            && self.unread.fetch_sub(1, Ordering::Relaxed) == 1
            && self.request.follow
        {
            (self.report)(LogNews::Complete);
        }
    }

    fn report_gaps(&self) {
        let gaps = self.directory().gaps();
        (self.report)(LogNews::Gaps(gaps));
    }

    fn set_gap(&self, service: &ServiceId, reason: Option<&str>) {
        let name = self.directory().service_name(service);
        if self.directory().set_gap(&name, reason) {
            self.report_gaps();
        }
    }

    /// Looks at the nodes again and again.
    async fn watch_nodes(&self) {
        sleep(SILENCE).await;
        loop {
            if self.refresh().await.is_ok() {
                self.look_at_nodes().await;
            }
            self.directory().await_lines();
            sleep(LOOK).await;
        }
    }

    /// Finds the nodes that do not answer: those that the managers miss, and those that sent no line and do not answer
    /// a question about a task.
    async fn look_at_nodes(&self) {
        let suspects = self.directory().suspects();
        let mut is_new = false;
        let mut has_recovered = false;
        for (suspect, answer) in suspects.iter().zip(join_all(suspects.iter().map(|suspect| self.ask(suspect))).await) {
            let mut directory = self.directory();
            let is_changed = directory.set_gap(&suspect.node, answer.as_ref().err().map(String::as_str));
            is_new |= is_changed;
            let Ok(newest) = answer else { continue };
            // After a short cut, the stream goes on without that node, and nothing says so (moby#33183).
            let heard = directory.last_heard(&suspect.id).unwrap_or_default().max(self.began);
            has_recovered |= is_changed || (self.request.follow && newest > Some(heard));
        }
        if has_recovered {
            self.recovered.send_replace(());
        }
        if is_new {
            self.report_gaps();
        }
    }

    /// Asks a node for the time of a task's newest line; an error says why its lines are missing.
    async fn ask(&self, suspect: &NodeSuspect) -> Result<Option<Time>, String> {
        if let Some(state) = &suspect.state {
            return Err(state.clone());
        }
        let Some(task) = &suspect.task else { return Ok(None) };
        let range = LogRange { tail: Some(1), ..LogRange::default() };
        let turn = self.docker.log_turn(range).await;
        let ask = async {
            let mut stream = self.docker.logs_in_turn(turn, LogTarget::Task(task), range).await.ok()?;
            let mut newest = None;
            while let Some(Ok(piece)) = stream.next().await {
                newest = newest.max(piece.at);
            }
            newest
        };
        timeout(SILENCE, ask).await.map_err(|_| "does not answer".to_owned())
    }
}

// Lines that arrive within a moment: reported together, they cost the console one update.

/// The time in which lines are collected after the first one.
const MOMENT: Duration = Duration::from_millis(50);
/// The most lines of a batch.
const MOST: usize = 1000;

/// The reason why no more lines were collected.
#[derive(Debug)]
enum BatchEnd {
    /// More lines may follow.
    More,
    /// No line came in the given time.
    Silence,
    Over,
    Failed(DockerError),
}

/// Waits for a line, and collects those that follow it closely.
async fn next_batch(stream: &mut LogStream, wait: Duration) -> (Vec<LogPiece>, BatchEnd) {
    let mut lines = Vec::new();
    let mut until = Instant::now() + wait;
    loop {
        match timeout_at(until, stream.next()).await {
            Ok(Some(Ok(line))) => {
                if lines.is_empty() {
                    until = Instant::now() + MOMENT;
                }
                lines.push(line);
                if lines.len() >= MOST || Instant::now() >= until {
                    return (lines, BatchEnd::More);
                }
            }
            Ok(Some(Err(fault))) => return (lines, BatchEnd::Failed(fault)),
            Ok(None) => return (lines, BatchEnd::Over),
            Err(_) if lines.is_empty() => return (lines, BatchEnd::Silence),
            Err(_) => return (lines, BatchEnd::More),
        }
    }
}
