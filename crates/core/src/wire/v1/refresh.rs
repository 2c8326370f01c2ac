//! The output of `pinnace refresh --json`.

use schemars::JsonSchema;
use serde::Serialize;

use crate::queue::{EntryOutcome, Fate, QueueEntry};
use crate::refresh::{Remark, RemarkKind};
use crate::report::updates::Level;
use crate::swarm::GroupKey;
use crate::wire::PrintedPlan;

/// The output of `pinnace refresh --json`: the planned updates and their outcomes.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RefreshOutput<'a> {
    pub cluster: &'a str,
    /// The highest level of update that this refresh allows.
    pub level: Level,
    pub updates: Vec<RefreshUpdate<'a>>,
    /// The skipped updates and other problems.
    pub remarks: Vec<RefreshRemark<'a>>,
}

/// One update of `pinnace refresh`. It may cover several services, which are updated together.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RefreshUpdate<'a> {
    pub group: &'a GroupKey,
    pub services: Vec<RefreshedService<'a>>,
    /// `planned`, `updated`, `rolled-back`, `not-started` or `unfinished`; with `--undo` also `undone` or `failed`.
    pub outcome: EntryOutcome,
    /// An explanation of the outcome. `null` if the outcome is `planned` or `updated`.
    pub why: Option<String>,
    /// The name of the change that applied the update. `null` if no change was started.
    pub change: Option<String>,
    pub plan: PrintedPlan,
}

/// A service in a [`RefreshUpdate`], with the old and the new image.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RefreshedService<'a> {
    pub name: &'a str,
    pub from: &'a str,
    pub to: &'a str,
    /// For a moving tag, the old and new versions behind the tag, if known.
    pub versions: Option<&'a crate::plan::TagVersions>,
}

/// An update that `pinnace refresh` skipped for some services, with the reason.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RefreshRemark<'a> {
    /// The text output shows `down` as `failing`, and `failed` as `unknown`.
    pub kind: RemarkKind,
    pub services: &'a [String],
    pub text: &'a str,
    pub hint: String,
}

impl<'a> From<&'a QueueEntry> for RefreshUpdate<'a> {
    fn from(entry: &'a QueueEntry) -> Self {
        let plan = &entry.plan;
        let services = plan.image_updates().map(|placed| RefreshedService {
            name: &placed.step.name,
            from: &placed.image.from.image,
            to: &placed.image.to.image,
            versions: placed.image.versions.as_deref(),
        });
        Self {
            group: &plan.group,
            services: services.collect(),
            outcome: entry.outcome(),
            why: Some(entry.describe()).filter(|text| !text.is_empty()),
            change: matches!(entry.fate, Fate::Runs | Fate::Ended(..)).then(|| plan.change_name()),
            plan: PrintedPlan::of(plan),
        }
    }
}

impl<'a> From<&'a Remark> for RefreshRemark<'a> {
    fn from(remark: &'a Remark) -> Self {
        Self { kind: remark.kind, services: &remark.services, text: &remark.text, hint: remark.hint.to_string() }
    }
}
