//! What a deploy of a stack file would do to pins and rollbacks.

use std::collections::BTreeSet;

use super::variables::{Variables, replaced};
use super::yaml::image_lines;
use crate::history::{DockerRollback, Reversal, RolledBack};
use crate::image::registry::{FactQuery, Facts};
use crate::image::{ImageRef, digest_of, is_equivalent, is_named};
use crate::pins::{PinDoc, export};
use crate::plan::Scope;
use crate::plan::check::{self, signatures};
use crate::plan::finding::{Code, Finding, Severity};
use crate::swarm::GroupKey;
use crate::swarm::world::World;
use crate::text::sanitize::quoted;

/// The image that a stack file gives a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileImage {
    /// The service's whole name.
    pub service: String,
    pub image: ImageRef,
    line: usize,
}

/// Reads the images of a stack's file.
///
/// # Errors
/// What is wrong, and where.
pub fn images(stack: &str, text: &str, variables: &Variables) -> Result<Vec<FileImage>, String> {
    let image = |line: super::yaml::ImageLine| {
        let text = replaced(&line.text, variables).map_err(|why| format!("line {}: {why}", line.line))?;
        let image = ImageRef::parse(&text).map_err(|why| format!("line {}: `{text}` is no image: {why}", line.line))?;
        Ok(FileImage { service: format!("{stack}_{}", line.service), image, line: line.line })
    };
    image_lines(text)?.into_iter().map(image).collect()
}

/// Returns the queries that [`check()`] needs and that are not answered.
pub fn queries(images: &[FileImage], facts: &Facts) -> BTreeSet<FactQuery> {
    let all = images.iter().flat_map(|FileImage { image, .. }| {
        [Some(FactQuery::Image(image.text.clone())), facts.signature_query(image).map(FactQuery::Signature)]
    });
    all.flatten().filter(|query| !check::is_answered(query, facts)).collect()
}

/// Returns the findings that no check of pins has: about the pins in force, about what was rolled back, and about new services.
pub fn check(group: &GroupKey, images: &[FileImage], in_force: &PinDoc, world: &World, facts: &Facts) -> Vec<Finding> {
    let lasting = export::lasting_images((group, &Scope::Group), in_force, world, facts);
    let (mut found, stack) = (Vec::new(), quoted(&group.name));
    for FileImage { service: name, image, line } in images {
        let about =
            |severity, code, message: String| Finding::new(severity, code, name.clone(), message).on([name.clone()]);
        let Some(service) = world.members(group).find(|service| service.name == *name) else {
            let failed = facts.image(&image.text).failed().map(|why| check::failure(image, why, false));
            let said = failed.or_else(|| signatures::unsigned(image, facts));
            found.extend(said.map(|said| about(said.severity, said.code, said.message).hint(said.hint)));
            continue;
        };
        let digest = facts.digest(&image.text);
        let is_it = |other: &str| match digest.as_ref().zip(digest_of(other)) {
            Some((ours, theirs)) => *ours == theirs,
            None => is_equivalent(image.without_digest(), other.split('@').next().unwrap_or(other)),
        };
        let write = format!("`pinnace pins {stack} --write FILE` writes");
        let has = format!(
            "line {line} has {}",
            digest
                .as_ref()
                .map_or_else(|| image.text.clone(), |it| format!("{}@{}", image.without_digest(), it.short()))
        );
        let pinned = lasting
            .iter()
            .find(|(one, _)| one.id == service.id)
            .filter(|_| in_force.effective(group, service).is_some());
        if let Some(rollback) = DockerRollback::of(world, group, service)
            && (rollback.image.is_none() || !rollback.edits.is_empty())
            && is_it(rollback.image.unwrap_or(service.image()))
        {
            let message = format!("{}, and the file may bring that back", rollback.describe());
            found.push(
                about(Severity::Warning, Code::BringsBack, message).hint("make sure that the file mends what failed"),
            );
        }
        let reversal = RolledBack::of(world, group, service).find(image, digest.as_ref());
        if !is_it(service.image()) && matches!(reversal, Some(Reversal::Ordered | Reversal::AfterFailure)) {
            let finding = about(Severity::Error, Code::BringsBack, format!("{has}, which was rolled back"));
            found.push(finding.hint(format!("name a build that works; {write} what was restored")));
        } else if let Some((_, pin)) = pinned.filter(|(_, pin)| is_named(pin, service.image()) && !is_it(pin)) {
            let finding = about(
                Severity::Error,
                Code::UndoesPin,
                format!("{has}, and the pin is {}", crate::image::image_at(pin)),
            );
            found.push(finding.hint(format!(
                "{write} the pin; `pinnace apply {name} --unpin . --ack` clears it, and restarts nothing"
            )));
        }
    }
    found
}
