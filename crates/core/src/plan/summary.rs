//! One-line descriptions of a plan, for the journal, the history and the screens.

use super::{Plan, PlanKind, Step, StepAction, Values, at_most};
use crate::reference::{ImageRef, image_at};
use crate::text::{clean, grouped_as_met, join_names, plural};

impl Plan {
    /// Describes the plan in one line, such as `update pg:17.10 on n1, n2` or `… on 3 services of n1`.
    pub fn summary(&self) -> String {
        if self.kind == PlanKind::Nodes {
            return self.describe_nodes();
        }
        if let Some(summary) = self.deploy_summary() {
            return summary;
        }
        let what = |step: &Step| {
            let short = |text: &str| ImageRef::parse(text).map_or_else(|_| text.to_owned(), |image| image.short(true));
            let Values { from, to } = step.values(short);
            match step.image() {
                None => format!("{from} → {to}"),
                Some(_) if self.kind == PlanKind::Redeploy => format!("restart {to}"),
                Some(image) if image.keeps_image() && !image.undoes_rollback && image.restored_parts().is_some() => {
                    format!("rollback {}", image.restored_parts().unwrap_or_default())
                }
                Some(image) if image.undoes_rollback => format!("undo rollback, to {to}"),
                Some(_) => format!("{} {to}", step.action.as_str()),
            }
        };
        let lines = grouped_as_met(self.active().map(|(_, step)| (what(step), step.member.as_str())));
        if lines.is_empty() {
            return self.describe_without_steps();
        }
        let text = |(what, mut members): (String, Vec<&str>)| {
            let count = members.len();
            members.dedup();
            if members.len() == count {
                return format!("{what} on {}", members.join(", "));
            }
            format!("{what} on {count} {} of {}", plural(count, "service"), members.join(", "))
        };
        lines.into_iter().map(text).collect::<Vec<_>>().join("; ")
    }

    /// Describes the effect on tasks: `3 tasks to start, 1 task stays`.
    pub fn headline(&self) -> String {
        let active: Vec<&Step> = self.active().map(|(_, step)| step).collect();
        let sum = |count: fn(&Step) -> u64| active.iter().map(|step| count(step)).fold(0, u64::saturating_add);
        let starts = sum(|step| step.effect.restarts.saturating_add(step.effect.starts));
        let stays = sum(|step| step.effect.stays);
        let ends = sum(|step| step.effect.ends);
        if self.has_nothing_to_do() {
            return "nothing to do".to_owned();
        }
        if active.is_empty() {
            let blocked = self.steps.iter().filter(|step| step.action == StepAction::Blocked).count();
            return match blocked {
                0 if self.ends_hold.is_some() => self.describe_without_steps(),
                0 => format!("{}: no service changes", self.describe_without_steps()),
                _ => format!("nothing to apply: errors block {blocked} {}", plural(blocked, self.noun())),
            };
        }
        if self.kind == PlanKind::Nodes {
            return leaving(&active);
        }
        let tasks = |count: u64, verb: &str| {
            let verb = if count == 1 { format!("{verb}s") } else { verb.to_owned() };
            format!("{count} {} {verb}", plural(usize::try_from(count).unwrap_or(2), "task"))
        };
        let stays = if stays == 0 { String::new() } else { format!(", {}", tasks(stays, "stay")) };
        let most = active.iter().map(|step| step.effect.at_most()).max().unwrap_or_default();
        let effect = match (starts, ends) {
            (0, 1..) => tasks(ends, "end"),
            (0, 0) if stays.is_empty() => "no task runs".to_owned(),
            _ => format!("{most}{starts} {} to start", plural(usize::try_from(starts).unwrap_or(2), "task")),
        };
        let ends = if starts > 0 && ends > 0 { format!(", {}", tasks(ends, "end")) } else { String::new() };
        format!("{effect}{ends}{stays}")
    }

    /// Describes what the plan leads to in a few words: `rollback to 1.6@ab12`, `web to 3 replicas`.
    pub fn aim(&self) -> String {
        let mut active = self.active().map(|(_, step)| step);
        let Some(first) = active.next() else { return self.describe_without_steps() };
        if self.kind == PlanKind::Nodes {
            return self.describe_nodes();
        }
        if let Some(summary) = self.deploy_summary() {
            return summary;
        }
        let to = first.parts_alone().map_or_else(|| first.values(image_at).to, |parts| format!("the earlier {parts}"));
        if first.image().is_none() {
            let others = active.count();
            let more = if others == 0 { String::new() } else { format!(" and {others} more") };
            return format!("{} to {to}{more}", clean(&first.member));
        }
        let target = |step: &Step| step.values(str::to_owned).to;
        let more = if active.all(|step| target(step) == target(first)) { "" } else { " and others" };
        format!("{}{to}{more}", self.image_verb())
    }

    /// Returns `node` or `service`, depending on what the plan changes.
    pub fn noun(&self) -> &'static str {
        if self.kind == PlanKind::Nodes { "node" } else { "service" }
    }

    /// Describes a plan that carries out no step, for example as `pins only` or
    /// `accept the redeployed revision of shop_api`.
    pub(crate) fn describe_without_steps(&self) -> String {
        let names: Vec<&str> = self.accepts.iter().map(|acceptance| acceptance.name.as_str()).collect();
        if names.is_empty() {
            return self.ends_hold.as_ref().map_or_else(|| "pins only".to_owned(), super::EndedHold::describe);
        }
        clean(&format!("accept the redeployed revision of {}", join_names(&names, 2)))
    }

    /// Describes what happens to which nodes, such as `drain node-2, node-3`. The pause before a drain is not
    /// mentioned.
    pub(crate) fn describe_nodes(&self) -> String {
        if let Some((_, step)) = self.active().find(|(_, step)| step.labels_node()) {
            return format!("label {}: {:.200}", step.member, step.values(clean).to);
        }
        let is_last = |(at, step): &(usize, &Step)| {
            !self.active().any(|(later, other)| later > *at && other.target() == step.target())
        };
        let lines = grouped_as_met(self.active().filter(is_last).map(|(_, step)| (step.label(), step.member.as_str())));
        lines.iter().map(|(what, members)| format!("{what} {}", members.join(", "))).collect::<Vec<_>>().join("; ")
    }
}

/// Describes how many tasks must stop or start on the steps' nodes; empty if no task is affected.
fn leaving(steps: &[&Step]) -> String {
    if steps.iter().all(|step| step.forecast().is_empty()) {
        return String::new();
    }
    let sum = |count: fn(&Step) -> u64| steps.iter().map(|step| count(step)).sum::<u64>();
    let (stop, stay) = (sum(|step| step.effect.restarts), sum(|step| step.effect.stays));
    let noun = plural(usize::try_from(stop).unwrap_or(2), "task");
    let stay = match stay {
        0 => String::new(),
        1 => ", 1 job task keeps running".to_owned(),
        _ => format!(", {stay} job tasks keep running"),
    };
    let most = steps.iter().map(|step| at_most(step.forecast())).max().unwrap_or_default();
    match (stop, sum(|step| step.effect.starts)) {
        (_, 0) => format!("{most}{stop} {noun} to stop{stay}"),
        (0, start) => format!("{start} {} to start", plural(usize::try_from(start).unwrap_or(2), "task")),
        (_, start) => format!("{most}{stop} {noun} to stop, {start} to start"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_headline_counts_what_the_units_count() {
        let headline = |effect: serde_json::Value| {
            let image = serde_json::json!({"image": "", "digest": null});
            let unit = serde_json::json!({"service": "a", "service_id": "a", "member": "a", "node": "", "action": "new",
                "from": image, "to": image, "reasons": [], "rest": "", "effect": effect});
            let plan = serde_json::json!({"v": 1, "id": "", "created": "", "group": "stack/s", "parent": 0, "kind": "pin",
                "units": [unit], "findings": []});
            serde_json::from_value::<Plan>(plan).unwrap().headline()
        };
        let impact =
            |restarts: u64, may_keep: bool| serde_json::json!({"restarts": restarts, "stays": 0, "may_keep": may_keep});
        assert_eq!(headline(impact(3, true)), "up to 3 tasks to start");
        assert_eq!(headline(impact(3, false)), "3 tasks to start");
        assert_eq!(headline(impact(0, false)), "no task runs");
    }
}
