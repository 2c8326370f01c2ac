//! The releases screen, which lists a group's stored releases so that one can be restored. It shares its key bindings
//! with the rollback chooser.

mod view;

use std::collections::BTreeSet;

use pinnace_core::history::releases::ReleaseRow;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::{ReleaseChoice, Scope};
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::command::Command;
use pinnace_core::text::sanitize::clean;
use ratatui::Frame;

use crate::action::{Action, KeyContext};
use crate::clipboard::copy;
use crate::layout;
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::selection::Selection;
use crate::model::unavailable::Unavailable;
use crate::motion::{self, ListState};
use crate::msg::{Effect, Msg};
use crate::prompts::TextDialog;
use crate::screens::{ActionOutcome, Click, Closed, Resolution, Screen, commands, local_if, resolve_common};

#[derive(Clone, Debug)]
pub struct ReleasesState {
    pub cluster: ClusterId,
    pub group: GroupKey,
    /// The number of the release under the cursor, or `None` until the cursor is moved.
    chosen: Option<u64>,
    top: usize,
    /// True while a chosen release is being compared with the swarm.
    is_proposing: bool,
}

impl ReleasesState {
    pub fn new(cluster: ClusterId, group: GroupKey) -> Self {
        Self { cluster, group, chosen: None, top: 0, is_proposing: false }
    }

    fn rows<'a>(&self, model: &'a Model) -> Vec<ReleaseRow<'a>> {
        ReleaseRow::list(model.clusters[self.cluster].world.releases(&self.group))
    }

    /// Returns the cursor and the scroll position. The cursor starts on the newest release that differs from the
    /// current specs.
    fn scroll(&self, model: &Model, rows: &[ReleaseRow<'_>]) -> ListState {
        let find = |number: u64| rows.iter().position(|row| row.release.number == number);
        let releases = model.clusters[self.cluster].world.releases(&self.group);
        let start =
            releases.kept.iter().find(|release| !releases.is_present(release)).and_then(|last| find(last.number));
        let at = self.chosen.and_then(find).or(start).unwrap_or(0);
        ListState { at, top: layout::scrolled(self.top, (at, 1), model.page(), rows.len()) }
    }
}

impl Screen for ReleasesState {
    fn context(&self) -> KeyContext {
        KeyContext::Candidates
    }

    fn selection<'a>(&'a self, _: &'a Model) -> Selection<'a> {
        Selection::new(self.cluster, Unavailable::NotHere).with_group(&self.group).with_scope(Scope::Group)
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        match action {
            Action::Open | Action::Rollback | Action::Copy | Action::Details => {
                let releases = model.clusters[self.cluster].world.releases(&self.group);
                local_if(!releases.kept.is_empty(), action, Unavailable::NoRow)
            }
            Action::Candidates | Action::Complete | Action::Filter => Err(Unavailable::NotHere),
            Action::History => Ok(commands::open_history(model, selection)),
            _ => resolve_common(model, selection, action),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
        let rows = self.rows(model);
        let at = self.scroll(model, &rows).at;
        let Some(row) = rows.get(at) else { return ActionOutcome::NotMine };
        let number = row.release.number;
        match action {
            Action::Open | Action::Rollback => {
                self.is_proposing = true;
                effects.push(Effect::ProposeRelease {
                    cluster: self.cluster,
                    choice: ReleaseChoice::whole(self.group.clone(), number),
                });
            }
            Action::Copy => {
                let command =
                    model.invocation(self.cluster).complete(&Command::restore(&self.group.to_string(), number).line());
                copy(model, &clean(&command), effects);
            }
            Action::Details => {
                let mut lines = row.changes();
                lines.push(String::new());
                let specs = row.release.services.iter().map(|service| &service.spec);
                lines.extend(specs.map(|spec| clean(&format!("{}  {}", spec.short_name, spec.editable_fields.image))));
                return ActionOutcome::show(Some(TextDialog::new(format!("release {number}"), lines)));
            }
            _ => {
                let Some(at) = motion::moved(action, at, rows.len(), model.page()) else {
                    return ActionOutcome::NotMine;
                };
                self.chosen = rows.get(at).map(|row| row.release.number);
                self.top = self.scroll(model, &rows).top;
            }
        }
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, model: &Model) {
        view::view(frame, model, self);
    }

    fn keys(&self, _: &Model, _: &Selection<'_>) -> Vec<Action> {
        vec![Action::Open, Action::Details, Action::Copy, Action::History]
    }

    fn receive(&mut self, _: &mut Model, msg: &mut Msg) {
        self.is_proposing &= !matches!(msg, Msg::ReleaseProposed { .. });
    }

    fn close(&mut self, _: &mut Model, _: &mut Vec<Effect>) -> Closed {
        self.is_proposing = false;
        Closed::ForNow
    }

    fn wanted_facts(&self, model: &Model, _: ClusterId) -> BTreeSet<FactQuery> {
        model.clusters[self.cluster].world.release_query(&self.group).into_iter().collect()
    }

    fn click(&mut self, model: &mut Model, column: u16, row: u16) -> Option<Click> {
        let rows = self.rows(model);
        Click::on_row(&model.panes(rows.len(), 0), self.scroll(model, &rows), rows.len(), column, row)
    }
}
