//! What the console says outside of its screen: the terminal's title, and the notifications that call the operator.

use pinnace_core::plan::StepState;
use pinnace_core::settings::NotificationKind;
use pinnace_core::text::sanitize::clean;

use crate::app::State;
use crate::ascii;
use crate::model::Model;
use crate::model::clusters::at_work;
use crate::msg::Effect;
use crate::widgets::counts::counts;

/// Returns the title of the terminal's window: the running change or the trouble first, then the cluster; `None` if the
/// user wants none.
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

/// Calls the operator, who may look elsewhere while a change runs.
pub(super) fn call(model: &Model, text: String, effects: &mut Vec<Effect>) {
    if model.config.settings.notify != NotificationKind::None {
        effects.push(Effect::Notify(text));
    }
}
