//! Commit ids in tags, shortened as git does.

use super::is_hex;

/// The digits that git shows of a commit.
pub(super) const DIGITS: usize = 7;
/// Shorter ids are abbreviations already, and stay as their authors wrote them.
const SHORTENED_FROM: usize = 12;

/// A tag around its first long commit id.
struct CommitTag<'a> {
    prefix: &'a str,
    commit: &'a str,
    suffix: &'a str,
}

impl<'a> CommitTag<'a> {
    fn of(tag: &'a str) -> Option<Self> {
        let mut start = 0;
        for word in tag.split(['-', '_', '.']) {
            // Digits alone are a time or a build number.
            if word.len() >= SHORTENED_FROM && is_hex(word) && !word.bytes().all(|byte| byte.is_ascii_digit()) {
                return Some(Self { prefix: &tag[..start], commit: word, suffix: &tag[start + word.len()..] });
            }
            start += word.len() + 1;
        }
        None
    }
}

/// Returns a tag with so many digits of its commit id.
pub(super) fn shortened(tag: &str, digits: usize) -> String {
    match CommitTag::of(tag) {
        Some(CommitTag { prefix, commit, suffix }) => {
            format!("{prefix}{}{suffix}", &commit[..digits.min(commit.len())])
        }
        None => tag.to_owned(),
    }
}

/// Returns the fewest digits that tell the commits of two tags apart.
pub(super) fn digits_apart(tag: &str, other: &str) -> usize {
    match (CommitTag::of(tag), CommitTag::of(other)) {
        (Some(tag), Some(other)) if tag.commit != other.commit => {
            let shared = tag.commit.bytes().zip(other.commit.bytes()).take_while(|(left, right)| left == right).count();
            DIGITS.max(shared + 1)
        }
        _ => DIGITS,
    }
}

/// Returns whether a text is this tag, or the tag with seven or more digits of its commit.
pub fn names_tag(typed: &str, tag: &str) -> bool {
    let Some(CommitTag { prefix, commit, suffix }) = CommitTag::of(tag) else { return typed == tag };
    let digits = typed.strip_prefix(prefix).and_then(|rest| rest.strip_suffix(suffix));
    digits.is_some_and(|digits| digits.len() >= DIGITS && commit.starts_with(digits))
}

/// Returns whether a tag may be the short form of a longer one.
pub fn may_be_shortened(tag: &str) -> bool {
    tag.split(['-', '_', '.']).any(|word| (DIGITS..40).contains(&word.len()) && is_hex(word))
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
        assert_eq!(digits_apart(COMMIT, "b200851439000000000000000000000000000000"), 11);
        assert_eq!(digits_apart(COMMIT, "1360f43439af03ccdcda9df1b5ee28a0f9b367b8"), DIGITS);
        assert_eq!(digits_apart(COMMIT, COMMIT), DIGITS);
    }
}
