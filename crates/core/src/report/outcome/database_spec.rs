//! Reminders that follow a change to a pgEdge database: what remains in the database's spec, and what was not checked.

use std::collections::BTreeSet;

use super::{EndedChange, NAMED, Verdict};
use crate::finding::Code;
use crate::plan::StepState;
use crate::reference::ImageRef;
use crate::reference::tag::PgEdgeTag;
use crate::text::command::{Command, Flag};
use crate::text::{Hint, join_names};

impl EndedChange<'_> {
    pub(super) fn database_reminders(&self, verdict: Verdict) -> Vec<Hint> {
        let unchecked = self.plan.findings.iter().filter(|finding| finding.is(Code::SpockReplication));
        let unchecked = unchecked.filter(|_| verdict == Verdict::Done).map(|finding| finding.message.clone().into());
        unchecked.chain(self.left_in_spec(verdict)).collect()
    }

    /// Lists what still has to be corrected after the change in the database spec that pgEdge's control plane stores.
    fn left_in_spec(&self, verdict: Verdict) -> Vec<Hint> {
        let was_posted =
            |at: usize| self.progress.state(at) != StepState::Untouched && !self.progress.steps[at].is_refused;
        let posted = || self.plan.active().filter(|(at, step)| step.via().is_some() && was_posted(*at));
        if matches!(verdict, Verdict::Held | Verdict::Unfinished) {
            return Vec::new();
        }

        let is_undone = |at: usize| matches!(self.progress.state(at), StepState::Failed | StepState::RolledBack);
        if posted().any(|(at, step)| is_undone(at) && !step.only_corrects_spec()) {
            let apply = Command::Apply(self.plan.group.to_string(), vec![Flag::ViaControlPlane]);
            return vec!["the control plane's spec still has the new image: " + apply + " corrects that"];
        }

        let requests: Vec<_> = posted().filter_map(|(_, step)| step.via()).collect();
        let db_nodes = match requests.first().zip(requests.last()) {
            // The `/upgrade` request removes per-node versions that equal the database's version.
            Some((_, last)) if last.upgrade.is_some() => Vec::new(),
            Some((first, last)) => last.after.versions_since(&first.before),
            None => self.upgraded_alone(),
        };
        let names = join_names(&db_nodes, NAMED);
        let hint = format!(
            "the database spec has a `postgres_version` for {names}, which stays even if you omit it: raise it \
                 together with the database's version, or an upgrade will skip {names}"
        );
        Vec::from_iter((!db_nodes.is_empty()).then(|| hint.into()))
    }

    /// Lists the pgEdge db nodes that the change upgraded to another PostgreSQL version without going through the
    /// control plane. Empty if the change upgraded the whole database.
    ///
    /// The control plane writes the running version of such a db node into the database spec, where it can make a later
    /// upgrade skip the db node.
    fn upgraded_alone(&self) -> Vec<&String> {
        let version = |image: &str| Some(PgEdgeTag::parse(ImageRef::parse(image).ok()?.tag.as_deref()?)?.postgres);
        let mut upgraded = BTreeSet::new();
        let mut db_nodes = Vec::new();
        for (at, step) in self.plan.active() {
            let Some((image, rule)) = step.image().zip(step.replication_rule()) else { continue };
            db_nodes.extend(rule.subscriptions.iter().map(|subscription| &subscription.from));
            let (from, to) = (version(&image.from.image), version(&image.to.image));
            if self.progress.state(at) == StepState::Done && !self.plan.goes_back() && to.is_some() && from != to {
                upgraded.insert(&step.member);
            }
        }
        let is_whole_database = db_nodes.iter().all(|name| upgraded.contains(name));
        if is_whole_database { Vec::new() } else { upgraded.into_iter().collect() }
    }
}
