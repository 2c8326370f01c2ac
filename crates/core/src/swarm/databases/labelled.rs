//! Decides when a member of any clustered service may stop, using the commands in the labels `pinnace.ready` and
//! `pinnace.step-down`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Situation;
use crate::swarm::id::ServiceId;
use crate::swarm::safety_labels::READY_LABEL;
use crate::text::sanitize::clean;

/// A member of a clustered service that a step is going to stop, together with the members whose readiness decides
/// whether it may stop.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LabelledMember {
    pub service: ServiceId,
    /// All members of the cluster, including the member that is stopped.
    pub cluster: Vec<NamedMember>,
    /// True if the member may be stopped even though other members are not ready.
    pub allows_not_whole: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NamedMember {
    pub id: ServiceId,
    /// The service's name without the stack's prefix.
    pub member: String,
}

/// The result of running the command from a member's label, such as `pinnace.ready`. The output is not read, because it
/// may hold secrets.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum CommandAnswer {
    #[display("exits with {_0}")]
    Exit(i64),
    #[display("has no task to run in")]
    NoTask,
    #[display("did not end within {}", crate::time::span(*_0))]
    TimedOut(std::time::Duration),
    /// The command could not be run to its end, for this reason.
    #[display("cannot be run: {_0}")]
    NotAsked(String),
}

impl CommandAnswer {
    /// Classifies an exit code. Shells and the engine return 126 or 127 for a program that they cannot start.
    pub fn of_exit(code: i64) -> Self {
        match code {
            126 | 127 => Self::NotAsked(format!("a program in the command cannot be started (exit code {code})")),
            code => Self::Exit(code),
        }
    }

    pub fn passes(&self) -> bool {
        *self == Self::Exit(0)
    }

    /// True if the member is known not to work. A member whose command cannot be run neither passes nor fails.
    pub fn fails(&self) -> bool {
        !self.passes() && !matches!(self, Self::NotAsked(_))
    }
}

/// Whether a cluster member may be stopped, or what has to happen first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Clearance {
    /// The member may stop, because all other members are ready.
    Whole,
    /// The member may stop although the cluster has the described problem, because the step is a repair or the operator
    /// allowed it.
    Broken(String),
    /// The step of this other, failing member has to run first.
    First(ServiceId),
    /// The step has to wait, because a member that was ready after its restart is no longer ready. The text describes
    /// that member.
    Relapsed(String),
    /// The step has to wait, because other members are not ready. The text describes those members.
    Lacks(String),
}

impl LabelledMember {
    pub fn others(&self) -> impl Iterator<Item = &NamedMember> {
        self.cluster.iter().filter(|member| member.id != self.service)
    }

    pub fn name(&self, service: &ServiceId) -> String {
        self.cluster.iter().find(|member| member.id == *service).map_or_default(|member| clean(&member.member))
    }

    /// Describes the result of the command in a member's `label`, for example that it exits with 1.
    pub fn describe(&self, label: &str, service: &ServiceId, answer: &CommandAnswer) -> String {
        format!("`{label}` of {} {answer}", self.name(service))
    }

    /// Decides whether the member may stop, given the readiness of all members.
    ///
    /// A command may fail briefly, for example during an election. Stopping a failing member therefore counts as a
    /// repair only once the failure has lasted.
    pub fn clearance(&self, answers: &[(ServiceId, CommandAnswer)], now: &Situation) -> Clearance {
        let own = answers.iter().find(|(id, _)| *id == self.service).map(|(_, answer)| answer);
        let lacking = || answers.iter().filter(|(id, answer)| *id != self.service && !answer.passes());
        let words = |(id, answer): &(ServiceId, CommandAnswer)| self.describe(READY_LABEL, id, answer);
        let lack = lacking().map(words).collect::<Vec<_>>().join("; ");
        let is_sure = |answer: &CommandAnswer| *answer == CommandAnswer::NoTask || (answer.fails() && now.has_lasted);
        let relapsed = lacking().find(|(id, _)| now.passed.contains(id));
        let first = lacking().find(|(id, answer)| !now.is_drain && now.waiting.contains(id) && answer.fails());
        match (relapsed, first) {
            _ if lack.is_empty() => Clearance::Whole,
            _ if now.goes_back && own.is_some_and(CommandAnswer::fails) => Clearance::Broken(lack),
            // This change may be the reason why the other members fail, so stopping this member is not a repair.
            (Some(found), _) if !(now.is_drain || (self.allows_not_whole && now.has_lasted)) => {
                Clearance::Relapsed(words(found))
            }
            _ if own.is_some_and(is_sure) => Clearance::Broken(lack),
            (_, Some((id, answer))) if is_sure(answer) || now.goes_back => Clearance::First(id.clone()),
            (_, None) if now.goes_back || self.allows_not_whole => Clearance::Broken(lack),
            _ => Clearance::Lacks(lack),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the clearance of `a`. The answers of `a`, `b` and `c` are `+` for a pass, `-` for a failure and `?` for none.
    fn clearance(answers: &str, now: &Situation) -> &'static str {
        let ids = ["a", "b", "c"].map(ServiceId::from);
        let cluster = ids.iter().map(|id| NamedMember { id: id.clone(), member: id.to_string() }).collect();
        let answer = |letter| CommandAnswer::of_exit([0, 1, 127]["+-?".find(letter).unwrap()]);
        let answers: Vec<_> = ids.iter().cloned().zip(answers.chars().map(answer)).collect();
        match (LabelledMember { service: "a".into(), cluster, allows_not_whole: false }).clearance(&answers, now) {
            Clearance::Whole => "whole",
            Clearance::Broken(_) => "broken",
            Clearance::First(_) => "first",
            Clearance::Relapsed(..) => "relapsed",
            Clearance::Lacks(_) => "lacks",
        }
    }

    #[test]
    fn only_a_repair_stops_a_member_of_a_broken_cluster() {
        let lasted = Situation { has_lasted: true, ..Situation::default() };
        let b_waits = Situation { waiting: vec!["b".into()], ..lasted.clone() };
        let b_passed = Situation { passed: vec!["b".into()], ..lasted.clone() };
        let back = Situation { goes_back: true, ..Situation::default() };
        for (answers, now, wanted) in [
            ("-++", &Situation::default(), "whole"),
            ("+-+", &lasted, "lacks"),
            ("+?+", &b_waits, "lacks"),
            ("??+", &lasted, "lacks"),
            ("---", &Situation::default(), "lacks"),
            ("---", &lasted, "broken"),
            ("+-+", &b_waits, "first"),
            ("---", &b_passed, "relapsed"),
            ("+-+", &back, "broken"),
        ] {
            assert_eq!(clearance(answers, now), wanted, "{answers} {now:?}");
        }
    }
}
