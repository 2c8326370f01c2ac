//! Warns before a rollback restores an old password. A password that was replaced may have leaked, and probably no
//! longer works.

use crate::diagnosis::cause::breaks_others;
use crate::finding::{Code, Finding, Severity};
use crate::history::RollbackTarget;
use crate::history::passed;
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
    let released: Vec<&[SpecPart]> = world
        .releases(input.group)
        .passed(&service.name)
        .map(|(_, stored)| &stored.spec.content.template.parts[..])
        .collect();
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
    old.retain(|part| present.iter().all(|now| now.key != part.key || now.password() != part.password()));
    old.sort_by_key(|part| &part.key);
    old.dedup();
    if old.is_empty() {
        return None;
    }

    let names: Vec<&str> = old.iter().map(|part| part.referred_name().unwrap_or(&part.key.name)).collect();
    let message =
        format!("this plan restores an old password or secret that a successful deploy replaced: {}", names.join(", "));
    // A replacement secret may have a different name, so the hint excludes all secrets.
    let mut choices: Vec<&str> =
        old.iter().map(|part| if is_secret(part) { "secrets" } else { &part.key.name }).collect();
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
    part.referred_name().is_some() && part.password().is_some()
}

/// Returns the passwords and secrets in `earlier` that have a different value in `later`. A Docker secret is usually
/// rotated under a new name, so a removed secret counts too if `later` adds any secret.
fn replaced<'a>(later: &'a [SpecPart], earlier: &'a [SpecPart]) -> Vec<&'a SpecPart> {
    let differences = part_differences(earlier, later);
    let has_new_secret = differences.iter().any(|part| part.from.is_none() && part.to.is_some_and(is_secret));
    let mut found = Vec::new();
    for difference in differences {
        let Some(old) = difference.from.filter(|old| old.password().is_some()) else { continue };
        let is_replaced = match difference.to.and_then(SpecPart::password) {
            Some(new) => Some(new) != old.password(),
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
    use crate::swarm::{Fingerprint, PartKey, Secrecy};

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
            ("GIT_SHA", "1360f43", "7056e5c", false),
        ] {
            let [earlier, later] = [earlier, later].map(|value| {
                let key = PartKey { path: String::new(), name: name.to_owned() };
                [SpecPart {
                    key,
                    fingerprint: Fingerprint::of(value),
                    references: Vec::new(),
                    secrecy: Secrecy::of(value),
                }]
            });
            assert_eq!(replaced(&later, &earlier).len(), usize::from(expected), "{name}");
        }
    }
}
