//! The key that takes the next step of a diagnosis.

use pinnace_core::diagnosis::ServiceReport;
use pinnace_core::diagnosis::{Diagnosis, NextStep, SuspectKind};
use pinnace_core::swarm::Service;
use pinnace_core::text::command::Command;
use pinnace_core::text::command::Flag;
use pinnace_core::text::sentence::instruction;

use crate::action::Action;
use crate::config::StyleRole;
use crate::model::advised_edit::is_edit;
use crate::model::clusters::ClusterState;
use crate::model::rollback::target_summary;
use crate::model::selection::Selection;
use crate::model::{Model, root_cause};
use crate::screens::{Screen, commands};
use crate::widgets::hint;
use crate::widgets::styled_text::{StyledText, styled};

/// Returns the action that takes this step from the selected row, if one does now.
fn action(model: &Model, screen: &dyn Screen, selection: &Selection<'_>, next: &NextStep) -> Option<Action> {
    let own = &selection.service.as_ref()?.name;
    let offers_root = || root_cause::offer(model, selection).is_some();
    let command = next.command.as_ref()?;
    // A key acts on the selected row, or on the service that is to blame for it.
    let action = match command {
        Command::Scale(name, _) if name == own => Action::ScaleUp,
        Command::Rollback(name, _) | Command::Scale(name, _) if (name == own) != offers_root() => Action::Rollback,
        _ if is_about_selection(model, selection, own, command) => hint::binding(command, screen.context())?.1,
        _ => return None,
    };
    screen.resolve(model, selection, action).is_ok().then_some(action)
}

fn is_about_selection(model: &Model, selection: &Selection<'_>, own: &str, command: &Command) -> bool {
    match command {
        Command::Logs(name)
        | Command::Revisions(name)
        | Command::MeasureNodes(name)
        | Command::Redeploy(name, _)
        | Command::FinishUpdate(name) => name == own,
        Command::Set(name, flags) => {
            let has_key = is_edit(flags) || flags[..] == [Flag::SendCredentials];
            name == own && has_key && model.guard(selection.cluster).read_only().is_none()
        }
        Command::Resume(..) => true,
        Command::WhyPending(_) => commands::is_misplaced(model, selection),
        Command::PauseNode(host) | Command::ActivateNode(host) => {
            commands::selected_node(model, selection).is_ok_and(|node| node.hostname == *host)
        }
        _ => false,
    }
}

/// Returns it for the diagnosis of the selected service.
pub(crate) fn of_selection(model: &Model, screen: &dyn Screen, selection: &Selection<'_>) -> Option<Action> {
    let one = &model.clusters[selection.cluster];
    let service = one.world.services.get(selection.service_id().ok()?)?;
    let found = diagnosis(one, service);
    // If no key takes the step, the first one still must not be a rollback that the diagnosis does not advise.
    // What helps a task without a node, the footer takes from its placement.
    let may_roll_back =
        found.suspects.iter().any(|suspect| matches!(suspect.kind, SuspectKind::Deploy | SuspectKind::Placement));
    let look = match found.suspects.first().map(|first| first.kind) {
        None | Some(SuspectKind::Service | SuspectKind::Unknown) => Action::Logs,
        Some(_) => Action::Open,
    };
    action(model, screen, selection, &found.next?).or((!may_roll_back).then_some(look))
}

/// Describes a step with its key, or with its command if the screen has no key for it.
pub(crate) fn describe(model: &Model, screen: &dyn Screen, next: &NextStep) -> StyledText {
    let selection = screen.selection(model);
    let action = action(model, screen, &selection, next);
    let target = target_summary(model, &selection).filter(|_| action == Some(Action::Rollback));
    let text = target.map_or_else(|| instruction(&next.text), |target| target.describe());
    match action.and_then(|action| model.config.keymap.keys_for(screen.context(), action)) {
        Some(key) => vec![(StyleRole::Key, format!("{key}  ")), (StyleRole::Hint, text)],
        None if next.command.is_none() => styled(StyleRole::Hint, text),
        None => {
            let command = model.invocation(selection.cluster).complete(&next.line());
            styled(StyleRole::Hint, format!("{}: {command}", next.text))
        }
    }
}

/// Diagnoses a service. One that runs may have a next step too.
pub(crate) fn diagnosis(cluster: &ClusterState, service: &Service) -> Diagnosis {
    ServiceReport::of(&cluster.world, &cluster.facts, service).into_diagnosis()
}
