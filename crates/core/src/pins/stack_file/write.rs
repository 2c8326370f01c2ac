//! Writes images into a stack file, and changes no other byte.

use std::collections::BTreeMap;

use super::variables::{Part, Variables, parts, replaced, value};
use super::yaml::{ImageLine, image_lines};
use crate::image::is_equivalent;
use crate::text::sanitize::quoted;

/// A stack file with other images.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct Written {
    #[serde(skip)]
    pub text: String,
    pub changed: Vec<ChangedLine>,
    /// What the operator has to do for the services whose lines were left alone.
    pub left: Vec<LeftLine>,
}

#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct ChangedLine {
    pub line: usize,
    pub before: String,
    pub after: String,
}

#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct LeftLine {
    pub service: String,
    pub todo: String,
}

/// Gives services these images, by their names within the stack.
///
/// # Errors
/// If the text is no stack file.
pub fn write(text: &str, images: &BTreeMap<String, String>, variables: &Variables) -> Result<Written, String> {
    let all = image_lines(text)?;
    let lines: BTreeMap<&str, &ImageLine> = all.iter().map(|line| (line.service.as_str(), line)).collect();
    let (mut edits, mut left) = (BTreeMap::new(), Vec::new());
    for (service, image) in images {
        let mut leave = |todo| left.push(LeftLine { service: service.clone(), todo });
        let Some(line) = lines.get(service.as_str()) else {
            leave(format!("the file gives it no image: set `image: {image}` where it is defined"));
            continue;
        };
        let (at, others) = (line.line, line.shared_with.iter().filter(|other| images.get(*other) != Some(image)));
        let others: Vec<&str> = others.map(String::as_str).collect();
        let value = with_same_variables(&line.text, image, variables);
        match &line.bytes {
            _ if replaced(&line.text, variables).is_ok_and(|has| is_equivalent(&has, image)) => {}
            _ if !others.is_empty() => {
                leave(format!(
                    "it shares line {at} with {}: give it a line of its own, `image: {image}`",
                    others.join(", ")
                ));
            }
            _ if value.is_none() => leave(match assignment(&line.text, image, variables) {
                Some(assignment) => format!("line {at} uses a variable: set {assignment}"),
                None => format!("line {at} uses variables: set them so that it gives {image}"),
            }),
            _ if line.is_aliased && line.shared_with.is_empty() => {
                leave(format!(
                    "the anchor in line {at} is used elsewhere too: give it a line of its own, `image: {image}`"
                ));
            }
            Some(bytes) => drop(edits.insert(bytes.start, (bytes.end, value.unwrap_or_default()))),
            None => leave(format!("the value in line {at} is not written in one piece: set it to {image}")),
        }
    }
    let (mut new, mut done) = (String::new(), 0);
    for (start, (end, image)) in &edits {
        new.extend([&text[done..*start], image.as_str()]);
        done = *end;
    }
    new.push_str(&text[done..]);
    let split =
        |text: &'_ str| -> Vec<String> { text.replace("\r\n", "\n").split(['\n', '\r']).map(str::to_owned).collect() };
    let pairs = split(text).into_iter().zip(split(&new)).zip(1..).filter(|((before, after), _)| before != after);
    let changed = pairs.map(|((before, after), line)| ChangedLine { line, before, after }).collect();
    Ok(Written { text: new, changed, left })
}

/// Returns the text that gives this image and keeps the variables of the present one, such as `${REGISTRY}/app:1`; `None` if what
/// has to change is in a variable.
fn with_same_variables(text: &str, image: &str, variables: &Variables) -> Option<String> {
    let Some(last) = text.rfind(['$', '}']) else { return Some(image.to_owned()) };
    let (head, tail) = text.split_at(last + text[last..].find(['/', ':'])?);
    let rest = image.strip_prefix(&replaced(head, variables).ok()?)?;
    rest.starts_with(&tail[..1]).then(|| format!("{head}{rest}"))
}

/// Returns `NAME=value` for the last variable of a text by which it gives this image, if there is such a value.
fn assignment(text: &str, image: &str, variables: &Variables) -> Option<String> {
    let all = parts(text).ok()?;
    let (at, name) = all.iter().enumerate().rev().find_map(|(at, part)| match part {
        Part::Variable(name, _) => Some((at, name)),
        Part::Text(_) => None,
    })?;
    let joined =
        |parts: &[Part<'_>]| parts.iter().map(|part| value(part, variables)).collect::<Result<String, _>>().ok();
    let (before, after) = (joined(&all[..at])?, joined(&all[at + 1..])?);
    Some(format!("{name}={}", quoted(image.strip_prefix(&before)?.strip_suffix(&after)?)))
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
            "---\nx: 1\n---\nservices:\n  a:\n    image:\n      OLD\n...\n---\nservices:\n  a:\n    image: app:1\n",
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
            (shared, "it shares line 2 with b"),
            (
                "services:\n  a:\n    image: &i app:1\n    labels: {built: *i}\n",
                "the anchor in line 3 is used elsewhere",
            ),
            ("services:\n  a:\n    image: ${REG}/app:${TAG:-1}\n", "line 3 uses a variable: set TAG=2"),
            ("services:\n  a:\n    image: other.io/app:$TAG\n", "so that it gives r.io/app:2"),
            ("services:\n  a:\n    image: \"app\\x3a1\"\n", "not written in one piece"),
            ("services:\n  a: &a\n    <<: *a\n", "the file gives it no image"),
        ] {
            let done = written(text, &[("a", "r.io/app:2")]);
            assert!(done.text == text && done.left[0].todo.contains(todo), "{done:?}");
        }
        assert_eq!(written(shared, &[("a", "app:2"), ("b", "app:2")]).text, shared.replace("app:1", "app:2"));
        assert_eq!(written("services:\n  a:\n    image: $REG/app:${T-2}\n", &[("a", "r.io/app:2")]).left, []);
    }
}
