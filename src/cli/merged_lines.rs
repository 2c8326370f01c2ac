//! `pinnace logs` and `pinnace events` on several clusters: the lines of all, merged in the order of time.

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

/// How often lines that waited for those of other clusters are printed.
const TICK: Duration = Duration::from_millis(200);

/// The time for the other clusters once a signal has ended `events --follow` on one.
const LAST_CALLS: Duration = Duration::from_secs(1);

/// Runs a verb on all clusters that the command line names. A line waits two seconds for earlier ones, so a cluster that hangs
/// delays no other; a cluster that fails is named.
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
                        // Only a signal ends it, and the others have it too.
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
    // The clusters without the target are named only if no other has it.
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
