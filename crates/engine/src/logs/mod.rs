//! Reads the logs of services, and labels each line with its task. Each service has one stream, unless a whole period
//! is read.
//!
//! Docker does not report a node that stops answering: its lines are missing, and the stream does not end. So silent
//! nodes are checked separately, and reported as gaps.
//!
//! Start at [`read_logs`].
//!
//! - `joiner.rs` joins the pieces into which Docker splits long lines.
//! - `repeats.rs` drops the lines that a reopened stream sends again.
//! - `task_directory.rs` keeps the names of tasks, and tracks which nodes are silent.
//! - `tail_watch.rs` notices when a limit has left lines out.
//! - `sorter.rs` sorts a log of any length by time.
//! - `counting.rs` counts the lines of a single task, for diagnoses and charts.

pub(crate) mod counting;
mod joiner;
mod repeats;
mod sorter;
mod tail_watch;
mod task_directory;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures_util::future::join_all;
use joiner::{LineJoiner, LogLine};
use repeats::{REPEATED, RepeatFilter};
pub use sorter::LineSorter;
use tail_watch::TailWatch;
use task_directory::{NodeSuspect, TaskDirectory};
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::docker::{Docker, DockerError, LogPiece, LogRange, LogStream, LogTarget, TaskFilter};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::logs::{ColouredText, LONGEST_LINE, LogEntry, LogNews, LogOrigin};
use pinnace_core::time::Time;

/// The maximum number of concurrent log streams. When following more services than this, the rest are polled in turn
/// over one extra stream.
const STREAMS: usize = 15;
/// The maximum number of concurrent log streams over SSH, where all requests share four channels.
const SSH_STREAMS: usize = 1;
/// How long a log may stay silent before its node is checked, and the timeout for the node's answer.
const SILENCE: Duration = Duration::from_secs(5);
/// The interval between checks for unresponsive nodes while following logs.
const LOOK: Duration = Duration::from_secs(10);
/// The delay before a broken log stream is reopened. Also the interval at which services are polled if there are too
/// many to give each its own stream.
const AGAIN: Duration = Duration::from_secs(3);
/// When following a log, a pause of this length marks the end of the lines that already existed.
const SETTLED: Duration = Duration::from_millis(500);
/// How long to wait for the rest of a long log line before showing it as unfinished.
const REST: Duration = Duration::from_secs(5);
/// The maximum number of bytes kept of a task's last lines, divided equally among the lines. It is generous because a
/// truncated JSON line cannot be parsed.
const EXCERPT: usize = 40_000_000;
/// How many existing lines all tasks share if a request has neither `tail` nor `since`.
const TAIL: u32 = 50_000;
/// How long a log without a `tail` may stay silent although its nodes answer. A node sends nothing while it searches its
/// files for the start of the period.
const SEARCH: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogRequest {
    pub services: Vec<ServiceId>,
    /// Read only lines from this time on. `None` reads the last lines of each task.
    pub since: Option<Time>,
    /// The maximum number of existing lines to read from each task. `u32::MAX` reads all of them.
    pub tail: Option<u32>,
    /// Keep the log open and wait for new lines.
    pub follow: bool,
}

/// Reads the logs of services, and passes the lines to `report` as they arrive. Returns after the last line. If the
/// request follows the logs, returns only when all the services are gone.
///
/// # Errors
///
/// Fails if the services and tasks cannot be listed, or if the request has a single service and its log cannot be read.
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
    if reader.directory().count_tasks_since(request.since) < 2 {
        (reader.report)(LogNews::InOrder);
    }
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

/// Reads the last `most` lines of a task's log, with a timeout of five seconds.
///
/// # Errors
///
/// Fails if the task no longer exists, or if its node does not answer.
pub async fn last_lines(docker: &Docker, task: &str, most: u32) -> Result<Vec<LogEntry>, DockerError> {
    last_lines_within(docker, task, most, EXCERPT / most.max(1) as usize).await
}

/// Reads the last `most` lines of a task's log, and truncates each line to `bytes` bytes.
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
    /// The number of services whose existing log lines have not all been read yet.
    unread: AtomicUsize,
    /// Signals that an unresponsive node answers again, which makes every log stream reopen.
    recovered: watch::Sender<()>,
    began: Time,
}

struct StreamProgress {
    /// True once the lines that existed at the start have been read.
    is_settled: bool,
    /// The timestamp of the newest line read so far.
    newest: Option<Time>,
    repeats: RepeatFilter,
    /// Kept when the stream is reopened, because a stream can break in the middle of a line.
    joiner: LineJoiner,
}

impl StreamProgress {
    fn new() -> Self {
        Self {
            is_settled: false,
            newest: None,
            repeats: RepeatFilter::default(),
            joiner: LineJoiner::new(LONGEST_LINE),
        }
    }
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

    /// Reads a service's log to its end. When following, reopens the stream until the service is removed.
    async fn read_service(&self, service: &ServiceId) -> Result<(), DockerError> {
        let mut progress = StreamProgress::new();
        if !self.request.follow && self.range(false, &progress).tail.is_none() {
            return self.read_tasks(service).await;
        }
        let permit =
            if self.request.follow { self.streams.try_acquire().ok() } else { self.streams.acquire().await.ok() };
        loop {
            let poll = if permit.is_none() { self.polls.acquire().await.ok() } else { None };
            let follow = self.request.follow && permit.is_some();
            let done = self.read_stream(service, LogTarget::Service(service), follow, &mut progress).await;
            drop(poll);
            let is_last = !self.request.follow || done.as_ref().is_err_and(DockerError::is_not_found);
            if is_last {
                let unfinished = progress.joiner.release(Instant::now());
                self.report_lines(service, unfinished, &progress).await;
            }
            self.settle(&mut progress);
            match done {
                // With a single service, the caller reports the error.
                Err(fault) if is_last && self.request.services.len() > 1 && !fault.is_not_found() => {
                    self.set_gap(service, Some(&fault.to_string()));
                    return Ok(());
                }
                _ if is_last => return done,
                Err(fault) => self.set_gap(service, Some(&fault.to_string())),
                Ok(()) => {}
            }
            sleep(AGAIN).await;
        }
    }

    /// Reads the log of each of a service's tasks through a stream of its own. If a node has several tasks with long logs,
    /// the stream of the whole service stalls or ends early (seen on Docker 28.5).
    async fn read_tasks(&self, service: &ServiceId) -> Result<(), DockerError> {
        let tasks = self.directory().started_tasks(service);
        let read = async |task: &String| {
            let _permit = self.streams.acquire().await;
            let mut progress = StreamProgress::new();
            let done = self.read_stream(service, LogTarget::Task(task), false, &mut progress).await;
            self.report_lines(service, progress.joiner.release(Instant::now()), &progress).await;
            done
        };
        let mut faults = join_all(tasks.iter().map(read)).await.into_iter().filter_map(Result::err);
        // Docker may have deleted an old task in the meantime.
        match faults.find(|fault| !fault.is_not_found()) {
            Some(fault) if self.request.services.len() == 1 => return Err(fault),
            Some(fault) => self.set_gap(service, Some(&fault.to_string())),
            None => {}
        }
        Ok(())
    }

    /// Reads one log stream of a service until it ends or must be reopened. When not following, a stream that stays
    /// silent is given up, and reported as a gap.
    async fn read_stream(
        &self,
        service: &ServiceId,
        target: LogTarget<'_>,
        follow: bool,
        progress: &mut StreamProgress,
    ) -> Result<(), DockerError> {
        let (range, is_reopened) = (self.range(follow, progress), progress.newest.is_some());
        let mut stream = self.docker.logs(target, range).await?;
        if self.request.follow {
            self.set_gap(service, None);
        }
        progress.repeats.reopen();
        let (opened, began) = (self.docker.clock().now(), Instant::now());
        let mut tail_watch = TailWatch::new(range.tail, follow.then(|| opened.after(SETTLED * 4)));
        let (mut has_lines, mut last_piece) = (false, began);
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
                // An open stream gets no more lines from a node that was disconnected, so reopen it. The next stream
                // repeats any lines that are dropped here.
                _ = recovered.changed() => return Ok(()),
                batch = next_batch(&mut stream, wait) => batch,
            };
            if !pieces.is_empty() {
                (has_lines, last_piece) = (true, Instant::now());
            }
            let is_fresh = !pieces.is_empty() && pieces.iter().all(|piece| piece.at >= Some(opened));
            if follow && (is_fresh || matches!(end, BatchEnd::Silence)) {
                self.settle(progress);
            }
            let mut lines = self.join(service, pieces, progress, &mut tail_watch);
            match tail_watch.take_cut() {
                Some(tail) if is_reopened => self.note_loss(service, tail),
                Some(tail) => (self.report)(LogNews::OnlyLast(tail)),
                None => {}
            }
            // A stream that was just reopened may still deliver the rest of an unfinished line.
            if began.elapsed() >= REST || matches!(end, BatchEnd::Over) {
                lines.extend(Instant::now().checked_sub(REST).into_iter().flat_map(|by| progress.joiner.release(by)));
            }
            self.report_lines(service, lines, progress).await;
            match end {
                BatchEnd::More => {}
                BatchEnd::Silence if follow => {}
                BatchEnd::Silence => {
                    if self.check_silent_nodes().await {
                        return Ok(());
                    }
                    if range.tail.is_some() || last_piece.elapsed() >= SEARCH {
                        self.set_gap(service, Some("Docker stopped sending the log before its end"));
                        return Ok(());
                    }
                    self.directory().await_lines();
                }
                BatchEnd::Over => return Ok(()),
                BatchEnd::Failed(fault) => return Err(fault),
            }
        }
    }

    /// Returns the part of the log to request. The first stream uses the user's range. A reopened stream overlaps with
    /// the lines already read, so that no line is missed.
    fn range(&self, follow: bool, progress: &StreamProgress) -> LogRange {
        if let Some(newest) = progress.newest {
            // Go back a minute, because the nodes' clocks differ. With a short `tail`, do not: the earlier lines were
            // left out on purpose.
            let skew = if self.request.tail.is_some_and(|tail| tail <= REPEATED) { 0 } else { 60_000 };
            let mut since = Time(newest.0 - skew);
            if follow {
                // Any node may have been cut off from the last stream while the other nodes continued.
                since = since.min(self.began);
            }
            let since = Some(since).max(self.request.since);
            return LogRange { tail: Some(REPEATED), since, follow };
        }
        let tasks = u32::try_from(self.directory().len()).unwrap_or(u32::MAX).max(1);
        let usual = self.request.since.is_none().then(|| (TAIL / tasks).clamp(20, REPEATED));
        let tail = self.request.tail.or(usual).filter(|tail| *tail < u32::MAX);
        LogRange { tail, since: self.request.since, follow }
    }

    /// Joins log pieces, and returns the lines that they complete. Repeated pieces are dropped, and the engine's own
    /// error reports are recorded as gaps.
    fn join(
        &self,
        service: &ServiceId,
        pieces: Vec<LogPiece>,
        progress: &mut StreamProgress,
        tail_watch: &mut TailWatch,
    ) -> Vec<LogLine> {
        let mut lines = Vec::with_capacity(pieces.len());
        for piece in pieces {
            if piece.source == LogOrigin::Engine {
                let report = ColouredText::read(&String::from_utf8_lossy(&piece.text));
                if self.directory().read_engine_report(report.as_str()) {
                    self.report_gaps();
                } else if !report.as_str().is_empty() {
                    self.set_gap(service, Some(report.as_str()));
                }
                continue;
            }
            let is_new = progress.repeats.note(&piece);
            tail_watch.note(&piece, !is_new);
            if is_new {
                progress.newest = piece.at.max(progress.newest);
                progress.joiner.push(piece, &mut lines);
            }
        }
        lines
    }

    async fn report_lines(&self, service: &ServiceId, lines: Vec<LogLine>, progress: &StreamProgress) {
        let mut entries = Vec::with_capacity(lines.len());
        let mut is_refreshed = false;
        for line in lines {
            if let Some(node) = &line.node {
                self.directory().hear(node, line.task.as_deref().unwrap_or_default(), line.at);
            }
            let id = line.task.clone().unwrap_or_default();
            let mut known = self.directory().task(&id);
            if known.is_none() && !id.is_empty() && !is_refreshed {
                // The task is new. List the tasks again, because a log line does not include the task's slot.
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

    /// Marks a service's existing lines as read. When following, reports `LogNews::Complete` once this is true of all
    /// services.
    fn settle(&self, progress: &mut StreamProgress) {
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

    /// Reports that a task logged more than `tail` lines while its stream was closed.
    fn note_loss(&self, service: &ServiceId, tail: u32) {
        let reason = format!("only {tail} lines of each task were fetched after an interruption");
        if self.directory().add_loss(service, reason) {
            self.report_gaps();
        }
    }

    /// Checks for unresponsive nodes periodically. Never returns.
    async fn watch_nodes(&self) {
        sleep(SILENCE).await;
        loop {
            if self.refresh().await.is_ok() {
                self.check_silent_nodes().await;
            }
            self.directory().await_lines();
            sleep(LOOK).await;
        }
    }

    /// Reports a gap for each unresponsive node. A node is unresponsive if the managers do not see it as ready, or if
    /// it has sent no line and a request for a task's log times out. Returns true if there is such a node.
    async fn check_silent_nodes(&self) -> bool {
        let suspects = self.directory().suspects();
        let mut is_new = false;
        let (mut has_recovered, mut has_silent_node) = (false, false);
        for (suspect, answer) in suspects.iter().zip(join_all(suspects.iter().map(|suspect| self.ask(suspect))).await) {
            let mut directory = self.directory();
            let is_changed = directory.set_gap(&suspect.node, answer.as_ref().err().map(String::as_str));
            is_new |= is_changed;
            has_silent_node |= answer.is_err();
            let Ok(newest) = answer else { continue };
            // After a short disconnection, the stream continues without that node, and Docker does not report it
            // (moby#33183).
            let heard = directory.last_heard(&suspect.id).unwrap_or_default().max(self.began);
            has_recovered |= is_changed || (self.request.follow && newest > Some(heard));
        }
        if has_recovered {
            self.recovered.send_replace(());
        }
        if is_new {
            self.report_gaps();
        }
        has_silent_node
    }

    /// Tests a node by requesting the newest line of one of its tasks, and returns the line's time. The error explains
    /// why the node's lines are missing.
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

// Lines that arrive close together are reported as one batch, which costs the console only one update.

/// How long a batch keeps collecting log lines after its first line.
const MOMENT: Duration = Duration::from_millis(50);
/// The maximum number of log lines in a batch.
const MOST: usize = 1000;

#[derive(Debug)]
enum BatchEnd {
    /// The batch is full or its time is up, and the stream is still open.
    More,
    /// No log line arrived before the timeout.
    Silence,
    Over,
    Failed(DockerError),
}

/// Waits up to `wait` for a log line, and then collects the lines that closely follow it.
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
