//! Detects a misspelled stack name. A stack that does not exist has no pins or rollbacks, so its file would pass the
//! checks that protect them.

use std::collections::BTreeSet;

use super::stack_file::FileImage;
use crate::finding::{Code, Finding, Severity};
use crate::swarm::{GroupKey, GroupKind, member_of};
use crate::text::fuzzy::nearest;
use crate::world::World;

/// The minimum length of a word that can count as misspelled. Shorter words, such as `eu` and `us`, all resemble each
/// other.
const SHORTEST_WORD: usize = 3;

/// Returns an error if the stack does not exist, but an existing stack with a similar name has mostly the same services
/// as the file.
pub fn similar_stack(group: &GroupKey, images: &[FileImage], world: &World) -> Option<Finding> {
    if !world.member_ids(group).is_empty() {
        return None;
    }
    let names: BTreeSet<&String> = images.iter().map(|file| &file.service).collect();
    let alike = world.groups().filter(|(other, ids)| {
        let shared =
            world.members(other).filter(|service| names.contains(&format!("{}_{}", group.name, member_of(service))));
        other.kind == GroupKind::Stack && 2 * shared.count() > ids.len().min(names.len())
    });
    let meant = nearest(
        &group.name,
        alike.map(|(other, _)| other.name.as_str()).filter(|name| is_misspelt(&group.name, name)),
    )?;
    let message = format!("there is no such stack, but `{meant}` has services from this file");
    let hint = format!("did you mean `{meant}`? For a first deploy, add `--allow {}`", Code::SimilarStack);
    Some(Finding::new(Severity::Error, Code::SimilarStack, group.to_string(), message).hint(hint))
}

/// True if `name` may be a typo for `known`. Names that differ by a number or by a whole word are considered different
/// stacks.
fn is_misspelt(name: &str, known: &str) -> bool {
    let words = |name: &str| name.split(['-', '_', '.']).map(str::to_lowercase).collect::<Vec<_>>();
    let (ours, theirs) = (words(name), words(known));
    let has_number = |word: &str| word.contains(|letter: char| letter.is_ascii_digit());
    let is_slip = |(ours, theirs): (&String, &String)| {
        let is_word = theirs.len() >= SHORTEST_WORD && !(has_number(ours) && has_number(theirs));
        ours == theirs || (is_word && nearest(ours, [theirs.as_str()]).is_some())
    };
    ours.concat() == theirs.concat() || (ours.len() == theirs.len() && ours.iter().zip(&theirs).all(is_slip))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slip_is_within_a_word() {
        for (name, known, expected) in [
            ("shpo", "shop", true),
            ("sh0p", "shop", true),
            ("Shop_prod", "shop-prod", true),
            ("shopprod", "shop-prod", true),
            ("shop-prd", "shop-prod", true),
            ("reveiw-101", "review-101", true),
            ("pr-102", "pr-101", false),
            ("pr102", "pr101", false),
            ("review-3f2a9c1", "review-3f2a9d1", false),
            ("shop-us", "shop-eu", false),
            ("tenant-b", "tenant-a", false),
            ("feature-logout", "feature-login", false),
            ("bookshop-qa", "bookshop", false),
        ] {
            assert_eq!(is_misspelt(name, known), expected, "{name}");
        }
    }
}
