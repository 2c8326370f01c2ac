//! Shows and copies the Markdown report, once the journal records that it needs have been read.

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::image::registry::FactQuery;
use pinnace_core::report::chart;
use pinnace_core::report::handover::{self, Handover, ReportPeriod};
use pinnace_core::swarm::GroupKey;
use pinnace_core::time::Time;

use super::{Dialog, State};
use crate::clipboard::copy_named;
use crate::model::clusters::ClusterId;
use crate::msg::Effect;
use crate::prompts::{Copyable, LiveContent, TextDialog};

const TITLE: &str = "report";
/// The longest wait for journal records and charts. After this time, a change without a record is described by its
/// summary.
const RECORDS_TIMEOUT: Duration = Duration::from_secs(3);

/// A report that was requested and is waiting for its data.
#[derive(Clone, Copy, Debug)]
pub(super) struct PendingReport {
    cluster: ClusterId,
    since: Time,
}

pub(super) fn open(state: &mut State) {
    state.handover = Some(PendingReport { cluster: state.selection().cluster, since: state.model.now });
    let dialog = TextDialog::new(TITLE.to_owned(), vec!["reading the journal …".to_owned()]);
    state.set_dialog(Some(Dialog::Detail(TextDialog { live_content: Some(LiveContent::Report), ..dialog })));
}

fn period(state: &State) -> ReportPeriod {
    ReportPeriod::until(state.model.now, None, state.model.offset)
}

pub(super) fn queries(state: &State, cluster: ClusterId) -> BTreeSet<FactQuery> {
    if state.handover.is_none_or(|awaited| awaited.cluster != cluster) {
        return BTreeSet::new();
    }
    let cluster_state = &state.model.clusters[cluster];
    let mut wants = handover::queries(&cluster_state.world, period(state));
    wants.extend(handover::deploy_queries(&cluster_state.world, None, period(state)));
    if let Some(stack) = stack_without_chart(state, cluster) {
        wants.extend(chart::watch_queries(&cluster_state.world, &cluster_state.facts, &stack, state.model.now));
    }
    wants
}

fn stack_without_chart(state: &State, cluster: ClusterId) -> Option<GroupKey> {
    let world = &state.model.clusters[cluster].world;
    handover::charted_stacks(world, None).into_iter().find(|stack| !chart::is_current(world, stack, state.model.now))
}

/// Shows and copies the report once its data has arrived or the wait has timed out. Does nothing if the window was
/// closed.
pub(super) fn advance(state: &mut State, effects: &mut Vec<Effect>) {
    let is_open =
        matches!(&state.modal, Some(Dialog::Detail(dialog)) if dialog.live_content == Some(LiveContent::Report));
    state.handover = state.handover.filter(|_| is_open);
    let Some(PendingReport { cluster, since }) = state.handover else { return };
    let lacks_something = !queries(state, cluster).is_empty() || stack_without_chart(state, cluster).is_some();
    if lacks_something && state.model.now.since(since) < RECORDS_TIMEOUT {
        return;
    }
    let cluster_state = &state.model.clusters[cluster];
    let text = Handover::new(
        cluster_state.title(),
        &cluster_state.world,
        &cluster_state.facts,
        None,
        period(state),
        false,
        &state.model.invocation(cluster),
    )
    .markdown(state.model.offset);
    let dialog = TextDialog::new(TITLE.to_owned(), text.lines().map(str::to_owned).collect());
    let copy = Copyable { what: "the report".to_owned(), text };
    copy_named(&mut state.model, &copy.text, &copy.what, "", effects);
    state.handover = None;
    state.set_dialog(Some(Dialog::Detail(TextDialog { copy: Some(copy), ..dialog })));
}
