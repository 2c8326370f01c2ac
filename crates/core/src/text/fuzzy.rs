//! Fuzzy search, and "did you mean" suggestions for mistyped names.
//!
//! A fuzzy search matches text that contains the typed letters in the same order.

use nucleo_matcher::pattern::{AtomKind, CaseMatching, Normalization, Pattern};
use nucleo_matcher::{Config, Matcher, Utf32Str};
use strsim::osa_distance;

/// A parsed search text, ready to be matched against many candidates.
#[derive(Debug)]
pub struct Fuzzy {
    pattern: Pattern,
    matcher: Matcher,
    letters: Vec<char>,
}

impl Fuzzy {
    /// Parses a search text: words are separated by blanks, every word has to match, and case is ignored.
    pub fn new(typed: &str) -> Self {
        Self::of_kind(typed, AtomKind::Fuzzy)
    }

    /// Parses a search text whose words must each occur as a substring. Use this to search sentences, which would
    /// fuzzy-match almost any word by chance.
    pub fn of_words(typed: &str) -> Self {
        Self::of_kind(typed, AtomKind::Substring)
    }

    fn of_kind(typed: &str, kind: AtomKind) -> Self {
        let pattern = Pattern::new(typed, CaseMatching::Ignore, Normalization::Never, kind);
        Self { pattern, matcher: Matcher::new(Config::DEFAULT), letters: Vec::new() }
    }

    /// True if the search text has no words, in which case every candidate matches.
    pub fn is_empty(&self) -> bool {
        self.pattern.atoms.is_empty()
    }

    /// Scores a text, higher is better; `None` if it does not match. An empty search scores 0.
    pub fn score(&mut self, text: &str) -> Option<u32> {
        self.pattern.score(Utf32Str::new(text, &mut self.letters), &mut self.matcher)
    }

    /// Returns the positions of the matched letters, counted in characters and sorted; empty if the text does not match.
    pub fn positions(&mut self, text: &str) -> Vec<usize> {
        let mut found = Vec::new();
        let haystack = Utf32Str::new(text, &mut self.letters);
        if self.pattern.indices(haystack, &mut self.matcher, &mut found).is_none() {
            return Vec::new();
        }
        found.sort_unstable();
        found.dedup();
        found.into_iter().filter_map(|at| usize::try_from(at).ok()).collect()
    }
}

/// Returns the known name that is closest to `wrong`, if the difference is small enough to be a typo.
pub fn nearest<'n>(wrong: &str, known: impl IntoIterator<Item = &'n str>) -> Option<&'n str> {
    let wrong = fold(wrong);
    // At most a third of the letters may be wrong; with more it is another word.
    let limit = (wrong.chars().count() / 3).max(1);
    known
        .into_iter()
        .map(|name| (osa_distance(&wrong, &fold(name)), name))
        .filter(|(distance, _)| *distance <= limit)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, name)| name)
}

/// Returns a "did you mean …?" hint if one of the known names is close to `wrong`.
pub fn did_you_mean<'n>(wrong: &str, known: impl IntoIterator<Item = &'n str>) -> Option<String> {
    nearest(wrong, known).map(|name| format!("did you mean `{name}`?"))
}

/// Normalizes a name for comparison, so that case and look-alike characters such as `0` and `o` make no difference.
fn fold(name: &str) -> String {
    let plain = |c| match c {
        '_' => '-',
        '0' => 'o',
        '1' => 'l',
        c => c,
    };
    name.chars().flat_map(char::to_lowercase).map(plain).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_what_was_meant_and_nothing_else() {
        let known = ["ctrl", "rollback", "page-down", "read_only", "up"];
        for (wrong, expected) in [
            ("crtl", Some("ctrl")),
            ("rolback", Some("rollback")),
            ("Page_Down", Some("page-down")),
            ("read-only", Some("read_only")),
            ("readonly", Some("read_only")),
            ("pu", Some("up")),
            ("launch", None),
            ("", None),
        ] {
            assert_eq!(nearest(wrong, known), expected, "{wrong}");
        }
    }

    #[test]
    fn a_letter_stands_for_the_digit_that_it_looks_like() {
        for (wrong, meant) in [("2.8.O", "2.8.0"), ("2.8.l", "2.8.1")] {
            assert_eq!(nearest(wrong, ["2.8.2", "2.8.1", "2.8.0"]), Some(meant));
        }
    }

    #[test]
    fn matched_letters_are_known_by_their_position() {
        assert_eq!(Fuzzy::new("sapi").positions("größe_shop_api"), [6, 11, 12, 13]);
        assert_eq!(Fuzzy::new("sapi").positions("web"), Vec::<usize>::new());
        assert_eq!(Fuzzy::of_words("run as").positions("as it runs"), [0, 1, 6, 7, 8]);
        assert_eq!(Fuzzy::of_words("rns").score("as it runs"), None);
    }

    #[test]
    fn starts_of_words_and_neighbours_count() {
        let score = |typed: &str, text: &str| Fuzzy::new(typed).score(text);
        assert!(score("gb", "go back") > score("gb", "big blob of gab"));
        assert!(score("theme", "theme") > score("theme", "the method me"));
        assert!(score("back go", "Go Back").is_some());
        assert_eq!(score("xyz", "theme"), None);
        assert!(Fuzzy::new(" ").is_empty() && score("", "theme") == Some(0));
    }
}
