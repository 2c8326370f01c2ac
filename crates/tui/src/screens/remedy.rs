//! Finds the key that carries out the next step of a diagnosis, so that the console can show a key instead of a
//! command.

use pinnace_core::diagnosis::ServiceReport;
use pinnace_core::diagnosis::{Remedy, SuspectKind};
use pinnace_core::text::command::Command;
use pinnace_core::text::command::Flag;
use pinnace_core::text::sentence::instruction;

use crate::action::Action;
use crate::config::StyleRole;
use crate::model::advised_edit::is_edit;
use crate::model::rollback::target_summary;
use crate::model::selection::Selection;
use crate::model::{Model, root_cause};
use crate::screens::{Screen, commands};
use crate::widgets::hint;
use crate::widgets::styled_text::{StyledText, styled};

/// Returns the action that applies the report's remedy from the selected row, or `None` if no such action is available.
fn action(model: &Model, screen: &dyn Screen, selection: &Selection<'_>, report: &ServiceReport<'_>) -> Option<Action> {
    let own = report.service;
    let offers_root = || root_cause::offer(model, selection).is_some();
    let command = report.next.as_ref()?.command.as_ref()?;
    // A key acts on the selected row, or on the service that caused the row's failure.
    let action = match report.attribution.remedy.as_ref()? {
        Remedy::Start(id, _) if *id == own.id => Action::ScaleUp,
        Remedy::RollBack(id) | Remedy::Start(id, _) if (*id == own.id) != offers_root() => Action::Rollback,
        Remedy::RollBackGroup(_) if offers_root() => Action::Rollback,
        _ if is_about_selection(model, selection, &own.name, command) => hint::binding(command, screen.context())?.1,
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

/// Returns the action that the diagnosis of the selected service recommends, for the first place in the footer.
pub(crate) fn of_selection(model: &Model, screen: &dyn Screen, selection: &Selection<'_>) -> Option<Action> {
    let cluster_state = &model.clusters[selection.cluster];
    let service = cluster_state.world.services.get(selection.service_id().ok()?)?;
    let report = ServiceReport::of(&cluster_state.world, &cluster_state.facts, service);
    let suspects = report.diagnosis.as_ref().map_or(&[][..], |found| &found.suspects);
    // Even if no key applies the remedy, the first key must not be a rollback that the diagnosis does not advise. For
    // an unscheduled task, the footer takes its keys from the placement instead.
    let may_roll_back =
        suspects.iter().any(|suspect| matches!(suspect.kind, SuspectKind::Deploy | SuspectKind::Placement));
    let look = match suspects.first().map(|first| first.kind) {
        None | Some(SuspectKind::Service | SuspectKind::Unknown) => Action::Logs,
        Some(_) => Action::Open,
    };
    report.next.as_ref()?;
    action(model, screen, selection, &report).or((!may_roll_back).then_some(look))
}

/// Describes the report's next step together with its key, or with the command line if this screen has no key for the
/// step.
pub(crate) fn describe(model: &Model, screen: &dyn Screen, report: &ServiceReport<'_>) -> Option<StyledText> {
    let next = report.next.as_ref()?;
    let selection = screen.selection(model);
    let action = action(model, screen, &selection, report);
    let target = target_summary(model, &selection).filter(|_| action == Some(Action::Rollback));
    let text = target.map_or_else(|| instruction(&next.text), |target| target.describe());
    Some(match action.and_then(|action| model.config.keymap.keys_for(screen.context(), action)) {
        Some(key) => vec![(StyleRole::Key, format!("{key}  ")), (StyleRole::Hint, text)],
        None if next.command.is_none() => styled(StyleRole::Hint, text),
        None => {
            let command = model.invocation(selection.cluster).complete(&next.line());
            styled(StyleRole::Hint, format!("{}: {command}", next.text))
        }
    })
}
