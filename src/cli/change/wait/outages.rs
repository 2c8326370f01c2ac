//! The last check of `pinnace wait`, which finds the outages that `status` would report although the deploy itself
//! has worked.

use std::collections::BTreeMap;

use pinnace_core::diagnosis::concerns;
use pinnace_core::diagnosis::service_report::survey_queries;
use pinnace_core::image::registry::Facts;
use pinnace_core::report::summary::{Status, Summary};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::timeline::limits::USUAL_START;
use pinnace_engine::change_watch::ChangeWatcher;

use crate::cli::Failure;
use crate::cli::args::OnErrors;
use crate::cli::connect::session::Session;

/// Describes each of the services that needs attention. The deploy may have restarted a service's dependencies, so the
/// services get some time to recover.
pub(super) async fn find(
    session: &Session,
    ids: &[ServiceId],
    on_errors: Option<OnErrors>,
) -> Result<BTreeMap<ServiceId, String>, Failure> {
    let clock = session.cluster.docker.clock();
    let end_of_grace = clock.boottime() + USUAL_START;
    loop {
        let found = Box::pin(look(session, ids, on_errors)).await?;
        if found.is_empty() || clock.boottime() >= end_of_grace {
            return Ok(found);
        }
        tokio::time::sleep(ChangeWatcher::PAUSE).await;
    }
}

async fn look(
    session: &Session,
    ids: &[ServiceId],
    on_errors: Option<OnErrors>,
) -> Result<BTreeMap<ServiceId, String>, Failure> {
    let mut world = session.world().await?;
    let mut facts = Facts::default();
    let _ = session.cluster.learn(&mut world, &mut facts, |world, facts| survey_queries(world, facts, ids)).await;
    let mut found = BTreeMap::new();
    for service in ids.iter().filter_map(|id| world.services.get(id)) {
        if !Status::needs_attention(&world, service) {
            continue;
        }
        let text = match concerns::of(&world, service).into_iter().find(|concern| concern.needs_attention) {
            Some(concern) if concern.kind.is_from_log() && on_errors == Some(OnErrors::Report) => continue,
            Some(concern) => concern.text,
            None => {
                let summary = Summary::of(&world, &facts, service, session.cluster.docker.clock().now());
                summary.explanation.map_or_else(|| summary.status.word.to_owned(), |explanation| explanation.full)
            }
        };
        found.insert(service.id.clone(), text);
    }
    Ok(found)
}
