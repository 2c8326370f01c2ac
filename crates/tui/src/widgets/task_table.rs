//! Renders tasks as table rows and as a details window.

use pinnace_core::diagnosis::cause::short_error;
use pinnace_core::reference::image_at;
use pinnace_core::swarm::{Task, TaskState};
use pinnace_core::text::sanitize::{clean, command_line};
use pinnace_core::world::World;
use pinnace_pages::{Column, Fit};

use crate::config::StyleRole;
use crate::model::clusters::ClusterId;
use crate::model::tasks::{self, is_past};
use crate::model::{Model, ago, shell};
use crate::prompts::{Copyable, TextDialog};
use crate::widgets::styled_text::{StyledText, styled};
use crate::widgets::symbols;
use crate::widgets::table::Row;

/// Returns the columns of a task table. `node` is the width of the node column, and 0 hides that column.
pub(crate) fn columns(first: Column, node: usize, image: Column) -> Vec<Column> {
    vec![
        first,
        Column::new("STATE", Fit::Whole).sized("x preparing".len()),
        Column::new("NODE", Fit::Name).sized(node),
        image,
        Column::new("SINCE", Fit::Whole).right().at_least(1),
        Column::new("ERROR", Fit::Rest).at_least("exit 137".len()),
    ]
}

/// Builds a task's row. The row is dimmed if the task has ended or should stop, unless it failed.
pub(crate) fn row(model: &Model, world: &World, task: &Task, first: &str, node: &str) -> Row {
    let role = if is_past(task) && !task.state.is_failure() { StyleRole::Dim } else { StyleRole::Text };
    let (sign, word, state_role) = symbols::task_state(world, task);
    Row::new([
        styled(role, first),
        styled(state_role, format!("{sign} {word}")),
        styled(role, node),
        styled(role, image_at(&task.image)),
        styled(StyleRole::Dim, task.state_since().map_or_default(|at| ago(model, at))),
        error(task),
    ])
}

/// Returns the text for a task's error column: its error, or else Docker's status message.
fn error(task: &Task) -> StyledText {
    // In these states, Docker's message only repeats the state, and the exit code of a task that was told to stop is
    // not an error.
    if task.error.is_empty() && matches!(task.state, TaskState::Running | TaskState::Ready | TaskState::Shutdown) {
        return Vec::new();
    }
    if task.error.is_empty() {
        return styled(StyleRole::Dim, clean(&task.end_note()));
    }
    // Shorten Docker's `task: non-zero exit (1)` to `exit 1`.
    let exit = task.exit_code.filter(|_| task.exited_with_error());
    let text = exit.map_or_else(|| short_error(&task.error, &task.image), |code| format!("exit {code}"));
    styled(symbols::task(task).1, text)
}

/// Builds the window with all details of a task. `service` is the service's name, for the title.
pub(crate) fn task_dialog(model: &Model, cluster: ClusterId, task: &Task, service: &str) -> TextDialog {
    let (cluster_state, offset) = (&model.clusters[cluster], model.offset);
    let world = &cluster_state.world;
    let time = |at: Option<pinnace_core::time::Time>| {
        at.map_or("unknown".to_owned(), |at| format!("{} {}", at.date(offset), at.clock(offset)))
    };
    let mut lines = vec![
        format!("task      {}", task.id),
        format!("state     {} (desired: {})", task.state, task.desired),
        format!("since     {}", time(task.state_since())),
        format!("created   {}", time(task.created)),
        format!("node      {}", tasks::host(world, task)),
        format!("image     {}", clean(&task.image)),
    ];
    for (name, text) in [("message", &task.message), ("error", &task.error)] {
        if !text.is_empty() {
            lines.push(format!("{name:<9} {}", clean(text)));
        }
    }
    lines.extend(task.exit_code.map(|code| format!("exit      {code}")));
    if let Some((usage, service)) = world.task_usage(task).zip(world.services.get(&task.service)) {
        lines.push(format!("CPUs      {}", usage.cpu(service.cpu_limit).text));
        lines.push(format!("memory    {}", usage.memory(service.memory_limit).text));
    }
    let check = cluster_state
        .facts
        .checkup(&task.id)
        .map_or_default(|found| found.lines(world, task, model.config.settings.shell_host()));
    lines.extend(check.into_iter().map(|(label, text)| format!("{label:<9} {text}")));
    lines.extend(task.container.as_ref().map(|id| format!("container {id}")));
    let copy = shell::command(model, cluster, task)
        .map(|words| Copyable { what: "the shell command".to_owned(), text: command_line(&words) });
    lines.push(format!("shell     {}", copy.as_ref().map_or("needs a running task", |copy| &copy.text)));
    TextDialog { copy, ..TextDialog::new(format!("task of {}", clean(service)), lines) }
}
