//! `pinnace rotate`: gives a config or a secret new content, with one change for each group that uses it.

use std::sync::Mutex;

use pinnace_core::plan::Resource;
use pinnace_core::settings::WriteProtection;
use pinnace_core::text::saved_text::InputFileKind;
use pinnace_engine::docker::NewContent;
use pinnace_engine::text_files::{name_of, read_file};

use super::deploy::{ProposalOptions, carry_out};
use crate::cli::args::{RotateArgs, Rotated};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::failure::{trouble, usage};
use crate::cli::{Exit, Failure};

pub async fn run(cli: &CliContext, args: &RotateArgs) -> Result<Exit, Failure> {
    let data = read_file(&args.file, InputFileKind::Content);
    let data = data.map_err(|error| usage(format!("cannot read {}: {error}", name_of(&args.file)), ""))?;
    let resource = if args.kind == Rotated::Config { Resource::Config } else { Resource::Secret };
    let (new, word) = (NewContent { resource, name: args.name.clone(), data }, resource.word());
    let mut session = Session::open(cli)?;
    session.apply_safeguards(args.safeguards);
    let may_write = !args.how.dry_run && session.guard != WriteProtection::ReadOnly;
    let propose_all = || Box::pin(session.cluster.docker.propose_rotation(&new, may_write));

    let (groups, proposals): (Vec<_>, Vec<_>) = propose_all().await?.into_iter().unzip();
    if groups.is_empty() {
        let hint = format!("`pinnace show {word}` lists who uses each {word}");
        return Err(usage(format!("no service uses a {word} named `{}`", args.name), hint));
    }
    let choices = ProposalOptions { plan: &args.how.plan(), skip: &[], all_at_once: false };
    for (at, (group, proposal)) in groups.iter().zip(proposals).enumerate() {
        // A proposal is out of date once any change has been made.
        let unused = Mutex::new((at == 0 || args.how.dry_run).then_some(proposal));
        let propose = || async {
            if let Some(proposal) = unused.lock().ok().and_then(|mut unused| unused.take()) {
                return Ok(proposal);
            }
            let own = propose_all().await?.into_iter().find(|(own, _)| own == group);
            own.map(|(_, proposal)| proposal).ok_or_else(|| trouble(format!("{group} no longer uses the {word}"), ""))
        };
        let result = Box::pin(carry_out(&session, group.clone(), &args.how, &choices, None, propose)).await;
        if !args.how.dry_run && !matches!(result, Ok(Exit::Done)) && groups.len() > 1 {
            let left: Vec<_> = groups[at..].iter().map(ToString::to_string).collect();
            let hint = format!("the same command goes on; `pinnace show {word}` shows who has which version");
            session.out.warn(&format!("not rotated in {}", left.join(", ")), &hint);
        }
        match result? {
            Exit::Done => session.out.gap(),
            exit => return Ok(exit),
        }
    }
    Ok(Exit::Done)
}
