//! The lines above a plan, and above each group of several: effect, options and staleness.

use pinnace_core::admission::Freshness;
use pinnace_core::finding::Guess;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::{CredentialOrigin, ImageStep, Plan};
use pinnace_core::reference::image_at;
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;
use pinnace_core::world::ConnectionState;
use ratatui::text::Line;

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::model::changes::PauseMode;
use crate::screens::plan::view::PlanView;
use crate::screens::plan::{AcknowledgementState, PlanState};
use crate::widgets::line_builder::{LineBuilder, ascii};
use crate::widgets::symbols;
use crate::wrap::{end, width};

impl PlanView<'_> {
    /// Builds the two lines above the list.
    pub(crate) fn heading(&self) -> [Line<'static>; 2] {
        let has_others = self.screen.has_others();
        let title = if has_others { self.groups_title() } else { self.title() };
        let mut pen = self.pen();
        pen.gap(1);
        if let Some(name) = self.silent_cluster() {
            pen.put(StyleRole::Waiting, &format!("cluster {name} does not answer; nothing can be applied now"));
        } else if self.screen.follows.is_some() {
            pen.put(StyleRole::Waiting, "ending the watch; this plan follows …");
        } else if self.screen.watched_change(self.model).is_ok()
            && let Some(key) = self.model.config.keymap.keys_for(KeyContext::Plan, Action::EndWatch)
        {
            pen.put(
                StyleRole::Hint,
                &format!("the change before it is only being watched: {key} ends that, and applies this"),
            );
        } else if let Freshness::Stale(_) = self.worst().fresh {
            pen.put(
                StyleRole::Hint,
                &format!(
                    "press {} to plan again; a stale plan cannot be applied",
                    self.model.key(KeyContext::Plan, Action::Refresh)
                ),
            );
        } else if has_others {
            self.groups_summary(&mut pen);
        } else {
            self.summary(&mut pen);
        }
        [title, pen.line()]
    }

    /// Names a cluster of the plans that does not answer: no other obstacle matters then.
    fn silent_cluster(&self) -> Option<String> {
        // Beside others that can be applied, a plan that is left out needs no cluster.
        let has_work = !self.screen.each().all(PlanState::is_left_out);
        let plans = self.screen.each().filter(|plan| !(has_work && plan.is_left_out()));
        let mut clusters = plans.map(|plan| &self.model.clusters[plan.cluster]);
        Some(clean(clusters.find(|one| matches!(one.world.link, ConnectionState::Lost { .. }))?.title()))
    }

    /// Builds the title line of several plans: their number, and the staleness of the worst.
    fn groups_title(&self) -> Line<'static> {
        let (text, role) = self.staleness(self.worst());
        let mut pen = self.pen();
        let count = self.screen.each().count();
        pen.gap(1).put(StyleRole::Title, &format!("{count} plans, one for each group"));
        let mut clusters: Vec<String> =
            self.screen.each().map(|plan| clean(self.model.clusters[plan.cluster].title())).collect();
        clusters.dedup();
        if clusters.len() > 1 {
            let order = format!(" · {}", clusters.join(", then "));
            let order = end(&order, pen.room().saturating_sub(width(&text) + 2));
            pen.put(StyleRole::Text, &order);
        }
        pen.gap(2);
        pen.until(self.room.saturating_sub(width(&text))).put(role, &text).line()
    }

    fn worst(&self) -> &PlanState {
        self.screen.worst(|cluster| self.model.clusters[cluster].world.link == ConnectionState::Live)
    }

    /// Adds the summary of several plans: what they change together, and what the operator has to acknowledge.
    fn groups_summary(&self, pen: &mut LineBuilder<'_>) {
        let plans = || self.screen.each().map(|one| &one.shown.plan);
        let units = plans().map(|plan| plan.active().count()).sum::<usize>();
        if units == 0 && self.worst().fresh == Freshness::Incomplete {
            pen.put(StyleRole::Waiting, &waits(self.worst()));
            return;
        }
        if self.screen.each().all(PlanState::is_left_out) {
            // The lines of the groups say why.
            pen.put(StyleRole::Text, "nothing to apply in any group");
            return;
        }
        let groups = plans().filter(|plan| plan.active().next().is_some()).count();
        let place = match self.screen.clusters().len() {
            1 if groups > 1 => format!("{groups} groups, one group after another"),
            1 => format!("{groups} {}", plural(groups, "group")),
            clusters => format!("{clusters} clusters, one after another"),
        };
        let text = format!("{units} {} in {place}", plural(units, "service"));
        pen.put(StyleRole::Text, &text);
        if let Some(plan) = plans().find(|plan| plan.unchecked().next().is_some()) {
            self.unchecked(plan, pen);
        }
        self.warnings(plans().map(Plan::warnings).sum(), pen);
    }

    /// Builds the line above the steps of one of several groups.
    pub(crate) fn group_line(&self) -> Line<'static> {
        let (group, one) = (&self.screen.shown.plan.group, &self.model.clusters[self.screen.cluster]);
        let mut pen = self.pen();
        pen.gap(1).put(StyleRole::Title, &clean(&group.name)).gap(1).put(StyleRole::Dim, group.kind.as_str());
        if self.model.all_clusters {
            pen.put(StyleRole::Dim, " in ").put(StyleRole::Title, &clean(one.title()));
        }
        pen.put(StyleRole::Dim, " · ");
        let is_old = one.world.link != ConnectionState::Live;
        if is_old || matches!(self.screen.fresh, Freshness::Stale(_) | Freshness::Checking) {
            let (text, role) = self.staleness(self.screen);
            pen.put(role, &text);
        } else {
            self.summary(&mut pen);
            pen.put(StyleRole::Text, &self.duration().map(|time| format!(" · {time}")).unwrap_or_default());
        }
        pen.line()
    }

    /// Returns the time that the plan takes; `None` while it is incomplete, or if it takes no step.
    fn duration(&self) -> Option<String> {
        let time = self.screen.shown.plan.describe_duration(self.model.config.settings.settle());
        if self.screen.fresh == Freshness::Incomplete { None } else { time }
    }

    /// Builds the title line: what the plan does, its time, and its staleness.
    fn title(&self) -> Line<'static> {
        let (text, role) = self.staleness(self.screen);
        let time = self.duration().map(|time| format!("{time} · ")).unwrap_or_default();
        let right = width(&time) + width(&text);
        let (plan, cells) = (&self.screen.shown.plan, self.room.saturating_sub(right + 3).max(self.room / 3));
        let title = Some(plan.title()).filter(|title| width(title) <= cells).unwrap_or_else(|| plan.short_title());
        let title = title.replace('→', symbols::arrow(ascii(self.model)));
        let mut pen = self.pen();
        pen.gap(1).put(StyleRole::Title, &end(&title, cells)).gap(2);
        pen.until(self.room.saturating_sub(right)).put(StyleRole::Text, &time).put(role, &text).line()
    }

    /// Describes whether a plan matches the swarm.
    fn staleness(&self, plan: &PlanState) -> (String, StyleRole) {
        let world = &self.model.clusters[plan.cluster].world;
        match &plan.fresh {
            Freshness::Incomplete => ("incomplete".to_owned(), StyleRole::Dim),
            Freshness::UpToDate => match world.heard {
                Some(heard) if world.link != ConnectionState::Live => {
                    (format!("matched the swarm {} ago", age(self.model.now.since(heard))), StyleRole::Waiting)
                }
                _ => ("preview".to_owned(), StyleRole::Dim),
            },
            Freshness::Checking => ("something changed, checking …".to_owned(), StyleRole::Waiting),
            Freshness::Stale(moved) => (format!("stale: {moved}"), StyleRole::Failing),
        }
    }

    /// Returns the time since the plan waits for answers, once it is a second or more.
    fn waited(&self) -> String {
        let waited = self.screen.waits.map(|since| self.model.now.since(since)).filter(|waited| waited.as_secs() > 0);
        waited.map(|waited| format!(" {}", age(waited))).unwrap_or_default()
    }

    fn summary(&self, pen: &mut LineBuilder<'_>) {
        let plan = &self.screen.shown.plan;
        if self.screen.fresh == Freshness::Incomplete {
            pen.put(StyleRole::Waiting, &format!("{}{}", waits(self.screen), self.waited()));
            return;
        }
        pen.put(StyleRole::Text, &plan.headline());
        if plan.active().next().is_some() {
            if self.screen.stepping == PauseMode::On {
                pen.separate().put(StyleRole::Text, "pauses after each step");
            } else if plan.active().count() > 1 && plan.active().all(|(_, step)| step.goes_together()) {
                pen.separate().put(StyleRole::Text, "watched together");
            }
            let images = || plan.image_updates().map(|placed| placed.image);
            for (is_on, option) in [
                (images().any(|image| image.pace.is_some_and(|pace| pace.all_at_once)), "all at once"),
                (self.screen.options.rollback.whole_deploy, "whole deploy"),
                (images().any(|image| image.credentials == CredentialOrigin::Operator), "sends your credentials"),
                (images().any(ImageStep::starts_first), "start-first"),
                (images().any(ImageStep::stops_first), "stop-first"),
                (!plan.guesses(Guess::Allowed).is_empty(), "overrides an error"),
            ] {
                if is_on {
                    pen.separate().put(StyleRole::Accent, option);
                }
            }
        }
        self.unchecked(plan, pen);
        self.warnings(plan.warnings(), pen);
    }

    /// Adds the number of warnings, and whether the operator acknowledged them.
    fn warnings(&self, warnings: usize, pen: &mut LineBuilder<'_>) {
        let (role, state) = match self.screen.warnings {
            _ if warnings == 0 => return,
            AcknowledgementState::Missing => (StyleRole::Warning, "to acknowledge"),
            AcknowledgementState::Given => (StyleRole::Text, "acknowledged"),
        };
        pen.separate().put(role, &format!("{warnings} {} {state}", plural(warnings, "warning")));
    }

    /// Adds a note if images were not confirmed by a registry, and whether the operator accepted that.
    fn unchecked(&self, plan: &Plan, pen: &mut LineBuilder<'_>) {
        if plan.unchecked().next().is_none() {
            return;
        }
        let (role, text) = match self.screen.unchecked {
            AcknowledgementState::Missing => {
                let key = self.model.config.keymap.keys_for(KeyContext::Plan, Action::AcceptUnverified);
                let hint = key.map(|key| format!(": press {key} to accept")).unwrap_or_default();
                (StyleRole::Warning, format!("not verified by the registry{hint}"))
            }
            AcknowledgementState::Given => (StyleRole::Text, "accepted without the registry".to_owned()),
        };
        pen.separate().put(role, &text);
    }
}

/// Describes what an incomplete plan waits for.
fn waits(screen: &PlanState) -> String {
    let wants = screen.queries();
    let images: Vec<String> = wants
        .iter()
        .filter_map(|want| if let FactQuery::Image(image) = want { Some(image_at(image)) } else { None })
        .collect();
    if let Some(first) = images.first() {
        let more = images.len() - 1;
        let more = if more == 0 { String::new() } else { format!(" and {more} more") };
        return format!("asking the registry for {first}{more} …");
    }
    let word = match wants.iter().next() {
        Some(FactQuery::Tasks(_)) => "past tasks",
        Some(FactQuery::Record(_)) => "an earlier change",
        Some(FactQuery::ImageInfo(_) | FactQuery::Date(_)) => "the versions in the images",
        Some(FactQuery::Signature(_)) => "signatures",
        Some(FactQuery::Secret { .. }) => "secrets and configs",
        Some(FactQuery::Build(_) | FactQuery::Local(_) | FactQuery::Public(_)) => "what the engine says of the image",
        _ => "the journal",
    };
    format!("reading {word} …")
}
