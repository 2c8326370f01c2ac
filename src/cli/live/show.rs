//! `pinnace show`: prints a service's whole spec, a list of configs, secrets, networks or volumes, or one of them.

use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::swarm::browse::ObjectKind;
use pinnace_core::wire::v1::{NamedObjectOutput, ObjectEntry, ObjectsOutput, SettingsOutput};
use pinnace_core::world::{World, selector};
use pinnace_pages::browse::{self, Page, UsedObject};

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
        print_json(&session, &world, &facts, &page, &listing.notes);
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

fn print_json(session: &Session, world: &World, facts: &Facts, page: &Page, notes: &[String]) {
    match page {
        Page::Service(id) => {
            session.out.json(&SettingsOutput { settings: browse::settings(facts, &world.services[id]) });
        }
        Page::List(kind) => session.out.json(&to_output(browse::used_objects(world, facts, *kind), notes)),
        Page::Object(kind, name) => session.out.json(&NamedObjectOutput {
            found: to_output(browse::found(world, facts, *kind, name), notes),
            content: browse::config_text(facts, *kind, name),
        }),
    }
}

fn to_output<'a>(objects: Vec<UsedObject<'a>>, notes: &'a [String]) -> ObjectsOutput<'a> {
    let entry = |used: UsedObject<'a>| ObjectEntry {
        id: used.object.id.clone(),
        name: used.object.name.clone(),
        created: used.object.created,
        node: used.node,
        used_by: used.services.iter().map(|service| service.name.as_str()).collect(),
        needed_by_rollback_of: used.rollbacks,
    };
    ObjectsOutput { objects: objects.into_iter().map(entry).collect(), notes }
}
