//! Hides secrets in everything that pinnace quotes from a task: the log and the health check. Hosts, ports and plain
//! words stay visible.
//!
//! Logs are kept only in memory, and only after they have passed through a `Mask`.

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::encodings::readings;
use super::keys::possible_keys_in;
use super::passwords::{MASK, is_plain, passwords_in_line, replace_passwords};
use super::sanitize::clean;
use super::secrets::{self, Secret, merged};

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

/// What a task was given, and may therefore repeat in its log. This holds secrets, so it must not be logged or stored.
#[derive(Clone, Default)]
pub struct TaskInputs {
    pub image: String,
    /// The environment variables, as `NAME=value`.
    pub variables: Vec<String>,
    /// The words of the command, the arguments and the health check.
    pub command: Vec<String>,
    /// The container's labels, as pairs of name and value.
    pub labels: Vec<(String, String)>,
    /// The contents of the Docker secrets that pinnace knows.
    pub secret_files: Vec<Vec<u8>>,
    /// True if the task has a Docker secret whose content pinnace does not know.
    pub has_unknown_secret: bool,
}

impl TaskInputs {
    /// Returns the inputs of a task that has nothing but these environment variables (`NAME=value`).
    #[cfg(test)]
    pub(crate) fn of_variables<'a>(variables: impl IntoIterator<Item = &'a str>) -> Self {
        Self { variables: variables.into_iter().map(str::to_owned).collect(), ..Self::default() }
    }
}

#[derive(Default)]
pub(crate) struct Mask {
    /// Each known secret with its replacement text.
    secrets: HashMap<Vec<u8>, String>,
    /// The secrets that are too short to be found by their fragments, in their [`comparable`] form.
    short: Vec<Vec<u8>>,
    pieces: HashSet<[u8; PIECE]>,
    /// The image, and the values of the environment variables that are not secret.
    public: Vec<String>,
    /// True if everything that could be a key is hidden, because some secrets are unknown.
    hides_possible_keys: bool,
}

impl Mask {
    pub(crate) fn new(inputs: &TaskInputs) -> Self {
        let variables = inputs.variables.iter().filter_map(|entry| entry.split_once('='));
        let variables: Vec<_> =
            variables.map(|(name, value)| (name, value, secrets::in_variable(name, value))).collect();
        let public = variables.iter().filter(|(.., found)| found.is_empty()).map(|(_, value, _)| (*value).to_owned());
        let public = public.chain([inputs.image.clone()]).collect();
        let mut mask = Self { public, hides_possible_keys: inputs.has_unknown_secret, ..Self::default() };

        let (whole, inner): (Vec<_>, Vec<_>) = variables
            .iter()
            .flat_map(|(name, value, found)| found.iter().map(move |secret| (name, value, secret)))
            .partition(|(_, value, secret)| secret.text == **value);
        for (name, value, _) in whole {
            mask.add_lines(value, &format!("${name}"));
        }
        let of_labels = inputs.labels.iter().flat_map(|(name, value)| secrets::in_label(name, value));
        let others = of_labels.chain(secrets::in_command(&inputs.command));
        for Secret { text, .. } in inner.into_iter().map(|(.., secret)| secret.clone()).chain(others) {
            mask.add_password(&text);
        }
        for content in &inputs.secret_files {
            match str::from_utf8(content) {
                Ok(text) => mask.add_lines(text, MASK),
                Err(_) => mask.add(content, MASK),
            }
        }
        mask
    }

    /// Remembers each line of a secret, and the passwords inside the lines, as in a file of settings.
    fn add_lines(&mut self, secret: &str, shown: &str) {
        for line in secret.lines().map(str::trim) {
            self.add(line.as_bytes(), shown);
            self.add(clean(line).as_bytes(), shown);
            for inner in secrets::in_variable("", line) {
                self.add_password(&inner.text);
            }
        }
    }

    fn add_password(&mut self, password: &str) {
        // A header's token may be logged without the scheme, such as `Bearer`, so remember the token alone.
        let token = password.rsplit(' ').next().unwrap_or(password);
        self.add(password.as_bytes(), MASK);
        self.add(token.as_bytes(), MASK);
        // A URL holds its password encoded, but the program may log the password itself.
        if let Some(decoded) = readings(token).get(1).filter(|_| token.contains('%')) {
            self.add(&decoded.bytes, MASK);
        }
    }

    fn add(&mut self, secret: &[u8], shown: &str) {
        let text = String::from_utf8_lossy(secret);
        let is_public = is_plain(&text) && self.public.iter().any(|value| *value == text);
        if secret.len() < SHORTEST || is_public || DEFAULTS.contains(&&*text) || self.secrets.contains_key(secret) {
            return;
        }
        self.secrets.insert(secret.to_vec(), shown.to_owned());
        let secret = comparable(secret);
        self.pieces.extend(secret.array_windows().copied());
        if secret.len() < 2 * PIECE {
            self.short.push(secret);
        }
    }

    fn shown(&self, secret: &str) -> &str {
        self.secrets.get(secret.as_bytes()).map_or(MASK, String::as_str)
    }

    /// Returns the words of a command with the passwords masked, and remembers the passwords so that they are hidden in
    /// other text too.
    pub(crate) fn take_passwords(&mut self, words: &[String]) -> Vec<String> {
        replace_passwords(words, &mut |password, _| {
            self.add_password(password);
            self.shown(password).to_owned()
        })
    }

    /// Remembers the secrets that are recognizable from their context in `line`, because other lines may repeat the
    /// secrets without that context.
    pub(crate) fn learn(&mut self, line: &str) {
        let line = &line[..line.floor_char_boundary(LONGEST)];
        for place in passwords_in_line(line).into_iter().filter(|place| !is_plain(&line[place.clone()])) {
            self.add(line[place].rsplit(' ').next().unwrap_or_default().as_bytes(), MASK);
        }
    }

    /// Returns `text` as one sanitized line, with secrets masked and CI runner commands disabled. Indentation is kept.
    pub(crate) fn apply(&self, text: &str) -> String {
        let text = clean(&text[..text.floor_char_boundary(LONGEST)]);
        let mut places = passwords_in_line(&text);
        if !self.secrets.is_empty() {
            for reading in readings(&text) {
                places.extend(self.secrets_in(&reading.bytes).iter().map(|place| reading.origin(place)));
            }
        }
        if self.hides_possible_keys {
            let is_public = |place: &Range<usize>| self.public.iter().any(|value| value.contains(&text[place.clone()]));
            places.extend(possible_keys_in(&text).into_iter().filter(|place| !is_public(place)));
        }
        let mut masked = text.clone();
        for place in merged(places).into_iter().rev() {
            masked.replace_range(place.clone(), self.shown(&text[place]));
        }
        let indentation = &masked[..masked.len() - masked.trim_start().len()];
        let masked = indentation.to_owned() + &masked.split_whitespace().collect::<Vec<_>>().join(" ");
        RUNNER_COMMAND.as_ref().map_or_default(|command| command.replace_all(&masked, "$1$3 $2$4").into_owned())
    }

    /// Finds the known secrets in `text`, and long fragments of them. For example, a program that fails to parse a URL
    /// may log a part of the password.
    fn secrets_in(&self, text: &[u8]) -> Vec<Range<usize>> {
        let text = comparable(text);
        let pieces = text.array_windows().enumerate().filter(|(_, piece)| self.pieces.contains(*piece));
        let mut found = merged(pieces.map(|(at, _)| at..at + PIECE).collect());
        found.retain(|place| place.len() >= 2 * PIECE || !looks_plain(&text[place.clone()]));
        found.extend(self.short.iter().flat_map(|secret| whole(&text, secret)));
        found
    }
}

/// Replaces each space with `+`, so that a secret also matches its form in a query string.
fn comparable(text: &[u8]) -> Vec<u8> {
    text.iter().map(|byte| if *byte == b' ' { b'+' } else { *byte }).collect()
}

fn looks_plain(text: &[u8]) -> bool {
    str::from_utf8(text).is_ok_and(is_plain)
}

/// Finds the occurrences of `secret` in `text`. A secret that looks like an ordinary word is ignored inside a longer
/// word.
fn whole<'a>(text: &'a [u8], secret: &'a [u8]) -> impl Iterator<Item = Range<usize>> {
    let starts = text.windows(secret.len()).enumerate().filter(move |(_, window)| *window == secret);
    starts.map(|(at, _)| at..at + secret.len()).filter(|place| {
        let neighbours = [text[..place.start].last(), text.get(place.end)];
        !neighbours.into_iter().flatten().any(u8::is_ascii_alphanumeric) || !looks_plain(secret)
    })
}

/// Masks the secrets in a program's output.
pub fn masked_lines(lines: &[String], inputs: &TaskInputs) -> Vec<String> {
    let mut mask = Mask::new(inputs);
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
        let masked = masked_lines(&lines, &TaskInputs::of_variables(["DB_PASSWORD=hunter2hunter2"]));
        assert_eq!(masked, ["login with $DB_PASSWORD failed", "GET postgres://app:***@db/shop"]);
    }

    use super::*;

    fn mask() -> Mask {
        let variables = "LOG_LEVEL=error QUEUE=database DB_HOST=postgres DB_PORT=5432 AUTH_URL=http://auth:9000 USE_AUTH=true \
            KEY_FILE=/run/secrets/key DB_PASSWORD=Xk29vLq7mZ ADMIN_PASSWORD=password SECRET_KEY_BASE=production-2024-x \
            REDIS_URL=redis://:q3Zk9Lw0pXv1bN7/aA=@redis:6379/0 STRIPE=Zx81kQp0Lm29vB7nR4tY6wE3";
        Mask::new(&TaskInputs::of_variables(variables.split_whitespace()))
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

    fn with_file(content: &[u8]) -> Mask {
        Mask::new(&TaskInputs { secret_files: vec![content.to_vec()], ..TaskInputs::default() })
    }

    #[test]
    fn a_secret_is_hidden_in_every_usual_encoding() {
        let mask = with_file("a\"b/ü &?>x\n".as_bytes());
        for encoded in [
            "a%22b%2F%C3%BC%20%26%3F%3Ex",
            "a%22b/%c3%bc+%26%3f%3ex",
            r#"a\"b\/\u00fc \u0026?\u003ex"#,
            r#"a\\\"b/\\xc3\\xbc &?>x"#,
            "a&quot;b/ü &amp;?&#62;x",
            "YSJiL8O8ICY/PngK",
            "YXBwOmEiYi/DvCAmPz54",
            "cm9vdDphImIvw7wgJj8-eA",
            "YWRtaW46YSJiL8O8ICY%2FPng%3D",
            "6122622fc3bc20263f3e78",
            "0x6122622FC3BC20263F3E78",
        ] {
            assert_eq!(mask.apply(&format!("bad value ({encoded})")), "bad value (***)", "{encoded}");
        }
        assert_eq!(with_file(b"\x93\xffk\x00\xfe").apply(r"bad value b'\x93\xffk\x00\xfe'"), "bad value b'***'");
    }

    #[test]
    fn each_line_and_each_password_of_a_file_is_hidden() {
        let mask = with_file(b"[client]\r\nhost=postgres\r\npassword=sesame\r\n  first words of a phrase\r\n");
        assert_eq!(mask.apply("sesame fails at postgres: first words of a phrase"), "*** fails at postgres: ***");
    }

    #[test]
    fn the_secrets_of_labels_arguments_and_urls_are_hidden() {
        let inputs = TaskInputs {
            labels: vec![("backup.password".to_owned(), "winter".to_owned())],
            command: ["app", "--token", "spring"].map(str::to_owned).to_vec(),
            ..TaskInputs::of_variables(["DB=pg://app:sum%40mer@db", "OPTIONS=-v --password autumn"])
        };
        assert_eq!(Mask::new(&inputs).apply("tried winter, spring, sum@mer, autumn"), "tried ***, ***, ***, ***");
    }

    #[test]
    fn a_commit_from_the_spec_stays_although_secrets_are_unknown() {
        let [tag, variable, other] = ["1360f43d", "7056e5c9", "b2008a43"].map(|start| start.repeat(5));
        let known = TaskInputs::of_variables([&*format!("GIT_SHA={variable}")]);
        let mask = Mask::new(&TaskInputs { image: format!("app:{tag}"), has_unknown_secret: true, ..known });
        assert_eq!(mask.apply(&format!("{tag} {variable} {other}")), format!("{tag} {variable} ***"));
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
