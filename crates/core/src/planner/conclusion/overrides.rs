//! Adjusts the findings once all checks have run. Errors that the operator allowed become warnings, and hints are
//! rewritten to suit a stack file or a release.

use crate::finding::{Code, Finding, Guess, Severity};
use crate::plan::{ProposedService, ServiceFate};
use crate::planner::Inputs;
use crate::swarm::{Database, GroupKind};
use crate::text::Hint;
use crate::text::command::Command;
use crate::text::command::Flag;

/// The errors that the operator may override with `--allow`, because they rest on a guess from names, or on a risk that
/// only the operator can judge. An override is recorded with the change.
pub const GUESSES: [Code; 8] = [
    Code::DatabaseReplicas,
    Code::DatabaseStartFirst,
    Code::MajorJump,
    Code::VersionMismatch,
    Code::ClusterNotWhole,
    Code::NoReplicaStreams,
    Code::DcsDown,
    Code::NoBackup,
];

pub(super) fn apply(input: &Inputs<'_>, findings: &mut Vec<Finding>) {
    if input.restores_release() {
        fit_to_release(input, findings);
    } else if input.deploys_file() {
        fit_to_file(findings);
    }

    for error in findings.iter_mut().filter(|finding| finding.severity == Severity::Error) {
        let mut databases = error.services.iter().filter_map(|name| Database::of(input.world.service_named(name)?));
        let is_certain = (error.is(Code::DatabaseReplicas) || error.is(Code::DatabaseStartFirst))
            && databases.any(|database| database.is_certain());
        let hint = match GUESSES.into_iter().find(|code| error.is(*code) && !is_certain) {
            Some(code) if input.allows(code) => "you allowed this; it is recorded in the change's reason",
            Some(code) => {
                error.guess = Some(Guess::Blocks);
                error.hint = error.hint.clone() + "; to override this check: " + Flag::Allow(code.to_string());
                continue;
            }
            None if error.is(Code::SimilarStack) && input.allows(Code::SimilarStack) => "you allowed this",
            None => continue,
        };
        (error.severity, error.guess, error.hint) = (Severity::Warning, Some(Guess::Allowed), hint.into());
    }
}

/// Rewrites hints for the restore of a release. The usual advice to edit the update policy does not apply: the restore
/// would overwrite a manual edit, and a release cannot be edited.
fn fit_to_release(input: &Inputs<'_>, findings: &mut Vec<Finding>) {
    const OF_POLICIES: [Code; 2] = [Code::DatabaseStartFirst, Code::DangerousPolicy];
    for finding in findings.iter_mut().filter(|finding| OF_POLICIES.iter().any(|code| finding.is(*code))) {
        let name = finding.services.first().cloned().unwrap_or_default();
        finding.hint = "this update policy comes from the release; "
            + Command::Revisions(name.clone()).lists("other revisions that you can restore");
        finding.shared_hint = None;
    }
    let has_difference = |proposed: &ProposedService| proposed.fate != ServiceFate::Unchanged;
    if input.group.kind == GroupKind::Stack
        && input.proposal.is_some_and(|proposal| proposal.services.iter().any(has_difference))
    {
        findings.retain(|finding| !finding.is(Code::WillBeOverwritten));
        findings.push(
            input
                .finding(
                    Severity::Info,
                    Code::WillBeOverwritten,
                    "the next `docker stack deploy` will undo this change",
                )
                .hint(Hint::permanent_fix(&input.group.name) + " what to change in the stack file"),
        );
    }
}

/// Rewrites hints to suggest an edit of the stack file, because the deploy would overwrite a manual fix. Also drops the
/// findings that do not apply to a stack file.
fn fit_to_file(findings: &mut Vec<Finding>) {
    const REMEDIES: [(Code, &str); 5] = [
        (Code::DatabaseStartFirst, "set `order: stop-first` under the service's `update_config` and `rollback_config`"),
        (Code::DangerousPolicy, "set `parallelism: 1` and `failure_action: pause` under the service's `update_config`"),
        (Code::NoNodeFits, "correct the service's `placement` in the file, or make a node meet its requirements"),
        (
            Code::NoRoom,
            "reduce the replicas or reservations in the file, or use `order: stop-first`, which needs no room for an \
             extra task",
        ),
        (
            Code::DataStays,
            "add a constraint that keeps the service on its node, or add `pinnace.data: shared` to its \
             `deploy.labels` if all nodes share that storage",
        ),
    ];
    // A stack file changes a job in order to run it, and the job's row already shows that.
    findings.retain(|finding| !finding.is(Code::WillBeOverwritten) && !finding.is(Code::WillRunAgain));
    for finding in findings {
        if let Some((_, remedy)) = REMEDIES.iter().find(|(code, _)| finding.is(*code) && !finding.hint.is_empty()) {
            (finding.hint, finding.shared_hint) = (remedy.into(), None);
        }
    }
}
