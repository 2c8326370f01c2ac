//! Checks that a service's secrets and configs still exist. Docker Engine rejects any spec that refers to a removed
//! secret or config.

use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::image::registry::{FactQuery, Facts};
use crate::swarm::Service;
use crate::swarm::secret_reference::SecretReference;
use crate::text::sanitize::quoted;
use crate::world::World;

/// Returns the service's references to secrets and configs that may have been removed, each with a query to check the
/// reference.
///
/// Only a service whose last rollout was a rollback needs these queries. Docker Engine validates every update, and
/// never removes a secret or config that a current spec uses, but a rollback restores a spec without validation.
fn in_doubt(service: &Service) -> impl Iterator<Item = (&SecretReference, FactQuery)> {
    let since = service.update.as_ref().and_then(|update| update.started);
    let references = if service.rollback().is_some() { &service.names.references[..] } else { &[] };
    references
        .iter()
        .map(move |reference| (reference, FactQuery::Secret { kind: reference.kind, id: reference.id.clone(), since }))
}

/// Returns the queries that must be answered for [`check`].
pub(crate) fn queries(service: &Service) -> impl Iterator<Item = FactQuery> {
    in_doubt(service).map(|(_, query)| query)
}

/// Reports the secrets and configs that a service refers to, but that are known to have been removed.
pub(crate) fn check(service: &Service, world: &World, facts: &Facts) -> Option<Finding> {
    let removed = in_doubt(service).filter(|(_, query)| facts.exists(query).known() == Some(&false));
    let removed: Vec<&SecretReference> = removed.map(|(reference, _)| reference).collect();
    let (verb, them) = match removed.len() {
        0 => return None,
        1 => ("was", "it"),
        _ => ("were", "them"),
    };
    let each = |separator: &str, text: fn(&SecretReference) -> String| {
        removed.iter().copied().map(text).collect::<Vec<_>>().join(separator)
    };
    let names = each(" and ", |reference| format!("the {} {}", reference.kind.word(), reference.name));
    let message = format!("the service uses {names}, which {verb} removed, so Docker refuses every update");
    // Remove all references in one command, because Docker rejects the spec while any of them remains.
    let remove = each(" ", |reference| format!("--{}-rm {}", reference.kind.word(), quoted(&reference.name)));
    let add = each(" ", |reference| {
        format!("--{}-add {}", reference.kind.word(), quoted(&format!("source=NAME{}", reference.options)))
    });
    let hint = format!(
        "run `docker service update {remove} {}`; if the tasks need {them}, add `{add}` to that command",
        quoted(&service.name)
    );
    Some(FindingWithoutSubject::new(Severity::Error, Code::SecretMissing, message, hint).about(&[service], world))
}
