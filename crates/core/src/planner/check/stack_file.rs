//! Checks whether deploying a stack file would undo pins or rollbacks.

use std::collections::{BTreeMap, BTreeSet};

use super::newer_release::supersedes;
use crate::finding::{Code, Finding, Severity};
use crate::history::{DockerRollback, Reversal, RolledBack};
use crate::image::registry::{FactQuery, Facts};
use crate::image::{self, registry};
use crate::pinning::export;
use crate::pinning::stack_file::variables::replaced;
use crate::pinning::stack_file::{Variables, yaml};
use crate::pins::PinDoc;
use crate::plan::Scope;
use crate::planner::check::signatures;
use crate::reference::{ImageRef, apart, digest_of, image_at, is_equivalent, is_named, without_digest};
use crate::swarm::GroupKey;
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::world::World;

/// The image that a stack file gives a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileImage {
    /// The service's full name, including the stack prefix.
    pub service: String,
    pub image: ImageRef,
    /// Where the image is specified, as shown in messages: for example, `line 4` or `the file`.
    pub(crate) place: String,
}

/// The name and contents of a stack file.
pub struct NamedText {
    pub name: String,
    pub text: String,
}

/// Reads the image of each service from a stack's files. As in Docker, a later file overrides earlier files.
///
/// # Errors
///
/// Describes the problem, with the file name and, where possible, the line.
pub fn images(stack: &str, files: &[NamedText], variables: &Variables) -> Result<Vec<FileImage>, String> {
    // For each service: the file name, the line, and the image if there is one.
    let mut named: BTreeMap<String, (&str, usize, Option<String>)> = BTreeMap::new();
    for NamedText { name, text } in files {
        let file = if files.len() > 1 { yaml::read_part(text) } else { yaml::read(text) };
        let file = file.map_err(|why| format!("{name}: {why}"))?;
        for (service, line) in file.without_image {
            named.entry(service).or_insert((name, line, None));
        }
        for yaml::ImageLine { services, text, line, .. } in file.images {
            let text = replaced(&text, variables).map_err(|why| format!("{name}: line {line}: {why}"))?;
            named.extend(services.into_iter().map(|service| (service, (name.as_str(), line, Some(text.clone())))));
        }
    }
    if let Some(first) = files.first().filter(|_| named.is_empty()) {
        return Err(format!("{}: `services` lists no service", first.name));
    }

    let mut all = Vec::new();
    for (service, (name, line, text)) in named {
        let text = text.ok_or_else(|| {
            format!("{name}: line {line}: service `{service}` has no image, so `docker stack deploy` would fail")
        })?;
        let image = ImageRef::parse(&text)
            .map_err(|why| format!("{name}: line {line}: `{text}` is not a valid image reference: {why}"))?;
        let place = if files.len() > 1 { format!("line {line} of {name}") } else { format!("line {line}") };
        all.push(FileImage { service: format!("{stack}_{service}"), image, place });
    }
    Ok(all)
}

/// Returns the unanswered queries that [`check()`] needs.
pub fn queries(images: &[FileImage], facts: &Facts) -> BTreeSet<FactQuery> {
    let all = images.iter().flat_map(|FileImage { image, .. }| {
        [Some(FactQuery::Image(image.text.clone())), facts.signature_query(image).map(FactQuery::Signature)]
    });
    all.flatten().filter(|query| !registry::is_answered(query, facts)).collect()
}

/// Reports images in a stack file that would undo a pin or repeat a rolled-back update, and unusable images of new
/// services. The pin checks do not cover these cases.
pub fn check(group: &GroupKey, images: &[FileImage], in_force: &PinDoc, world: &World, facts: &Facts) -> Vec<Finding> {
    let lasting = export::lasting_images((group, &Scope::Group), in_force, world, facts);
    let lasting: BTreeMap<_, _> = lasting.iter().map(|(service, image)| (&service.id, image)).collect();
    let mut found = Vec::new();
    for FileImage { service: name, image, place } in images {
        let about =
            |severity, code, message: String| Finding::new(severity, code, name.clone(), message).on([name.clone()]);
        let Some(service) = world.members_named(group, name).find(|service| service.name == *name) else {
            let why = facts
                .image(&image.text)
                .failed()
                .cloned()
                .or_else(|| facts.why_unpullable(&image.text, world.nodes.values()));
            let failed = why.map(|why| image::failure(image, &why, false));
            // Report both the failed lookup and the missing signature, because the operator may override the first.
            let problem = failed.into_iter().chain(signatures::unsigned(image, facts));
            found.extend(
                problem.map(|problem| about(problem.severity, problem.code, problem.message).hint(problem.hint)),
            );
            continue;
        };
        let digest = facts.digest(&image.text);
        let is_it = |other: &str| match digest.as_ref().zip(digest_of(other)) {
            Some((ours, theirs)) => *ours == theirs,
            None => is_equivalent(image.without_digest(), without_digest(other)),
        };
        let write = Command::WriteStackFile(group.name.clone());
        let resolved = digest.as_ref().map(|digest| format!("{}@{}", image.without_digest(), digest.short()));
        let has = format!("{place} has {}", resolved.as_ref().unwrap_or(&image.text));
        // A pin to the same tag as the file does not hold back new builds of that tag.
        let is_other = |(_, pin): &(_, &str)| !is_equivalent(pin, image.without_digest());
        let pinned = in_force.effective(group, service).filter(is_other).and(lasting.get(&service.id));
        if let Some(rollback) = DockerRollback::of(world, group, service)
            && (rollback.image.is_none() || !rollback.edits.is_empty())
            && is_it(rollback.image.unwrap_or(service.image()))
        {
            let message = format!("{}, and the file may repeat that update", rollback.describe());
            found.push(
                about(Severity::Warning, Code::BringsBack, message).hint("make sure that the file fixes what failed"),
            );
        }
        let reversal = RolledBack::of(world, group, service).find(image, digest.as_ref());
        if !is_it(service.image()) && matches!(reversal, Some(Reversal::Ordered | Reversal::AfterFailure)) {
            // Show the digest only if the tag alone cannot tell the two builds apart.
            let is_same_tag = is_equivalent(image.without_digest(), without_digest(service.image()));
            let has = if is_same_tag { has } else { format!("{place} has {}", image.short(true)) };
            let finding = about(Severity::Error, Code::BringsBack, format!("{has}, which was rolled back"));
            found.push(finding.hint(if lasting.contains_key(&service.id) {
                format!("use a working build; {write} writes the restored image to the file")
            } else {
                format!("use a working build; the service now has {}", apart(service.image(), &image.text).0)
            }));
        } else if let Some(pin) = pinned
            && is_named(pin, service.image())
            && !is_it(pin)
            && !supersedes(image, service, facts)
        {
            let finding = about(
                Severity::Error,
                Code::UndoesPin,
                format!("{has}, but the service is pinned to {}", image_at(pin)),
            );
            found.push(finding.hint(format!(
                "{write} writes the pin to the file; {} clears the pin without a restart",
                Command::Apply(name.clone(), vec![Flag::Unpin])
            )));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(service: &str) -> Result<Vec<FileImage>, String> {
        read_all(&[&format!("services:\n  a:\n    {service}\n")])
    }

    fn read_all(texts: &[&str]) -> Result<Vec<FileImage>, String> {
        let files =
            texts.iter().zip(1..).map(|(text, nth)| NamedText { name: format!("{nth}.yml"), text: (*text).to_owned() });
        images("s", &files.collect::<Vec<_>>(), &[("V".to_owned(), "1".to_owned())].into())
    }

    #[test]
    fn a_later_file_overrides_the_earlier_ones() {
        let base = "services:\n  a: {image: 'a:1'}\n  b: {user: x}";
        let all = read_all(&[base, "networks: {n: {}}", "services:\n  b: {image: 'b:${V}'}\n  a: {user: x}"]).unwrap();
        let found: Vec<_> = all.iter().map(|file| (file.image.text.as_str(), file.place.as_str())).collect();
        assert_eq!(found, [("a:1", "line 2 of 1.yml"), ("b:1", "line 2 of 3.yml")]);
        let why = read_all(&[base, "services: {a: {image: 'a:2'}}"]).unwrap_err();
        assert!(why.starts_with("1.yml: line 3: service `b` has no image"), "{why}");
    }

    #[test]
    fn what_docker_reads_is_read() {
        for rest in [
            "command: [\n      a\n    ]",
            "command: [a,\nb]",
            "labels: {\n    a: b\n}",
            "user: \"a\nb\"",
            r#"command: ["a\'b\\'", 'c\']"#,
            "user:\ta",
            "\n---\nservices: {b: {image: b}}",
        ] {
            let all = read(&format!("image: app:${{V}}-alpine\n    {rest}")).expect(rest);
            assert_eq!((all.len(), all[0].image.text.as_str()), (1, "app:1-alpine"));
        }
    }

    #[test]
    fn what_docker_refuses_or_misreads_is_refused_with_its_cause() {
        for (service, cause) in [
            ("build: .", "line 2: service `a` has no image"),
            ("image: null", "has no image"),
            ("image: a\n    image: b", "line 4: duplicate key `image`, already defined in line 3"),
            ("image: a\n  'a': {image: b}", "duplicate key `a`"),
            ("image: a\n    labels: {x: 1, x: 2}", "duplicate key `x`"),
            ("image: app:$V-alpine", "write `${V}-alpine`"),
            ("image: app:${V:?must-be set}", "Docker ignores V"),
            ("image: app:${U:-${V}}", "inside the default value of U"),
        ] {
            let why = read(service).unwrap_err();
            assert!(why.contains(cause), "{why}");
        }
    }

    #[test]
    fn thousands_of_services_share_one_record_of_their_anchor() {
        let services: Vec<String> = (0..7000).map(|nth| format!("  s{nth}: {{<<: *x}}\n")).collect();
        let file = yaml::read(&format!("x: &x {{image: a}}\nservices:\n{}", services.concat())).unwrap();
        assert_eq!((file.images.len(), file.images[0].services.len()), (1, 7000));
    }
}
