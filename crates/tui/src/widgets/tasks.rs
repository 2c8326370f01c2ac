//! Tasks in tables, in panes of details, and in full.

use pinnace_core::diagnosis::cause::short_error;
use pinnace_core::reference::{ImageRef, digest_of, same, short};
use pinnace_core::swarm::{Service, Task, TaskState};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::{clean, command_line};
use pinnace_core::world::World;

use crate::config::StyleRole;
use crate::model::clusters::ClusterId;
use crate::model::{Model, ago, shell, tasks};
use crate::prompts::{Copyable, TextDialog};
use crate::widgets::detail_lines::DetailLines;
use crate::widgets::line_builder::{LineBuilder, ascii};
use crate::widgets::symbols;
use crate::wrap::{middle, width};

/// The most earlier tasks of a slot that are listed, if they failed.
const FAILED: usize = 2;

/// Adds the newest task of each slot, and those before it that failed or still run; the unhealthy ones first if there are many.
pub(crate) fn add_tasks(page: &mut DetailLines<'_>, model: &Model, (world, service): (&World, &Service), most: usize) {
    page.section("TASKS", if world.knows_history(&service.id) { "" } else { "reading the earlier ones …" });
    let (mut slot, mut earlier) = (None, 0);
    let mut listed: Vec<(&Task, bool)> = Vec::new();
    for task in tasks::by_slot(world, &service.id) {
        let place = tasks::place(world, task);
        let is_newest = slot.as_ref() != Some(&place);
        (slot, earlier) = (Some(place), if is_newest { 0 } else { earlier + 1 });
        if is_newest || task.lingers() || (earlier <= FAILED && task.state.is_failure()) {
            listed.push((task, is_newest));
        }
    }
    if listed.len() > most {
        listed.sort_by_key(|(task, _)| task.state == TaskState::Running && task.error.is_empty());
    }
    if listed.is_empty() {
        page.text(0, &[(StyleRole::Dim, "none".to_owned())], 1);
    }
    let hidden = if listed.len() > most { listed.len() - (most - 1) } else { 0 };
    // What the facts above say already is not repeated, nor the error of the task before.
    let health = world.health(&service.id);
    let mut said =
        health.and_then(|health| health.waits.as_deref().or(health.error.as_ref().map(|error| error.text.as_str())));
    for (task, is_newest) in listed.iter().take(listed.len() - hidden) {
        let slot = task.slot.filter(|_| *is_newest).map(|slot| slot.to_string()).unwrap_or_default();
        add_task(page, model, task, (Some(&slot), &tasks::host(world, task)));
        if task.error.is_empty() || said.replace(&task.error) != Some(task.error.as_str()) {
            add_error(page, model, task);
        }
    }
    if hidden > 0 {
        page.text(4, &[(StyleRole::Dim, format!("… {hidden} more {}", plural(hidden, "task")))], 1);
    }
}

/// Adds a task with its slot, if that has a column, and its place: its state, and since when.
pub(crate) fn add_task(page: &mut DetailLines<'_>, model: &Model, task: &Task, (slot, place): (Option<&str>, &str)) {
    let (sign, word, role) = symbols::task_state(model.world(), task, ascii(model));
    let since = task.state_since().map(|at| ago(model, at)).unwrap_or_default();
    let mut pen = page.pen();
    if let Some(slot) = slot {
        pen.put(StyleRole::Dim, &format!("{slot:>2}")).gap(1);
    }
    pen.put(role, sign).gap(1).column(role, word, 10);
    let most = pen.room().saturating_sub(width(&since) + 1);
    pen.put(StyleRole::Text, &middle(place, most)).until(page.room.saturating_sub(width(&since)));
    pen.put(StyleRole::Dim, &since);
    page.push(pen);
}

/// Adds the error of a task, or what the engine says about its end, below its line.
pub(crate) fn add_error(page: &mut DetailLines<'_>, model: &Model, task: &Task) {
    let has_note = !task.error.is_empty() || task.state.is_over() || task.state.is_failure();
    let is_old = task.desired != TaskState::Running && !task.state.is_failure();
    let note = if task.error.is_empty() { clean(&task.end_note()) } else { short_error(&task.error, &task.image) };
    if has_note && !note.is_empty() && !is_old {
        // The error of another image explains nothing of what runs now.
        let service = model.world().services.get(task.service.as_str());
        let other = service.filter(|service| !same(service.image(), &task.image)).map(|_| short(&task.image));
        let role = match other {
            None if !task.error.is_empty() => symbols::task(task, ascii(model)).1,
            _ => StyleRole::Dim,
        };
        let of = other.map(|image| format!(" · with {}", clean(&image))).unwrap_or_default();
        page.text(5, &[(role, middle(&note, 2 * page.room.saturating_sub(10)) + &of)], 4);
    }
}

/// Returns a task's image, shortened, with its digest.
pub(crate) fn task_image(task: &Task, cells: usize) -> String {
    let digest = digest_mark(task);
    format!("{}{digest}", middle(&clean(&short(&task.image)), cells.saturating_sub(digest.len())))
}

fn digest_mark(task: &Task) -> String {
    digest_of(&task.image).map(|digest| format!(" @{}", &digest.short()[..4])).unwrap_or_default()
}

/// Formats the image of a task among those of other services: with the name of its repository, if that fits.
pub(crate) fn named_task_image(task: &Task, cells: usize) -> String {
    let named = ImageRef::parse(&task.image).map(|image| clean(&image.short(true))).unwrap_or_default();
    let digest = digest_mark(task);
    let forms = [format!("{named}{digest}"), named];
    forms.into_iter().find(|text| width(text) <= cells).unwrap_or_else(|| task_image(task, cells))
}

/// Appends the error of a task in this style, or else the engine's message.
pub(crate) fn put_error(pen: &mut LineBuilder<'_>, task: &Task, role: StyleRole) {
    if task.error.is_empty() {
        // The message of a running task is `started`, and that of a ready one `prepared`.
        if !matches!(task.state, TaskState::Running | TaskState::Ready) {
            pen.put(StyleRole::Dim, &clean(&task.end_note()));
        }
    } else {
        // The engine writes `task: non-zero exit (1)`.
        let exit = if task.exited_with_error() { task.exit_code } else { None };
        let text = exit.map_or_else(|| short_error(&task.error, &task.image), |code| format!("exit {code}"));
        let text = middle(&text, pen.room());
        pen.put(role, &text);
    }
}

/// Builds the dialog with all details of a task of the service with this name.
pub(crate) fn task_dialog(model: &Model, cluster: ClusterId, task: &Task, service: &str) -> TextDialog {
    let (one, offset) = (&model.clusters[cluster], model.offset);
    let world = &one.world;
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
    let check = one
        .facts
        .checkup(&task.id)
        .map(|found| found.lines(world, task, model.config.settings.shell_host()))
        .unwrap_or_default();
    lines.extend(check.into_iter().map(|(label, text)| format!("{label:<9} {text}")));
    lines.extend(task.container.as_ref().map(|id| format!("container {id}")));
    let copy = shell::command(model, cluster, task)
        .map(|words| Copyable { what: "the command for a shell".to_owned(), text: command_line(&words) });
    lines.push(format!("shell     {}", copy.as_ref().map_or("needs a running task", |copy| &copy.text)));
    TextDialog { copy, ..TextDialog::new(format!("task of {}", clean(service)), lines) }
}
