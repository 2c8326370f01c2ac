//! Checks that the console and the commands name the same cause and the same rollback target for a service.

use super::keys::Desk;
use super::*;

/// What `status` and the rollback plan say about an unhealthy service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Answer {
    pub state: String,
    /// The kind and the subject of the first suspect.
    pub cause: [String; 2],
    pub command: String,
    /// The tag that a rollback of the service restores.
    pub target: Option<String>,
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

async fn ask(operator: &Operator, words: &[&str]) -> Value {
    operator.run(&[words, &["--json"]].concat()).await.json()
}

fn row_of(output: &Value, service: &str) -> Value {
    let mut rows = output["services"].as_array().into_iter().flatten();
    rows.find(|row| row["name"] == service).cloned().unwrap_or_default()
}

fn cause_in(row: &Value) -> [String; 2] {
    ["kind", "subject"].map(|key| text(&row["diagnosis"]["suspects"][0][key]))
}

async fn target_in(operator: &Operator, subject: &str, service: &str) -> Option<String> {
    let plan = ask(operator, &["rollback", subject, "--dry-run"]).await;
    let step = plan["units"].as_array()?.iter().find(|step| step["service"] == service && step["action"] != "none")?;
    Some(text(&step["to"]["image"]).split('@').next()?.rsplit(':').next()?.to_owned())
}

async fn by_status(operator: &Operator, service: &str) -> Option<(Answer, Value)> {
    let row = row_of(&ask(operator, &["status"]).await, service);
    if row["diagnosis"]["is_wrong"] != true && row["concerns"].as_array().is_none_or(Vec::is_empty) {
        return None;
    }
    let (state, command) = (text(&row["state"]), text(&row["next"]["command"]));
    Some((Answer { state, cause: cause_in(&row), command, target: target_in(operator, service, service).await }, row))
}

async fn compare_verbs(operator: &Operator, [group, service]: [&str; 2], answer: &Answer, cause: &str) -> Vec<String> {
    let mut wrong = Vec::new();
    for subject in [service, group] {
        let row = row_of(&ask(operator, &["why", subject]).await, service);
        // For an unscheduled task, `status` suggests running `why`, and `why` lists the actual remedies.
        let has_step = answer.command.starts_with("pinnace why") || text(&row["next"]["command"]) == answer.command;
        if cause_in(&row) != answer.cause || !has_step {
            wrong.push(format!("why {subject}: {:?}, {}", cause_in(&row), row["next"]));
        }
    }

    let handover = ask(operator, &["report"]).await;
    let items: Vec<String> = handover["wrong"].as_array().unwrap().iter().map(text).collect();
    let own = items.iter().find(|item| item.starts_with(&format!("{service}: ")));
    let is_below_another = items.iter().any(|item| item.contains(&format!(" {service} (")));
    if !is_below_another && !own.is_some_and(|item| item.contains(cause)) {
        wrong.push(format!("report: {items:?}"));
    }

    let of_group = target_in(operator, group, service).await;
    // A stack's rollback skips any job that the user has not named, and suggests a separate rollback for the job.
    let findings = ask(operator, &["rollback", group, "--dry-run"]).await["findings"].to_string();
    if of_group.is_none() && findings.contains(&format!("pinnace rollback {service}")) {
        return wrong;
    }
    let is_advised = answer.command.split(' ').take(3).eq(["pinnace", "rollback", service]);
    if (is_advised && answer.target.is_none()) || ((is_advised || of_group.is_some()) && of_group != answer.target) {
        wrong.push(format!("rollback {group}: {of_group:?}, {findings}"));
    }
    wrong
}

async fn compare_console(operator: &Operator, service: &str, answer: &Answer, cause: &str) -> Option<String> {
    let mut desk = Desk::open(operator, (200, 60));
    desk.idle(3).await;
    desk.press("/");
    desk.type_in(service);
    desk.press("enter");
    desk.idle(2).await;
    let list = desk.text();
    let offered = list.lines().last()?.split_once("roll back to ").and_then(|(_, rest)| rest.split([' ', '@']).next());
    let offered = offered.map(|tag| tag.rsplit(':').next().unwrap_or(tag).trim_end_matches('?'));
    let has_target = offered.is_none_or(|tag| answer.target.as_deref() == Some(tag) || tag == "the");
    desk.press("enter");
    desk.idle(2).await;
    let page = desk.text();
    (!has_target || !page.contains(cause)).then(|| format!("console:\n{list}\n{page}"))
}

/// Returns what `status` says about a service, and a description of each command or screen that disagrees.
///
/// Returns `None` if the service is healthy, or if the answer changed during the comparison.
pub(super) async fn compare(operator: &Operator, group: &str, service: &str) -> Option<(Answer, Vec<String>)> {
    let (answer, row) = by_status(operator, service).await?;
    let cause: String = text(&row["diagnosis"]["suspects"][0]["text"]).chars().take(40).collect();
    let mut wrong = compare_verbs(operator, [group, service], &answer, &cause).await;
    wrong.extend(compare_console(operator, service, &answer, &cause).await);
    let wrong = wrong.into_iter().map(|other| format!("{service}: status says {answer:?}, but {other}")).collect();
    (by_status(operator, service).await?.0 == answer).then_some((answer, wrong))
}
