//! `pinnace show`: prints a service's whole spec, a list of configs, secrets, networks or volumes, or one of them.

use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::swarm::browse::ObjectKind;
use pinnace_core::world::{World, selector};
use pinnace_pages::browse::{self, Page, UsedObject};
use serde_json::{Value, json};

use crate::cli::args::Shown;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};

pub async fn run(cli: &CliContext, shown: Shown, name: Option<&str>) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = match (shown, name) {
        (Shown::Service, Some(name)) => session.world_for(name).await?,
        _ => session.world().await?,
    };
    let (page, mut facts) = (choose(&world, shown, name)?, Facts::default());
    // Only its tasks show which ports Docker has chosen for a service on the nodes.
    let tasks = if let Page::Service(id) = &page { Some(FactQuery::Tasks(id.clone())) } else { None };
    let wants =
        |world: &World, facts: &Facts| browse::queries(world, facts, &page).into_iter().chain(tasks.clone()).collect();
    session.cluster.learn(&mut world, &mut facts, wants).await?;

    let listing = browse::build(&session.input(&world, &facts), &page);
    if listing.has_failed {
        return Err(Failure::new(Exit::Trouble, format!("the {} {}", listing.title, listing.notes.concat()), ""));
    }
    if let Page::Object(kind, name) = &page
        && listing.rows.is_empty()
    {
        let hint = format!("`pinnace show {}` lists them", kind.word());
        return Err(Failure::new(Exit::Usage, format!("no {} named `{name}` was found", kind.word()), hint));
    }
    if session.out.is_json {
        session.out.json(&as_json(&world, &facts, &page, &listing.notes));
    } else {
        session.out.print(&listing.doc());
    }
    Ok(Exit::Done)
}

fn choose(world: &World, shown: Shown, name: Option<&str>) -> Result<Page, Failure> {
    let kind = match shown {
        Shown::Config => ObjectKind::Config,
        Shown::Secret => ObjectKind::Secret,
        Shown::Network => ObjectKind::Network,
        Shown::Volume => ObjectKind::Volume,
        Shown::Service => {
            let (group, scope) = selector::subject(world, name.unwrap_or_default())?;
            let services: Vec<_> = world.members(&group).filter(|service| scope.holds(service)).collect();
            if let [service] = services[..] {
                return Ok(Page::Service(service.id.clone()));
            }
            let hint = format!("`pinnace status {group}` lists its services");
            return Err(Failure::new(Exit::Usage, format!("{group} is not a single service"), hint));
        }
    };
    Ok(name.map_or(Page::List(kind), |name| Page::Object(kind, name.to_owned())))
}

fn as_json(world: &World, facts: &Facts, page: &Page, notes: &[String]) -> Value {
    let object = |used: UsedObject<'_>| {
        let services: Vec<_> = used.services.iter().map(|service| &service.name).collect();
        json!({
            "id": used.object.id, "name": used.object.name, "created": used.object.created, "node": used.node,
            "used_by": services, "needed_by_rollback_of": used.rollbacks,
        })
    };
    let objects = |all: Vec<UsedObject<'_>>| all.into_iter().map(object).collect::<Vec<_>>();
    match page {
        Page::Service(id) => json!({ "settings": browse::settings(facts, &world.services[id]) }),
        Page::List(kind) => json!({ "objects": objects(browse::used_objects(world, facts, *kind)), "notes": notes }),
        Page::Object(kind, name) => json!({
            "objects": objects(browse::found(world, facts, *kind, name)),
            "content": browse::config_text(facts, *kind, name),
            "notes": notes,
        }),
    }
}
