//! The words in a spec or a log line that may be host names. They are kept as short hashes: a value of a variable may be secret.

/// Parts of the names of variables whose value names no host, unless it is a URL.
const NO_HOST: [&str; 5] = ["PASS", "SECRET", "TOKEN", "_KEY", "USER"];
/// The most words that are kept of one spec or line.
const MOST: usize = 256;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Debug)]
#[debug("..")]
pub(crate) struct HostName(u32);

impl HostName {
    pub fn of(name: &str) -> Self {
        Self(
            name.bytes().fold(0x811c_9dc5, |hash, byte| {
                (hash ^ u32::from(byte.to_ascii_lowercase())).wrapping_mul(0x0100_0193)
            }),
        )
    }
}

pub(crate) struct HostWord<'a> {
    pub text: &'a str,
    /// Set if a URL or a port shows that it is a host.
    pub is_address: bool,
}

/// Iterates over the words of a text, except for a shell's variables, and the schemes, logins and paths of URLs.
pub(crate) fn host_words(text: &str) -> impl Iterator<Item = HostWord<'_>> {
    let is_inner = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
    let mut end = 0;
    std::iter::from_fn(move || {
        loop {
            let start = end + text.as_bytes()[end..].iter().position(is_inner)?;
            end = start + text.as_bytes()[start..].iter().take_while(|byte| is_inner(byte)).count();
            let (before, word, after) = (&text[..start], &text[start..end], &text[end..]);
            let is_authority = before.ends_with("//");
            let is_login = after.starts_with('@')
                || (is_authority && after.split(['/', ' ', ',']).next().is_some_and(|rest| rest.contains('@')));
            let is_variable = before.ends_with('$') || before.ends_with("${");
            if is_login || is_variable || after.starts_with("://") || (before.ends_with('/') && !is_authority) {
                continue;
            }
            let has_port = after.strip_prefix(':').is_some_and(|port| port.starts_with(|c: char| c.is_ascii_digit()));
            let word = word.strip_prefix("tasks.").unwrap_or(word).trim_end_matches('.');
            // `db.shop_default` names a network too; no public domain has an underscore.
            let text = word.split_once('.').filter(|(_, network)| network.contains('_')).map_or(word, |(name, _)| name);
            return Some(HostWord { text, is_address: is_authority || has_port || before.ends_with('@') });
        }
    })
}

/// Iterates over the words in the value of a variable, which is given as `NAME=value`.
pub(crate) fn variable_words(entry: &str) -> impl Iterator<Item = HostWord<'_>> {
    let (name, value) = entry.split_once('=').unwrap_or_default();
    let is_host = ["HOST", "ADDR", "SERVER"].iter().any(|end| name.ends_with(end));
    let is_other = !is_host && NO_HOST.iter().any(|part| name.contains(part)) && !value.contains("://");
    host_words(if is_other { "" } else { value })
        .map(move |word| HostWord { is_address: word.is_address || is_host, ..word })
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostNames(Box<[HostName]>);

impl HostNames {
    pub fn in_spec<'a>(variables: impl Iterator<Item = &'a str>, arguments: impl Iterator<Item = &'a str>) -> Self {
        variables.flat_map(variable_words).chain(arguments.flat_map(host_words)).map(|word| word.text).collect()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = HostName> {
        self.0.iter().copied()
    }

    pub(crate) fn contains(&self, name: HostName) -> bool {
        self.0.contains(&name)
    }
}

impl<'a> FromIterator<&'a str> for HostNames {
    fn from_iter<I: IntoIterator<Item = &'a str>>(names: I) -> Self {
        let names = names.into_iter().filter(|name| !name.bytes().all(|byte| byte.is_ascii_digit()));
        Self(names.take(MOST).map(HostName::of).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_found_by_its_place() {
        let names = |entry| HostNames::in_spec([entry].into_iter(), [].into_iter()).contains(HostName::of("db"));
        for entry in
            ["A=db", "A=x:1,DB:2", "A=pg://u:p@db/x", "A=tasks.db", "A=host=db", "A=db.shop_default", "USER_HOST=db"]
        {
            assert!(names(entry), "{entry}");
        }
        for entry in
            ["db", "A=db://x", "A=pg://db:db@x/db", "A=db.example.com", "A=db2", "PG_USER=db", "A=/var/db", "A=é"]
        {
            assert!(!names(entry), "{entry}");
        }
    }
}
