//! Formats lists of names and counts for use in sentences.

/// Joins the first `most` names with commas, and adds the number of the remaining ones: `a, b and 3 more`.
pub fn join_names<S: AsRef<str>>(names: &[S], most: usize) -> String {
    let listed = names.iter().take(most).map(AsRef::as_ref).collect::<Vec<&str>>().join(", ");
    match names.len().saturating_sub(most) {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}

/// Returns a count with its noun: `1 layer`, `3 layers`.
pub fn counted(count: usize, noun: &str) -> String {
    format!("{count} {}", plural(count, noun))
}

/// Returns the noun in the form for the count: `warning` for 1, otherwise `warnings`.
pub fn plural(count: usize, noun: &str) -> String {
    if count == 1 { noun.to_owned() } else { format!("{noun}s") }
}

/// Joins names with commas for a hint. After the first 20 names, the rest are only counted.
pub fn first_names(names: &[String]) -> String {
    join_names(names, NAMES)
}

/// The maximum number of names that a hint lists.
const NAMES: usize = 20;

/// Formats pairs of a kind and a name, grouping adjacent pairs of the same kind:
/// `environment DB_URL, MODE · secret db_pw_v2 → v3`.
pub(crate) fn join_parts<'a>(parts: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    let parts: Vec<(&str, &str)> = parts.into_iter().collect();
    let field = |same: &[(&str, &str)]| {
        let names: Vec<&str> = same.iter().map(|(_, name)| *name).filter(|name| !name.is_empty()).collect();
        format!("{} {}", same[0].0, join_names(&names, 4)).trim_end().to_owned()
    };
    parts.chunk_by(|one, other| one.0 == other.0).map(field).collect::<Vec<_>>().join(" · ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remaining_names_are_counted() {
        let names = ["a", "b", "c", "d"];
        for (most, joined) in [(9, "a, b, c, d"), (4, "a, b, c, d"), (3, "a, b, c and 1 more"), (1, "a and 3 more")] {
            assert_eq!(join_names(&names, most), joined);
        }
        assert_eq!(join_names::<&str>(&[], 3), "");
    }
}
