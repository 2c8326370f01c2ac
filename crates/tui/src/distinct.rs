//! Shortens a list of names so that they stay distinguishable. The prefix and suffix that all names share are removed
//! first.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_pages::wrap::{end, middle, width};

const SEPARATORS: [char; 6] = ['-', '_', '.', '/', ':', ' '];

/// The longest prefix and suffix that several names share, in whole words. The prefix and suffix never cover a whole
/// name, so at least one character remains when both are removed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SharedEnds {
    prefix: String,
    suffix: String,
}

impl SharedEnds {
    pub(crate) fn of<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let names: BTreeSet<&str> = names.into_iter().collect();
        let Some(shortest) = names.iter().min_by_key(|name| name.len()).filter(|_| names.len() > 1) else {
            return Self::default();
        };
        let separators = || shortest.match_indices(SEPARATORS).map(|(at, _)| at);
        let mut suffixes = separators().filter(|at| *at > 0).map(|at| &shortest[at..]);
        let suffix = suffixes.find(|suffix| names.iter().all(|name| name.ends_with(suffix))).unwrap_or_default();
        let mut prefixes = separators().filter(|at| at + 1 + suffix.len() < shortest.len()).map(|at| &shortest[..=at]);
        let prefix = prefixes.rfind(|prefix| names.iter().all(|name| name.starts_with(prefix)));
        Self { prefix: prefix.unwrap_or_default().to_owned(), suffix: suffix.to_owned() }
    }

    /// Returns the part of the shared suffix that looks like a domain, such as `.example.com`. The domain is the least
    /// informative part of a name, so it is removed first.
    fn domain(&self) -> &str {
        let mut starts = self.suffix.match_indices('.').map(|(at, _)| &self.suffix[at..]);
        starts.find(|rest| rest[1..].starts_with(char::is_alphabetic)).unwrap_or_default()
    }

    pub(crate) fn without_domain<'a>(&self, name: &'a str) -> &'a str {
        name.strip_suffix(self.domain()).unwrap_or(name)
    }

    pub(crate) fn without_prefix(&self, name: &str) -> String {
        name.strip_prefix(&self.prefix)
            .filter(|_| !self.prefix.is_empty())
            .map_or(name.to_owned(), |rest| format!("…{rest}"))
    }
}

fn without_suffix(name: &str, suffix: &str) -> String {
    name.strip_suffix(suffix).filter(|_| !suffix.is_empty()).map_or(name.to_owned(), |rest| format!("{rest}…"))
}

/// Shortens each name to its given width in cells, keeping the names distinguishable where possible. A larger width
/// never shows less of a name.
pub(crate) fn fitted(names: &[(&str, usize)]) -> Vec<String> {
    let shared = SharedEnds::of(names.iter().map(|(name, _)| *name));
    let forms: [&dyn Fn(&str) -> String; 4] = [
        &str::to_owned,
        &|name| without_suffix(name, shared.domain()),
        &|name| shared.without_prefix(&without_suffix(name, shared.domain())),
        &|name| shared.without_prefix(&without_suffix(name, &shared.suffix)),
    ];
    let fits = |form: &&dyn Fn(&str) -> String| names.iter().all(|(name, cells)| width(&form(name)) <= *cells);
    let form = forms.into_iter().find(fits).unwrap_or(forms[3]);
    let whole: Vec<String> = names.iter().map(|(name, _)| form(name)).collect();
    let mut shown: Vec<String> = whole.iter().zip(names).map(|(name, (_, cells))| middle(name, *cells)).collect();

    let mut alike: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (at, text) in shown.iter().enumerate() {
        alike.entry(text.clone()).or_default().push(at);
    }
    for places in alike.values() {
        let first = &whole[places[0]];
        let others = places.iter().map(|at| &whole[*at]).filter(|other| *other != first);
        let equal =
            others.map(|other| first.chars().zip(other.chars()).take_while(|(one, other)| one == other).count());
        if let Some(equal) = equal.min() {
            for at in places {
                shown[*at] = around(&whole[*at], equal, names[*at].1);
            }
        }
    }
    shown
}

/// Cuts a name to `cells` cells, keeping the character at index `place` visible.
fn around(name: &str, place: usize, cells: usize) -> String {
    let skipped = place.saturating_sub(cells / 4).min(name.chars().count().saturating_sub(cells.saturating_sub(1)));
    let lead = if skipped > 0 { "…" } else { "" };
    end(&(lead.to_owned() + &name.chars().skip(skipped).collect::<String>()), cells)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fit(names: &[&str], cells: usize) -> Vec<String> {
        fitted(&names.iter().map(|name| (*name, cells)).collect::<Vec<_>>())
    }

    #[test]
    fn what_is_shared_goes_first() {
        let nodes = ["ip-10-0-1-21.eu-west-1.compute.internal", "ip-10-0-2-7.eu-west-1.compute.internal"];
        let services = ["commerce-prod_worker-mail", "commerce-prod_api"];
        for (names, cells, expected) in [
            (nodes, 40, nodes),
            (nodes, 20, ["ip-10-0-1-21…", "ip-10-0-2-7…"]),
            (nodes, 8, ["…1-21…", "…2-7…"]),
            (services, 20, ["…worker-mail", "…api"]),
            (["shop_api", "shop_api-v2"], 8, ["…api", "…api-v2"]),
            (["reporting_eu_exporter", "reporting_us_exporter"], 5, ["…eu…", "…us…"]),
            (["notificationsAexporter", "notificationsBexporter"], 9, ["…nsAexpo…", "…nsBexpo…"]),
            (["日本語日本語", "日本語日本語"], 7, ["日…語", "日…語"]),
        ] {
            assert_eq!(fit(&names, cells), expected, "{cells}");
        }
    }

    proptest::proptest! {
        #[test]
        fn two_names_fit_stay_apart_and_gain_by_room(names in proptest::array::uniform2("[ab._-]{1,30}"), cells in 6..30_usize) {
            let names = [names[0].as_str(), names[1].as_str()];
            let (narrow, wide) = (fit(&names, cells), fit(&names, cells + 1));
            let letters = |text: &String| text.chars().filter(|c| *c != '…').count();
            assert!(narrow.iter().all(|text| width(text) <= cells), "{narrow:?}");
            assert_eq!(names[0] == names[1], narrow[0] == narrow[1], "{narrow:?}");
            assert!(narrow.iter().zip(&wide).all(|(narrow, wide)| letters(narrow) <= letters(wide)), "{narrow:?} {wide:?}");
        }
    }
}
