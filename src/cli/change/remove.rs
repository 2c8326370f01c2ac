//! `pinnace remove`: removes a stack or a service as a change that can be undone, or objects that no service uses.

use pinnace_core::image::registry::Facts;
use pinnace_core::plan::Scope;
use pinnace_core::swarm::browse::ObjectKind;
use pinnace_core::swarm::{GroupKey, GroupKind};
use pinnace_core::text::name_list::counted;
use pinnace_core::wire::v1::RemovedObjectsOutput;
use pinnace_core::world::selector;
use pinnace_pages::browse::{self, Page, removal};

use super::deploy::{ProposalOptions, carry_out};
use super::scale;
use crate::cli::args::{ObjectArgs, ProposalArgs, RemoveVerb};
use crate::cli::connect::cluster_guard::admit_journal_write;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::failure::{trouble, usage};
use crate::cli::{Exit, Failure};

pub async fn run(cli: &CliContext, what: &RemoveVerb) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    match what {
        RemoveVerb::Stack { target, purge, how } => {
            let (group, scope) = selector::target(&session.world().await?, target)?;
            if group.kind != GroupKind::Stack || scope != Scope::Group {
                return Err(usage(format!("{target} is not a stack"), "`pinnace remove service` removes one service"));
            }
            services(&session, group, &scope, *purge, how).await
        }
        RemoveVerb::Service { target, how } => {
            let world = session.world().await?;
            let (group, service) = scale::service(&world, target)?;
            services(&session, group, &Scope::Service(service.name.clone()), false, how).await
        }
        RemoveVerb::Config(args) => objects(&session, ObjectKind::Config, args).await,
        RemoveVerb::Secret(args) => objects(&session, ObjectKind::Secret, args).await,
        RemoveVerb::Network(args) => objects(&session, ObjectKind::Network, args).await,
    }
}

async fn services(
    session: &Session,
    group: GroupKey,
    scope: &Scope,
    purges: bool,
    how: &ProposalArgs,
) -> Result<Exit, Failure> {
    if group.kind == GroupKind::Database {
        return Err(usage(format!("{group} belongs to pgEdge's control plane"), "remove it there"));
    }
    let propose = || async { Ok(session.cluster.docker.propose_removal(&group, scope, purges).await?) };
    let choices = ProposalOptions { plan: &how.plan(), skip: &[], all_at_once: false };
    Box::pin(carry_out(session, group.clone(), how, &choices, None, propose)).await
}

async fn objects(session: &Session, kind: ObjectKind, args: &ObjectArgs) -> Result<Exit, Failure> {
    let (mut world, mut facts) = (session.world().await?, Facts::default());
    session
        .cluster
        .learn(&mut world, &mut facts, |world, facts| browse::queries(world, facts, &Page::List(kind)))
        .await?;
    let plan = removal::plan(&session.input(&world, &facts), kind, &args.names);
    let plan = plan.map_err(|why| trouble(format!("nothing was removed: {why}"), ""))?;
    if !session.out.is_json {
        session.out.print(&plan.doc);
    }
    let removes = !args.dry_run && !plan.objects.is_empty();
    if removes {
        admit_journal_write(session, args.removal.ack_cluster.as_deref()).await?;
        if !args.removal.ack {
            return Err(Failure::new(Exit::Choice, "this cannot be undone", "add `--ack` to confirm")
                .not_started()
                .into());
        }
        for object in &plan.objects {
            session.cluster.docker.remove_object(object).await?;
        }
    }
    if session.out.is_json {
        session.out.json(&RemovedObjectsOutput { objects: &plan.objects, is_removed: removes });
    } else if removes {
        session.out.success(&format!("{} removed", counted(plan.objects.len(), kind.word())));
    }
    Ok(Exit::Done)
}
