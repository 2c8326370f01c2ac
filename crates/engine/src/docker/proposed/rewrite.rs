//! Handles a `Rewrite`, the change from one service spec to another. This module describes the change, detects whether
//! a service has it, and applies or reverts it.
//!
//! A rewrite replaces the whole task template. Outside the template, it writes only the fields that differ, so another
//! tool's edits to other fields are kept.

use pinnace_core::plan::{Direction, PartChange, Replaced, Rewrite, RewriteEnd, SpecEdit};
use pinnace_core::swarm::{
    FORCE, MODE, PLACEMENT, PORTS, PartsHash, ROLLBACK_POLICY, STACK_IMAGE_LABEL, SpecCopy, TEMPLATE, UPDATE_POLICY,
};
use pinnace_core::text::hash::sorted_hash;
use serde_json::{Value, json};

use crate::docker::restore::{SourceSpec, content};
use crate::docker::service_update::{ServiceRevision, SpecEditState};
use crate::docker::spec_changes;
use crate::docker::spec_parts::{LABELS, copy_part, set};
use crate::docker::stored_form::{canonical, ids, without_new_ids};
use crate::docker::{Docker, DockerError, splice};

/// The fields outside the task template that a rewrite edits as a whole. The only label in this list is the stack's
/// image label.
const SETTINGS: [&str; 6] = [MODE, UPDATE_POLICY, ROLLBACK_POLICY, PORTS, "/Networks", STACK_IMAGE_LABEL];

/// Describes the change from one spec to another, or returns `None` if the specs are equivalent.
///
/// Unless the tasks have to restart, the current template is copied into `to`. The engine would otherwise replace the
/// tasks over an empty list, or a different order of environment variables.
pub(super) fn between(from: &Value, to: &mut Value, is_scheduled: bool) -> Option<Rewrite> {
    let (mut old, mut new) = (canonical(from), canonical(to));
    let changes = Some(spec_changes::changes(&old, &new)).filter(|changes| !changes.is_empty())?;
    let differs = |path: &&str| old.pointer(path) != new.pointer(path);
    let edit = |path: &str| SpecEdit {
        path: path.to_owned(),
        before: from.pointer(path).cloned(),
        after: to.pointer(path).cloned(),
        kept: false,
    };
    let settings: Vec<SpecEdit> = SETTINGS.into_iter().filter(differs).map(edit).collect();
    let (moves, has_other_ports) = (differs(&PLACEMENT), differs(&PORTS));
    set(&mut old, PLACEMENT, None);
    set(&mut new, PLACEMENT, None);
    let replaces = match (old.pointer(TEMPLATE) != new.pointer(TEMPLATE), moves, has_other_ports) {
        (true, ..) => Replaced::ForTemplate,
        // If the placement changes, the engine ignores changed ports.
        (_, true, _) => Replaced::Misplaced,
        (.., true) => Replaced::ForPorts,
        _ => Replaced::None,
    };
    if replaces != Replaced::ForTemplate {
        let placement = if moves { &*to } else { from }.pointer(PLACEMENT).cloned();
        set(to, TEMPLATE, from.pointer(TEMPLATE).cloned());
        set(to, PLACEMENT, placement);
    }
    let known_ids = ids(from);
    let [from, to] = [from, &*to].map(|spec| end(spec, &changes, &settings, &known_ids, is_scheduled));
    Some(Rewrite { changes, settings, replaces, from, to, known_ids, origin_worked: None, is_scheduled })
}

fn labels(changes: &[PartChange]) -> impl Iterator<Item = &PartChange> {
    changes.iter().filter(|change| change.key.path == LABELS)
}

fn end(
    spec: &Value,
    changes: &[PartChange],
    settings: &[SpecEdit],
    known_ids: &[String],
    is_scheduled: bool,
) -> RewriteEnd {
    let mut form = without_new_ids(spec, known_ids);
    if is_scheduled {
        set(&mut form, FORCE, None);
        set(&mut form, MODE, None);
    }
    let fields: Vec<_> =
        settings.iter().map(|edit| edit.path.as_str()).chain([TEMPLATE]).map(|path| form.pointer(path)).collect();
    let mut changed_labels = json!({});
    labels(changes).for_each(|label| copy_part(&mut changed_labels, spec, &label.key));
    let content = content(spec);
    let has_outer = changes.iter().any(|change| [LABELS, PORTS].contains(&change.key.path.as_str()));
    RewriteEnd {
        spec: sorted_hash(&json!(fields)),
        labelled: sorted_hash(&json!([fields, changed_labels])),
        revision: SpecCopy {
            template: PartsHash::of(&content.template.parts),
            outer: has_outer.then(|| PartsHash::of(&content.outer.parts)),
            text: Some(content.text),
        },
    }
}

pub(super) fn end_of(spec: &Value, rewrite: &Rewrite) -> RewriteEnd {
    end(spec, &rewrite.changes, &rewrite.settings, &rewrite.known_ids, rewrite.is_scheduled)
}

/// True if the spec with the hashes `own` is the spec that the rewrite leads to in `direction`.
///
/// Labels are compared only if the rewrite changes nothing else, because a rollback without the labels is better than
/// no rollback.
fn is_at(own: &RewriteEnd, rewrite: &Rewrite, direction: Direction) -> bool {
    let wanted = rewrite.toward(direction);
    if rewrite.from.spec == rewrite.to.spec { own.labelled == wanted.labelled } else { own.spec == wanted.spec }
}

impl ServiceRevision {
    pub(in crate::docker) fn rewrite_state(&self, rewrite: &Rewrite) -> SpecEditState {
        let own = end_of(&self.spec, rewrite);
        match [Direction::Forward, Direction::Back].map(|direction| is_at(&own, rewrite, direction)) {
            [true, _] => SpecEditState::After,
            [_, true] => SpecEditState::Before,
            _ => SpecEditState::Diverged,
        }
    }

    pub(crate) fn has_labels_from_before(&self, rewrite: &Rewrite) -> bool {
        end_of(&self.spec, rewrite).labelled == rewrite.from.labelled
    }

    /// Returns the current spec with a rewrite applied. The template and the changed labels come from `source`, and the
    /// other settings from `rewrite`.
    pub(in crate::docker) fn rewritten(&self, rewrite: &Rewrite, direction: Direction, source: &Value) -> Value {
        let mut spec = self.spec.clone();
        set(&mut spec, TEMPLATE, source.pointer(TEMPLATE).cloned());
        for label in labels(&rewrite.changes).filter(|_| source.pointer(LABELS).is_some()) {
            copy_part(&mut spec, source, &label.key);
        }
        if rewrite.is_scheduled {
            set(&mut spec, FORCE, self.spec.pointer(FORCE).cloned());
            // The scheduler may have raised the replicas since planning. With those replicas, the new template would
            // start a run.
            set(&mut spec, MODE, source.pointer(MODE).or_else(|| self.spec.pointer(MODE)).cloned());
        }
        for edit in &rewrite.settings {
            set(&mut spec, &edit.path, splice::ends(edit, direction).1.cloned());
        }
        spec
    }
}

impl Docker {
    /// Finds a full spec from which to copy the values that a rewrite sets, because the plan does not store values that
    /// may be secret. Returns `None` if there is no such spec.
    ///
    /// Searches the specs that this client holds in memory. For a rollback, also searches the service's tasks, its
    /// current and previous spec, and the stored releases.
    pub(crate) async fn rewrite_source(
        &self,
        now: &ServiceRevision,
        rewrite: &Rewrite,
        direction: Direction,
    ) -> Result<Option<SourceSpec>, DockerError> {
        let mut copies = Vec::new();
        if direction == Direction::Back {
            copies.extend(
                self.task_specs(&now.service.id)
                    .await?
                    .into_iter()
                    .chain([now.spec.clone()])
                    .chain(now.previous_spec()),
            );
        }
        copies.extend(self.held().specs(&now.service.name));
        let wanted = rewrite.toward(direction);
        let rank = |copy: Value| {
            let own = end_of(&now.rewritten(rewrite, direction, &copy), rewrite);
            let rank = (own.labelled == wanted.labelled, own.revision.text == wanted.revision.text);
            is_at(&own, rewrite, direction).then_some((rank, copy))
        };
        let mut ranked: Vec<_> = copies.into_iter().filter_map(rank).collect();
        if direction == Direction::Back && ranked.iter().all(|((has_labels, _), _)| !has_labels) {
            let released = Box::pin(self.released_specs(&now.service)).await.unwrap_or_default();
            // A forced restart creates no new release, so also try each released spec with the current force counter.
            let forced = released.iter().cloned().map(|mut spec| {
                set(&mut spec, FORCE, now.spec.pointer(FORCE).cloned());
                spec
            });
            ranked.extend(forced.chain(released.iter().cloned()).filter_map(rank));
        }
        let Some((_, mut spec)) = ranked.into_iter().max_by_key(|(rank, _)| *rank) else { return Ok(None) };
        self.resolve_ids(&mut spec).await?;
        Ok(Some(SourceSpec(spec)))
    }
}
