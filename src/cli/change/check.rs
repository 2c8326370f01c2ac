//! `pinnace check`: prints findings about the pins, images and labels of a group, or of the whole swarm.

use pinnace_core::finding::{Code, Finding, Guess, Severity, gathered};
use pinnace_core::image::registry::Facts;
use pinnace_core::plan::{Goal, PlanOptions, Scope};
use pinnace_core::planner::{check, data_at_stake, data_queries, label_findings};
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::command::Command;
use pinnace_core::text::name_list::counted;
use pinnace_core::wire::v1::{CheckOutput, CodeEntry, SwarmCheckOutput};
use pinnace_core::world::{World, selector};
use pinnace_core::{pinning, pins};

use super::pin_edit::{self, EditedPinDoc};
use super::trust_coverage::{TrustCoverage, warn_of_idle_rules};
use crate::cli::args::PinEditArgs;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure, usage};
use crate::out::Printer;

/// Runs `pinnace check GROUP`: prints the findings about the current pins, with `edit` applied, and about the running
/// images. Exits with 1 if a finding is an error.
pub async fn run(cli: &CliContext, group: &str, edit: &PinEditArgs, allow: &[Code]) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    let (group, scope) = selector::target(&world, group)?;
    let mut edited = pin_edit::edited(&session, &mut world, (&group, &scope), edit).await?;
    let mut facts = session.facts();
    session
        .cluster
        .learn(&mut world, &mut facts, |world, facts| check::queries(&group, &pins::read(&edited.text), world, facts))
        .await?;
    edited.text = pinning::with_whole_commits(&group, edited.text, &world, &facts);
    let pins = pins::read(&edited.text).pins;
    let what = if pins.is_empty() { "running images".to_owned() } else { counted(pins.len(), "pin") };
    let checked = CheckReport { what, trust: Vec::new() };
    warn_of_idle_rules(&session, &world, pins.values().filter_map(|pin| ImageRef::parse(pin).ok()).collect());
    let mut findings = findings(&session, &mut world, &mut facts, &group, edited).await?;
    let is_meant = |name: &String| world.members(&group).any(|service| service.name == *name && scope.holds(service));
    findings.retain(|finding| {
        scope == Scope::Group || finding.services.is_empty() || finding.services.iter().any(is_meant)
    });
    Ok(report(&session.out, &group, &checked, findings, allow))
}

/// Runs `pinnace check` without a target: checks the pins and running images of every group in the swarm.
pub async fn run_on_swarm(cli: &CliContext, allow: &[Code]) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let (mut world, mut facts) = (session.world().await?, session.facts());
    let groups: Vec<GroupKey> = world.groups().map(|(group, _)| group.clone()).collect();
    let (mut exit, mut checked, mut pinned) = (Exit::Done, Vec::new(), Vec::new());
    for group in groups {
        let text = session.pins_in_force(&mut world, &group).await?;
        pinned.extend(pins::read(&text).pins.values().filter_map(|pin| ImageRef::parse(pin).ok()));
        let unedited = EditedPinDoc { text, ..EditedPinDoc::default() };
        let mut found = findings(&session, &mut world, &mut facts, &group, unedited).await?;
        if apply_allowances(&mut found, allow) == Exit::Trouble {
            exit = Exit::Trouble;
        }
        checked.push((group, gathered(found)));
    }
    warn_of_idle_rules(&session, &world, pinned);

    let out = &session.out;
    if out.is_json {
        let groups = checked.iter().map(|(group, findings)| CheckOutput {
            group: group.to_string(),
            findings,
            trust: &[] as &[TrustCoverage],
        });
        out.json(&SwarmCheckOutput { groups: groups.collect() });
        return Ok(exit);
    }
    checked.retain(|(_, findings)| !findings.is_empty());
    for (group, findings) in &checked {
        out.say(&format!("{group}:"));
        out.findings(findings);
        out.line("");
    }
    let services = counted(world.services.len(), "service");
    match checked.iter().map(|(_, findings)| findings.len()).sum() {
        0 => out.success(&format!("{services} checked, no findings")),
        count => out.say(&format!("{services} checked, {}", counted(count, "finding"))),
    }
    Ok(exit)
}

/// Returns the findings about a group's edited pins, about the plan that would apply them, and about the running
/// services.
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
    session.cluster.learn(world, facts, |world, facts| check::queries(group, &doc, world, facts)).await?;
    session.cluster.look_up(facts, |facts| check::running_image_checks::queries(group, world, facts)).await;
    let placed = check::document(group, &doc, world, facts);
    let mut findings: Vec<Finding> = placed.into_iter().map(|placed| placed.finding).collect();
    findings.extend(remarks);
    findings.extend(check::running_image_checks::check(group, &pins::read(&before), world, facts));
    findings.extend(check::running_image_checks::unchecked(group, world, facts));
    findings.extend(world.members(group).flat_map(|service| label_findings(service, Severity::Warning, |_| true)));
    let volumes =
        |facts: &Facts| world.members(group).flat_map(|service| data_queries(world, facts, service)).collect();
    session.cluster.look_up(facts, volumes).await;
    findings.extend(world.members(group).flat_map(|service| data_at_stake(world, facts, service)));
    if text != before {
        // An edit is also planned, for the findings about the services that it would change.
        let goal = Goal::Pins { group: group.clone(), text, set };
        let draft = session.cluster.draft(&goal, &PlanOptions::default(), world, facts).await?;
        // The plan's copy of a finding may have a longer hint, which says how to override it.
        let is_known = |finding: &Finding| {
            finding.guess.is_some()
                && findings.iter().any(|known| (&known.code, &known.message) == (&finding.code, &finding.message))
        };
        let mut planned = draft.plan.findings;
        planned.retain(|finding| !finding.is(Code::NothingToDo) && !finding.is(Code::ReleasesOn) && !is_known(finding));
        findings.extend(planned);
    }
    Ok(findings)
}

pub(super) struct CheckReport {
    /// What was checked, as it appears in messages, such as `3 pins`.
    pub what: String,
    pub trust: Vec<TrustCoverage>,
}

/// Prints the findings of a check. Returns exit code 1 if there is an error that `allow` does not cover.
pub(super) fn report(
    out: &Printer,
    group: &GroupKey,
    checked: &CheckReport,
    mut findings: Vec<Finding>,
    allow: &[Code],
) -> Exit {
    let exit = apply_allowances(&mut findings, allow);
    let findings = gathered(findings);
    if out.is_json {
        out.json(&CheckOutput { group: group.to_string(), findings: &findings, trust: &checked.trust });
        return exit;
    }
    if findings.is_empty() {
        out.success(&format!("{group}: {} checked, no findings", checked.what));
    }
    out.findings(&findings);
    for TrustCoverage { repositories, images } in &checked.trust {
        out.say(&format!("the trust rule for {} covered {images} of {}", repositories.join(", "), checked.what));
    }
    exit
}

/// Downgrades the errors whose codes are in `allow` to warnings. Returns exit code 1 if any error remains.
fn apply_allowances(findings: &mut [Finding], allow: &[Code]) -> Exit {
    let mut exit = Exit::Done;
    // A plan only warns of a contract that could not be checked, but `check` guards pipelines and must fail.
    for finding in
        findings.iter_mut().filter(|finding| finding.severity == Severity::Error || finding.is(Code::ContractBroken))
    {
        if allow.iter().any(|code| finding.is(*code)) {
            finding.severity = Severity::Warning;
            finding.guess = Some(Guess::Allowed);
            finding.shared_hint = None;
            finding.hint = "allowed by `--allow`".into();
        } else {
            exit = Exit::Trouble;
        }
    }
    exit
}

/// Prints the explanation of a finding code, or of every code if `code` is `all`.
pub fn explain(out: &Printer, code: &str) -> Result<Exit, Failure> {
    let codes: Vec<Code> = match (code, Code::named(code)) {
        ("all", _) => Code::ALL.to_vec(),
        (_, Some(code)) => vec![code],
        (_, None) => {
            return Err(usage(format!("unknown finding `{code}`"), Command::ExplainFindings.lists("all findings")));
        }
    };
    if out.is_json {
        out.json(&codes.iter().map(CodeEntry::from).collect::<Vec<_>>());
    } else {
        let texts: Vec<String> = codes.iter().map(|code| code.explained()).collect();
        out.line(texts.join("\n").trim_end());
    }
    Ok(Exit::Done)
}
