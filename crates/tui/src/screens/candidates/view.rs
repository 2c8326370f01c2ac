//! The view of a service's rollback candidates.
//!
//! ```text
//!  the present image, 2 that it had before, 3 other tags of its repository · now ✖ failing
//!   IMAGE                  DIGEST    LAST  IN SERVICE      REGISTRY  RAN ON
//!   1.7                    cd34abcd   now  failed         available  mgr-1
//!   1.6                    1f2e3d4c   12m  ran 41d        not found  mgr-1, mgr-2
//! ```

use pinnace_core::history::{CandidateSource, ImageRunOutcome, Pullable, RollbackCandidate};
use pinnace_core::reference::commit::digits_apart;
use pinnace_core::reference::{ImageRef, without_digest};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::config::StyleRole;
use crate::layout;
use crate::model::Model;
use crate::model::clusters::ClusterState;
use crate::screens::candidates::{CandidatesState, about, other_revision, page, pullable};
use crate::widgets::line_builder::{LineBuilder, ascii, draw, plain_line, select};
use crate::widgets::symbols;
use crate::widgets::table::{Column, TableColumns};
use crate::wrap::{left_middle, width, wrapped};

/// Draws the list, and the details of the chosen image below it.
pub fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &CandidatesState) {
    let parts = layout::earlier(area);
    let one = &model.clusters[screen.cluster];
    let room = usize::from(area.width).saturating_sub(1);
    let table = TableColumns::new(room, columns(one, model, room, screen));
    let top = parts.summary;
    draw(frame, top, 0, &summary(one, model, room, screen));
    draw(frame, top, 1, &table.heading(model.theme()));
    let list = parts.list;
    let scroll = screen.scroll(page(model));
    for (at, row) in screen.rows.iter().enumerate().skip(scroll.top).take(usize::from(list.height)) {
        draw(frame, list, at - scroll.top, &table.line(row, model.theme()));
        if at == scroll.at {
            select(frame, list, at - scroll.top, model, true);
        }
    }
    let strip = parts.strip;
    if let Some(row) = screen.choice() {
        let image = clean(&row.places.image);
        let pieces = |text: &str| wrapped(text, room.saturating_sub(2));
        let mut lines: Vec<_> = pieces(&image).into_iter().map(|text| (StyleRole::Text, text)).collect();
        lines
            .extend(pieces(&about(one, &screen.group, row).join(" · ")).into_iter().map(|text| (StyleRole::Dim, text)));
        for (at, (role, text)) in lines.iter().enumerate() {
            draw(frame, strip, at + 1, &plain_line(model.theme(), room, 1, *role, text));
        }
    }
}

fn name(row: &RollbackCandidate, named: bool, digits: usize) -> String {
    let image = &row.places.image;
    clean(&ImageRef::parse(image).map_or_else(|_| image.clone(), |image| image.short_with(named, digits)))
}

/// Builds the summary line: the number of images and the service's current state.
fn summary(one: &ClusterState, model: &Model, room: usize, screen: &CandidatesState) -> Line<'static> {
    let mut pen = LineBuilder::new(model.theme(), room);
    let tags = screen.rows.iter().filter(|row| row.source == CandidateSource::Registry).count();
    let earlier = screen.rows.iter().filter(|row| !row.is_now).count() - tags;
    let earlier = if earlier == 0 { String::new() } else { format!(", {earlier} that it had before") };
    let tags =
        if tags == 0 { String::new() } else { format!(", {tags} other {} of its repository", plural(tags, "tag")) };
    let present = if has_parts(&screen.rows) { "revision" } else { "image" };
    let text = format!("the present {present}{earlier}{tags}");
    pen.gap(1).put(StyleRole::Dim, &text);
    match one.world.health(&screen.service) {
        Some(health) => {
            let (sign, role) = (symbols::state(health.state, ascii(model)), symbols::health_role(health));
            pen.put(StyleRole::Dim, " · now ").put(role, &format!("{sign} {}", health.label()));
        }
        None => {
            pen.put(StyleRole::Failing, " · the swarm no longer has the service");
        }
    }
    if one.world.journal_fault().is_some() {
        pen.put(StyleRole::Failing, " · the changes are not known: the journal cannot be read");
    } else if !one.world.knows_history(&screen.service) || !one.world.knows_journal() {
        pen.put(StyleRole::Waiting, " · reading the history …");
    }
    pen.line()
}

/// Builds the columns. The image column is as wide as its images need; it names the repository only if the images
/// come from several repositories.
fn columns<'a>(
    one: &'a ClusterState,
    model: &'a Model,
    room: usize,
    screen: &'a CandidatesState,
) -> Vec<Column<'a, RollbackCandidate>> {
    const DIGEST_FROM: usize = 70;
    const NODES_FROM: usize = 100;
    let rows = &screen.rows;
    let digest = if room >= DIGEST_FROM { 10 } else { 0 };
    let (fared, registry) = (17, 11);
    // The lines below the list name the nodes of the chosen image as well.
    let nodes = if room < NODES_FROM { 0 } else { 24 };
    let has_dates = screen.builds.values().any(|build| build.time.is_some());
    let dates = if has_dates { 6 } else { 0 };
    let most = room.saturating_sub(2 + digest + dates + 6 + fared + registry + nodes).max(8);
    let path = |row: &RollbackCandidate| ImageRef::parse(&row.places.image).ok().map(|image| image.path);
    let named = rows.iter().any(|row| path(row) != rows.first().and_then(path));
    let digits = digits_apart(rows.iter().filter_map(|row| without_digest(&row.places.image).rsplit(':').next()));
    let longest = rows.iter().map(|row| width(&name(row, named, digits)) + 2).max().unwrap_or(8);
    let image = Column::left("IMAGE", longest.clamp(8, most), move |pen, row: &RollbackCandidate, cells| {
        let role = if row.fared.has_failed() { StyleRole::Failing } else { StyleRole::Text };
        pen.column(role, &left_middle(&name(row, named, digits), cells - 1), cells);
    });
    let commit = |row: &RollbackCandidate| {
        let tag = ImageRef::parse(&row.places.image).ok()?.tag.unwrap_or_default();
        row.build(&screen.builds)?.commit_beside(&tag)
    };
    let has_commits = rows.iter().any(|row| commit(row).is_some());
    let digest =
        Column::left(if has_commits { "COMMIT" } else { "DIGEST" }, 9, move |pen, row: &RollbackCandidate, cells| {
            let digest = row.digest.as_ref().map_or("tag only", |digest| digest.short());
            // Among commits, an `@` marks a digest.
            let marked = row.digest.as_ref().filter(|_| has_commits).map(|digest| format!("@{:.7}", digest.short()));
            pen.column(StyleRole::Dim, commit(row).or(marked.as_deref()).unwrap_or(digest), cells);
        });
    let built = Column::right("BUILT", 6, |row: &RollbackCandidate| {
        let time = row.build(&screen.builds).and_then(|build| build.time);
        (StyleRole::Dim, time.map(|at| age(model.now.since(at))).unwrap_or_default())
    });
    let last = Column::right("LAST", 5, |row: &RollbackCandidate| {
        let last = match row.last {
            _ if row.is_now => "now".to_owned(),
            // The build time of a tag says nothing about this service.
            Some(at) if row.fared != ImageRunOutcome::Never => age(model.now.since(at)),
            _ => "—".to_owned(),
        };
        (StyleRole::Dim, last)
    });
    let fared = Column::left("IN SERVICE", fared - 1, |pen, row: &RollbackCandidate, cells| {
        let role = match row.fared {
            _ if row.fared.has_failed() => StyleRole::Failing,
            ImageRunOutcome::Unknown | ImageRunOutcome::Never => StyleRole::Dim,
            _ => StyleRole::Text,
        };
        pen.column(role, &row.describe_outcome(), cells);
    });
    let registry = Column::left("REGISTRY", registry, |pen, row: &RollbackCandidate, cells| {
        let (word, known) = pullable(one, row);
        let role = match known {
            Pullable::Yes => StyleRole::Text,
            Pullable::Gone | Pullable::Unknown(_) => StyleRole::Warning,
            Pullable::Pending => StyleRole::Dim,
        };
        pen.column(role, word, cells);
    });
    let ran_on = Column::rest("RAN ON", |pen, row: &RollbackCandidate| {
        let nodes = row.nodes.iter().map(|node| clean(node)).collect::<Vec<_>>().join(", ");
        let started = !matches!(row.fared, ImageRunOutcome::Never | ImageRunOutcome::NeverStarted);
        pen.put(StyleRole::Dim, if nodes.is_empty() && started { "not known" } else { &nodes });
    });
    if has_parts(rows) {
        let id = Column::left("REVISION", 13, |pen, row: &RollbackCandidate, cells| {
            pen.column(StyleRole::Dim, row.copy.revision().map_or("", |revision| &revision.id), cells);
        });
        let difference = Column::rest("DIFFERENCE", |pen, row: &RollbackCandidate| {
            let role = if row.copy.revision().is_some() { StyleRole::Text } else { StyleRole::Dim };
            pen.put(role, row.copy.describe());
        });
        return vec![
            image.after(2),
            id.from(NODES_FROM),
            built.from(if has_dates { NODES_FROM } else { usize::MAX }),
            last,
            fared.after(2),
            registry,
            difference,
        ];
    }
    vec![
        image.after(2),
        digest.after(1).from(DIGEST_FROM),
        built.from(if has_dates { 0 } else { usize::MAX }),
        last,
        fared.after(2),
        registry,
        ran_on.from(NODES_FROM),
    ]
}

/// Returns whether rows differ in more than their images. Their difference is then worth more than digests and nodes, which the
/// lines below the list have too.
fn has_parts(rows: &[RollbackCandidate]) -> bool {
    rows.iter().any(|row| other_revision(row).is_some())
}
