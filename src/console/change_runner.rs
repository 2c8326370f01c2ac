//! Runs a change that was started in the console, and forwards its events to the event loop.

use std::sync::Arc;

use pinnace_core::admission::Admitted;
use pinnace_core::change::SentCommand;
use pinnace_core::swarm::id::ChangeId;
use pinnace_core::text::problem::Problem;
use pinnace_engine::execute::{ChangeChannels, ExecuteOptions, ExecutionStart, RunOutcome, execute};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::Msg;
use tokio::sync::mpsc;

use super::cluster_task::ClusterTask;
use super::messages::MsgSender;

/// Applies or takes over a change, and sends messages to `inbox` for its start, each of its events, and its end.
pub(super) async fn carry_out(
    cluster: ClusterId,
    task: Arc<ClusterTask>,
    change: ChangeId,
    admitted: Admitted,
    options: ExecuteOptions,
    orders: mpsc::UnboundedReceiver<SentCommand>,
    inbox: MsgSender,
) {
    let (remote, plan) = (task.watch.cluster.clone(), admitted.plan().id.clone());
    let refuse = |Problem { why, hint, .. }| {
        inbox.send(Msg::ChangeRefused { cluster, plan: plan.clone(), why, hint: hint.into() });
    };
    let start =
        match ExecutionStart::prepare(&remote, admitted, change.clone(), |ticket| task.watch.is_silent(ticket)).await {
            Ok(start) => start,
            Err(refusal) => return refuse(refusal.problem(&change)),
        };
    let (send, mut events) = mpsc::unbounded_channel();
    let running = tokio::spawn(execute(remote, start, options, ChangeChannels { orders, events: send }));
    let mut begun = false;
    while let Some(event) = events.recv().await {
        if !std::mem::replace(&mut begun, true) {
            inbox.send(Msg::ChangeStarted { cluster, plan: plan.clone(), change: change.clone() });
        }
        inbox.send(Msg::ChangeEvent { cluster, change: change.clone(), event });
    }
    let text = match running.await {
        Ok(Err(refusal)) => return refuse(Problem::new(refusal.to_string(), refusal.hint())),
        Ok(Ok(RunOutcome::Ended(state))) => state.label().to_owned(),
        Ok(Ok(RunOutcome::Detached)) => "detached: you can resume it from any manager node".to_owned(),
        Ok(Ok(RunOutcome::Lost(why))) => format!("taken over by another pinnace process: {why}"),
        Ok(Ok(RunOutcome::Unfinished(why))) => format!("unfinished: {why}"),
        Err(error) => format!("stopped by an internal error in pinnace: {error}"),
    };
    inbox.send(Msg::ChangeEnded { cluster, change, text });
}
