//! Signals that reach an operator who is looking elsewhere: the terminal's title, and notifications.

use pinnace_core::plan::StepState;
use pinnace_core::settings::NotificationKind;
use pinnace_core::text::sanitize::clean;

use crate::app::State;
use crate::ascii;
use crate::model::Model;
use crate::model::clusters::at_work;
use crate::msg::Effect;
use crate::widgets::counts::counts;

/// Returns the terminal's window title: the running change or the cluster's status, followed by the cluster's name.
/// Returns `None` if the `title` setting is off.
pub fn window_title(state: &State) -> Option<String> {
    if !state.model.config.settings.title {
        return None;
    }
    let change = at_work(&state.model).last();
    let shown = change.map_or(state.model.active, |(cluster, _)| cluster);
    let cluster = clean(state.model.clusters[shown].title());
    let now = match change {
        Some((_, change)) => {
            let group = clean(&change.plan.group.name);
            let (steps, all) = (&change.progress.steps, change.plan.steps.len());
            let done = steps.iter().filter(|step| step.state == StepState::Done).count();
            match change.progress.asking {
                Some(_) => format!("? {group} needs your answer"),
                None => format!("▶ {group} {done}/{all}"),
            }
        }
        None => counts(&state.model, state.model.active).text(),
    };
    let title = if now.is_empty() { format!("{cluster} · pinnace") } else { format!("{now} · {cluster} · pinnace") };
    Some(if state.model.config.settings.ascii { ascii::text(&title) } else { title })
}

/// Sends a notification unless the settings turn them off. The operator may be looking elsewhere while a change runs.
pub(super) fn call(model: &Model, text: String, effects: &mut Vec<Effect>) {
    if model.config.settings.notify != NotificationKind::None {
        effects.push(Effect::Notify(text));
    }
}
