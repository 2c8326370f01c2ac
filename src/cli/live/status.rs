//! `pinnace status`: shows what runs and what is wrong.

use std::collections::BTreeMap;

use pinnace_core::history::NodeCondition;
use pinnace_core::image::registry::Facts;
use pinnace_core::journal::{ReleaseLoss, UnfinishedRefresh};
use pinnace_core::swarm::Node;
use pinnace_core::swarm::databases::{DatabaseQuery, Effort};
use pinnace_core::swarm::id::NodeId;
use pinnace_core::timeline::limits::LARGE_CLOCK_DIFFERENCE;
use pinnace_core::world::{World, selector};
use pinnace_pages::Input;
use pinnace_pages::status::{self, NodeOverview, Only, Overview};

use super::{databases, node_conditions, status_json};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::releases::tell_loss;
use crate::cli::{Exit, Failure};
use crate::out::Printer;

/// Selects what the text output lists. The JSON output is the same for both views.
#[derive(Clone, Copy)]
pub enum View {
    Services,
    /// The view of `pinnace node ls`.
    Nodes,
}

/// Prints the cluster's nodes and services. Exits with 1 if a service needs attention, or the swarm cannot accept
/// changes.
pub async fn run(cli: &CliContext, group: Option<&str>, asks: bool, view: View) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?.with_stuck_time(session.config.settings.stuck());
    let target = group.map(|name| selector::subject(&world, name).or_else(selector::or_nodes)).transpose()?;
    let only = target.as_ref().map(|(group, scope)| (group, scope));
    let view = if session.out.is_json { View::Services } else { view };
    if matches!(view, View::Services) {
        let is_chosen = |query: &DatabaseQuery| only.is_none_or(|(group, _)| *group == query.group);
        databases::read(&session, &mut world, is_chosen, if asks { Effort::Ask } else { Effort::Watch }).await?;
    }
    let (facts, mut conditions) = read(&session, &mut world, only, view).await;
    let has_lost_key = matches!(view, View::Services) && has_lost_release_key(&session, &world).await;

    let input = session.input(&world, &facts);
    let nodes = world.nodes.values().map(|node| NodeOverview {
        node,
        conditions: conditions.remove(&node.id).unwrap_or_default(),
        clock_ahead_seconds: large_clock_lead(&session, node),
    });
    let overview = Overview::new(&input, only, nodes.collect());
    if session.out.is_json {
        session.out.json(&status_json::of(&session.name, &input, &overview, has_lost_key));
    } else {
        print(&session.out, &input, &overview, view, has_lost_key);
    }
    Ok(if overview.is_wrong(&world) { Exit::Trouble } else { Exit::Done })
}

/// Reads what the page needs. Also returns the conditions of the nodes that take no tasks.
pub async fn read(
    session: &Session,
    world: &mut World,
    only: Only<'_>,
    view: View,
) -> (Facts, BTreeMap<NodeId, Vec<NodeCondition>>) {
    session.cluster.check_owners(world).await;
    let mut facts = Facts::default();
    let wants = |world: &World, facts: &Facts| match view {
        View::Services => status::queries(world, facts, only),
        View::Nodes => status::node_queries(world, facts),
    };
    if let Err(fault) = session.cluster.learn(world, &mut facts, wants).await {
        session.out.warn(&format!("some problems may be missing: {fault}"), "");
    }
    (facts, node_conditions::read(session, world).await)
}

/// The releases are read only if their key is missing. Otherwise, every `status` would read them all.
async fn has_lost_release_key(session: &Session, world: &World) -> bool {
    !world.keeps_releases()
        && world.knows_journal()
        && session.cluster.docker.release_configs().await.is_ok_and(|found| !found.is_empty())
}

fn print(out: &Printer, input: &Input<'_>, overview: &Overview<'_>, view: View, has_lost_key: bool) {
    let is_of_nodes = matches!(view, View::Nodes);
    out.print(&if is_of_nodes { status::build_nodes(input, overview) } else { status::build(input, overview) });
    if let Some(limit) = input.world.degradation() {
        out.warn(&limit.describe(input.offset), &limit.hint());
    }
    if is_of_nodes {
        return;
    }
    if has_lost_key {
        tell_loss(out, &ReleaseLoss::Key);
    }
    if let Some(refresh) = input.world.abandoned_refresh(input.now) {
        out.warn(&refresh.describe(input.now), &UnfinishedRefresh::hint());
    }
    status::reminders(input, overview).next_steps().for_each(|step| out.hint(&step.to_string()));
}

/// Returns how many seconds a node's clock is ahead of the leader's, negative if behind. `None` if the difference is
/// too small to mention.
fn large_clock_lead(session: &Session, node: &Node) -> Option<i64> {
    let millis = session.cluster.docker.clock_lead(&node.id).0;
    let seconds = (millis + 500).div_euclid(1000);
    (seconds.unsigned_abs() >= LARGE_CLOCK_DIFFERENCE.as_secs()).then_some(seconds)
}
