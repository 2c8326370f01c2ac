//! A reading verb on several clusters at the same time. Each answer is printed when it comes, so that a cluster that hangs
//! delays no other; a cluster without an answer is named.

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use pinnace_core::text::invocation::Invocation;
use pinnace_core::text::sanitize::clean;
use pinnace_core::wire::v1::{ClusterOutput, SeveralClustersOutput};
use serde_json::Value;

use super::args::{JournalVerb, NodeVerb, Verb};
use super::connect::clusters::{self, ClusterChoice};
use super::connect::session::{CliContext, Session};
use super::{Exit, Failure, Out, usage, verb};
use crate::out::Printer;
use crate::out::{Document, Medium, Stream, Tone, Transcript};

/// Returns whether a verb can answer for several clusters, one after another: it only reads, and ends.
pub fn reads_each(verb: &Verb) -> bool {
    match verb {
        Verb::Pins { permanent, write, .. } => !permanent && write.is_none(),
        Verb::Check { explain, stack_file, .. } => explain.is_none() && stack_file.is_empty(),
        Verb::Releases(args) => args.verb.is_none(),
        Verb::Journal { verb } => matches!(verb, JournalVerb::Check { .. }),
        Verb::Status { .. }
        | Verb::Node { verb: NodeVerb::Ls { .. } }
        | Verb::Report(_)
        | Verb::Why { .. }
        | Verb::Top(_)
        | Verb::History { .. }
        | Verb::Outdated(_)
        | Verb::Keep(_) => true,
        _ => false,
    }
}

pub fn wants_json(verb: &Verb) -> bool {
    match verb {
        Verb::Pins { json, .. }
        | Verb::Check { json, .. }
        | Verb::Status { json, .. }
        | Verb::Node { verb: NodeVerb::Ls { json } }
        | Verb::History { json, .. }
        | Verb::Why { json, .. }
        | Verb::Journal { verb: JournalVerb::Check { json } } => *json,
        Verb::Outdated(asked) | Verb::Keep(asked) => asked.json,
        Verb::Top(asked) => asked.json,
        Verb::Logs(asked) => asked.json,
        Verb::Events(asked) => asked.json,
        Verb::Report(asked) => asked.json,
        _ => false,
    }
}

/// The exit and the output of a verb on one cluster.
struct ClusterAnswer {
    cluster: String,
    done: Result<Exit, Failure>,
    text: String,
    notes: String,
}

impl ClusterAnswer {
    /// Returns whether the cluster cannot be reached or used, so that the answer for all is incomplete.
    fn is_hole(&self) -> bool {
        matches!(&self.done, Err(Failure { exit: Exit::Unusable, .. }))
    }

    fn exit(&self) -> Exit {
        self.done.as_ref().map_or_else(|failure| failure.exit, |exit| *exit)
    }

    fn print(&self, out: &Printer) {
        let name = clean(&self.cluster);
        let mut document = Document::default();
        let title = Tone::Strong.of(format!("cluster {name}"));
        match &self.done {
            Ok(_) => document.paragraph("", title),
            Err(failure) => {
                document.paragraph("", title + ": " + Tone::Bad.prose(&failure.message));
                if self.is_hole() {
                    document.hint(2, &failure.hint);
                }
            }
        }
        out.print(&document);
        for line in self.text.lines() {
            out.line(format!("  {line}").trim_end());
        }
        out.line("");
        self.notes.lines().for_each(|note| out.note(&format!("{name}: {note}")));
    }

    fn into_wire(self) -> ClusterOutput {
        let exit_code = self.exit() as u8;
        let (error, hint) = self.done.err().map(|failure| (failure.message, failure.hint)).unzip();
        let output = serde_json::from_str::<Value>(&self.text).ok();
        ClusterOutput { cluster: self.cluster, exit_code, output, error, hint: hint.filter(|hint| !hint.is_empty()) }
    }
}

/// Runs a verb on all clusters that the command line names.
///
/// # Errors
/// If the clusters cannot be determined, or none of them has what the verb is about.
pub async fn run(cli: &CliContext, verb: &Verb) -> Result<Exit, Failure> {
    let choices = choose(cli)?;
    let count = choices.len();
    let ask = |(at, choice)| async move { (at, Box::pin(answer(cli, choice, verb)).await) };
    let mut running: FuturesUnordered<_> = choices.into_iter().enumerate().map(ask).collect();
    let mut answers = Vec::new();
    while let Some((at, answer)) = running.next().await {
        let Some(answer) = answer else { continue };
        if !wants_json(verb) {
            answer.print(&cli.out);
        }
        answers.push((at, answer));
    }
    drop(running);
    answers.sort_by_key(|(at, _)| *at);
    let exit = exit_of(answers.iter().map(|(_, answer)| answer.exit()));
    let holes: Vec<String> =
        answers.iter().filter(|(_, answer)| answer.is_hole()).map(|(_, answer)| clean(&answer.cluster)).collect();
    if wants_json(verb) {
        let clusters = answers.into_iter().map(|(_, answer)| answer.into_wire()).collect();
        cli.out.json(&SeveralClustersOutput { clusters });
    } else if !holes.is_empty() {
        cli.out.say(&format!("no answer from {} of {count} clusters: {}", holes.len(), holes.join(", ")));
    }
    Ok(exit)
}

/// Returns the clusters that the command line names.
pub fn choose(cli: &CliContext) -> Result<Vec<ClusterChoice>, Failure> {
    let choices = if cli.given.is_empty() {
        clusters::several(&cli.common, &cli.configuration()?.settings)?
    } else {
        clusters::given(&cli.common, &cli.given)
    };
    if choices.is_empty() { Err(usage("no cluster has this name", "run `docker context ls`")) } else { Ok(choices) }
}

/// Returns the answer of one cluster; `None` if [`run_on_one`] has none.
async fn answer(cli: &CliContext, choice: ClusterChoice, verb: &Verb) -> Option<ClusterAnswer> {
    let cluster = choice.name.clone();
    let medium = cli.out.medium(Stream::Output);
    let transcript =
        Transcript::new(Medium { columns: medium.columns.map(|columns| columns.saturating_sub(2)), ..medium });
    let done = run_on_one(cli, choice, Out::Transcript(transcript.clone()), verb).await?;
    let text = transcript.text_of(&[Stream::Output]);
    let mut notes = transcript.text_of(&[Stream::Error]);
    if !cli.out.medium(Stream::Error).has_colour {
        notes = anstream::adapter::strip_str(&notes).to_string();
    }
    Some(ClusterAnswer { cluster, done, text, notes })
}

/// Runs a verb on one cluster; `None` for a Docker context that nobody named, and whose engine is in no swarm.
pub async fn run_on_one(
    cli: &CliContext,
    choice: ClusterChoice,
    out: Out,
    one: &Verb,
) -> Option<Result<Exit, Failure>> {
    let is_unnamed = choice.is_unnamed;
    let Invocation { foreign_flags, sudo, .. } = Invocation::clone(&cli.out.invocation);
    let invocation = Invocation { foreign_flags, sudo, ..cli.common.invocation(Some(&choice.name)) };
    let own = CliContext { choice: Some(choice), out: Printer { out, invocation: invocation.into() }, ..cli.clone() };
    let done = verb(&own, one.clone()).await;
    let done = done.map_err(|failure| Failure { hint: own.out.invocation.sentence(&failure.hint), ..failure });
    let is_left_out = is_unnamed && done.is_err() && is_outside_swarms(&own).await;
    (!is_left_out).then_some(done)
}

/// Returns whether an engine answers and is in no swarm: it then runs no services.
pub async fn is_outside_swarms(cli: &CliContext) -> bool {
    let Ok(session) = Session::open(cli) else { return false };
    session.cluster.docker.info().await.is_ok_and(|info| info.state == "inactive")
}

/// Returns the exit code for all clusters: an answer that lacks a cluster comes first, then what needs attention. A cluster
/// without the named group counts only if no other has it.
pub fn exit_of(all: impl Iterator<Item = Exit>) -> Exit {
    let all: Vec<Exit> = all.collect();
    let order = [Exit::Unusable, Exit::Partial, Exit::Choice, Exit::Trouble, Exit::Done];
    order.into_iter().find(|exit| all.contains(exit)).unwrap_or(Exit::Usage)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_without_an_answer_is_never_a_success() {
        for (all, expected) in [
            (&[Exit::Done, Exit::Done][..], Exit::Done),
            (&[Exit::Done, Exit::Trouble], Exit::Trouble),
            (&[Exit::Trouble, Exit::Unusable, Exit::Done], Exit::Unusable),
            (&[Exit::Usage, Exit::Done], Exit::Done),
            (&[Exit::Usage, Exit::Usage], Exit::Usage),
        ] {
            assert_eq!(exit_of(all.iter().copied()), expected, "{all:?}");
        }
    }
}
