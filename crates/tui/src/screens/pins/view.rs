//! The view of the pins: the text with its findings, and beside it the effective image of each service.

use pinnace_core::finding::Severity;
use pinnace_core::reference::image_at;
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout;
use crate::model::Model;
use crate::screens::pins::text::{EditedPins, EffectiveImageRow, PinnedImageStatus};
use crate::screens::pins::{PinsMode, PinsPane, PinsState, editor_view, registry_facts};
use crate::widgets::line_builder::{LineBuilder, ascii, draw, draw_lines, plain_line, wrapped_lines};
use crate::widgets::{finding, pane, symbols};
use crate::wrap::{middle, width};

/// Draws the pins screen.
pub fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &PinsState) {
    let parts = layout::pins(model.size, area);
    let cluster = &model.clusters[screen.cluster];
    let Some(text) = &screen.text else {
        let mut pen = LineBuilder::new(model.theme(), usize::from(area.width));
        let what = if cluster.world.knows_journal() { "the pins in force" } else { "the journal" };
        match cluster.world.journal_fault() {
            Some(_) => {
                pen.gap(1).put(StyleRole::Failing, "the pins in force are not known: the journal cannot be read")
            }
            None => pen.gap(1).put(StyleRole::Dim, &format!("reading {what} …")),
        };
        return draw(frame, parts.title, 0, &pen.line());
    };
    draw(frame, parts.title, 0, &title(model, screen, text, usize::from(area.width)));
    let side = parts.images;
    pane::around_list(frame, parts.text, "PINS", model);
    if parts.is_both() {
        editor_view::view(frame, parts.text, model, screen, text);
        images(frame, side, model, screen, text);
        pane::surround(frame, side, model, screen.pane == PinsPane::Images);
    } else if screen.pane == PinsPane::Images {
        images(frame, parts.text, model, screen, text);
    } else {
        editor_view::view(frame, parts.text, model, screen, text);
        draw(frame, side, 0, &in_short(model, screen, text, usize::from(area.width)));
    }
}

/// Builds the title line: the group, the state of the text (draft or in force), and the number of findings.
fn title(model: &Model, screen: &PinsState, text: &EditedPins, room: usize) -> Line<'static> {
    let (errors, warnings) = (text.count(Severity::Error), text.count(Severity::Warning));
    let mut parts: Vec<(StyleRole, String)> = Vec::new();
    if text.is_edited() {
        parts.push((StyleRole::Waiting, "draft, not applied".to_owned()));
    } else if text.in_force.pins.is_empty() {
        parts.push((StyleRole::Dim, "no pins in force".to_owned()));
    } else {
        parts.push((StyleRole::Dim, "in force".to_owned()));
    }
    if text.is_unchecked() {
        parts.push((StyleRole::Dim, "not checked yet".to_owned()));
    }
    if errors > 0 {
        parts.push((StyleRole::Error, format!("{errors} {}", plural(errors, "error"))));
    }
    if warnings > 0 {
        parts.push((StyleRole::Warning, format!("{warnings} {}", plural(warnings, "warning"))));
    }
    if screen.mode == PinsMode::Editing {
        parts.insert(0, (StyleRole::Accent, "typing".to_owned()));
    }
    let used: usize = parts.iter().map(|(_, text)| width(text) + 3).sum();
    let mut pen = LineBuilder::new(model.theme(), room.saturating_sub(1));
    let (kind, name) = (screen.group.kind.as_str(), clean(&screen.group.name));
    let whole = format!("pins · {kind} {name}");
    let free = pen.room().saturating_sub(used + 1);
    pen.gap(1).put(StyleRole::Title, &if width(&whole) <= free { whole } else { middle(&name, free) });
    if let Some(at) = &text.from_draft {
        let when = at.map(|at| format!(" of {} {}", at.date(model.offset), &at.clock(model.offset)[..5]));
        let told = format!("   opened from the draft{}", when.unwrap_or_default());
        if width(&told) + used < pen.room() {
            pen.put(StyleRole::Dim, &told);
        }
    }
    let room = room.saturating_sub(1);
    pen.until(room.saturating_sub(used.saturating_sub(3)));
    for (at, (role, text)) in parts.iter().enumerate() {
        if at > 0 {
            pen.put(StyleRole::Dim, " · ");
        }
        pen.put(*role, text);
    }
    pen.line()
}

/// Draws the effective images, the registry's answers, and the findings about what runs now.
fn images(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &PinsState, text: &EditedPins) {
    let page = usize::from(area.height);
    // A group can have thousands of services: what is below the page is not laid out, but for one line that shows that there
    // is more.
    let (room, end) = (usize::from(area.width).saturating_sub(2), screen.top.saturating_add(page + 1));
    let lines = image_lines(model, screen, text, (room, end));
    let mut pen = LineBuilder::new(model.theme(), room);
    pen.gap(1).put(StyleRole::TableHeader, HEADING);
    if text.is_unchecked() {
        pen.gap(2).put(StyleRole::Dim, "before the last edit");
    }
    if screen.mode == PinsMode::Reading && lines.len() >= page {
        let effect = if screen.pane == PinsPane::Images { "the text" } else { "scroll" };
        pen.gap(2).put(StyleRole::Dim, &format!("{}: {effect}", model.key(KeyContext::Pins, Action::NextPane)));
    }
    draw(frame, area, 0, &pen.line());
    let page = page.saturating_sub(1);
    let top = screen.top.min(lines.len().saturating_sub(page));
    draw_lines(frame, area, 1, lines.iter().skip(top).take(page));
}

const HEADING: &str = "EFFECTIVE IMAGES";

/// Returns the number of lines below the heading of the effective images in this area.
pub(crate) fn images_length(model: &Model, screen: &PinsState, area: Rect) -> usize {
    let Some(text) = &screen.text else { return 0 };
    let room = usize::from(area.width).saturating_sub(2);
    image_lines(model, screen, text, (room, usize::MAX)).len()
}

/// Builds the lines of the effective images up to the line `end`, and maybe some after it.
fn image_lines(
    model: &Model,
    screen: &PinsState,
    text: &EditedPins,
    (room, end): (usize, usize),
) -> Vec<Line<'static>> {
    let theme = model.theme();
    let mut lines = Vec::new();
    let Some(judged) = &text.judged else { return lines };
    for one in &judged.images {
        if lines.len() >= end {
            break;
        }
        service(one, model, room, &mut lines);
    }
    if lines.len() < end {
        let mut heading = true;
        for (image, told) in registry_facts::summaries(&model.clusters[screen.cluster], screen, text, model.now) {
            if std::mem::take(&mut heading) {
                lines.extend([Line::default(), plain_line(theme, room, 1, StyleRole::TableHeader, "REGISTRY")]);
            }
            if lines.len() >= end {
                break;
            }
            lines.push(plain_line(theme, room, 1, StyleRole::Text, &middle(&image_at(&image), room.saturating_sub(1))));
            lines.extend(wrapped_lines(theme, room, 3, StyleRole::Dim, &told));
        }
    }
    if lines.len() < end && !judged.running.is_empty() {
        lines.extend([Line::default(), plain_line(theme, room, 1, StyleRole::TableHeader, "IMAGES IN THE SPECS")]);
    }
    for finding in &judged.running {
        if lines.len() >= end {
            break;
        }
        lines.extend(finding::lines(finding, model, KeyContext::Pins, room));
    }
    lines
}

fn verdict(one: &EffectiveImageRow, ascii: bool) -> (&'static str, StyleRole) {
    let (sign, plain, role) = match one.verdict {
        PinnedImageStatus::Unpinned => ("·", "-", StyleRole::Dim),
        PinnedImageStatus::Asked => ("◌", "~", StyleRole::Dim),
        PinnedImageStatus::Running | PinnedImageStatus::Usable => ("●", "+", StyleRole::Ok),
        PinnedImageStatus::Failed => ("✖", "x", StyleRole::Failing),
    };
    (if ascii { plain } else { sign }, role)
}

fn service(one: &EffectiveImageRow, model: &Model, room: usize, lines: &mut Vec<Line<'static>>) {
    let theme = model.theme();
    let arrow = symbols::arrow(ascii(model));
    let mut pen = LineBuilder::new(theme, room);
    let host = if one.host.is_empty() { String::new() } else { format!(" · {}", one.host) };
    let (sign, role) = verdict(one, ascii(model));
    pen.gap(1).put(role, sign).gap(1).put(StyleRole::Text, &one.name).put(StyleRole::Dim, &host);
    let origin = width(&one.origin);
    if pen.room() > origin {
        pen.until(room.saturating_sub(origin)).put(StyleRole::Dim, &one.origin);
    }
    lines.push(pen.line());
    let mut pen = LineBuilder::new(theme, room);
    pen.gap(3);
    match &one.pinned {
        Some(_) if one.edited && one.verdict == PinnedImageStatus::Running => {
            let now = image_at(&one.now);
            pen.put(StyleRole::Text, &middle(&now, room.saturating_sub(3)));
            if pen.room() < 17 {
                lines.push(pen.line());
                pen.gap(1);
            }
            pen.gap(2).put(StyleRole::Dim, "already running");
        }
        Some(pinned) if one.edited => {
            let (now, new) = (image_at(&one.now), image_at(pinned));
            let most = pen.room().saturating_sub(3);
            if width(&now) + width(&new) <= most {
                pen.put(StyleRole::Dim, &format!("{now} {arrow} ")).put(role_of(one), &new);
            } else {
                pen.put(role_of(one), &middle(&new, most));
                lines.push(pen.line());
                pen.gap(3).put(StyleRole::Dim, &middle(&format!("now {now}"), most));
            }
        }
        Some(pinned) => {
            pen.put(StyleRole::Text, &middle(&image_at(pinned), room.saturating_sub(3)));
        }
        None => {
            pen.put(StyleRole::Dim, &middle(&format!("keeps {}", image_at(&one.now)), room.saturating_sub(3)));
        }
    }
    lines.push(pen.line());
    for (origin, image) in &one.shadowed {
        let mut pen = LineBuilder::new(theme, room);
        let (image, told) = (image_at(image), format!("shadowed, {origin}"));
        pen.gap(3).put(StyleRole::Shadowed, &middle(&image, room.saturating_sub(3)));
        if pen.room() < width(&told) + 2 {
            lines.push(pen.line());
            pen.gap(1);
        }
        pen.gap(2).put(StyleRole::Dim, &told);
        lines.push(pen.line());
    }
}

fn role_of(one: &EffectiveImageRow) -> StyleRole {
    if one.verdict == PinnedImageStatus::Failed { StyleRole::Failing } else { StyleRole::Added }
}

/// Summarizes the effective images in one line, for a screen without room for both panes.
fn in_short(model: &Model, screen: &PinsState, text: &EditedPins, room: usize) -> Line<'static> {
    let all = text.judged.as_ref().map_or(&[][..], |judged| &judged.images);
    let edited: Vec<_> = all.iter().filter(|one| one.edited).collect();
    let mut pen = LineBuilder::new(model.theme(), room.saturating_sub(1));
    pen.gap(1);
    if text.is_unchecked() {
        pen.put(StyleRole::Dim, "the images are checked when you pause");
        return pen.line();
    }
    match edited.first() {
        None => {
            let text = if all.len() == 1 { "the service keeps its image" } else { "all services keep their images" };
            pen.put(StyleRole::Dim, text)
        }
        Some(first) => {
            let (sign, role) = verdict(first, ascii(model));
            let name =
                if first.host.is_empty() { first.name.clone() } else { format!("{} on {}", first.name, first.host) };
            let same = edited.iter().filter(|one| one.pinned == first.pinned).count() - 1;
            let more = if same == 0 { String::new() } else { format!(" and {same} more") };
            let what = first.pinned.as_ref().map_or_else(|| "no pin".to_owned(), |pinned| image_at(pinned));
            pen.put(role, sign).gap(1).put(StyleRole::Text, &format!("{name}{more}: "));
            pen.put(role_of(first), &middle(&what, 40));
            let others = edited.len() - same - 1;
            pen.put(StyleRole::Dim, &if others == 0 { String::new() } else { format!(" · {others} with other images") })
        }
    };
    if screen.mode == PinsMode::Reading && pen.room() > 12 {
        pen.put(StyleRole::Dim, &format!("   {}: all", model.key(KeyContext::Pins, Action::NextPane)));
    }
    pen.line()
}
