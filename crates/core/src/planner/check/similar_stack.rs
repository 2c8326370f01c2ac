//! The check for a misspelled stack, which has no pins or rollbacks and so would pass the gate.

use std::collections::BTreeSet;

use super::stack_file::FileImage;
use crate::finding::{Code, Finding, Severity};
use crate::swarm::{GroupKey, GroupKind, member_of};
use crate::text::fuzzy::nearest;
use crate::world::World;

/// Returns an error if a stack does not exist, and the file has most services of one with nearly its name.
pub fn similar_stack(group: &GroupKey, images: &[FileImage], world: &World) -> Option<Finding> {
    if !world.member_ids(group).is_empty() {
        return None;
    }
    let names: BTreeSet<&String> = images.iter().map(|one| &one.service).collect();
    let alike = world.groups().filter(|(other, ids)| {
        let shared = world.members(other).filter(|it| names.contains(&format!("{}_{}", group.name, member_of(it))));
        other.kind == GroupKind::Stack && 2 * shared.count() > ids.len().min(names.len())
    });
    let meant = nearest(&group.name, alike.map(|(other, _)| other.name.as_str()))?;
    let message = format!("there is no such stack, and `{meant}` has services of this file");
    let hint = format!("did you mean `{meant}`? For a first deploy, add `--allow {}`", Code::SimilarStack);
    Some(Finding::new(Severity::Error, Code::SimilarStack, group.to_string(), message).hint(hint))
}
