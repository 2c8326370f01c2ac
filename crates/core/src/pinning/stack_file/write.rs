//! Writes images into a stack file, and changes no other byte.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::variables::{TemplatePiece, Variables, parts, replaced, value};
use super::yaml;
use super::yaml::ImageLine;
use crate::reference::is_equivalent;
use crate::text::sanitize::quoted;

/// The result of writing images into a stack file.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, schemars::JsonSchema)]
pub struct Written {
    #[serde(skip)]
    pub text: String,
    pub changed: Vec<ChangedLine>,
    /// The services whose lines could not be edited, each with instructions for the operator.
    pub left: Vec<LeftLine>,
}

#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, schemars::JsonSchema)]
pub struct ChangedLine {
    pub line: usize,
    pub before: String,
    pub after: String,
}

#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, schemars::JsonSchema)]
pub struct LeftLine {
    pub service: String,
    pub todo: String,
}

/// Sets the images of services in the stack file `text`. `images` is indexed by each service's name within the stack.
///
/// # Errors
///
/// Fails if the text is not a valid stack file.
pub fn write(text: &str, images: &BTreeMap<String, String>, variables: &Variables) -> Result<Written, String> {
    let file = yaml::read(text)?;
    // Suggest a new value for a variable only if every use of the variable needs that value.
    let mut needs: BTreeMap<Assignment<'_>, usize> = BTreeMap::new();
    for line in &file.images {
        if let Some(need) = common_image(line, images).and_then(|image| assignment(&line.text, image, variables)) {
            *needs.entry(need).or_default() += 1;
        }
    }
    let (mut written, mut done) = (Written::default(), 0);
    for line in &file.images {
        let (at, present) = (line.line, replaced(&line.text, variables));
        let is_agreed = common_image(line, images).is_some();
        let mut edit = None;
        for service in &line.services {
            let Some(image) = images.get(service) else { continue };
            if present.as_ref().is_ok_and(|has| is_equivalent(has, image)) {
                continue;
            }
            let own = format!("give the service its own line, `image: {image}`");
            let todo = if line.is_aliased {
                format!("the anchor in line {at} is used elsewhere too: {own}")
            } else if !is_agreed && let Some(other) = line.services.iter().find(|other| *other != service) {
                let more = if line.services.len() > 2 { " and others" } else { "" };
                format!("the service shares line {at} with {other}{more}: {own}")
            } else if let Some(value) = with_same_variables(&line.text, image, variables) {
                if let Some(bytes) = &line.bytes {
                    edit = Some((bytes, value));
                    continue;
                }
                format!("the value in line {at} cannot be edited automatically: set it to {image}")
            } else if let Some(need) = assignment(&line.text, image, variables) {
                let Assignment { name, value } = need;
                let uses = file.variable_uses.get(name).map_or(&[][..], Vec::as_slice);
                if needs.get(&need) == Some(&uses.len()) {
                    format!("line {at} uses a variable: set {name}={}", quoted(value))
                } else {
                    let other = uses.iter().find(|other| **other != at).unwrap_or(&at);
                    format!("line {at} shares the variable {name} with line {other}: write `image: {image}` instead")
                }
            } else {
                format!("line {at} uses variables: write `image: {image}` instead")
            };
            written.left.push(LeftLine { service: service.clone(), todo });
        }
        if let Some((bytes, value)) = edit {
            written.text.extend([&text[done..bytes.start], &value]);
            done = bytes.end;
            written.changed.push(ChangedLine {
                line: at,
                before: shown(text, bytes, &line.text),
                after: shown(text, bytes, &value),
            });
        }
    }
    written.text.push_str(&text[done..]);
    let with_image: BTreeSet<&String> = file.images.iter().flat_map(|line| &line.services).collect();
    for (service, image) in images.iter().filter(|(service, _)| !with_image.contains(service)) {
        let todo = format!("the file has no image for this service: set `image: {image}` where the service is defined");
        written.left.push(LeftLine { service: service.clone(), todo });
    }
    written.left.sort_by(|a, b| a.service.cmp(&b.service));
    Ok(written)
}

/// Returns the new image for a line, if all services that use the line get the same image and nothing else uses the
/// line's anchor.
fn common_image<'a>(line: &ImageLine, images: &'a BTreeMap<String, String>) -> Option<&'a String> {
    let image = images.get(line.services.first()?)?;
    (!line.is_aliased && line.services.iter().all(|service| images.get(service) == Some(image))).then_some(image)
}

/// Formats an `image:` line with `value` for display. Any other values on the same line are omitted, because they may
/// be passwords.
fn shown(text: &str, bytes: &Range<usize>, value: &str) -> String {
    let before = text[..bytes.start].rsplit(['\n', '\r']).next().unwrap_or_default();
    match before.trim_start().strip_prefix("image:").map(str::trim_start) {
        Some(quote @ ("" | "'" | "\"")) => {
            let rest = text[bytes.end + quote.len()..].split(['\n', '\r']).next().unwrap_or_default();
            let comment = if rest.trim_start().starts_with('#') { rest } else { "" };
            format!("{before}{value}{quote}{comment}")
        }
        _ => format!("image: {value}"),
    }
}

/// Rewrites `text` so that it expands to `image` and keeps its variables, as in `${REGISTRY}/app:1`. Returns `None` if
/// the part that must change comes from a variable.
fn with_same_variables(text: &str, image: &str, variables: &Variables) -> Option<String> {
    let Some(last) = text.rfind(['$', '}']) else { return Some(image.to_owned()) };
    let (head, tail) = text.split_at(last + text[last..].find(['/', ':'])?);
    let rest = image.strip_prefix(&replaced(head, variables).ok()?)?;
    rest.starts_with(&tail[..1]).then(|| format!("{head}{rest}"))
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Assignment<'a> {
    name: &'a str,
    value: &'a str,
}

/// Returns the value that the last variable in `text` must have for the text to expand to `image`, or `None` if no
/// value would work.
fn assignment<'a>(text: &'a str, image: &'a str, variables: &Variables) -> Option<Assignment<'a>> {
    let all = parts(text).ok()?;
    let (at, name) = all.iter().enumerate().rev().find_map(|(at, part)| match part {
        TemplatePiece::Variable(name, _) => Some((at, name)),
        TemplatePiece::Text(_) => None,
    })?;
    let joined = |parts: &[TemplatePiece<'_>]| {
        parts.iter().map(|part| value(part, variables)).collect::<Result<String, _>>().ok()
    };
    let (before, after) = (joined(&all[..at])?, joined(&all[at + 1..])?);
    Some(Assignment { name, value: image.strip_prefix(&before)?.strip_suffix(&after)? })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(text: &str, images: &[(&str, &str)]) -> Written {
        let images = images.iter().map(|(service, image)| ((*service).to_owned(), (*image).to_owned())).collect();
        write(text, &images, &[("REG".to_owned(), "r.io".to_owned())].into()).unwrap()
    }

    #[test]
    fn only_the_image_changes() {
        for text in [
            "services:\n  a:\n    image: OLD\n",
            "\u{feff}# größe 😀 app:1\r\nservices:\r\n  b: {image: 'app:1'}\r\n  \"a\":\r\n    image:   \"OLD\"  # app:1\r\n",
            "services: {b: {image: app:1}, a: {image: OLD, replicas: 1}}",
            "x-own: &own\n  image: 'OLD'\nservices:\n  a:\n    <<: [*own]\n  b:\n    <<: *own\n    image: app:1\n",
            "x-image: &image OLD\nservices:\n  a:\n    image: *image\n",
            "services:\n  a:\n    image: &mine !!str OLD\n",
            "---\nservices:\n  a:\n    image:\n      OLD\n...\n---\nservices:\n  a:\n    image: app:1\n",
        ] {
            let done = written(&text.replace("OLD", "app:1"), &[("a", "r.io/app:2")]);
            assert_eq!((done.text, done.changed.len(), done.left), (text.replace("OLD", "r.io/app:2"), 1, Vec::new()));
        }
    }

    #[test]
    fn variables_in_front_of_the_tag_stay() {
        for name in ["${REG}/app", "$REG/app", "${IMAGE:-r.io/app}"] {
            let file = |tag: &str| format!("services:\n  a:\n    image: {name}:{tag}\n");
            assert_eq!(written(&file("1"), &[("a", "r.io/app:2")]).text, file("2"));
            assert_eq!(written(&file("1"), &[("a", "r.io.other/app:2")]).left.len(), 1);
        }
    }

    #[test]
    fn what_others_share_is_left_with_what_to_do() {
        let shared = "x: &x\n  image: app:1\nservices:\n  a: *x\n  b:\n    <<: *x\n";
        for (text, todo) in [
            (shared, "the service shares line 2 with b"),
            (
                "services:\n  a:\n    image: &i app:1\n    labels: {built: *i}\n",
                "the anchor in line 3 is used elsewhere",
            ),
            ("services:\n  a:\n    image: ${REG}/app:${TAG:-1}\n", "line 3 uses a variable: set TAG=2"),
            ("services:\n  a:\n    image: other.io/app:$TAG\n", "write `image: r.io/app:2` instead"),
            ("services:\n  a:\n    image: \"app\\x3a1\"\n", "cannot be edited automatically"),
            ("services:\n  a: &a\n    <<: *a\n", "the file has no image for this service"),
        ] {
            let done = written(text, &[("a", "r.io/app:2")]);
            assert!(done.text == text && done.left[0].todo.contains(todo), "{done:?}");
        }
        assert_eq!(written(shared, &[("a", "app:2"), ("b", "app:2")]).text, shared.replace("app:1", "app:2"));
        assert_eq!(written("services:\n  a:\n    image: $REG/app:${T-2}\n", &[("a", "r.io/app:2")]).left, []);
    }

    #[test]
    fn a_variable_is_advised_only_if_all_its_uses_need_the_value() {
        let file = |other: &str| format!("services:\n  a:\n    image: app:$TAG\n  b:\n    {other}\n");
        for other in ["image: web:${TAG}", "image: app:${TAG:-1}", "environment: [RELEASE=$TAG]"] {
            let todo = written(&file(other), &[("a", "app:2")]).left.remove(0).todo;
            assert_eq!(todo, "line 3 shares the variable TAG with line 5: write `image: app:2` instead");
        }
        for (other, image, is_advised) in [
            ("image: web:$TAG", "web:2", true),
            ("image: web:$TAG", "web:3", false),
            ("user: $$TAG $TAGS # $TAG", "web:3", true),
        ] {
            let todo = written(&file(other), &[("a", "app:2"), ("b", image)]).left.remove(0).todo;
            assert_eq!(todo.contains("set TAG=2"), is_advised, "{todo}");
        }
    }

    #[test]
    fn only_images_are_shown() {
        for (service, after) in [
            ("{user: secret, image: app:1, environment: {PW: secret}}", "image: app:2"),
            ("\n    image: 'app:1' # why", "    image: 'app:2' # why"),
            ("{\n    image: app:1, user: secret}", "    image: app:2"),
        ] {
            let line = written(&format!("services:\n  a: {service}\n"), &[("a", "app:2")]).changed.remove(0);
            assert_eq!((line.before, line.after.as_str()), (after.replace('2', "1"), after));
        }
    }
}
