//! The view of the chooser.
//!
//! ```text
//! ╭ Image of shop_api ───────────── registry.example/shop/api · 3 tags ╮
//! │ > tag, commit, digest or whole image                               │
//! │ TAG    BUILT  STATUS                 CHECK                         │
//! │ 2.8.1     3d  ✖ runs now, failing                                  │
//! │▌2.8.0    20d  ● worked               ✓ fits all 4 nodes            │
//! ```

use pinnace_core::history::returned::RollbackDecision;
use pinnace_core::history::{EngineCopy, RollbackCandidate};
use pinnace_core::image::registry::tags::{DateReach, ImageRunState, TagCandidate};
use pinnace_core::image::registry::{Fact, LookupError, Stability, VersionManifestOrigin};
use pinnace_core::pinning::short_forms::Completed;
use pinnace_core::reference::commit::DIGITS;
use pinnace_core::reference::{ImageRef, without_digest};
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::command::Command;
use pinnace_core::text::name_list::counted;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::{instruction, statement};
use pinnace_core::time::age;
use pinnace_core::timeline::RunVerdict;
use pinnace_pages::{Column, Fit};
use ratatui::Frame;
use ratatui::layout::Margin;
use ratatui::text::Line;

use super::ChooserState;
use super::choices::{ChoiceSource, ImageChoice, ImageChoices, other_revision};
use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::model::clusters::ClusterState;
use crate::model::{Model, ago_in_words};
use crate::prompts::{ImagePurpose, TextDialog};
use crate::screens::Screen as _;
use crate::widgets::frame;
use crate::widgets::image_checks::{CHECK, CheckTopic, ImageCheckItem};
use crate::widgets::line_builder::{LineBuilder, draw, select};
use crate::widgets::line_input::put_typed;
use crate::widgets::pane::{Pane, Title};
use crate::widgets::styled_text::{dotted, styled};
use crate::widgets::table::{Row, Table};

const STATUS: usize = "* likely ran, rollback target".len();

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &ChooserState) {
    let (input, panes) = ChooserState::layout(model);
    let rows = &screen.choices.rows;
    // Build details and history arrive after the tags, so reserve the width of their columns from the start.
    let columns = [
        Column::new("TAG", Fit::Name),
        Column::new("BUILT", Fit::Whole).right().at_least(1),
        Column::new("COMMIT", Fit::Optional).at_least(if screen.choices.tags.are_commits { 0 } else { DIGITS }),
        Column::new("STATUS", Fit::Text).sized(STATUS),
        Column::new("CHECK", Fit::Rest).at_least(CHECK),
    ];
    let mut table = Table::paged(columns, &panes, screen.scroll(), rows.len(), |at| row(model, screen, &rows[at]));
    table.selected = table.selected.filter(|_| screen.at().is_some());
    frame::view(frame, model, &panes, &title(model, screen), &table, &pane(model, screen));
    draw(frame, input.inner(Margin::new(1, 0)), 0, &input_line(model, screen, panes.room()));
    if table.selected.is_none() {
        select(frame, input, 0, model, true);
    }
}

fn input_line(model: &Model, screen: &ChooserState, room: usize) -> Line<'static> {
    const FORMS: &str = "tag, commit, digest or full reference";
    let mut pen = LineBuilder::new(model.theme(), room);
    if !screen.is_typing {
        let key = model.config.keymap.keys_for(KeyContext::Candidates, Action::Filter);
        return pen.put(StyleRole::Dim, &format!("{} {FORMS}", key.map_or(">".to_owned(), ToString::to_string))).line();
    }
    put_typed(pen.put(StyleRole::Key, "> "), &screen.line, room.saturating_sub(3));
    pen.put(StyleRole::Dim, if screen.line.text().is_empty() { FORMS } else { "" }).line()
}

fn title(model: &Model, screen: &ChooserState) -> Title {
    let what = match screen.request.purpose {
        ImagePurpose::Update { .. } | ImagePurpose::Rollback { .. } => "Image",
        ImagePurpose::Pin { .. } => "Pin",
    };
    let (tags, others) = (&screen.choices.tags, screen.choices.other_repositories.len());
    let repository = tags.repository.as_deref().unwrap_or_default();
    let facts = &screen.cluster(model).facts;
    let unanswered = screen.choices.other_repositories.iter().find(|other| !facts.tags(other).answered());
    let note = match facts.tags(repository) {
        _ if repository.is_empty() => String::new(),
        _ if let Some(other) = unanswered => format!("loading the tags of {other} …"),
        Fact::Known { .. } if others > 0 => {
            format!("{} in all {} repositories", counted(tags.all.len(), "tag"), others + 1)
        }
        Fact::Known { value, .. } if value.cut => format!("only {} of the tags of {repository}", value.names.len()),
        Fact::Known { value, .. } => format!("{} of {repository}", counted(value.names.len(), "tag")),
        Fact::Unknown | Fact::Pending => format!("loading the tags of {repository} …"),
        Fact::Failed { .. } => format!("cannot list the tags of {repository}"),
    };
    Title::new(format!("{what} of {}", clean(&screen.request.name))).with_note(styled(StyleRole::Dim, clean(&note)))
}

fn row(model: &Model, screen: &ChooserState, choice: &ImageChoice) -> Row {
    let image = ImageRef::parse(&choice.image).ok();
    let build = match &choice.source {
        ChoiceSource::Tag(at) => screen.choices.tags.all[*at].build.as_ref(),
        ChoiceSource::Revision(revision) => revision.build(&screen.choices.builds),
        ChoiceSource::Typed | ChoiceSource::Keyword => None,
    };
    let built = match &choice.source {
        ChoiceSource::Tag(at) => screen.choices.tags.all[*at].created(),
        _ => build.and_then(|build| build.time),
    };
    let commit = build.zip(image.as_ref()).and_then(|(build, image)| build.commit_beside(image.tag_or_latest()));
    // Only the row under the cursor is looked up in full, so other rows do not show pending checks.
    let is_chosen = screen.chosen().is_some_and(|chosen| chosen.id() == choice.id());
    // The status column already shows whether the image failed here or was rolled back.
    let check = checks(screen, choice)
        .into_iter()
        .find(|check| check.topic != CheckTopic::FailedHere)
        .filter(|check| is_chosen || check.role != StyleRole::Dim);
    let mut notes = vec![(StyleRole::Text, difference(choice).to_owned())];
    if let Some(check) = check {
        // An error that would block the plan comes first.
        let at = usize::from(check.role != StyleRole::Error);
        // Half of every list is older than the running image, so that warning is dimmed in the table.
        let text = match check.topic {
            CheckTopic::Older => (StyleRole::Dim, check.brief),
            _ => (check.role, format!("{} {}", check.sign, check.brief)),
        };
        notes.insert(at, text);
    }
    Row::new([
        styled(StyleRole::Text, name(&screen.choices, choice, image.as_ref())),
        styled(StyleRole::Dim, built.map_or_default(|at| age(model.now.since(at)))),
        styled(StyleRole::Dim, commit.unwrap_or_default()),
        dotted(status_cell(model, &screen.choices, choice)),
        dotted(notes),
    ])
}

/// Returns the label of a row: its tag, plus the repository or digest where needed to tell rows apart.
fn name(choices: &ImageChoices, choice: &ImageChoice, image: Option<&ImageRef>) -> String {
    let Some(image) = image.filter(|_| !matches!(choice.source, ChoiceSource::Keyword)) else {
        return clean(&choice.image);
    };
    let is_listed = choices.tags.repository.as_deref() == Some(image.repository());
    let named = image.without_digest();
    let is_twin = |other: &ImageChoice| {
        other.image.starts_with(named) && other.image != choice.image && without_digest(&other.image) == named
    };
    let needs_digest =
        image.tag.is_some() && (matches!(choice.source, ChoiceSource::Typed) || choices.rows.iter().any(is_twin));
    let digest = image.digest.as_ref().filter(|_| needs_digest).map(|digest| format!("@{}", digest.short()));
    let tag = if is_listed { image.short_with(false, choices.tags.digits) } else { named.to_owned() };
    clean(&(tag + &digest.unwrap_or_default()))
}

/// Returns the status column of a row: whether the image worked or failed in these services, and whether the version
/// manifest proposes it.
fn status_cell(model: &Model, choices: &ImageChoices, choice: &ImageChoice) -> Vec<(StyleRole, String)> {
    let tags = &choices.tags;
    let target = choices.target.as_ref().filter(|_| choices.is_target(choice));
    let has_likely_run =
        target.and_then(|target| target.revision.as_ref()).is_some_and(|revision| revision.verdict == RunVerdict::Ran);
    let styled = |role, text: &str| (role, text.to_owned());
    match &choice.source {
        ChoiceSource::Typed => vec![styled(StyleRole::Dim, "as typed")],
        ChoiceSource::Keyword => vec![styled(StyleRole::Accent, "follows the manifest")],
        ChoiceSource::Revision(revision) => {
            let until = revision.last.map_or_default(|at| format!(", until {}", ago_in_words(model, at)));
            vec![match (revision.is_now, revision.run_outcome.has_failed()) {
                (true, true) => styled(StyleRole::Failing, "✖ runs now, failing"),
                (true, false) => styled(StyleRole::Accent, "● runs now"),
                (false, true) => (StyleRole::Failing, format!("✖ {}", revision.describe_outcome())),
                (false, false) if revision.is_rolled_back => (StyleRole::Warning, format!("! rolled back{until}")),
                (false, false) if revision.run_outcome.is_good() => {
                    (StyleRole::Ok, format!("● {}{until}", revision.describe_outcome()))
                }
                (false, false) if has_likely_run => styled(StyleRole::Ok, "● likely ran, rollback target"),
                (false, false) if target.is_some() => styled(StyleRole::Text, "? previous, rollback target"),
                (false, false) => (StyleRole::Dim, format!("? {}", revision.describe_outcome())),
            }]
        }
        ChoiceSource::Tag(at) => {
            let image = &tags.all[*at];
            let run_outcome = match image.here {
                Some(ImageRunState::Failing) => styled(StyleRole::Failing, "✖ runs now, failing"),
                Some(ImageRunState::Failed) => styled(StyleRole::Failing, "✖ failed here"),
                Some(ImageRunState::Now) => styled(StyleRole::Accent, "● runs now"),
                _ if tags.rolled_back.contains_key(at) => styled(StyleRole::Warning, "! rolled back"),
                _ if let Some(other) = tags.failed_elsewhere.get(at) => {
                    (StyleRole::Warning, format!("! failed in {}", clean(other)))
                }
                Some(ImageRunState::Moved) => styled(StyleRole::Accent, "● new build"),
                Some(ImageRunState::Before) if target.is_some() => styled(StyleRole::Ok, "● worked, rollback target"),
                None if has_likely_run => styled(StyleRole::Ok, "● likely ran, rollback target"),
                None if target.is_some_and(|target| target.revision.is_some()) => {
                    styled(StyleRole::Text, "? previous, rollback target")
                }
                None if target.is_some() => styled(StyleRole::Text, "? unknown, rollback target"),
                Some(ImageRunState::Before) => styled(StyleRole::Ok, "● worked"),
                None => styled(StyleRole::Dim, ""),
            };
            let proposed = match &image.proposed {
                None => "",
                Some(_) if image.is_upstream() => "upstream",
                Some(proposed) if proposed.newer => "newer",
                Some(_) => "manifest",
            };
            vec![run_outcome, styled(StyleRole::Accent, proposed)]
        }
    }
}

/// Describes the settings in which a revision differs, beyond its image. Empty for other rows.
fn difference(choice: &ImageChoice) -> &str {
    match &choice.source {
        ChoiceSource::Revision(revision) if other_revision(revision).is_some() || revision.is_now => {
            revision.copy.describe()
        }
        _ => "",
    }
}

fn checks(screen: &ChooserState, choice: &ImageChoice) -> Vec<ImageCheckItem> {
    match (&choice.source, &screen.choices.typed) {
        _ if screen.choices.is_unfinished(choice) => vec![ImageCheckItem::unfinished()],
        (ChoiceSource::Typed, Some(Completed::Needs(_))) => vec![ImageCheckItem::waiting()],
        (ChoiceSource::Typed, Some(Completed::Refused(problem))) => {
            vec![ImageCheckItem::error(
                "no such image",
                format!("{} {}", statement(&problem.why), instruction(&problem.hint)),
            )]
        }
        _ => screen.checks.get(&choice.image).cloned().unwrap_or_default(),
    }
}

fn pane<'a>(model: &'a Model, screen: &ChooserState) -> Pane<'a> {
    let chosen = screen.chosen();
    let mut pane = Pane::new(model, Title::new(chosen.map_or_default(|choice| clean(without_digest(&choice.image)))));
    for Problem { why, hint, .. } in problems(model, screen) {
        pane.item(
            StyleRole::Warning,
            "!",
            &[(StyleRole::Warning, statement(&why)), (StyleRole::Hint, format!(" {}", instruction(&hint)))],
        );
    }
    let Some(choice) = chosen else {
        let text = match (screen.choices.rows.is_empty(), &screen.choices.tags.repository) {
            (true, None) => "These services use different repositories. Type a full image reference.",
            (true, Some(_)) => "No tags to list. Type a tag or a full image reference.",
            (false, _) => "None of these images is known to work in this service. Select one, or type an image.",
        };
        pane.paragraph(StyleRole::Dim, text);
        return pane;
    };
    for check in checks(screen, choice) {
        check.add_to(&mut pane);
    }
    for remark in remarks(model, screen, choice) {
        pane.item(StyleRole::Dim, "·", &styled(StyleRole::Dim, clean(&remark)));
    }
    pane
}

/// Builds the details dialog for the selected row, with all checks and remarks.
pub(super) fn details(model: &Model, screen: &ChooserState) -> Option<TextDialog> {
    let choice = screen.chosen()?;
    let checks = checks(screen, choice).into_iter().map(|check| check.plain());
    let remarks = remarks(model, screen, choice).into_iter().map(|remark| format!("· {}", clean(&remark)));
    let lines = [clean(&choice.image)].into_iter().chain(checks).chain(remarks);
    Some(TextDialog::new(format!("image of {}", clean(&screen.request.name)), lines.collect()))
}

/// Lists further details about a row for the pane, such as its other tags and the nodes on which it ran.
fn remarks(model: &Model, screen: &ChooserState, choice: &ImageChoice) -> Vec<String> {
    let (cluster, tags) = (screen.cluster(model), &screen.choices.tags);
    let mut remarks = match &choice.source {
        ChoiceSource::Typed => Vec::new(),
        ChoiceSource::Keyword => {
            let image = tags.keyword.as_ref().map_or("", |proposed| &proposed.image);
            vec![format!("follows the version manifest ({}); now {image}", source(model, cluster))]
        }
        ChoiceSource::Revision(revision) => of_revision(cluster, &screen.request.target.group, revision),
        ChoiceSource::Tag(at) => of_tag(model, &tags.all[*at], tags.rolled_back.get(at)),
    };
    remarks.extend(undated(model, screen));
    remarks
}

fn of_revision(cluster: &ClusterState, group: &GroupKey, row: &RollbackCandidate) -> Vec<String> {
    let mut remarks = Vec::from_iter(match &row.copy {
        EngineCopy::Unknown => None,
        EngineCopy::Gone => {
            Some("Docker no longer has this revision's spec: only the image can be restored".to_owned())
        }
        EngineCopy::Lost(_) => Some("Docker no longer has this revision's spec".to_owned()),
        EngineCopy::Kept(revision) if revision.difference.is_empty() => Some(format!("revision {}", revision.id)),
        EngineCopy::Kept(revision) => Some(format!("revision {}: {}", revision.id, revision.difference)),
    });
    let nodes =
        if row.nodes.is_empty() { String::new() } else { format!("; the image ran on {}", row.nodes.join(", ")) };
    remarks.push(row.source.describe(cluster.world.history(group)) + &nodes);
    remarks
        .extend(row.digest.is_none().then(|| "digest unknown: the tag may now point to a different image".to_owned()));
    remarks
}

fn of_tag(model: &Model, image: &TagCandidate, rollback: Option<&RollbackDecision>) -> Vec<String> {
    let mut remarks = Vec::from_iter(rollback.map(|decision| decision.describe(|at| ago_in_words(model, at))));
    if let Some(proposed) = &image.proposed {
        let what = if proposed.newer { "newer version" } else { "manifest version" };
        let origin = if image.is_upstream() { ", published upstream" } else { "" };
        let stability = if proposed.stability == Stability::Dev { ", under development" } else { "" };
        remarks.push(format!("{what}{origin}: {}{stability}", proposed.label));
    }
    match (&image.moved_tag, image.here) {
        (Some(tag), Some(ImageRunState::Moved)) => {
            remarks.push(format!("the tag {tag} points to a newer build than the running one"));
        }
        (Some(tag), _) => remarks.push(format!("the tag {tag} used to point to a different image")),
        (None, _) => {}
    }
    remarks.extend((!image.also.is_empty()).then(|| format!("also tagged {}", image.also.join(", "))));
    remarks
}

/// Lists the failed lookups that leave the tag list incomplete, each with a hint.
fn problems(model: &Model, screen: &ChooserState) -> Vec<Problem> {
    let facts = &screen.cluster(model).facts;
    let mut problems = Vec::new();
    if let Some(LookupError::Other(why)) = facts.versions().failed() {
        let hint = "check `[manifest]` in the configuration".to_owned();
        problems.push(Problem::new(clean(&format!("no version manifest: {why}")), hint));
    }
    for repository in screen.choices.tags.repository.iter().chain(&screen.choices.other_repositories) {
        let failure = ImageRef::parse(repository).ok().zip(facts.tags(repository).failed());
        problems.extend(failure.map(|(repository, why)| unlisted(model, &repository, why)));
    }
    problems
}

fn unlisted(model: &Model, ImageRef { host, path, .. }: &ImageRef, why: &LookupError) -> Problem {
    let text = match why {
        LookupError::Other(cause) => format!("{host} does not list the tags: {cause}"),
        _ => why.sentence(host, &format!("repository `{path}`")),
    };
    let hint = match why {
        LookupError::NotFound => "check the spelling".to_owned(),
        _ if why.concerns_login() && !matches!(why, LookupError::Credentials { .. }) => log_in(model, host),
        LookupError::Unreachable(_) => "type a tag that you know; the plan lists what could not be checked".to_owned(),
        LookupError::RateLimited => "wait, or log in: most registries allow more requests after a login".to_owned(),
        LookupError::Credentials { .. } | LookupError::Status { .. } | LookupError::WebPage(_) => why.hint(host).into(),
        _ => "type an image that you know".to_owned(),
    };
    Problem::new(clean(&text), hint)
}

/// Returns a hint on how to log in to a registry: a key if this screen has one, and otherwise a command.
fn log_in(model: &Model, host: &str) -> String {
    match model.config.keymap.keys_for(model.focus.screen, Action::Login) {
        Some(key) => format!("press {key} to log in for this session"),
        None => format!("log in with {}", Command::Login(host.to_owned())),
    }
}

/// Describes the origin and age of the version manifest, and any error in updating it.
fn source(model: &Model, cluster: &ClusterState) -> String {
    let Some(manifest) = cluster.facts.versions().known() else { return String::new() };
    let old = manifest.at.map(|at| match manifest.origin {
        VersionManifestOrigin::BuiltIn => format!(", as of {}", at.date(0)),
        VersionManifestOrigin::File(_) | VersionManifestOrigin::Url(_) | VersionManifestOrigin::Cache(_) => {
            format!(", {} old", age(model.now.since(at)))
        }
    });
    let problem = manifest.problem.as_ref().map(|why| format!("; could not be updated: {why}"));
    clean(&format!("{}{}{}", manifest.origin, old.unwrap_or_default(), problem.unwrap_or_default()))
}

/// Explains why some commit tags have no build date yet, or which key loads the dates.
fn undated(model: &Model, screen: &ChooserState) -> Option<String> {
    let (facts, tags) = (&screen.cluster(model).facts, &screen.choices.tags);
    let coverage = tags.coverage?;
    let image = ImageRef::parse(tags.repository.as_ref()?).ok()?;
    let host = &image.host;
    let why = if !tags.date_queries.is_empty() {
        "still loading".to_owned()
    } else if facts.is_exhausted(host) {
        format!("{host} is rate-limiting requests")
    } else if facts.retains_by_pulls(&image) && coverage.read == 0 {
        "Harbor's API does not provide them".to_owned()
    } else if facts.allowance(host).is_some() {
        format!("{host} counts each lookup as a pull")
    } else if tags.reads_dates && screen.reach != DateReach::All {
        format!("press {} to load the dates", model.config.keymap.keys_for(screen.context(), Action::Refresh)?)
    } else {
        return None;
    };
    Some(format!("{} of {} commits have no date yet: {why}", coverage.listed - coverage.read, coverage.listed))
}
