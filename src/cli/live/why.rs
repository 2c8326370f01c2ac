//! `pinnace why`: shows what is wrong with a service, a group or a node, why, and what would help.

use pinnace_core::image::registry::Facts;
use pinnace_core::report::node_report::node_report;
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::usage::UsageQuery;
use pinnace_core::time::Time;
use pinnace_core::world::{Observation, World, selector};
use pinnace_pages::why::{self, Answer, Subject};
use pinnace_pages::{Doc, Input, Tone, node};
use pinnace_tui::ascii;

use super::{databases, measure, node_conditions, why_json};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};
use crate::out::Stream;

/// Prints the answer, and exits with 1 if something is wrong.
pub async fn run(cli: &CliContext, target: &str, all_nodes: bool) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?.with_stuck_time(session.config.settings.stuck());
    session.cluster.check_owners(&mut world).await;
    let is_wrong = match selector::subject(&world, target) {
        Ok((group, scope)) => {
            let subject = Subject::new(&world, group, &scope);
            let facts = read_services(&session, &mut world, &subject, all_nodes).await?;
            print_services(&session, &session.input(&world, &facts), &subject)
        }
        Err(unknown) => {
            let id = selector::node(&world, target).map_err(|_| unknown)?;
            let facts = read_node(&session, &mut world, &id, all_nodes).await?;
            print_node(&session, &session.input(&world, &facts), &id)
        }
    };
    Ok(if is_wrong { Exit::Trouble } else { Exit::Done })
}

async fn read_services(
    session: &Session,
    world: &mut World,
    subject: &Subject,
    all_nodes: bool,
) -> Result<Facts, Failure> {
    let (cluster, mut facts) = (&session.cluster, Facts::default());
    databases::read(session, world, |query| query.group == subject.group, Effort::Watch).await?;
    measure::read(session, world, &measure::query_for_limits(session, world, &subject.services), all_nodes).await?;
    let now = cluster.docker.clock().now();
    if subject.is_stack
        && let Ok(events) = cluster.logged_events(&world.engine.swarm).await
    {
        world.apply(Observation::Events(events), now);
    }
    // The page says which parts could not be read.
    let _ = cluster.learn(world, &mut facts, |world, facts| why::queries(world, facts, subject, now)).await;
    Ok(facts)
}

fn print_services(session: &Session, input: &Input<'_>, subject: &Subject) -> bool {
    let (answer, medium) = (Answer::new(input, subject), session.out.medium(Stream::Output));
    if session.out.is_json {
        session.out.json(&why_json::of_services(input, &answer));
    } else {
        let is_ascii = medium.is_ascii || input.settings.ascii;
        let drawn = |_, text: &str| if is_ascii { ascii::text(text) } else { text.to_owned() };
        session.out.print(&why::build(input, subject, &answer, medium.columns, drawn));
    }
    answer.is_wrong
}

async fn read_node(session: &Session, world: &mut World, id: &NodeId, all_nodes: bool) -> Result<Facts, Failure> {
    let mut facts = Facts::default();
    measure::read(session, world, &UsageQuery::default(), all_nodes).await?;
    node_conditions::read(session, world).await;
    node_conditions::read_tasks(session, world, id).await;
    let _ = session.cluster.learn(world, &mut facts, |world, facts| node::queries(world, facts, id)).await;
    Ok(facts)
}

fn print_node(session: &Session, input: &Input<'_>, id: &NodeId) -> bool {
    let report = node_report(input.world, id, Time(i64::MIN), input.now);
    let Some((node, report)) = input.world.nodes.get(id).zip(report) else { return false };
    if session.out.is_json {
        session.out.json(&why_json::of_node(input, node, &report));
    } else {
        let mut doc = Doc::default();
        doc.line(Tone::Strong.of(&node.hostname));
        doc.append(node::build(input, node, &report));
        session.out.print(&doc);
    }
    node::is_wrong(input, node, &report)
}
