//! Detects whether the terminal can show characters beyond ASCII.

/// True if the environment indicates a terminal without UTF-8. A missing locale does not count, because `ssh` and
/// `docker exec` often pass none.
pub(crate) fn is_ascii_only(variable: impl Fn(&str) -> Option<String>) -> bool {
    let locale = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().filter_map(&variable).find(|locale| !locale.is_empty());
    match locale {
        Some(locale) => !locale.to_lowercase().replace('-', "").contains("utf8"),
        None => variable("TERM").is_some_and(|term| term.starts_with("vt")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_strongest_locale_decides() {
        for (environment, expected) in [
            ("LANG=en_US.UTF-8", false),
            ("LANG=C.utf8 TERM=vt100", false),
            ("LC_ALL=C LANG=en_US.UTF-8", true),
            ("LC_ALL= LC_CTYPE=UTF-8 LANG=C", false),
            ("LANG=de_DE.ISO-8859-1", true),
            ("TERM=xterm-256color", false),
            ("TERM=vt220", true),
        ] {
            let variable = |name: &str| {
                environment.split(' ').find_map(|pair| Some(pair.strip_prefix(name)?.strip_prefix('=')?.to_owned()))
            };
            assert_eq!(is_ascii_only(variable), expected, "{environment}");
        }
    }
}
