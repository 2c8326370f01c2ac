//! Acknowledges warnings by their code, so that a CI pipeline can accept a known risk and still stop at any other
//! warning. A warning about a loss of data is accepted only together with the name of its service.

use std::collections::BTreeSet;
use std::str::FromStr;

use crate::finding::{Code, Finding};
use crate::plan::Plan;
use crate::text::clean;
use crate::text::command::Command;
use crate::text::fuzzy::nearest;

/// The warnings that announce a loss of data.
const DATA_LOSSES: [Code; 4] = [Code::DataEnds, Code::DataStays, Code::DatabaseMounts, Code::NameShared];

/// One value of `--ack`, written as `CODE` or `CODE:SERVICE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acknowledgement {
    /// `None` for an `--ack` without a value.
    code: Option<Code>,
    service: Option<String>,
}

impl FromStr for Acknowledgement {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == Self::ALL {
            return Ok(Self { code: None, service: None });
        }
        let (name, service) = text.split_once(':').map_or((text, None), |(name, service)| (name, Some(service.trim())));
        if name.trim().is_empty() || service == Some("") {
            return Err("write CODE or CODE:SERVICE".to_owned());
        }
        let code =
            Code::named(name.trim()).ok_or_else(|| match nearest(name, Code::ALL.iter().map(|code| code.name())) {
                Some(meant) => format!("no warning has this code; did you mean `{meant}`?"),
                None => format!("no warning has this code; {} lists them", Command::ExplainFindings),
            })?;
        Ok(Self { code: Some(code), service: service.map(str::to_owned) })
    }
}

impl Acknowledgement {
    /// The value that an `--ack` without a value stands for.
    pub const ALL: &str = "all";

    pub fn is_for_all(&self) -> bool {
        self.code.is_none()
    }

    /// Returns the acknowledgements of every loss of data in the service with this name.
    pub fn of_data_in(service: &str) -> impl Iterator<Item = Self> {
        DATA_LOSSES.into_iter().map(move |code| Self { code: Some(code), service: Some(service.to_owned()) })
    }

    pub(super) fn accepts(&self, plan: &Plan, code: &str, service: &str) -> bool {
        let is_named = |named: &String| named == service || named == short_name(plan, service);
        self.code.is_none_or(|own| own.name() == code) && self.service.as_ref().map_or(!loses_data(code), is_named)
    }

    /// Returns the comma-separated `--ack` value that accepts the warnings of `plan`, with short service names.
    pub fn list_for(plan: &Plan) -> String {
        Self::list(plan, |name| short_name(plan, name))
    }

    /// Returns the `--ack` value that accepts the warnings of `plan`. Uses full service names, so that the entries do
    /// not match services in other groups.
    pub(crate) fn list_in_swarm(plan: &Plan) -> String {
        Self::list(plan, |name| name)
    }

    fn list<'a>(plan: &'a Plan, named: impl Fn(&'a str) -> &'a str) -> String {
        let mut entries = BTreeSet::new();
        for finding in plan.to_acknowledge() {
            let names = subjects(plan, finding);
            if !loses_data(&finding.code) && (finding.services.is_empty() || names.len() > NAMED) {
                entries.insert(finding.code.clone());
            } else {
                entries.extend(names.iter().map(|name| format!("{}:{}", finding.code, named(name))));
            }
        }
        clean(&Vec::from_iter(entries).join(","))
    }
}

/// The maximum number of `CODE:SERVICE` entries for one warning. With more services, the list contains the bare code.
const NAMED: usize = 6;

fn loses_data(code: &str) -> bool {
    DATA_LOSSES.iter().any(|loss| loss.name() == code)
}

/// Iterates over the services of a warning for which none of the `given` acknowledgements accepts the warning.
fn unaccepted<'a>(plan: &'a Plan, finding: &'a Finding, given: &'a [Acknowledgement]) -> impl Iterator<Item = &'a str> {
    let is_open = move |name: &&str| !given.iter().any(|given| given.accepts(plan, &finding.code, name));
    subjects(plan, finding).into_iter().filter(is_open)
}

/// Counts the warnings of a plan that are still unacknowledged for at least one of their services.
pub(super) fn open_warnings(plan: &Plan, given: &[Acknowledgement]) -> usize {
    plan.to_acknowledge().filter(|finding| unaccepted(plan, finding, given).next().is_some()).count()
}

/// Lists the services whose data the plan would lose, and that the operator has not named yet.
pub(super) fn unnamed_services(plan: &Plan, given: &[Acknowledgement]) -> Vec<String> {
    let losses = plan.to_acknowledge().filter(|finding| loses_data(&finding.code));
    let names: BTreeSet<&str> = losses.flat_map(|finding| unaccepted(plan, finding, given)).collect();
    names.into_iter().map(clean).collect()
}

/// Returns the names that an acknowledgement of `finding` must match.
///
/// These are usually the finding's services. A finding about a drain is attached to the node's step, so the names are
/// read from the finding's subject instead.
fn subjects<'a>(plan: &Plan, finding: &'a Finding) -> Vec<&'a str> {
    if finding.services.is_empty() || plan.steps.iter().any(|step| step.node().is_some()) {
        return finding.subject_names();
    }
    finding.services.iter().map(String::as_str).collect()
}

fn short_name<'a>(plan: &Plan, service: &'a str) -> &'a str {
    service.strip_prefix(&plan.group.name).and_then(|rest| rest.strip_prefix('_')).unwrap_or(service)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::Severity;
    use crate::plan::PlanKind;
    use crate::swarm::{GroupKey, GroupKind};
    use crate::time::Time;

    #[test]
    fn the_role_of_a_database_member_is_no_part_of_its_name() {
        let plan = Plan::empty(GroupKey::nodes(), PlanKind::Pin, Time(0));
        let finding = Finding::new(Severity::Warning, Code::TaskLost, "pg-a (db node n1, primary), web", "");
        assert_eq!(subjects(&plan, &finding), ["pg-a", "web"]);
    }

    #[test]
    fn a_warning_is_accepted_only_for_all_of_its_services() {
        let mut plan = Plan::empty(GroupKey { kind: GroupKind::Stack, name: "shop".into() }, PlanKind::Pin, Time(0));
        plan.findings = vec![
            Finding::new(Severity::Warning, Code::DataStays, "db, web", "").on(["shop_db".into(), "shop_web".into()]),
            Finding::new(Severity::Warning, Code::ConcurrentChange, "stack/shop", ""),
        ];
        assert_eq!(Acknowledgement::list_for(&plan), "concurrent-change,data-stays:db,data-stays:web");
        for (list, open) in [
            ("concurrent-change,data-stays:db,data-stays:web", 0),
            ("data-stays, concurrent-change", 1),
            ("all", 1),
            ("all,data-stays:db,data-stays:web", 0),
            ("data-stays:shop_db,data-stays:web", 1),
            ("data-stays:db", 2),
            ("concurrent-change:db,brings-back", 2),
        ] {
            let given: Vec<Acknowledgement> = list.split(',').map(|text| text.parse().unwrap()).collect();
            assert_eq!(open_warnings(&plan, &given), open, "{list}");
        }
        for text in ["", "data-stay", "data-stays:", ":db"] {
            assert!(text.parse::<Acknowledgement>().is_err(), "{text}");
        }
    }
}
