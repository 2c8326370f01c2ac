//! Shows a service's CPU and memory usage against its limits, with sparklines of the latest measurements.

use std::time::Duration;

use pinnace_core::swarm::Service;
use pinnace_core::swarm::usage::{Gauge, TaskUsage};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::symbols::bar;
use ratatui::widgets::{Sparkline, Widget as _};

use crate::config::StyleRole;
use crate::model::{Model, ago_in_words};
use crate::widgets::pane::LabelledText;

/// The number of measurements in a sparkline.
const BARS: usize = 8;
/// A measurement that is at least this old is shown with its age.
const OLD: Duration = Duration::from_secs(15);

pub(crate) fn role(gauge: &Gauge) -> StyleRole {
    if gauge.is_at_limit { StyleRole::Failing } else { StyleRole::Text }
}

fn is_measuring(world: &World, service: &Service) -> bool {
    world.usage_time().is_some() && !world.state(&service.id).is_trouble()
}

/// Returns a line with the highest CPU and memory usage among a service's tasks, or `None` if no task was measured.
pub(crate) fn measured(model: &Model, world: &World, service: &Service) -> Option<LabelledText> {
    if !is_measuring(world, service) {
        return None;
    }
    let (series, times): (Vec<&[TaskUsage]>, Vec<_>) =
        world.running_tasks(&service.id).filter_map(|task| world.usage_series(task)).unzip();
    let cpu = busiest(&series, service.cpu_limit, |usage| usage.nano_cpus, TaskUsage::cpu);
    let memory = busiest(&series, service.memory_limit, |usage| usage.memory_bytes, TaskUsage::memory);
    let (cpu, memory) = cpu.zip(memory)?;
    let mut text = vec![(StyleRole::Dim, "CPU ".to_owned()), cpu, (StyleRole::Dim, "   memory ".to_owned()), memory];
    let old = times.into_iter().min().filter(|at| model.now.since(*at) >= OLD);
    text.extend(old.map(|at| (StyleRole::Dim, format!(" · {}", ago_in_words(model, at)))));
    Some(LabelledText { label: "usage", text })
}

/// Returns a line that explains why some of a service's tasks are not measured, if that is the case.
pub(crate) fn unmeasured(model: &Model, world: &World, service: &Service) -> Option<LabelledText> {
    let tasks = || world.running_tasks(&service.id);
    let task = tasks().find(|task| world.task_usage(task).is_none()).filter(|_| is_measuring(world, service))?;
    let why = clean(&world.why_unmeasured(task, model.config.settings.node_host.is_some()));
    let has_figures = tasks().any(|task| world.task_usage(task).is_some());
    let (label, lead) = if has_figures { ("", "some tasks are not") } else { ("usage", "not") };
    Some(LabelledText::new(label, StyleRole::Dim, format!("{lead} measured: {why}")))
}

fn busiest(
    all: &[&[TaskUsage]],
    limit: Option<u64>,
    amount: fn(&TaskUsage) -> Option<u64>,
    gauge: fn(TaskUsage, Option<u64>) -> Gauge,
) -> Option<(StyleRole, String)> {
    let series = all.iter().max_by_key(|series| series.last().map(amount))?;
    let gauge = gauge(*series.last()?, limit);
    let amounts: Vec<u64> = series.iter().skip(series.len().saturating_sub(BARS)).filter_map(amount).collect();
    Some((role(&gauge), format!("{:BARS$} {}", sparkline(&amounts, limit), gauge.text)))
}

/// Renders measurements as a sparkline in which a full bar is the limit. Without a limit, the highest measurement is
/// half a bar.
fn sparkline(amounts: &[u64], limit: Option<u64>) -> String {
    let full = limit.unwrap_or_else(|| amounts.iter().max().map_or(0, |most| most.saturating_mul(2)));
    let mut buffer = Buffer::empty(Rect::new(0, 0, u16::try_from(amounts.len()).unwrap_or(0), 1));
    let bars = bar::Set { empty: bar::ONE_EIGHTH, ..bar::NINE_LEVELS };
    Sparkline::default().data(amounts).max(full).bar_set(bars).render(buffer.area, &mut buffer);
    buffer.content.iter().map(Cell::symbol).collect()
}
