//! Runs `pinnace logs` or `pinnace events` on several clusters, and merges their lines in time order.

use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use super::args::Verb;
use super::connect::clusters::ClusterChoice;
use super::connect::session::CliContext;
use super::several_clusters::{choose, exit_of, run_on_one, wants_json};
use super::{Exit, Failure};
use crate::out::{ClusterLines, MergedLine, Out};
use pinnace_core::swarm::logs::ReorderBuffer;
use pinnace_core::text::sanitize::clean;
use pinnace_engine::clock::Clock;

/// How often buffered lines are checked and printed. Lines are buffered so that earlier lines from other clusters can
/// go first.
const TICK: Duration = Duration::from_millis(200);

/// How long the other clusters get to finish after a signal has ended `events --follow` on one cluster.
const LAST_CALLS: Duration = Duration::from_secs(1);

/// Runs a command on all selected clusters, and prints their lines in time order. Each line waits only two seconds for
/// earlier lines, so a cluster that hangs does not block the others. A cluster that fails is reported by name.
pub async fn run(cli: &CliContext, verb: &Verb) -> Result<Exit, Failure> {
    let (sender, mut lines) = mpsc::unbounded_channel();
    let choices = choose(cli)?;
    let mut unanswered: Vec<String> = choices.iter().map(|choice| choice.name.clone()).collect();
    let ask = |choice: ClusterChoice| {
        let (cluster, lines) = (choice.name.clone(), sender.clone());
        let out = Out::Merged(ClusterLines { cluster: cluster.clone(), lines });
        async move { (cluster, run_on_one(cli, choice, out, verb).await) }
    };
    let mut running: FuturesUnordered<_> = choices.into_iter().map(ask).collect();
    let (out, clock) = (&cli.out, Clock::tokio());
    let report = |cluster: &str, failure: &Failure| {
        out.failure(&format!("cluster {}: {}", clean(cluster), failure.message), &failure.hint);
    };
    let take = |line, waiting: &mut ReorderBuffer<String>| match line {
        MergedLine::Output(at, text) => waiting.push(at, text, clock.now()),
        MergedLine::Note(text) => out.note(&text),
    };
    let print = |(text, is_late): (String, bool)| {
        let mark = if is_late && !wants_json(verb) { "~ " } else { "" };
        out.stream_line(None, &format!("{mark}{text}"))
    };
    let mut waiting = ReorderBuffer::default();
    let (mut exits, mut without_target) = (Vec::new(), Vec::new());
    let mut ticks = tokio::time::interval(TICK);
    let mut deadline = None;
    loop {
        tokio::select! {
            biased;
            next = running.next() => {
                let Some((cluster, done)) = next else { break };
                unanswered.retain(|name| *name != cluster);
                match done {
                    Some(Ok(exit)) => {
                        exits.push(exit);
                        // `events --follow` ends only on a signal, which the other clusters have received too.
                        if matches!(verb, Verb::Events(asked) if asked.follow) {
                            deadline = deadline.or_else(|| Some(Instant::now() + LAST_CALLS));
                        }
                    }
                    Some(Err(failure)) if failure.exit == Exit::Usage => without_target.push((cluster, failure)),
                    Some(Err(failure)) => {
                        exits.push(failure.exit);
                        report(&cluster, &failure);
                    }
                    None => {}
                }
            }
            () = sleep_until(deadline.unwrap_or_else(Instant::now)), if deadline.is_some() => break,
            _ = ticks.tick() => if !waiting.release(clock.now()).into_iter().all(print) {
                // The output was closed.
                return Ok(Exit::Done);
            },
            Some(line) = lines.recv() => take(line, &mut waiting),
        }
    }
    while let Ok(line) = lines.try_recv() {
        take(line, &mut waiting);
    }
    let _ = waiting.release_all().into_iter().all(print);
    // A cluster that lacks the target is reported only if no other cluster has the target.
    if !exits.contains(&Exit::Done) {
        for (cluster, failure) in &without_target {
            report(cluster, failure);
        }
    }
    for cluster in &unanswered {
        out.failure(&format!("cluster {}: no answer yet", clean(cluster)), "");
        exits.push(Exit::Unusable);
    }
    Ok(exit_of(exits.into_iter()))
}
