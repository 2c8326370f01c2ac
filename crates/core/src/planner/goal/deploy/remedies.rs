//! The remedies of findings, as edits of a stack file.

use crate::finding::{Code, Severity};
use crate::planner::Planner;
use crate::text::hint::Hint;

impl Planner<'_> {
    /// Fits the findings of the checks that all plans share to a stack file, which would overwrite a remedy by hand.
    pub(crate) fn fit_findings_to_file(&mut self) {
        const REMEDIES: [(Code, &str); 7] = [
            (Code::DatabaseStartFirst, "write `order: stop-first` under its `update_config` and `rollback_config`"),
            (Code::DangerousPolicy, "write `parallelism: 1` and `failure_action: pause` under its `update_config`"),
            (Code::OneWayUpdate, "write `failure_action: pause` under its `update_config`"),
            (Code::NoNodeFits, "correct its `placement` in the file, or give a node what it asks for"),
            (
                Code::NoRoom,
                "ask for fewer replicas or resources in the file; `order: start-first` needs room for one more task",
            ),
            (
                Code::DataStays,
                "keep it on its node by a constraint in the file, or make sure that this is shared storage",
            ),
            (
                Code::DataEnds,
                "save the data first, and give it a volume; if the data may go, add `pinnace.data: disposable` to its `deploy.labels`",
            ),
        ];
        self.findings.retain(|finding| !finding.is(Code::WillBeOverwritten));
        for finding in &mut self.findings {
            if finding.is(Code::WillRunAgain) {
                // That is why a file changes a job.
                (finding.severity, finding.hint) = (Severity::Info, Hint::default());
            } else if let Some((_, remedy)) =
                REMEDIES.iter().find(|(code, _)| finding.is(*code) && !finding.hint.is_empty())
            {
                (finding.hint, finding.shared_hint) = (remedy.into(), None);
            }
        }
    }
}
