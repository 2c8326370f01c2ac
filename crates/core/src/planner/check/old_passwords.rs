//! Warns before a rollback restores an old password. A password that was replaced may have leaked, and probably no
//! longer works.

use crate::diagnosis::cause::breaks_others;
use crate::finding::{Code, Finding, Severity};
use crate::history::RollbackTarget;
use crate::history::{field_word, passed};
use crate::planner::{Inputs, about};
use crate::swarm::{Service, SpecPart, part_differences};
use crate::text::clean;
use crate::text::command::Command;
use crate::text::command::Flag;

/// Warns if changing a service's spec from `present` to `target` would restore a password that a successful deploy
/// replaced. `way` is the rollback target that `target` comes from, if any.
pub(crate) fn check(
    input: &Inputs<'_>,
    service: &Service,
    way: Option<&RollbackTarget>,
    present: &[SpecPart],
    target: &[SpecPart],
) -> Option<Finding> {
    let world = input.world;
    let released: Vec<Vec<SpecPart>> =
        world.releases(input.group).passed(&service.name).map(|(_, stored)| stored.spec.content.all_parts()).collect();
    let mut old = released.first().map_or_default(|last| replaced(last, target));
    // A password that appears in no release is newer than all releases, so no release replaced it.
    old.retain(|part| released.iter().any(|parts| parts.contains(part)));

    let is_failed_deploy = !input.options.rollback.failed.is_empty()
        || input.members().any(|member| world.is_unsettled(member))
        || breaks_others(world, service);
    // If the rollback skips a deploy that may have worked, the current password may predate the failed deploys.
    let skips_deploy = |way: &RollbackTarget| {
        !way.is_previous_spec(service) && passed(&input.past(service), way).iter().any(|deploy| deploy.may_have_worked)
    };
    if !is_failed_deploy || way.is_some_and(skips_deploy) {
        old.extend(replaced(present, target));
    }
    old.retain(|part| present.iter().all(|now| now.key != part.key || has_other_secret(part, now)));
    old.sort_by_key(|part| &part.key);
    old.dedup();
    if old.is_empty() {
        return None;
    }

    let names: Vec<&str> = old.iter().map(|part| part.referred_name().unwrap_or_else(|| name_of(part))).collect();
    let message =
        format!("this plan restores an old password or secret that a successful deploy replaced: {}", names.join(", "));
    // A replacement secret may have a different name, so the hint excludes all secrets.
    let choice =
        |part: &&SpecPart| if is_secret(part) { "secrets".to_owned() } else { name_of(part).replace(' ', "-") };
    let mut choices: Vec<String> = old.iter().map(choice).collect();
    choices.dedup();
    let without = Flag::Without(choices.join(","));
    let how = match input.proposal.and_then(|proposal| proposal.release.as_ref()) {
        Some(release) => {
            Command::Rollback(input.group.to_string(), vec![Flag::Release(release.choice.number), without])
        }
        None => Command::With(without),
    };
    Some(
        about(service, Severity::Warning, Code::OldPassword, clean(&message))
            .hint("keep the current value with " + how),
    )
}

fn is_secret(part: &SpecPart) -> bool {
    part.referred_name().is_some() && !part.secrets().is_empty()
}

/// Returns the name of the variable or label, or else a word for the whole field, such as `arguments`.
fn name_of(part: &SpecPart) -> &str {
    if part.key.name.is_empty() { field_word(&part.key.path) } else { &part.key.name }
}

/// True if `part` holds a password or secret that `other` lacks.
fn has_other_secret(part: &SpecPart, other: &SpecPart) -> bool {
    let others = other.secrets();
    part.secrets().iter().any(|secret| !others.contains(secret))
}

/// Returns the passwords and secrets in `earlier` that have a different value in `later`. A Docker secret is usually
/// rotated under a new name, so a removed secret counts too if `later` adds any secret.
fn replaced<'a>(later: &'a [SpecPart], earlier: &'a [SpecPart]) -> Vec<&'a SpecPart> {
    let differences = part_differences(earlier, later);
    let has_new_secret = differences.iter().any(|part| part.from.is_none() && part.to.is_some_and(is_secret));
    let mut found = Vec::new();
    for difference in differences {
        let Some(old) = difference.from else { continue };
        let is_replaced = match difference.to {
            Some(new) => has_other_secret(old, new) && has_other_secret(new, old),
            None => has_new_secret && is_secret(old),
        };
        if is_replaced {
            found.push(old);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::swarm::{Fingerprint, PartKey};
    use crate::text::secrets::in_variable;

    #[test]
    fn only_another_password_replaces_one() {
        for (name, earlier, later, expected) in [
            ("DB_PASSWORD", "winter", "summer", true),
            ("STRIPE_API_KEY", "a1b2c3", "d4e5f6", true),
            ("DATABASE_URL", "postgres://app:winter@db/shop", "postgres://app:summer@db/shop", true),
            ("REDIS_URL", "redis://:winter@cache", "redis://:summer@cache", true),
            ("DSN", "Host=db;Password=winter;Pool=5", "Host=db;Password=summer;Pool=5", true),
            ("DSN", "Host=db;Password=winter;Pool=5", "Host=db;Password=winter;Pool=9", false),
            ("DATABASE_URL", "postgres://app:winter@db/shop", "postgres://app:winter@other/shop", false),
            ("PROFILE", "http://web:80/users/a@b", "http://web:81/users/a@b", false),
            ("DB_PASSWORD", "winter", "", false),
            ("DB_PASSWORD_FILE", "/run/a", "/run/b", false),
            ("TOKEN_TTL", "60", "3600", false),
            ("HOOK", "https://ci/run?token=winter", "https://ci/run?token=summer", true),
            ("OPTIONS", "--password winter", "--password winter --token summer", false),
            ("SECRET_DSN", "pg://app:winter@db/shop", "pg://app:winter@other/shop", false),
            ("GIT_SHA", "1360f43", "7056e5c", false),
        ] {
            let [earlier, later] = [earlier, later].map(|value| {
                let key = PartKey { path: String::new(), name: name.to_owned() };
                [SpecPart {
                    key,
                    fingerprint: Fingerprint::of(value),
                    references: Vec::new(),
                    passwords: Fingerprint::of_secrets(&in_variable(name, value)),
                }]
            });
            assert_eq!(replaced(&later, &earlier).len(), usize::from(expected), "{name}");
        }
    }
}
