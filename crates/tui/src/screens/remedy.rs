//! The key that takes the next step of a diagnosis.

use pinnace_core::diagnosis::cause::diagnose;
use pinnace_core::diagnosis::{NextStep, Remedy, SuspectKind};
use pinnace_core::text::sentence::instruction;

use crate::action::Action;
use crate::config::StyleRole;
use crate::model::selection::Selection;
use crate::model::{Model, root_cause};
use crate::screens::{Screen, commands};
use crate::widgets::detail_lines::StyledText;

/// Returns the action that takes this step from the selected row, if one does now.
fn action(model: &Model, screen: &dyn Screen, selection: &Selection<'_>, next: &NextStep) -> Option<Action> {
    let own = &selection.service.as_ref()?.name;
    let offers_root = || root_cause::offer(model, selection).is_some();
    let action = match next.remedy.as_ref()? {
        Remedy::Start(name, _) if name == own => Action::ScaleUp,
        Remedy::RollBack(name) | Remedy::Start(name, _) if (name == own) != offers_root() => Action::Rollback,
        Remedy::ReadLog(name) if name == own => Action::Logs,
        Remedy::ChooseRevision(_) => Action::Candidates,
        Remedy::RaiseLimit(_) if model.guard(selection.cluster).read_only().is_none() => Action::Variables,
        Remedy::SeePlacement(_) if commands::is_misplaced(model, selection) => Action::Why,
        Remedy::Redeploy(_) => Action::Redeploy,
        Remedy::Pause(host) | Remedy::Activate(host)
            if commands::selected_node(model, selection).ok()?.hostname == *host =>
        {
            Action::NodeActions
        }
        _ => return None,
    };
    screen.resolve(model, selection, action).is_ok().then_some(action)
}

/// Returns it for the diagnosis of the selected service.
pub(crate) fn of_selection(model: &Model, screen: &dyn Screen, selection: &Selection<'_>) -> Option<Action> {
    let one = &model.clusters[selection.cluster];
    let service = one.world.services.get(selection.service_id().ok()?)?;
    let Some(found) = diagnose(&one.world, &one.facts, service).filter(|found| found.next.is_some()) else {
        return one.world.recurring_error(&service.id).map(|_| Action::Logs);
    };
    // If no key leads to the service at fault, the first one still must not be its victim's rollback.
    let is_victim = found.suspects.first().is_some_and(|first| first.kind == SuspectKind::Service);
    action(model, screen, selection, &found.next?).or(is_victim.then_some(Action::Logs))
}

/// Describes a step with its key, or with its command if the screen has no key for it.
pub(crate) fn describe(model: &Model, screen: &dyn Screen, next: &NextStep) -> StyledText {
    let action = action(model, screen, &screen.selection(model), next);
    match action.and_then(|action| model.config.keymap.keys_for(screen.context(), action)) {
        Some(key) => vec![(StyleRole::Key, format!("{key}  ")), (StyleRole::Hint, instruction(&next.text))],
        None if next.command.is_empty() => vec![(StyleRole::Hint, instruction(&next.text))],
        None => vec![(StyleRole::Hint, next.to_string())],
    }
}
