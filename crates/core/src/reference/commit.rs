//! Recognizes commit ids in tags, and abbreviates them as git does.

use super::is_hex;
use super::release::ReleaseTag;
use super::tag::TagScheme;

/// The length of an abbreviated commit id, as git shows it.
pub const DIGITS: usize = 7;
/// The minimum length of a commit id that gets abbreviated. Shorter ids are already abbreviations, and are left as
/// written.
const SHORTENED_FROM: usize = 12;
const WHOLE: usize = 40;
const SEPARATORS: [char; 3] = ['-', '_', '.'];

/// A tag split into its longest commit id and the text before and after that id.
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
            // `git describe` puts a `g` before the commit id.
            let commit = word.strip_prefix('g').unwrap_or(word);
            // A word of decimal digits is a time or a build number, unless its length or the preceding word marks it as
            // a commit.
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

/// True if `word` could be a full or abbreviated commit id: at least seven hexadecimal digits.
pub fn is_id(word: &str) -> bool {
    word.len() >= DIGITS && is_hex(word)
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// True if two commit ids can refer to the same commit, because one is a prefix of the other.
pub(crate) fn agree(id: &str, other: &str) -> bool {
    is_id(id) && is_id(other) && (id.starts_with(other) || other.starts_with(id))
}

pub fn commit_in(tag: &str) -> Option<&str> {
    if tag.len() == WHOLE && is_hex(tag) {
        return Some(tag);
    }
    CommitTag::of(tag).map(|tag| tag.commit)
}

/// Iterates over the words in `text` that identify a single build: commit ids, dates and long numbers.
pub(crate) fn ids_in(text: &str) -> impl Iterator<Item = &str> {
    text.split(SEPARATORS).map(|word| word.strip_prefix('g').unwrap_or(word)).filter(|word| is_id(word))
}

/// Abbreviates the commit id in `tag` to `digits` digits. A tag without a long commit id is returned unchanged.
pub fn shortened(tag: &str, digits: usize) -> String {
    match CommitTag::of(tag).filter(|tag| tag.commit.len() >= SHORTENED_FROM) {
        Some(CommitTag { prefix, commit, suffix }) => {
            format!("{prefix}{}{suffix}", &commit[..digits.min(commit.len())])
        }
        None => tag.to_owned(),
    }
}

/// Returns how many digits are needed to tell the commits in `tags` apart. The result is at least seven.
pub fn digits_apart<'a>(tags: impl IntoIterator<Item = &'a str>) -> usize {
    let mut commits: Vec<&str> = tags.into_iter().filter_map(commit_in).collect();
    commits.sort_unstable();
    let shared = |pair: &[&str]| pair[0].bytes().zip(pair[1].bytes()).take_while(|(left, right)| left == right).count();
    let different = commits.windows(2).filter(|pair| !agree(pair[0], pair[1]));
    different.map(|pair| shared(pair) + 1).fold(DIGITS, usize::max)
}

/// True if `typed` is `tag`, or is `tag` with the commit id abbreviated to seven or more digits.
pub(crate) fn is_short_form(typed: &str, tag: &str) -> bool {
    let Some(CommitTag { prefix, commit, suffix }) = CommitTag::of(tag) else { return typed == tag };
    typed.strip_prefix(prefix).and_then(|rest| rest.strip_suffix(suffix)).is_some_and(|digits| agree(digits, commit))
}

/// True if `typed` is `tag`, `tag` with an abbreviated commit id, or just seven or more digits of the tag's commit id.
pub(crate) fn names_tag(typed: &str, tag: &str) -> bool {
    let commit = || commit_in(tag).or_else(|| ids_in(tag).find(|id| *id == typed && !is_date(id)));
    is_short_form(typed, tag) || (is_id(typed) && commit().is_some_and(|commit| agree(typed, commit)))
}

fn is_date(word: &str) -> bool {
    word.len() > DIGITS && is_number(word) && TagScheme::of(word) == Some(TagScheme::Date)
}

/// True if `tag` may contain a commit id, and so may be the abbreviation of another tag.
pub fn may_be_shortened(tag: &str) -> bool {
    ids_in(tag).next().is_some()
}

/// True if the tag has a version that orders it among other tags. A single number next to a commit id, such as a date
/// or a counter, is not a version, because a higher number may come from another branch.
pub(crate) fn names_version(tag: &str) -> bool {
    ReleaseTag::parse(tag).is_some_and(|release| release.version.numbers().len() > 1 || commit_in(tag).is_none())
}

/// The pattern shared by the tags that a CI pipeline gives to commits, such as `sha-…` or `main-20261225-…`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CommitForm(Vec<TagWord>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum TagWord {
    Commit,
    Number,
    Text(String),
}

impl CommitForm {
    /// Returns the pattern, such as `sha-…`, of a tag that has a commit id and no version.
    ///
    /// One in 27 short commit ids contains no letter, and so looks like a number. Such a tag is recognized if another
    /// commit tag in `listed` has the same pattern.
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
            _ if word.ends_with(commit) => TagWord::Commit,
            _ if is_number(word) => TagWord::Number,
            _ => TagWord::Text(word.to_owned()),
        };
        Some(Self(tag.split(SEPARATORS).map(word).collect()))
    }

    pub(crate) fn fits(&self, tag: &str) -> bool {
        // A fast path for the usual case, because this runs for every tag in a list.
        if self.0 == [TagWord::Commit] && is_id(tag) {
            return !is_date(tag);
        }
        let mut words = tag.split(SEPARATORS);
        let mut fits_next = |own: &TagWord| {
            words.next().is_some_and(|word| match own {
                TagWord::Commit => ids_in(word).any(|id| !is_date(id)),
                TagWord::Number => is_number(word),
                TagWord::Text(text) => text == word,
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
