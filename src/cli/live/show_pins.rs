//! `pinnace pins`: shows the current pins, and the effective image of each service.

use pinnace_core::history::RolledBack;
use pinnace_core::image::registry::Facts;
use pinnace_core::pinning::export::{FixFormat, PermanentFix};
use pinnace_core::pinning::{self, export};
use pinnace_core::pins;
use pinnace_core::plan::Scope;
use pinnace_core::planner::check;
use pinnace_core::reference::without_digest;
use pinnace_core::swarm::databases::{DatabaseQuery, Effort, Respondent};
use pinnace_core::swarm::{GroupKey, Naming, Service, member_of};
use pinnace_core::world::selector;
use pinnace_pages::{Doc, Fit, Table, Tone};
use schemars::JsonSchema;
use serde::Serialize;

use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};

/// The value of the `from` field for a service without a pin.
const UNPINNED: &str = "runs, no pin";
const IN_SPEC: &str = "the control plane's spec";

#[derive(Serialize, JsonSchema)]
pub(in crate::cli) struct PinsReport {
    group: GroupKey,
    document: String,
    pins: Vec<ShownPin>,
    services: Vec<ShownService>,
}

#[derive(Serialize, JsonSchema)]
struct ShownPin {
    key: String,
    image: String,
    #[serde(skip)]
    is_in_spec: bool,
}

#[derive(Serialize, JsonSchema)]
struct ShownService {
    name: String,
    member: String,
    image: String,
    from: String,
    /// The part of the pgEdge database spec that sets the service's image, such as the whole database or one db node.
    /// `None` if that spec sets no image for the service.
    #[serde(skip_serializing_if = "Option::is_none")]
    in_spec: Option<String>,
    /// The `postgres_version` of the service's database node, if it is older than the version of the database as a
    /// whole.
    #[serde(skip_serializing_if = "Option::is_none")]
    held_back_at: Option<String>,
    runs: String,
    shadowed: Vec<ShownPin>,
}

/// Prints the pins of one group, or of every group that has pins.
pub async fn run(cli: &CliContext, group: Option<&str>) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let (groups, scope): (Vec<GroupKey>, Scope) = match group {
        Some(name) => selector::target(&world, name).map(|(key, scope)| (vec![key], scope))?,
        None => (world.groups().map(|(key, _)| key.clone()).collect(), Scope::Group),
    };
    let is_managed =
        |query: &DatabaseQuery| matches!(query.to, Respondent::ControlPlane { .. }) && groups.contains(&query.group);
    super::databases::read(&session, &mut world, is_managed, Effort::Watch).await?;
    let mut all = Vec::new();
    for key in groups {
        let text = session.pins_in_force(&mut world, &key).await?;
        let in_spec = |service: &Service| world.managed(&key).and_then(|managed| managed.layout.pin(service));
        let held_back_at = |service: &Service| world.managed(&key)?.layout.holding_version(&member_of(service));
        let is_fixed = |service: &Service| in_spec(service).or(held_back_at(service)).is_some();
        if group.is_none() && text.is_empty() && !world.members(&key).any(is_fixed) {
            continue;
        }
        let (doc, spec) = (pins::read(&text), pinning::spec_pins(&world, &key));
        let pin = |(key, image): (&pins::PinScope, &str)| ShownPin {
            key: key.to_string(),
            image: image.to_owned(),
            is_in_spec: false,
        };
        let services = world.members(&key).filter(|service| scope.holds(service)).map(|service| {
            let mut covering: Vec<ShownPin> = doc.covering(&key, service).into_iter().map(pin).collect();
            covering.extend(in_spec(service).map(|image| ShownPin {
                key: IN_SPEC.to_owned(),
                image: image.to_owned(),
                is_in_spec: true,
            }));
            let mut covering = covering.into_iter();
            let (image, from) = match covering.next() {
                Some(ShownPin { key, image, .. }) => (image, key),
                None => (service.image().to_owned(), UNPINNED.to_owned()),
            };
            ShownService {
                name: service.name.clone(),
                member: member_of(service),
                image,
                from,
                in_spec: in_spec(service).and(spec.effective(&key, service)).map(|(level, _)| level.name().to_owned()),
                held_back_at: held_back_at(service).map(str::to_owned),
                runs: service.image().to_owned(),
                shadowed: covering.collect(),
            }
        });
        let services = services.collect();
        let pins = doc.pins.iter().map(|(key, image)| pin((key, image.as_str()))).collect();
        all.push(PinsReport { group: key, document: text, pins, services });
    }
    match group {
        _ if !session.out.is_json => text(&session, &all),
        Some(_) => all.iter().for_each(|shown| session.out.json(shown)),
        None => session.out.json(&all),
    }
    Ok(Exit::Done)
}

#[derive(Serialize, JsonSchema)]
pub(in crate::cli) struct PermanentFixReport {
    group: GroupKey,
    #[serde(flatten)]
    fix: PermanentFix,
}

/// Runs `pins --permanent`: prints the edits that would make a group's pins and rollbacks permanent. Notes go to
/// stderr.
pub async fn permanent(cli: &CliContext, group: &str) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let (group, scope) = selector::target(&world, group)?;
    let doc = pins::read(&session.pins_in_force(&mut world, &group).await?);
    let mut facts = session.facts();
    // Read the group's change records, because any change may be a hotfix.
    session.cluster.learn(&mut world, &mut Facts::default(), |world, _| RolledBack::queries(world, &group)).await?;
    session.cluster.learn(&mut world, &mut facts, |world, facts| check::queries(&group, &doc, world, facts)).await?;
    let nothing = || PermanentFix {
        form: FixFormat::of(&group),
        holds: Vec::new(),
        text: String::new(),
        notes: vec![format!("{group} has no pins, so there is nothing to make permanent")],
    };
    let fix = export::of_scope((&group, &scope), &doc, &world, &facts).unwrap_or_else(nothing);
    if session.out.is_json {
        session.out.json(&PermanentFixReport { group, fix });
        return Ok(Exit::Done);
    }
    if !fix.text.is_empty() {
        session.out.line(&fix.text);
    }
    for note in fix.notes.iter().filter(|note| !fix.text.contains(*note)) {
        session.out.remark(note);
    }
    Ok(Exit::Done)
}

fn text(session: &Session, all: &[PinsReport]) {
    let out = &session.out;
    let image = |image: &str| {
        if session.is_verbose || out.naming() == Naming::Full { image.to_owned() } else { out.image(image) }
    };
    let mut document = Doc::default();
    if all.is_empty() {
        document.say("nothing is pinned");
    }
    for shown in all {
        document.title(&shown.group.to_string());
        let mut table = Table::new(2, &[("SERVICE", Fit::Name), ("IMAGE", Fit::Tag), ("ORIGIN", Fit::Text)]);
        for service in &shown.services {
            let name = out.naming().choose(&shown.group, &service.member, &service.name);
            let origin = if service.from == UNPINNED { Tone::Quiet } else { Tone::Plain };
            let level = service.in_spec.as_ref().filter(|_| service.from == IN_SPEC);
            let level = level.map_or_default(|level| format!(", for {level}"));
            let from = if service.from == UNPINNED { "not pinned" } else { service.from.as_str() };
            let origin = origin.of((from.to_owned() + &level).replace(&service.name, &name));
            table.row([name.into(), image(&service.image).into(), origin]);
            if service.image != pins::MANIFEST
                && ![&*service.runs, without_digest(&service.runs)].contains(&&*service.image)
            {
                table.below(Tone::Warning.of(format!("↳ currently runs {}", image(&service.runs))));
            }
            if let Some(version) = &service.held_back_at {
                let db_node = &service.member;
                table
                    .below(Tone::Warning.of(format!("↳ held back: {db_node} has its own postgres_version, {version}")));
            }
            for pin in &service.shadowed {
                table.below(Tone::Quiet.of(if !pin.is_in_spec {
                    format!("↳ overrides {}: {}", pin.key, image(&pin.image))
                } else if [&*pin.image, without_digest(&pin.image)].contains(&&*service.image) {
                    format!("↳ also in {}", pin.key)
                } else {
                    format!("↳ {} has {}", pin.key, image(&pin.image))
                }));
            }
        }
        document.table(table);
    }
    out.print(&document);
}
