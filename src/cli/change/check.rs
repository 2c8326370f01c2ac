//! `pinnace check`: prints findings about a group's pins and what it runs.

use serde_json::json;

use super::pin_edit::{self, EditedPinDoc};
use crate::cli::args::PinEditArgs;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure, usage};
use crate::out::{Out, counted};
use pinnace_core::image::registry::Facts;
use pinnace_core::pins;
use pinnace_core::plan::finding::{Code, Finding, Severity, gathered};
use pinnace_core::plan::{Goal, PlanOptions, Scope, check};
use pinnace_core::swarm::world::World;
use pinnace_core::swarm::{GroupKey, selector};

/// Prints the findings about the pins in force, with an edit applied, and about what runs; an error is exit code 1.
pub async fn run(cli: &CliContext, group: &str, edit: &PinEditArgs, json: bool) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let (group, scope) = selector::target(&world, group)?;
    let edited = pin_edit::edited(&session, &mut world, (&group, &scope), edit).await?;
    let checked = counted(pins::read(&edited.text).pins.len(), "pin");
    let mut findings = findings(&session, &mut world, &mut session.facts(), &group, edited).await?;
    let is_meant = |name: &String| world.members(&group).any(|service| service.name == *name && scope.holds(service));
    findings.retain(|finding| {
        scope == Scope::Group || finding.services.is_empty() || finding.services.iter().any(is_meant)
    });
    Ok(report(&session.out, &group, &checked, findings, json))
}

/// Returns the findings about a group's edited pins, about their plan, and about what runs.
pub(super) async fn findings(
    session: &Session,
    world: &mut World,
    facts: &mut Facts,
    group: &GroupKey,
    edited: EditedPinDoc,
) -> Result<Vec<Finding>, Failure> {
    let before = session.pins_in_force(world, group).await?;
    let EditedPinDoc { text, remarks, set } = edited;
    let doc = pins::read(&text);
    session.cluster.learn_document(group, &doc, world, facts).await?;
    session.cluster.learn_running(group, world, facts).await;
    let placed = check::document(group, &doc, world, facts);
    let mut findings: Vec<Finding> = placed.into_iter().map(|placed| placed.finding).collect();
    findings.extend(remarks);
    findings.extend(check::running_image_checks::check(group, &pins::read(&before), world, facts));
    findings.extend(check::running_image_checks::unchecked(group, world, facts));
    if text != before {
        // An edit is also planned, for the findings about the services that it would change.
        let goal = Goal::Pins { group: group.clone(), text, set };
        let draft = session.cluster.draft(&goal, &PlanOptions::default(), world, facts).await?;
        // The plan's copy of a finding may have a longer hint, which says how to override it.
        let is_known = |one: &Finding| {
            one.guess.is_some()
                && findings.iter().any(|known| (&known.code, &known.message) == (&one.code, &one.message))
        };
        let mut planned = draft.plan.findings;
        planned.retain(|finding| !finding.is(Code::NothingToDo) && !is_known(finding));
        findings.extend(planned);
    }
    Ok(findings)
}

/// Prints findings; an error is exit code 1.
pub(super) fn report(out: &Out, group: &GroupKey, checked: &str, findings: Vec<Finding>, json: bool) -> Exit {
    let findings = gathered(findings);
    if json {
        out.json(&json!({ "group": group, "findings": findings }));
    } else if findings.is_empty() {
        out.line(&format!("{group}: {checked} checked, no findings"));
    } else {
        out.findings(&findings);
    }
    // A contract that could not be checked is a warning in a plan; a gate must not pass on it.
    let bad = findings.iter().any(|finding| finding.severity == Severity::Error || finding.is(Code::ContractBroken));
    if bad { Exit::Trouble } else { Exit::Done }
}

/// Prints the explanation of one finding code, or of all codes.
pub fn explain(out: &Out, code: &str, json: bool) -> Result<Exit, Failure> {
    let codes: Vec<Code> = match (code, Code::named(code)) {
        ("all", _) => Code::ALL.to_vec(),
        (_, Some(code)) => vec![code],
        (_, None) => {
            return Err(usage(format!("unknown finding `{code}`"), "run `pinnace check --explain all` to list them"));
        }
    };
    if json {
        let told = |code: &Code| {
            json!({ "code": code.name(), "weight": code.weight(), "meaning": code.meaning(),
                "example": code.example(), "remedy": code.remedy(), "source": code.source() })
        };
        out.json(&codes.iter().map(told).collect::<Vec<_>>());
    } else {
        let texts: Vec<String> = codes.iter().map(|code| code.explained()).collect();
        out.line(texts.join("\n").trim_end());
    }
    Ok(Exit::Done)
}
