//! Runs `pinnace logs` or `pinnace events` on several clusters, and merges their lines in time order.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::{Instant, sleep_until};

use super::args::Verb;
use super::connect::clusters::ClusterChoice;
use super::connect::session::CliContext;
use super::live::logs::lost_lines;
use super::several_clusters::{choose, exit_of, run_on_one};
use super::{Exit, Failure};
use crate::out::{ClusterLines, MergeBuffer, Out};
use pinnace_core::swarm::logs::WINDOW;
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
    let lines = Arc::new(Mutex::new(MergeBuffer::new(Clock::tokio())));
    let choices = choose(cli)?;
    let mut unanswered: Vec<String> = choices.iter().map(|choice| choice.name.clone()).collect();
    let ask = |choice: ClusterChoice| {
        let (cluster, lines) = (choice.name.clone(), Arc::clone(&lines));
        let out = Out::Merged(ClusterLines { cluster: cluster.clone(), lines });
        async move { (cluster, run_on_one(cli, choice, out, verb).await) }
    };
    let mut running: FuturesUnordered<_> = choices.into_iter().map(ask).collect();
    let out = &cli.out;
    let report = |cluster: &str, failure: &Failure| {
        out.failure(&format!("cluster {}: {}", clean(cluster), failure.message), &failure.hint);
    };
    let print = |text: &str, is_late: bool| {
        let mark = if is_late && !cli.out.is_json { "~ " } else { "" };
        out.stream_line(None, &format!("{mark}{text}"))
    };
    let release = |patience: Duration| {
        let mut buffer = lines.lock().unwrap_or_else(PoisonError::into_inner);
        buffer.notes.drain(..).for_each(|text| out.note(&text));
        buffer.release(patience, print).map_err(|why| lost_lines(&why))
    };
    // A stream that ends can have its backlog sorted as a whole.
    let patience = if matches!(verb, Verb::Logs(asked) if !asked.follow) { Duration::MAX } else { WINDOW };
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
            _ = ticks.tick() => if !release(patience)? {
                // The output was closed.
                return Ok(Exit::Done);
            },
        }
    }
    release(Duration::ZERO)?;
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
