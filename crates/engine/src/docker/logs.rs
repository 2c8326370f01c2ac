//! Reads the logs of services and tasks.
//!
//! Start at [`Docker::logs`], which returns a [`LogStream`].
//!
//! bollard is not used here, for two reasons. It cannot request the details that name a line's task and node. It also
//! treats a frame of type 3 as a failure of the whole call, although that frame only means that one node's logs are
//! unavailable (observed on Docker 26.1).
//!
//! An engine stores a long line in *pieces* of 16 KiB, and sends each piece with a header of timestamp and details.
//! Only the last piece ends with a line break. The drivers `json-file` and `local` give all pieces the first piece's
//! timestamp, while journald gives each piece its own. The log of a container with a TTY has no frames, so only the
//! headers separate the pieces (observed on Docker 28.5).
//!
//! A node timestamps its lines, and applies `since`, by its own clock. This module converts between that clock and this
//! machine's.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::{Buf as _, Bytes, BytesMut};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use tokio::time::timeout;

use super::client::{Docker, encoded};
use super::error::DockerError;
use super::hash_of;
use super::http_client::{LongRequest, LongTurn};
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::logs::LogOrigin;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::{ClockOffset, SwarmTime, Time};

/// The maximum number of bytes to buffer while waiting for the end of a log line or frame.
const MOST: usize = 1 << 20;
/// The engine splits long log lines into pieces of this many bytes.
const PIECE: usize = 16 << 10;
/// The length of the timestamp in front of each log line: RFC 3339 with nine decimals.
const TIME: usize = 30;
/// The prefix of the task id in a log line's details.
const TASK: &str = "com.docker.swarm.task.id=";
/// In a TTY log, a full-size piece without a line break counts as complete after this much silence.
const PAUSE: Duration = Duration::from_secs(2);
/// How long to wait for a log's newest lines, whose timestamps are used to check the nodes' clocks.
const CLOCK_CHECK: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogTarget<'a> {
    /// All tasks of a service, by service id; the lines of different tasks are not in order.
    Service(&'a str),
    Task(&'a str),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogRange {
    /// How many of each task's newest existing lines to return. `None` returns all lines.
    pub tail: Option<u32>,
    /// Return only lines from this time on, by this machine's clock. `None` starts at the beginning.
    pub since: Option<Time>,
    /// True to keep the stream open and wait for new lines.
    pub follow: bool,
}

/// One log entry as the engine stores it: a whole short line, or one piece of a long line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogPiece {
    pub source: LogOrigin,
    /// The line's timestamp, converted to this machine's clock. `None` if the line has no timestamp.
    pub at: Option<Time>,
    /// The line's original timestamp, by its node's clock.
    pub stamp: Option<SwarmTime>,
    /// The id of the task that wrote the line. `None` if the engine sent no details.
    pub task: Option<String>,
    /// `None` if the engine sent no details with the line.
    pub node: Option<NodeId>,
    /// The text as received, without the line break. It may end inside a character or an escape sequence.
    pub text: Bytes,
    /// True if the line continues in the next piece.
    pub is_partial: bool,
    /// A hash of the output stream, the task, the exact timestamp and the text. Two pieces of one line can have the
    /// same hash.
    pub hash: u64,
}

#[derive(Debug)]
pub struct LogStream {
    body: Incoming,
    left: BytesMut,
    framed: Option<bool>,
    ready: VecDeque<LogPiece>,
    over: bool,
    docker: Docker,
    /// Lines before this time are dropped. Set when the request asked for earlier lines to allow for the nodes' clock
    /// differences.
    skips_before: Option<Time>,
    turn: LongTurn,
}

impl Docker {
    /// Waits for a permit to open a log, which only takes time over SSH. A caller with a timeout should start the
    /// timeout after this wait.
    pub(crate) async fn log_turn(&self, range: LogRange) -> LongTurn {
        self.http().long_turn(if range.follow { LongRequest::Following } else { LongRequest::Slow }).await
    }

    /// Opens the log of a service or task. Over SSH, this first waits for a free channel.
    pub async fn logs(&self, of: LogTarget<'_>, range: LogRange) -> Result<LogStream, DockerError> {
        let turn = self.log_turn(range).await;
        self.logs_in_turn(turn, of, range).await
    }

    /// Opens a log with a permit from [`Self::log_turn`].
    ///
    /// An unresponsive node delays only the end of the stream, by 20 s or forever. The lines from other nodes arrive at
    /// once, and keep arriving (measured on Docker 28.5).
    pub(crate) async fn logs_in_turn(
        &self,
        turn: LongTurn,
        of: LogTarget<'_>,
        range: LogRange,
    ) -> Result<LogStream, DockerError> {
        let Some((slowest, _)) = self.node_clocks().extremes() else { return self.open_log(turn, of, range).await };

        let mut newest = self.open_log(turn, of, LogRange { tail: Some(1), ..LogRange::default() }).await?;
        let check = async {
            while let Some(Ok(piece)) = newest.next().await {
                if let Some((node, stamp)) = piece.node.zip(piece.stamp) {
                    self.check_node_clock(&node, stamp);
                }
            }
        };
        // A node that does not answer keeps the stream open.
        let _ = timeout(CLOCK_CHECK, check).await;

        let since = range.since.map(|since| Time(since.0 + slowest));
        let stream = self.open_log(newest.into_turn(), of, LogRange { since, ..range }).await?;
        Ok(LogStream { skips_before: range.since, ..stream })
    }

    async fn open_log(&self, turn: LongTurn, of: LogTarget<'_>, range: LogRange) -> Result<LogStream, DockerError> {
        let path = match of {
            LogTarget::Service(id) => format!("/services/{}/logs", encoded(id)),
            LogTarget::Task(id) => format!("/tasks/{}/logs", encoded(id)),
        };
        let tail = range.tail.map_or("all".to_owned(), |tail| tail.to_string());
        let since = range.since.map(|since| self.clock_offset().to_swarm(since).millis().max(0));
        let since = since.map_or_default(|at| format!("&since={}.{:03}", at / 1000, at % 1000));
        let follow = u8::from(range.follow);
        let query = format!("stdout=1&stderr=1&timestamps=1&details=1&tail={tail}&follow={follow}{since}");
        let body = self.get_stream("reading logs", &format!("{path}?{query}")).await?;
        let (left, ready) = (BytesMut::new(), VecDeque::new());
        Ok(LogStream { body, left, framed: None, ready, over: false, docker: self.clone(), skips_before: None, turn })
    }
}

impl LogStream {
    /// Closes the stream, and returns its permit so that another log can be opened without waiting.
    fn into_turn(self) -> LongTurn {
        self.turn
    }

    fn add_piece(&mut self, source: LogOrigin, received: &Bytes) {
        let docker = &self.docker;
        let piece =
            read(source, received, |node| node.map_or(docker.clock_offset(), |node| docker.clock_offset_of(node)));
        if piece.at.is_none() || piece.at >= self.skips_before {
            self.ready.push_back(piece);
        }
    }

    /// Returns the next piece of the log, or `None` at the end. This method is cancel-safe.
    ///
    /// # Errors
    /// Fails if the connection breaks. The stream then yields nothing more.
    pub async fn next(&mut self) -> Option<Result<LogPiece, DockerError>> {
        loop {
            if let Some(piece) = self.ready.pop_front() {
                return Some(Ok(piece));
            }
            if self.over {
                return None;
            }
            let frame = if self.framed == Some(false) && self.left.len() > PIECE {
                let Ok(frame) = timeout(PAUSE, self.body.frame()).await else {
                    self.take(true);
                    continue;
                };
                frame
            } else {
                self.body.frame().await
            };
            match frame {
                None => {
                    self.over = true;
                    self.take(true);
                }
                Some(Err(error)) => {
                    self.over = true;
                    return Some(Err(DockerError::bad("reading logs", error)));
                }
                Some(Ok(frame)) => {
                    if let Some(data) = frame.data_ref() {
                        self.left.extend_from_slice(data);
                    }
                    self.take(false);
                }
            }
        }
    }

    fn take(&mut self, last: bool) {
        // A TTY log has no frames. A frame starts with its type and three zero bytes.
        if self.framed.is_none() && (self.left.len() >= 4 || last) {
            self.framed = Some(self.left.len() >= 4 && self.left[0] <= 3 && self.left[1..4] == [0, 0, 0]);
        }
        match self.framed {
            Some(true) => self.take_frames(),
            Some(false) => self.take_lines(last),
            None => {}
        }
    }

    fn take_frames(&mut self) {
        while self.left.len() >= 8 {
            let length = self.left[4..8].iter().fold(0_usize, |length, byte| (length << 8) | usize::from(*byte));
            if self.left.len() < 8 + length && length <= MOST {
                return;
            }
            let source = match self.left[0] {
                3 => LogOrigin::Engine,
                2 => LogOrigin::Err,
                _ => LogOrigin::Out,
            };
            self.left.advance(8);
            let mut frame = self.left.split_to(length.min(self.left.len())).freeze();
            while !frame.is_empty() {
                let end = frame.iter().position(|byte| *byte == b'\n').map_or(frame.len(), |at| at + 1);
                self.add_piece(source, &frame.split_to(end));
            }
        }
    }

    fn take_lines(&mut self, last: bool) {
        while let Some(end) = piece_end(&self.left) {
            let piece = self.left.split_to(end).freeze();
            self.add_piece(LogOrigin::Out, &piece);
        }
        if !self.left.is_empty() && (last || self.left.len() > MOST) {
            let piece = self.left.split().freeze();
            self.add_piece(LogOrigin::Out, &piece);
        }
    }
}

/// Finds where the first piece of a TTY log ends: after its line break, or at the header of the next piece.
fn piece_end(bytes: &[u8]) -> Option<usize> {
    let has_header = |at: usize| {
        let rest = &bytes[at..];
        rest.get(TIME - 1..=TIME) == Some(b"Z ")
            && parse_time(&rest[..TIME]).is_some()
            && first_word(&rest[TIME + 1..]).is_some_and(|(details, _)| parse_details(details).is_some())
    };
    // Look for a header only after a full-size piece. A program that prints another program's log then keeps its lines
    // intact.
    (0..bytes.len())
        .find_map(|at| if bytes[at] == b'\n' { Some(at + 1) } else { (at > PIECE && has_header(at)).then_some(at) })
}

/// Splits at the first space into the word and the rest. Returns `None` if there is no space.
fn first_word(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    bytes.iter().position(|byte| *byte == b' ').map(|at| (&bytes[..at], &bytes[at + 1..]))
}

fn parse_time(word: &[u8]) -> Option<SwarmTime> {
    SwarmTime::parse(str::from_utf8(word).ok()?)
}

fn parse_details(word: &[u8]) -> Option<&str> {
    str::from_utf8(word).ok().filter(|details| details.contains(TASK))
}

/// Parses `TIME KEY=VALUE,… TEXT`; a missing time or missing details are accepted.
fn read(source: LogOrigin, received: &Bytes, offset_of: impl Fn(Option<&NodeId>) -> ClockOffset) -> LogPiece {
    let (mut stamp, mut details, mut rest) = (None, "", &received[..]);
    if let Some((word, after)) = first_word(rest)
        && let Some(time) = parse_time(word)
    {
        (stamp, rest) = (Some(time), after);
    }
    if let Some((word, after)) = first_word(rest)
        && let Some(found) = parse_details(word)
    {
        (details, rest) = (found, after);
    }
    let detail = |key: &str| details.split(',').find_map(|pair| pair.strip_prefix(key)).map(clean);
    let node = detail("com.docker.swarm.node.id=").map(NodeId::from);
    let text = rest.strip_suffix(b"\n");
    LogPiece {
        source,
        at: stamp.map(|stamp| offset_of(node.as_ref()).to_local(stamp)),
        stamp,
        task: detail(TASK),
        node,
        text: received.slice_ref(text.unwrap_or(rest)),
        // A short piece without a line break is the last output of a container.
        is_partial: text.is_none() && rest.len() >= PIECE,
        hash: hash_of((source == LogOrigin::Err, &received[..received.len() - rest.len()], rest)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: &str = "2026-11-20T10:35:22.645649797Z com.docker.swarm.node.id=n,com.docker.swarm.service.id=s,com.docker.swarm.task.id=t ";

    #[test]
    fn a_line_with_details() {
        let line = read(LogOrigin::Out, &format!("{HEADER}up 3\n").into(), |_| ClockOffset::default());
        assert_eq!(line.at.unwrap().to_string(), "2026-11-20T10:35:22.645Z");
        assert_eq!((line.task.as_deref(), line.node.as_deref(), &line.text[..]), (Some("t"), Some("n"), &b"up 3"[..]));
        let report = read(LogOrigin::Engine, &"Error grabbing logs: rpc error".into(), |_| ClockOffset::default());
        assert_eq!((report.at, &report.text[..]), (None, &b"Error grabbing logs: rpc error"[..]));
        assert!(!line.is_partial && !report.is_partial);
    }

    #[test]
    fn a_piece_in_the_log_of_a_terminal_ends_where_the_next_begins() {
        let piece = format!("{HEADER}{}", "x".repeat(PIECE));
        assert_eq!(piece_end(piece.as_bytes()), None);
        assert_eq!(piece_end(format!("{piece}{HEADER}end\r\n").as_bytes()), Some(piece.len()));
        assert!(read(LogOrigin::Out, &piece.into(), |_| ClockOffset::default()).is_partial);
        let quoting = format!("{HEADER}another log says {HEADER}up\r\n");
        assert_eq!(piece_end(quoting.as_bytes()), Some(quoting.len()));
    }
}
