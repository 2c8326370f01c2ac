//! Parses the fields of a structured log line, which is either JSON or pairs such as `level=error`.

use serde_json::{Map, Value};

use super::level::LogLevel;

/// The maximum length in bytes of a field value that is shown beside the message. Longer fields are left out.
const SHOWN: usize = 80;
/// The fields that loggers add to every line.
const OF_LOGGER: &str =
    "level level_name lvl s @l time ts t @t timestamp @timestamp datetime channel pid hostname v caller logger";
const LEVEL: &str = "level_name levelname level severity lvl log.level LogLevel Level @l s record.level.name";
const MESSAGE: &str = "msg message Message event log @m @mt record.message";
const ERROR: &str = "error err exception exc_info Exception @x error.message attr.error stack_trace stack";
const TRACE: &str =
    "stack err.stack error.stack stack_trace stacktrace error.stack_trace exception exc_info Exception @x";

pub(super) struct LogFields(Map<String, Value>);

impl LogFields {
    /// Parses a structured log line. Returns `None` unless the line is JSON, or consists of `name=value` pairs that
    /// include a level.
    pub fn of(line: &str) -> Option<Self> {
        if line.starts_with('{') {
            return Self::of_json(line);
        }
        let has_level = line.contains("level=") || line.contains("lvl=");
        let begins_with_pair = line.split(' ').next().is_some_and(|first| first.contains('='));
        (has_level && begins_with_pair).then(|| Self::of_pairs(line)).filter(|fields| fields.level().is_some())
    }

    /// Parses the JSON object at the start of `text`, and ignores anything after it.
    pub(super) fn of_json(text: &str) -> Option<Self> {
        serde_json::Deserializer::from_str(text).into_iter().next()?.ok().map(Self)
    }

    /// Parses the `name=value` pairs in a line. If a name occurs twice, the first value wins.
    pub(super) fn of_pairs(line: &str) -> Self {
        let mut pairs = Map::new();
        let mut rest = line;
        while !rest.is_empty() {
            let (token, after) = rest.split_at(token_length(rest));
            if let Some((name, value)) = token.split_once('=') {
                pairs.entry(name).or_insert_with(|| serde_json::from_str(value).unwrap_or_else(|_| value.into()));
            }
            rest = after.trim_start_matches(' ');
        }
        Self(pairs)
    }

    /// Iterates over the values of the fields in `names`, a space-separated list, skipping missing fields. A name with
    /// dots also matches nested fields.
    pub fn values<'a>(&'a self, names: &'a str) -> impl Iterator<Item = &'a Value> {
        names.split(' ').filter_map(|name| {
            let mut path = name.split('.');
            self.0.get(name).or_else(|| path.next().and_then(|first| path.try_fold(self.0.get(first)?, Value::get)))
        })
    }

    fn text<'a>(&'a self, names: &'a str) -> Option<&'a str> {
        let mut texts = self.values(names).filter_map(|value| value.as_str().or(value["message"].as_str()));
        texts.find(|text| !text.is_empty())
    }

    /// Returns the line's level, and the word to display for it, such as `WARN`.
    pub fn level(&self) -> Option<(LogLevel, String)> {
        self.values(LEVEL).find_map(|value| {
            let word = value.as_str();
            if let Some((level, word)) = word.and_then(LogLevel::named).zip(word) {
                return Some((level, if word == "Information" { level.label() } else { word }.to_uppercase()));
            }
            let level = word.and_then(LogLevel::lettered).or(value.as_u64().map(LogLevel::numbered))?;
            Some((level, level.label().to_owned()))
        })
    }

    pub fn message(&self) -> Option<&str> {
        self.text(MESSAGE)
    }

    pub fn error(&self) -> Option<&str> {
        self.text(ERROR)
    }

    pub(super) fn has_trace(&self) -> bool {
        self.values(TRACE).filter_map(Value::as_str).any(|trace| trace.trim().contains('\n'))
    }

    /// Formats the remaining short fields as `name=value`, each preceded by a space. The level, the message, the error
    /// and the logger's standard fields are left out.
    pub fn others(&self) -> String {
        let texts = [self.text(LEVEL), self.message(), self.error()];
        let others = self.0.iter().filter_map(|(name, value)| {
            let word = value.as_str().filter(|text| !text.contains(char::is_whitespace));
            let shown = word.map_or_else(|| value.to_string(), str::to_owned);
            let is_told = texts.into_iter().flatten().any(|text| value == text)
                || OF_LOGGER.split(' ').any(|known| known == name);
            (!is_told && !value.is_object() && shown.len() <= SHOWN).then(|| format!(" {name}={shown}"))
        });
        others.collect()
    }
}

/// Returns the length of `text` up to the first space that is outside quotes.
fn token_length(text: &str) -> usize {
    let (mut is_quoted, mut is_escaped) = (false, false);
    let end = text.bytes().position(|byte| {
        is_quoted ^= byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        byte == b' ' && !is_quoted
    });
    end.unwrap_or(text.len())
}
