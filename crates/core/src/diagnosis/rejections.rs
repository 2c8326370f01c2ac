//! Explains why some nodes reject the tasks of a service that runs on other nodes, and how to fix that. `why` and plans
//! both use this module, so they give the same advice.

use std::collections::BTreeSet;

use super::remedy::{advice, step};
use super::{Diagnosis, DiagnosisSuspect, NextStep, SuspectKind};
use crate::history::unread;
use crate::image::registry::{FactQuery, Facts, LookupError, is_answered};
use crate::reference::ImageRef;
use crate::swarm::{GroupKey, HealthState, Node, Service, ServiceMode, Task};
use crate::text::clean;
use crate::text::command::{Command, Flag};
use crate::world::World;
use crate::world::rejections::{Lack, Rejections};

/// Returns the unanswered queries that show why nodes failed to pull an image, and whether those failures still matter.
pub(crate) fn queries(
    world: &World,
    facts: &Facts,
    service: &Service,
    rejections: &Rejections<'_>,
) -> BTreeSet<FactQuery> {
    let pulls = rejections.0.iter().filter(|rejection| rejection.lack == Lack::Image);
    let Some(oldest) = pulls.map(|rejection| rejection.task).min_by_key(|task| task.created) else {
        return BTreeSet::new();
    };
    // A later change may have sent new registry credentials.
    let history = world.history(&GroupKey::of(service));
    let mut wants = unread(history, history.unread_changes().filter(|entry| entry.ticket.created > oldest.created));
    wants.extend((!world.knows_journal()).then_some(FactQuery::Journal));
    let image = oldest.image.to_string();
    wants.extend(facts.image(&image).known().map(|_| FactQuery::Public(image.clone())));
    wants.insert(FactQuery::Image(image));
    wants.retain(|want| !is_answered(want, facts));
    wants
}

/// True if nodes fail to pull an image because the service lacks working registry credentials. Every other node that
/// does not have the image would then fail too.
pub(crate) fn lacks_credentials(facts: &Facts, rejections: &Rejections<'_>) -> bool {
    let mut pulls = rejections.0.iter().filter(|rejection| rejection.lack == Lack::Image);
    pulls.any(|rejection| {
        let image = &rejection.task.image;
        facts.exists(&FactQuery::Public(image.to_string())).known() == Some(&false)
            || facts.image(image).failed().is_some_and(LookupError::concerns_login)
    })
}

pub(crate) fn remedy(facts: &Facts, service: &Service, rejections: &Rejections<'_>) -> Option<NextStep> {
    let first = rejections.0.first()?;
    let (hosts, image) = (rejections.hosts(first.lack), &first.task.image);
    let registry = ImageRef::parse(image).map_or_default(|image| image.host);
    let send = Command::Set(service.name.clone(), vec![Flag::SendCredentials]);
    Some(match first.lack {
        Lack::Image if lacks_credentials(facts, rejections) => match facts.image(image).known() {
            Some(_) => step("send the service your registry credentials", send),
            None => step(format!("run {}, then send the service your credentials", Command::Login(registry)), send),
        },
        Lack::Image if facts.is_gone(image) => advice(format!("push the image to {registry}, or load it on {hosts}")),
        Lack::Image => advice(format!("make sure that `docker pull` can pull the image on {hosts}")),
        Lack::Platform => advice(format!("build the image for the platform of {hosts} too, or add a constraint")),
        Lack::BindSource(path) => advice(format!("mount or restore {path} on {hosts}, or add a constraint")),
        Lack::Volume | Lack::LogDriver => advice(format!("fix this error on {hosts}: {}", first.task.error)),
    })
}

/// True if a node that could run the service has none of its tasks, while another node has several.
pub fn is_piled_up(world: &World, service: &Service) -> bool {
    if !matches!(service.mode, ServiceMode::Replicated(2..)) {
        return false;
    }
    let used: BTreeSet<_> = world.running_tasks(&service.id).filter_map(|task| task.node.as_ref()).collect();
    let is_unused = |node: &&Node| node.takes_tasks() && !used.contains(&node.id);
    used.len() < world.running_tasks(&service.id).count() && world.candidates(service).iter().any(is_unused)
}

/// Explains why a healthy service has no tasks on some nodes, no matter how long ago those nodes rejected its tasks.
pub(super) fn diagnose(world: &World, facts: &Facts, service: &Service) -> Option<Diagnosis> {
    if world.state(&service.id) != HealthState::Ok {
        return None;
    }
    let rejections = Rejections::of(world, service).on_nodes_for(service);
    let first = rejections.0.first()?;
    let needs_login = lacks_credentials(facts, &rejections);
    let (kind, subject) = match first.lack {
        Lack::Image if needs_login => (SuspectKind::Login, ImageRef::parse(&first.task.image).ok()?.host),
        Lack::Image | Lack::Platform => (SuspectKind::Image, first.task.image.to_string()),
        Lack::BindSource(path) => (SuspectKind::BindSource, path.to_owned()),
        Lack::Volume | Lack::LogDriver => (SuspectKind::Node, first.node.hostname.clone()),
    };
    let reason =
        if needs_login { "The registry requires credentials, and the service has none that work." } else { "" };
    let suspect = DiagnosisSuspect {
        kind,
        subject: clean(&subject),
        is_certain: true,
        text: rejections.describe(),
        reason: reason.to_owned(),
    };
    let running: Vec<&Task> = world.running_tasks(&service.id).collect();
    Some(Diagnosis {
        symptom: clean(&format!("tasks run only on {}, because other nodes rejected them", world.host_names(&running))),
        suspects: vec![suspect],
        next: remedy(facts, service, &rejections),
        ..Diagnosis::default()
    })
}
