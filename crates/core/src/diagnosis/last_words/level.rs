//! Finds the level that a logger gave to a line. Only the line's *header*, which is the part before the message, is
//! searched. A word such as "error" inside the message is not a level.

/// The maximum length in bytes of a log line's header, which is the part before the message.
const HEADER: usize = 300;
/// The maximum number of plain words before a log line's message, such as the names of a logger and a thread.
const NAMES: usize = 2;
const DATE_WORDS: [&str; 23] = [
    "Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun", "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep",
    "Oct", "Nov", "Dec", "AM", "PM", "UTC", "GMT",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum LogLevel {
    Debug,
    /// Any level from `info` to `warning`.
    Low,
    Error,
    Fatal,
}

impl LogLevel {
    pub fn named(word: &str) -> Option<Self> {
        const LEVELS: [(LogLevel, &[&str]); 4] = [
            (
                LogLevel::Debug,
                &["debug", "dbg", "dbug", "debu", "trace", "trce", "trc", "verbose", "vrb", "fine", "finer", "finest"],
            ),
            (
                LogLevel::Low,
                &[
                    "info",
                    "inf",
                    "information",
                    "notice",
                    "note",
                    "success",
                    "warn",
                    "warning",
                    "wrn",
                    "system",
                    "deprecated",
                ],
            ),
            (LogLevel::Error, &["error", "err", "erro", "eror", "severe", "fail"]),
            (
                LogLevel::Fatal,
                &["fatal", "fata", "ftl", "panic", "dpanic", "emerg", "emergency", "alert", "crit", "critical"],
            ),
        ];
        if word.len() < 3 || !word.bytes().all(|byte| byte.is_ascii_alphabetic()) {
            return None;
        }
        let found = LEVELS.iter().find(|(_, names)| names.iter().any(|name| name.eq_ignore_ascii_case(word)));
        found.map(|(level, _)| *level)
    }

    /// Parses a one-letter level, as written by Go's glog and by MongoDB.
    pub(super) fn lettered(letter: &str) -> Option<Self> {
        match letter {
            "D" => Some(Self::Debug),
            "I" | "W" => Some(Self::Low),
            "E" => Some(Self::Error),
            "F" => Some(Self::Fatal),
            _ => None,
        }
    }

    /// Converts a numeric level from syslog (0 to 7), pino and bunyan (10 to 60), or Monolog (100 to 600).
    pub fn numbered(number: u64) -> Self {
        match number {
            0..=2 | 60..100 | 500.. => Self::Fatal,
            3 | 50..60 | 400..500 => Self::Error,
            4..=6 | 30..50 | 200..400 => Self::Low,
            _ => Self::Debug,
        }
    }

    pub fn label(self) -> &'static str {
        match self {
            Self::Debug => "DEBUG",
            Self::Low => "INFO",
            Self::Error => "ERROR",
            Self::Fatal => "FATAL",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct StatedLevel {
    pub level: LogLevel,
    /// The length in bytes of the text before the level, if that text has only timestamps, thread names and IDs.
    /// Otherwise 0.
    pub prefix: usize,
}

/// A space-separated part of a log line.
#[derive(Clone, Copy)]
pub(super) struct Token<'a> {
    pub at: usize,
    pub text: &'a str,
    /// True if the token starts inside square brackets.
    is_enclosed: bool,
    /// True for an ordinary word, as opposed to a time, a number, an ID or a field.
    pub is_word: bool,
}

pub(super) fn is_date_word(word: &str) -> bool {
    word.len() <= 3 && DATE_WORDS.contains(&word)
}

/// Iterates over the tokens at the start of a log line, and stops once enough ordinary words show that the message has
/// begun.
pub(super) fn header(line: &str) -> impl Iterator<Item = Token<'_>> {
    let (mut at, mut depth, mut words) = (0, 0_usize, 0);
    let tokens = line.split(' ').map_while(move |text| {
        if at > HEADER || words > NAMES {
            return None;
        }
        let bare = text.trim_end_matches([':', ',']);
        let is_enclosed = depth > 0;
        let is_word = !is_enclosed && !bare.is_empty() && bare.chars().all(char::is_alphabetic) && !is_date_word(bare);
        let token = Token { at, text, is_enclosed, is_word };
        at += text.len() + 1;
        words += usize::from(is_word);
        for byte in text.bytes().take(HEADER) {
            depth = (depth + usize::from(byte == b'[')).saturating_sub(usize::from(byte == b']'));
        }
        Some(token)
    });
    tokens.filter(|token| !token.text.is_empty())
}

pub(super) fn stated(line: &str) -> Option<StatedLevel> {
    if let Some(level) = of_glog(line) {
        return Some(StatedLevel { level, prefix: 0 });
    }
    let mut last_word: Option<&str> = None;
    for token in header(line) {
        // `LOG` is not treated as a level. PostgreSQL and NestJS use it for ordinary lines, but PostgreSQL also uses it
        // to explain why it will not start.
        if matches!(token.text, "LOG" | "LOG:") {
            return None;
        }
        if let Some(level) = in_token(token, &line[token.at..], last_word) {
            let is_apart = last_word.is_none() && !token.is_enclosed;
            return Some(StatedLevel { level, prefix: if is_apart { token.at } else { 0 } });
        }
        last_word = token.is_word.then_some(token.text).or(last_word);
    }
    None
}

/// Parses the level from a glog header, such as `E0102 03:00:00.1 …`.
fn of_glog(line: &str) -> Option<LogLevel> {
    let (letter, date) = line.split_once(' ')?.0.split_at_checked(1)?;
    LogLevel::lettered(letter).filter(|_| date.len() == 4 && date.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Finds a log level in one token of a line's header. `rest` is the line from that token on, and `last_word` is the
/// nearest ordinary word before the token.
fn in_token(token: Token<'_>, rest: &str, last_word: Option<&str>) -> Option<LogLevel> {
    // `error:` is a level at the start of a line or after a program's name, but not in `Validation error:`.
    if last_word.is_none_or(|word| word.ends_with(':') || matches!(word, "PHP" | "Parse")) {
        let first = rest.get(..12).filter(|first| first.eq_ignore_ascii_case("fatal error:"));
        let word = first.map(|first| &first[..5]).or(token.text.strip_suffix(':'));
        // zap writes the level as a bare word before the source location.
        let has_source = rest.split(' ').nth(1).is_some_and(|next| next.contains(".go:"));
        if let Some(level) = word.or(has_source.then_some(token.text)).and_then(LogLevel::named) {
            return Some(level);
        }
    }
    if token.text.starts_with(['/', '"', '\'']) || token.text.contains('=') {
        return None;
    }

    let text = &token.text[..token.text.floor_char_boundary(HEADER)];
    let has_frame = token.is_enclosed || text.contains(['[', '|', '<']);
    let mut at = 0;
    text.split(['[', ']', '|', '<', '>', '(', ')', ':', '.', '/']).find_map(|word| {
        let (before, after) = (text[..at].chars().next_back(), text[at + word.len()..].chars().next());
        at += word.len() + 1;
        let level = LogLevel::named(word).filter(|_| before != Some('/') && after != Some('.'))?;
        let is_in_capitals = word.bytes().all(|byte| byte.is_ascii_uppercase());
        let is_framed = has_frame && matches!(after, None | Some(']' | '|' | '>')) && before != Some('.');
        (is_in_capitals || is_framed).then_some(level)
    })
}

#[cfg(test)]
mod tests {
    use super::LogLevel::{Debug, Error, Fatal, Low};
    use super::*;

    #[test]
    fn a_level_stands_in_the_header() {
        for (line, expected) in [
            ("production.INFO: Order placed {\"error\":null}", Some(Low)),
            ("production.ERROR: no such table", Some(Error)),
            ("[Nest] 27473  - 01/02/2027, 9:36:21 PM   ERROR [ExceptionsHandler] TypeError: x", Some(Error)),
            (
                "pid=1 tid=bq1 class=PruneFailedPaymentsJob jid=41f5886391736ddbe3d47ed1 elapsed=0.0 INFO: fail",
                Some(Low),
            ),
            ("| WARNING  | __main__:handle:12 - Setting ERROR is deprecated", Some(Low)),
            ("- shop - MainThread - CRITICAL - no broker", Some(Fatal)),
            ("[2027-01-02 10:00:00,123: ERROR/ForkPoolWorker-1] Task raised", Some(Error)),
            ("[Sat Jan 02 10:00:00 2027] [php:error] [pid 7] PHP Warning: x", Some(Error)),
            ("[error    ] job failed", Some(Error)),
            ("[10:00:00 ERR] job failed", Some(Error)),
            ("10:00:00.1|Error|Shop.Worker|job failed", Some(Error)),
            ("error main.go:9 job failed", Some(Error)),
            ("ERROR:root:job failed", Some(Error)),
            ("ERRO[0001] job failed", Some(Error)),
            ("E, [2027-01-02T10:00:00 #1] ERROR -- : job failed", Some(Error)),
            ("fail: Shop.Worker[0]", Some(Error)),
            ("dbug: Shop.Worker[0]", Some(Debug)),
            ("W0102 10:00:00.1 1 main.go:9] ERROR is slow", Some(Low)),
            ("psql: error: connection failed", Some(Error)),
            ("nginx: [emerg] no port", Some(Fatal)),
            ("PHP Fatal error:  Uncaught Error: x", Some(Fatal)),
            ("PHP Warning:  Undefined array key", Some(Low)),
            ("Validation error: the address is missing", None),
            ("error loading the file", None),
            ("set the state to ERROR", None),
            ("order=7 state=ERROR", None),
            ("[21971] LOG:  statement: SELECT ERROR", None),
            ("served /static/ERROR", None),
            ("[shop.error] imported", None),
            ("served error.svg [error.svg]", None),
        ] {
            assert_eq!(stated(line).map(|stated| stated.level), expected, "{line}");
        }
    }

    #[test]
    fn numbers_follow_their_logger() {
        let levels = [3, 6, 20, 40, 50, 60, 100, 200, 300, 400, 500].map(LogLevel::numbered);
        assert_eq!(levels, [Error, Low, Debug, Low, Error, Fatal, Debug, Low, Low, Error, Fatal]);
    }
}
