//! The details of a service: its problem, its tasks by slot, its last changes, and its spec.

use crate::config::StyleRole;
use crate::screens::fleet::details::add_changes;
use crate::screens::fleet::row_view::ago;
use crate::screens::fleet::rows::short_error;
use crate::screens::service::tasks::{self, ServiceSettingLine};
use crate::screens::service::{spec_names, summary};
use crate::state::State;
use crate::widgets::detail_lines::{DetailLines, LABEL};
use crate::widgets::line_builder::ascii;
use crate::widgets::symbols as signs;
use crate::widgets::width::{middle, width};
use pinnace_core::image::{ImageRef, digest_of, same, short};
use pinnace_core::plan::{Scope, plural};
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::{GroupKey, Service, Task, TaskState};
use pinnace_core::world::World;

/// The most earlier tasks of a slot that are listed, if they failed.
const FAILED: usize = 2;

/// Adds the details of a service, by its id.
pub(super) fn add(page: &mut DetailLines<'_>, state: &State, (id, group): (&str, &GroupKey), rows: usize) {
    let Some(service) = state.world().services.get(id) else { return };
    let note = if group.name == service.name { "" } else { &clean(&group.name) };
    page.title(&clean(&service.name), note);
    for line in summary::facts(state.cluster(), service, group, state) {
        match line.label {
            "image" => add_image(page, service.image()),
            "group" => {}
            label => page.fact(label, &line.parts),
        }
    }
    add_tasks(page, state, (state.world(), service), (rows / 4).max(4));
    add_changes(page, state, (group, &Scope::Service(service.name.clone())), if rows < 45 { 2 } else { 5 });
    add_spec(page, state, service);
}

/// Adds the image: its name and tag, or only the tag if that is all that fits, then its digest and its repository.
fn add_image(page: &mut DetailLines<'_>, text: &str) {
    let Ok(image) = ImageRef::parse(text) else { return page.fact("image", &[(StyleRole::Text, clean(text))]) };
    let name = image.short(true);
    let name = if width(&name) + LABEL <= page.room { name } else { image.short(false) };
    page.fact("image", &[(StyleRole::Text, clean(&name))]);
    if let Some(digest) = digest_of(text) {
        page.fact("digest", &[(StyleRole::Dim, digest.short().to_owned())]);
    }
    if !name.starts_with(image.repository()) {
        page.fact("from", &[(StyleRole::Dim, clean(image.repository()))]);
    }
}

/// Adds the newest task of each slot, and those before it that failed; the unhealthy ones first if there are many.
pub(crate) fn add_tasks(page: &mut DetailLines<'_>, state: &State, (world, service): (&World, &Service), most: usize) {
    page.section("TASKS", if world.knows_history(&service.id) { "" } else { "reading the earlier ones …" });
    let (mut slot, mut earlier) = (None, 0);
    let mut listed: Vec<(&Task, bool)> = Vec::new();
    for task in tasks::by_slot(world, &service.id) {
        let place = tasks::place(world, task);
        let is_newest = slot.as_ref() != Some(&place);
        (slot, earlier) = (Some(place), if is_newest { 0 } else { earlier + 1 });
        if is_newest || (earlier <= FAILED && task.state.is_failure()) {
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
    for (task, is_newest) in listed.iter().take(listed.len() - hidden) {
        let slot = task.slot.filter(|_| *is_newest).map(|slot| slot.to_string()).unwrap_or_default();
        add_task(page, state, task, (Some(&slot), &tasks::host(world, task)));
        // The facts above say already what the service waits for.
        if world.health(&service.id).and_then(|health| health.waits.as_deref()) != Some(task.error.as_str()) {
            add_error(page, state, task);
        }
    }
    if hidden > 0 {
        page.text(4, &[(StyleRole::Dim, format!("… {hidden} more {}", plural(hidden, "task")))], 1);
    }
}

/// Adds a task with its slot, if that has a column, and its place: its state, and since when.
pub(super) fn add_task(page: &mut DetailLines<'_>, state: &State, task: &Task, (slot, place): (Option<&str>, &str)) {
    let (sign, word, role) = signs::task_state(state.world(), task, ascii(state));
    let since = task.since.or(task.created).map(|at| ago(state, at)).unwrap_or_default();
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
pub(super) fn add_error(page: &mut DetailLines<'_>, state: &State, task: &Task) {
    let has_note = !task.error.is_empty() || task.state.is_over() || task.state.is_failure();
    let is_old = task.desired != TaskState::Running && !task.state.is_failure();
    let note = if task.error.is_empty() { clean(&task.end_note()) } else { short_error(&task.error, &task.image) };
    if has_note && !note.is_empty() && !is_old {
        // The error of another image explains nothing of what runs now.
        let service = state.world().services.get(task.service.as_str());
        let other = service.filter(|service| !same(service.image(), &task.image)).map(|_| short(&task.image));
        let role = match other {
            None if !task.error.is_empty() => signs::task(task, ascii(state)).1,
            _ => StyleRole::Dim,
        };
        let of = other.map(|image| format!(" · with {}", clean(&image))).unwrap_or_default();
        page.text(5, &[(role, note + &of)], 2);
    }
}

/// Adds the update policy, and the names in the spec.
fn add_spec(page: &mut DetailLines<'_>, state: &State, service: &Service) {
    page.section("SPEC", "");
    let (mut policy, mut dangers) = (Vec::new(), Vec::new());
    for line in tasks::policy(service) {
        match line {
            ServiceSettingLine::Title(_) => {}
            ServiceSettingLine::Pair(_, value) if policy.is_empty() => policy.push(value),
            // No delay and no tolerated failures are the rule.
            ServiceSettingLine::Pair(_, value) if value.starts_with("0 ") => {}
            ServiceSettingLine::Pair(name, value) => policy.push(format!("{name} {value}")),
            ServiceSettingLine::Danger(text) => dangers.push(text),
        }
    }
    page.fact("updates", &[(StyleRole::Text, policy.join(" · "))]);
    for danger in dangers {
        page.fact("", &[(StyleRole::Waiting, format!("! {danger}"))]);
    }
    for (label, names) in spec_names::listed(state.world(), service) {
        page.fact(label, &[(StyleRole::Text, names.join(", "))]);
    }
}
