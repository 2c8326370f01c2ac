//! Commit ids in tags, shortened as git does.

use super::is_hex;
use super::release::Release;
use super::tag::TagScheme;

/// The digits that git shows of a commit.
pub const DIGITS: usize = 7;
/// Shorter ids are abbreviations already, and stay as their authors wrote them.
const SHORTENED_FROM: usize = 12;
const WHOLE: usize = 40;
const SEPARATORS: [char; 3] = ['-', '_', '.'];

/// A tag around its longest commit id.
struct CommitTag<'a> {
    prefix: &'a str,
    commit: &'a str,
    suffix: &'a str,
}

impl<'a> CommitTag<'a> {
    fn of(tag: &'a str) -> Option<Self> {
        let mut found: Option<Self> = None;
        let mut end = 0;
        let mut before = "";
        for word in tag.split(SEPARATORS) {
            end += word.len();
            // `git describe` puts a `g` before it.
            let commit = word.strip_prefix('g').unwrap_or(word);
            // Digits alone are a time or a build number, unless something says otherwise.
            let is_commit = !is_number(commit) || commit.len() == WHOLE || ["sha", "git", "commit"].contains(&before);
            if is_id(commit) && is_commit && found.as_ref().is_none_or(|other| other.commit.len() < commit.len()) {
                found = Some(Self { prefix: &tag[..end - commit.len()], commit, suffix: &tag[end..] });
            }
            end += 1;
            before = word;
        }
        found
    }
}

/// Returns whether a word may be a commit's id, or its beginning.
pub fn is_id(word: &str) -> bool {
    word.len() >= DIGITS && is_hex(word)
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns whether two ids are of one commit, as far as the shorter one tells.
pub(crate) fn agree(id: &str, other: &str) -> bool {
    is_id(id) && is_id(other) && (id.starts_with(other) || other.starts_with(id))
}

pub fn commit_in(tag: &str) -> Option<&str> {
    if tag.len() == WHOLE && is_hex(tag) {
        return Some(tag);
    }
    CommitTag::of(tag).map(|tag| tag.commit)
}

/// Iterates over the words of a text that name one build: commits, dates and long numbers.
pub(crate) fn ids_in(text: &str) -> impl Iterator<Item = &str> {
    text.split(SEPARATORS).map(|word| word.strip_prefix('g').unwrap_or(word)).filter(|word| is_id(word))
}

/// Returns a tag with so many digits of its commit id.
pub fn shortened(tag: &str, digits: usize) -> String {
    match CommitTag::of(tag).filter(|tag| tag.commit.len() >= SHORTENED_FROM) {
        Some(CommitTag { prefix, commit, suffix }) => {
            format!("{prefix}{}{suffix}", &commit[..digits.min(commit.len())])
        }
        None => tag.to_owned(),
    }
}

/// Returns the fewest digits that tell the commits of these tags apart.
pub fn digits_apart<'a>(tags: impl IntoIterator<Item = &'a str>) -> usize {
    let mut commits: Vec<&str> = tags.into_iter().filter_map(commit_in).collect();
    commits.sort_unstable();
    let shared = |pair: &[&str]| pair[0].bytes().zip(pair[1].bytes()).take_while(|(left, right)| left == right).count();
    let different = commits.windows(2).filter(|pair| !agree(pair[0], pair[1]));
    different.map(|pair| shared(pair) + 1).fold(DIGITS, usize::max)
}

/// Returns whether a text is this tag, or the tag with seven or more digits of its commit.
pub(crate) fn is_short_form(typed: &str, tag: &str) -> bool {
    let Some(CommitTag { prefix, commit, suffix }) = CommitTag::of(tag) else { return typed == tag };
    typed.strip_prefix(prefix).and_then(|rest| rest.strip_suffix(suffix)).is_some_and(|digits| agree(digits, commit))
}

/// Like [`is_short_form`], but the digits alone are enough.
pub(crate) fn names_tag(typed: &str, tag: &str) -> bool {
    let commit = || commit_in(tag).or_else(|| ids_in(tag).find(|id| *id == typed && !is_date(id)));
    is_short_form(typed, tag) || (is_id(typed) && commit().is_some_and(|commit| agree(typed, commit)))
}

fn is_date(word: &str) -> bool {
    word.len() > DIGITS && is_number(word) && TagScheme::of(word) == Some(TagScheme::Date)
}

/// Returns whether a tag may stand for another one with the same commit.
pub fn may_be_shortened(tag: &str) -> bool {
    ids_in(tag).next().is_some()
}

/// Returns whether a tag has a place among others by its numbers. A date or a counter beside a commit gives none: the next one may
/// be of another branch.
pub(crate) fn names_version(tag: &str) -> bool {
    Release::parse(tag).is_some_and(|release| release.version.numbers().len() > 1 || commit_in(tag).is_none())
}

/// What the tags have in common that a pipeline gives to its commits: `sha-…`, `main-20261225-…`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CommitForm(Vec<Word>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Word {
    Commit,
    Number,
    Text(String),
}

impl CommitForm {
    /// Returns the form of a tag that names a commit and no version. One in 27 short ids has no letter, and is recognised by the
    /// others in its repository.
    pub(crate) fn of(tag: &str, listed: &[String]) -> Option<Self> {
        if commit_in(tag).is_some() {
            return Self::own(tag);
        }
        ids_in(tag).find(|id| !is_date(id))?;
        let alike = listed.iter().filter(|other| other.len() == tag.len());
        alike.filter_map(|other| Self::own(other)).find(|form| form.fits(tag))
    }

    fn own(tag: &str) -> Option<Self> {
        let commit = commit_in(tag).filter(|_| !names_version(tag))?;
        let word = |word: &str| match word {
            _ if word.ends_with(commit) => Word::Commit,
            _ if is_number(word) => Word::Number,
            _ => Word::Text(word.to_owned()),
        };
        Some(Self(tag.split(SEPARATORS).map(word).collect()))
    }

    pub(crate) fn fits(&self, tag: &str) -> bool {
        // The usual case, which is asked for each tag of a list.
        if self.0 == [Word::Commit] && is_id(tag) {
            return !is_date(tag);
        }
        let mut words = tag.split(SEPARATORS);
        let mut fits_next = |own: &Word| {
            words.next().is_some_and(|word| match own {
                Word::Commit => ids_in(word).any(|id| !is_date(id)),
                Word::Number => is_number(word),
                Word::Text(text) => text == word,
            })
        };
        self.0.iter().all(&mut fits_next) && words.next().is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COMMIT: &str = "b200851439af03ccdcda9df1b5ee28a0f9b367b8";

    #[test]
    fn only_a_long_commit_is_shortened_and_its_short_form_names_the_tag() {
        for (tag, expected) in [
            (COMMIT.to_owned(), "b200851"),
            (format!("sha-{COMMIT}"), "sha-b200851"),
            (format!("1.4.0_{COMMIT}-alpine"), "1.4.0_b200851-alpine"),
            ("b200851439af".to_owned(), "b200851"),
            ("main-20261225-b2008514".to_owned(), "main-20261225-b2008514"),
            ("20261225103000".to_owned(), "20261225103000"),
            ("16.4-bookworm".to_owned(), "16.4-bookworm"),
        ] {
            assert_eq!(shortened(&tag, DIGITS), expected);
            assert!(names_tag(expected, &tag) && names_tag(&tag, &tag), "{tag}");
        }
        for typed in ["b20085", "b200852", "sha-b200851", "200851439"] {
            assert!(!names_tag(typed, COMMIT), "{typed}");
        }
    }

    #[test]
    fn commits_that_begin_alike_get_more_digits() {
        assert_eq!(digits_apart([COMMIT, "b200851439000000000000000000000000000000"]), 11);
        assert_eq!(digits_apart([COMMIT, "1360f43439af03ccdcda9df1b5ee28a0f9b367b8"]), DIGITS);
        assert_eq!(digits_apart([COMMIT, COMMIT]), DIGITS);
    }

    #[test]
    fn tags_of_one_pipeline_have_one_form() {
        let listed = ["b200851", "sha-b200851"].map(str::to_owned);
        for (running, other, fits) in [
            ("b200851439af03cc", "f3eb639", Some(true)),
            ("b200851", "1234567", Some(true)),
            ("b2008514", "20261225", Some(false)),
            ("b200851", "sha-f3eb639", Some(false)),
            ("sha-1234567", "sha-f3eb639", Some(true)),
            ("1234567", "f3eb639", Some(true)),
            ("main-20261225-88185d12", "main-20261226-f3eb639a", Some(true)),
            ("main-20261225-88185d12", "dev-20261226-f3eb639a", Some(false)),
            ("f3eb639-arm64", "b200851", Some(false)),
            ("9799770991", "f3eb639", None),
            ("20261225", "f3eb639", None),
            ("1.2.3-f3eb639", "1.2.4-b200851", None),
            ("latest", "f3eb639", None),
        ] {
            assert_eq!(CommitForm::of(running, &listed).map(|form| form.fits(other)), fits, "{running} {other}");
        }
    }
}
