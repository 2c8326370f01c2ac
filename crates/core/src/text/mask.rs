//! Hides secrets in everything that pinnace quotes from a task: the log and the health check. Hosts, ports and plain
//! words stay visible.
//!
//! Logs are kept only in memory, and only after they have passed through a `Mask`.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::passwords::{MASK, is_plain, is_secret_name, keys_in, passwords_in_line, replace_passwords};
use super::sanitize::clean;

/// The minimum length of a secret that is searched for. Shorter secrets would match by chance.
const SHORTEST: usize = 4;
/// The minimum length of a fragment of a secret that gets hidden. A fragment that looks like ordinary words must be
/// twice as long.
const PIECE: usize = 8;
/// The maximum number of bytes that are kept of one line.
const LONGEST: usize = 16 << 10;
/// Common default passwords, which are not searched for. Masking such an ordinary word would garble sentences, and
/// would reveal the password.
const DEFAULTS: [&str; 12] = [
    "password", "secret", "admin", "root", "user", "test", "guest", "default", "postgres", "mysql", "redis", "example",
];

/// Matches the commands that the CI runners of GitHub, Azure and `TeamCity` execute when they appear in a job's output.
static RUNNER_COMMAND: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"(##)([[:word:]]*\[)|((?:^| ):)(:[A-Za-z][[:word:]-]*(?: |::))").ok());

#[derive(Default)]
pub(crate) struct Mask {
    /// Each known secret with its replacement text, the longest secret first.
    secrets: Vec<(String, String)>,
    pieces: HashSet<[u8; PIECE]>,
    /// The values of the environment variables that are not secret.
    public: Vec<String>,
}

impl Mask {
    /// Creates a mask for the secrets in a task's environment variables (`NAME=value`) and command.
    pub(crate) fn new(variables: &[String], command: &[String]) -> Self {
        let variables = variables.iter().filter_map(|entry| entry.split_once('='));
        let (secret, public): (Vec<_>, Vec<_>) = variables.partition(|(name, value)| is_secret_variable(name, value));
        let mut mask =
            Self { public: public.iter().map(|(_, value)| (*value).to_owned()).collect(), ..Self::default() };
        for (name, value) in secret {
            value.lines().for_each(|line| mask.add(&clean(line), format!("${name}")));
        }
        for (_, value) in public {
            mask.learn(value);
            mask.take_passwords(&[value.to_owned()]);
        }
        mask.take_passwords(command);
        mask
    }

    fn add(&mut self, secret: &str, shown: String) {
        let is_public = is_plain(secret) && self.public.iter().any(|value| value == secret);
        if secret.len() < SHORTEST || is_public || DEFAULTS.contains(&secret) || self.shown(secret).is_some() {
            return;
        }
        self.pieces.extend(secret.as_bytes().array_windows().copied());
        let place = self.secrets.partition_point(|(known, _)| known.len() > secret.len());
        self.secrets.insert(place, (secret.to_owned(), shown));
    }

    fn shown(&self, secret: &str) -> Option<&str> {
        self.secrets.iter().find(|(known, _)| known == secret).map(|(_, shown)| shown.as_str())
    }

    /// Returns the words of a command with the passwords masked, and remembers the passwords so that they are hidden in
    /// other text too.
    pub(crate) fn take_passwords(&mut self, words: &[String]) -> Vec<String> {
        replace_passwords(words, &mut |password| {
            // A header's token may be logged without the scheme, such as `Bearer`, so remember the token alone.
            self.add(password.rsplit(' ').next().unwrap_or(password), MASK.to_owned());
            self.shown(password).unwrap_or(MASK).to_owned()
        })
    }

    /// Remembers the secrets that are recognizable from their context in `line`, because other lines may repeat the
    /// secrets without that context.
    pub(crate) fn learn(&mut self, line: &str) {
        let line = &line[..line.floor_char_boundary(LONGEST)];
        for place in passwords_in_line(line).into_iter().filter(|place| !is_plain(&line[place.clone()])) {
            self.add(line[place].rsplit(' ').next().unwrap_or_default(), MASK.to_owned());
        }
    }

    /// Returns `text` as one sanitized line, with secrets masked and CI runner commands disabled. Indentation is kept.
    pub(crate) fn apply(&self, text: &str) -> String {
        let text = clean(&text[..text.floor_char_boundary(LONGEST)]);
        let mut places = passwords_in_line(&text);
        places.extend(self.secrets.iter().flat_map(|(secret, _)| whole(&text, secret)));
        places.extend(self.pieces_in(&text));
        places.sort_by_key(|place| place.start);
        let mut merged: Vec<Range<usize>> = Vec::new();
        for place in places {
            match merged.last_mut() {
                Some(last) if place.start <= last.end => last.end = last.end.max(place.end),
                _ => merged.push(place),
            }
        }
        let mut masked = text.clone();
        for place in merged.into_iter().rev() {
            masked.replace_range(place.clone(), self.shown(&text[place]).unwrap_or(MASK));
        }
        let indentation = &masked[..masked.len() - masked.trim_start().len()];
        let masked = indentation.to_owned() + &masked.split_whitespace().collect::<Vec<_>>().join(" ");
        RUNNER_COMMAND.as_ref().map_or_default(|command| command.replace_all(&masked, "$1$3 $2$4").into_owned())
    }

    /// Finds long fragments of secrets in `text`. For example, a program that fails to parse a URL may log a part of
    /// the password.
    fn pieces_in(&self, text: &str) -> Vec<Range<usize>> {
        let mut found: Vec<Range<usize>> = Vec::new();
        for (at, _) in text.as_bytes().array_windows().enumerate().filter(|(_, piece)| self.pieces.contains(*piece)) {
            let place = text.floor_char_boundary(at)..text.ceil_char_boundary(at + PIECE);
            match found.last_mut() {
                Some(last) if place.start < last.end => last.end = place.end,
                _ => found.push(place),
            }
        }
        found.retain(|place| place.len() >= 2 * PIECE || !is_plain(&text[place.clone()]));
        found
    }
}

fn is_secret_variable(name: &str, value: &str) -> bool {
    let is_hash = value.len() >= 32 && value.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_secret_name(name, value) || is_hash || keys_in(value).next() == Some(0..value.len())
}

/// Finds the occurrences of `secret` in `text`. A secret that looks like an ordinary word is ignored inside a longer
/// word.
fn whole<'a>(text: &'a str, secret: &'a str) -> impl Iterator<Item = Range<usize>> {
    let places = text.match_indices(secret).map(|(at, _)| at..at + secret.len());
    places.filter(|place| {
        let is_inner = text[..place.start].ends_with(char::is_alphanumeric)
            || text[place.end..].starts_with(char::is_alphanumeric);
        !is_inner || !is_plain(secret)
    })
}

/// Masks the secrets in a program's output, given the program's environment variables (`NAME=value`) and command.
pub fn masked_lines(lines: &[String], variables: &[String], command: &[String]) -> Vec<String> {
    let mut mask = Mask::new(variables, command);
    for line in lines {
        mask.learn(line);
    }
    lines.iter().map(|line| mask.apply(line)).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn lines_lose_the_secrets_of_the_spec_and_their_own() {
        let lines = ["login with hunter2hunter2 failed", "GET postgres://app:s3cretpw@db/shop"].map(str::to_owned);
        let masked = super::masked_lines(&lines, &["DB_PASSWORD=hunter2hunter2".to_owned()], &[]);
        assert_eq!(masked, ["login with $DB_PASSWORD failed", "GET postgres://app:***@db/shop"]);
    }

    use super::*;

    fn mask() -> Mask {
        let variables = "LOG_LEVEL=error QUEUE=database DB_HOST=postgres DB_PORT=5432 AUTH_URL=http://auth:9000 USE_AUTH=true \
            KEY_FILE=/run/secrets/key DB_PASSWORD=Xk29vLq7mZ ADMIN_PASSWORD=password SECRET_KEY_BASE=production-2024-x \
            REDIS_URL=redis://:q3Zk9Lw0pXv1bN7/aA=@redis:6379/0 STRIPE=Zx81kQp0Lm29vB7nR4tY6wE3";
        Mask::new(&variables.split_whitespace().map(str::to_owned).collect::<Vec<_>>(), &[])
    }

    #[test]
    fn hosts_ports_and_words_stay() {
        for line in [
            "PHP Fatal error: database \"shop\" does not exist at postgres:5432 in production",
            "  could not translate host name \"postgress\"",
            "password authentication failed (using password: YES), true",
            "dial tcp auth:9000: connection refused at http://auth:9000/users/a@b.example",
            "cannot load key: no such file /run/secrets/key",
            "missing key: 'STRIPE_KEY'; invalid token: expired",
            "FATAL: password authentication failed for user \"shop\" at db:5432",
            "secret not found: DB_PASSWORD",
            "missing secret: db_password",
            "no such secret: stripe_key",
            "invalid api_key: expired",
            "cannot read secret: timeout",
            "invalid token: TokenExpiredError: jwt expired",
            "SECRET_KEY: unbound variable, PWD=/app, JWT_SECRET: Required",
            "no such image r.io/app:1@sha256:6c3c624b58dbbcd3c0dd82b4c53f04194d1247c6eebdaab7c610cf7d66709b3b",
            "at com.acme.OAuth2AuthorizationCodeGrantFilter on ::1 in std::vec::Vec",
        ] {
            assert_eq!(mask().apply(line), line);
        }
    }

    #[test]
    fn secrets_are_hidden_by_their_name_their_place_or_their_shape() {
        for (line, secret) in [
            ("{'db_host': 'postgres', '...password': '$DB_PASSWORD'}", "Xk29vLq7mZ"),
            ("no account for $STRIPE", "Zx81kQp0Lm29vB7nR4tY6wE3"),
            ("Port could not be cast to integer value as '***'", "q3Zk9Lw0pXv1bN7"),
            ("+ export PGPASSWORD=***", "sesame"),
            ("settings: password: ***", "sesame"),
            ("settings: password: ***", "MyBigError"),
            ("settings: password=***", "expired"),
            ("wrong secret: ***", "sesame"),
            ("missing secret: ***", "ab12cd34"),
            ("{\"apiKey\": \"***\", \"a\": 1}", "open sesame"),
            ("401 for url: http://auth:9000/flags?api_key=***&a=1", "ak9f83"),
            ("run --client-secret *** --fast", "sesame"),
            ("+ redis-cli -a *** ping", "s3same"),
            ("ERROR 401, sent Authorization: *** again", "Bearer abc.def"),
            ("ERROR request failed; authorization=***", "Token dXNlcg=="),
            ("invalid token: *** for user", "ab12cd34"),
            ("ERROR cannot open app:***@tcp(mysql:3306)/db", "s3c/r@t"),
            ("ERROR cannot open app:***@db:5432", "s3cret"),
            ("ERROR expired: ***", "eyJhbGc.eyJzdWI.c2ln"),
            ("POST https://hooks.example/services/T01/*** failed", "a8Fk29dLq0Zx7Vb3Nm5Tr1Yw"),
        ] {
            let shown = line.split(['\'', ' ']).find(|word| word.starts_with('$')).unwrap_or(MASK);
            assert_eq!(mask().apply(&line.replace(shown, secret)), line);
        }
    }

    #[test]
    fn a_secret_that_one_line_names_is_hidden_in_the_others() {
        let mut mask = mask();
        mask.learn("+ PGPASSWORD=Fi1eS3cret key=user");
        assert_eq!(mask.apply("Fi1eS3cret is wrong for this user"), "*** is wrong for this user");
    }

    #[test]
    fn no_line_is_a_command_to_a_runner() {
        let line = "  ::error file=a::one ##[error]two ##vso[task.complete]three ::add-mask::four";
        assert_eq!(
            mask().apply(line),
            "  : :error file=a::one ## [error]two ## vso[task.complete]three : :add-mask::four"
        );
    }
}
