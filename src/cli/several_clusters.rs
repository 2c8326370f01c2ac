//! Runs a read-only command on several clusters concurrently.
//!
//! Each cluster's output is printed as soon as it is complete, so a cluster that hangs does not delay the others.
//! Clusters that do not answer are listed at the end.

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use pinnace_core::text::invocation::Invocation;
use pinnace_core::text::sanitize::clean;
use pinnace_core::wire::v1::{ClusterOutput, SeveralClustersOutput};
use pinnace_pages::{Doc, Tone};
use serde_json::Value;

use super::args::{JournalVerb, NodeVerb, Verb};
use super::connect::clusters::{self, ClusterChoice};
use super::connect::session::{CliContext, Session};
use super::{Exit, Failure, Out, usage, verb};
use crate::out::{Medium, Printer, Stream, Transcript};

/// True if the command can print a separate answer for each of several clusters. Such a command only reads, and exits
/// by itself.
pub fn supports_several_clusters(verb: &Verb) -> bool {
    match verb {
        Verb::Pins { permanent, write, .. } => !permanent && write.is_none(),
        Verb::Check { explain, stack_file, .. } => explain.is_none() && stack_file.is_empty(),
        Verb::Releases(args) => args.verb.is_none(),
        Verb::Journal { verb } => matches!(verb, JournalVerb::Check),
        Verb::Status { .. }
        | Verb::Node { verb: NodeVerb::Ls }
        | Verb::Report(_)
        | Verb::Why { .. }
        | Verb::Top(_)
        | Verb::History { .. }
        | Verb::Outdated(_)
        | Verb::Keep(_) => true,
        _ => false,
    }
}

/// The result and the captured output of a command on one cluster.
struct ClusterAnswer {
    cluster: String,
    done: Result<Exit, Failure>,
    text: String,
    notes: String,
}

impl ClusterAnswer {
    /// True if the cluster cannot be reached or used, which makes the combined answer incomplete.
    fn is_unusable(&self) -> bool {
        matches!(&self.done, Err(Failure { exit: Exit::Unusable, .. }))
    }

    fn exit(&self) -> Exit {
        self.done.as_ref().map_or_else(|failure| failure.exit, |exit| *exit)
    }

    fn print(&self, out: &Printer) {
        let name = clean(&self.cluster);
        let mut document = Doc::default();
        let title = Tone::Strong.of(format!("cluster {name}"));
        match &self.done {
            Ok(_) => document.paragraph("", title),
            Err(failure) => {
                document.paragraph("", title + ": " + Tone::Bad.prose(&failure.message));
                if self.is_unusable() {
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

/// Runs a command on all selected clusters, and returns the combined exit code.
///
/// # Errors
/// If the clusters cannot be determined.
pub async fn run(cli: &CliContext, verb: &Verb) -> Result<Exit, Failure> {
    let choices = choose(cli)?;
    let count = choices.len();
    let ask = |(at, choice)| async move { (at, Box::pin(answer(cli, choice, verb)).await) };
    let mut running: FuturesUnordered<_> = choices.into_iter().enumerate().map(ask).collect();
    let mut answers = Vec::new();
    while let Some((at, answer)) = running.next().await {
        let Some(answer) = answer else { continue };
        if !cli.out.is_json {
            answer.print(&cli.out);
        }
        answers.push((at, answer));
    }
    drop(running);
    answers.sort_by_key(|(at, _)| *at);
    let exit = exit_of(answers.iter().map(|(_, answer)| answer.exit()));
    let holes: Vec<String> =
        answers.iter().filter(|(_, answer)| answer.is_unusable()).map(|(_, answer)| clean(&answer.cluster)).collect();
    if cli.out.is_json {
        let clusters = answers.into_iter().map(|(_, answer)| answer.into_wire()).collect();
        cli.out.json(&SeveralClustersOutput { clusters });
    } else if !holes.is_empty() {
        cli.out.say(&format!("no answer from {} of {count} clusters: {}", holes.len(), holes.join(", ")));
    }
    Ok(exit)
}

/// Returns the clusters that the command line selects. Fails if there are none.
pub fn choose(cli: &CliContext) -> Result<Vec<ClusterChoice>, Failure> {
    let choices = if cli.given.is_empty() {
        clusters::several(&cli.common, &cli.configuration()?.settings)?
    } else {
        clusters::given(&cli.common, &cli.given)
    };
    if choices.is_empty() { Err(usage("no cluster has this name", "run `docker context ls`")) } else { Ok(choices) }
}

/// Runs a command on one cluster and captures its output. Returns `None` if [`run_on_one`] skips the cluster.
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

/// Runs a command on one cluster. Returns `None` to skip a Docker context that the user did not name and whose engine
/// is not part of a swarm.
pub async fn run_on_one(
    cli: &CliContext,
    choice: ClusterChoice,
    out: Out,
    subcommand: &Verb,
) -> Option<Result<Exit, Failure>> {
    let is_unnamed = choice.is_unnamed;
    let Invocation { foreign_flags, sudo, .. } = Invocation::clone(&cli.out.invocation);
    let invocation = Invocation { foreign_flags, sudo, ..cli.common.invocation(Some(&choice.name)) };
    let out = Printer { out, invocation: invocation.into(), is_json: cli.out.is_json };
    let own = CliContext { choice: Some(choice), out, ..cli.clone() };
    let done = verb(&own, subcommand.clone()).await;
    let done = done.map_err(|failure| {
        let hint = own.out.invocation.sentence(&failure.hint);
        failure.with_hint(hint)
    });
    let is_left_out = is_unnamed && done.is_err() && is_outside_swarms(&own).await;
    (!is_left_out).then_some(done)
}

/// True if the engine answers and reports that it is not part of a swarm, so it cannot run any services.
pub async fn is_outside_swarms(cli: &CliContext) -> bool {
    let Ok(session) = Session::open(cli) else { return false };
    session.cluster.docker.info().await.is_ok_and(|info| info.state == "inactive")
}

/// Combines the exit codes of several clusters. An unreachable cluster takes precedence, followed by anything that
/// needs attention. A usage error, such as an unknown stack, counts only if all clusters report one.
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
