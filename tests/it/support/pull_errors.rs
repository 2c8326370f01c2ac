//! From Docker 29.7 on, a task whose pull failed reports the pull's own error. The wording depends on the node's image
//! store.

use regex::Regex;

/// Rewrites errors about a missing image or missing registry credentials in the wording of older engines, so that one
/// expectation fits all versions.
pub fn in_classic_words(text: &str) -> String {
    let forms = [
        (r"manifest for (\S+) not found: manifest unknown: manifest unknown", "$1"),
        (
            r#"failed to resolve reference "(\S+)": (\S+: not found|pull access denied.*?no basic auth credentials)"#,
            "$1",
        ),
        (r#"Head "https?://(\S+)/v2/(\S+)/manifests/(\S+)": no basic auth credentials"#, "$1/$2:$3"),
    ];
    forms.iter().fold(text.to_owned(), |text, (form, image)| {
        Regex::new(form).unwrap().replace_all(&text, format!("No such image: {image}")).into_owned()
    })
}

#[test]
fn only_the_failed_pulls_of_docker_29_are_reworded() {
    let classic = Regex::new(r#"^"No such image: registry\.test:500[01]/[a-z]+:[0-9](@sha256:[0-9a-f]+)?"$"#).unwrap();
    for line in include_str!("../../captures/29.7-task-errors.tsv").lines().skip(1) {
        let [case, _, _, error] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        if ["missing-digest", "missing-repository", "missing-tag", "no-login"].contains(&case) {
            assert!(classic.is_match(&in_classic_words(error)), "{line}");
        } else {
            assert_eq!(in_classic_words(error), error);
        }
    }
}
