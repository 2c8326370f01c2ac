//! Checks the claims of the console's screens by reading their text.

use super::truth::{SECOND, Standing, StateClaim, Truth, bare};
use super::verbs::is_ours;
use super::*;

/// How many seconds a screen may lag behind the swarm. Services are listed every ten seconds, and running tasks every
/// five.
const LAG: u64 = 12;
const WORDS: [&str; 12] = [
    "ok",
    "failing",
    "crash-loop",
    "restarting",
    "node-down",
    "paused",
    "pending",
    "updating",
    "starting",
    "finished",
    "stopped",
    "unknown",
];

/// Checks the service list, then one service's screen and its rollback plan.
pub(super) async fn look(stage: &mut Stage<'_>, desk: &mut Desk) {
    desk.press("esc esc esc");
    desk.idle(6).await;
    let text = desk.text();
    let wrong = fleet(&stage.truth(), stage.plot, &text);
    report(stage, &text, wrong);
    for service in stage.chosen() {
        desk.press("/");
        desk.type_in(&service.name);
        desk.press("enter g g");
        if !service.group.starts_with("service/") {
            desk.press("j");
        }
        desk.idle(2).await;
        footer(stage, desk, &service.name).await;
        desk.press("enter");
        desk.idle(1).await;
        let text = desk.text();
        let wrong = of_service(&stage.truth(), &service.name, &text);
        report(stage, &text, wrong);
        desk.press("esc / ctrl-u enter");
    }
}

fn report(stage: &mut Stage<'_>, text: &str, wrong: Vec<String>) {
    if !wrong.is_empty() {
        stage.tell(&format!("the screen:\n{text}"));
    }
    stage.faults(wrong);
}

/// Parses a task count such as `2/3`, or `1+1/3` during a rollout, into the running and desired numbers.
fn counts(word: &str) -> Option<(u64, u64)> {
    let (running, desired) = word.split_once('/')?;
    let running = running.split('+').map(|part| part.parse::<u64>().ok()).sum::<Option<u64>>()?;
    Some((running, desired.parse().ok()?))
}

fn is_old(text: &str) -> bool {
    let head = text.lines().next().unwrap_or_default();
    !head.contains("live ")
}

/// Checks the headline, and each row with the lines below it.
fn fleet(truth: &Truth, plot: &Plot, text: &str) -> Vec<String> {
    let mut wrong = Vec::new();
    if is_old(text) {
        return wrong;
    }
    let since = truth.now.saturating_sub(LAG * SECOND);
    let quiet = |service: &worlds::Service| truth.was(&service.name, since, Standing::is_quiet);
    let head = text.lines().next().unwrap_or_default();
    if head.contains("healthy") && !plot.services.iter().all(quiet) {
        wrong.push("the headline says that all services are healthy".to_owned());
    }
    let hides = text.contains("all healthy");
    let lines: Vec<&str> = text.lines().collect();
    for service in &plot.services {
        let row = lines.iter().enumerate().find_map(|(at, line)| {
            let words: Vec<&str> = line.split_whitespace().collect();
            let state = words.windows(2).position(|pair| WORDS.contains(&pair[0]) && pair[1] == service.word)?;
            let (running, desired) = words[state + 2..].iter().find_map(|word| counts(word))?;
            Some((at, StateClaim { word: words[state].to_owned(), running, desired }))
        });
        let Some((at, claim)) = row else {
            if hides && !quiet(service) {
                wrong.push(format!("{} is left out as healthy", service.name));
            }
            continue;
        };
        if !truth.was_in_state(&service.name, since, &claim) {
            wrong.push(format!("fleet: {} is not {claim:?}: {:#?}", service.name, truth.newest(&service.name)));
        }
        let below = lines[at + 1..].iter().map_while(|line| line.split_once("↳").map(|(_, text)| text.trim()));
        wrong.extend(below.filter_map(|line| cause(truth, &service.name, since, line)));
    }
    wrong
}

/// Checks a sentence about the cause of a service's state. An exit code must belong to the current image. A named node
/// must be down or drained, and must have had one of the service's tasks.
fn cause(truth: &Truth, service: &str, since: u64, line: &str) -> Option<String> {
    let of_image = [("41", "crash"), ("42", "loops"), ("43", "late"), ("44", "later"), ("unhealthy", "sick")];
    for (sign, tag) in of_image {
        let is = |standing: &Standing, _| standing.image.ends_with(&format!(":{tag}"));
        let is_named = line.contains(&format!("({sign})")) || line.contains(&format!("exit {sign}"));
        if (is_named || (sign == "unhealthy" && line.contains(sign))) && !truth.was(service, since, is) {
            return Some(format!("{service}: {line:?} is about another image: {:#?}", truth.newest(service)));
        }
    }
    for how in ["down", "drained"] {
        let Some((names, _)) =
            line.split_once(&format!(" is {how}")).or_else(|| line.split_once(&format!(" are {how}")))
        else {
            continue;
        };
        let names = names.rsplit("; ").next().unwrap_or_default();
        for node in names.split(", ").filter(|name| name.starts_with("node-")) {
            if !truth.was(service, since, |standing, _| standing.lost(node, how)) {
                return Some(format!("{service}: {node} is not {how}, or had no task: {line:?}"));
            }
        }
    }
    None
}

/// Checks that the footer's rollback target has run in the service.
///
/// There are two exceptions: an image that likely ran, and the previous spec of a failing service. In both cases, the
/// plan must say that the target is unproven.
async fn footer(stage: &mut Stage<'_>, desk: &mut Desk, service: &str) {
    let text = desk.text();
    let foot = text.lines().last().unwrap_or_default();
    let Some((_, target)) = foot.split_once("roll back to ") else { return };
    let tag = target.split_whitespace().next().unwrap_or_default();
    let image = format!("{HUB}/app:{}", tag.trim_start_matches("app:").trim_end_matches('?'));
    let is_sibling = target.contains("another instance") || service.starts_with("postgres-");
    if is_sibling || stage.truth().ran(service, &image) {
        return;
    }
    if !may_be_tried(&stage.truth(), service, &image) {
        return report(stage, &text, vec![format!("{service}: the footer offers {tag}, which never ran")]);
    }
    desk.press("R");
    desk.idle(2).await;
    let plan = desk.text();
    if !plan.contains("not known to have run")
        && !plan.contains("not known to have worked")
        && !plan
            .contains(&format!("no record of whether {} worked", tag.trim_start_matches("app:").trim_end_matches('?')))
    {
        report(stage, &plan, vec![format!("{service}: the plan does not say that {tag} is unproven")]);
    }
    desk.press("esc");
}

fn may_be_tried(truth: &Truth, service: &str, image: &str) -> bool {
    let since = truth.now.saturating_sub(LAG * SECOND);
    let is_failing = truth.was(service, since, Standing::is_failing);
    truth.likely_ran(service, image) || (is_failing && truth.was_replaced_last(service, image))
}

/// Checks the screen of a service: its state, its error, and each task.
fn of_service(truth: &Truth, service: &str, text: &str) -> Vec<String> {
    let mut wrong = Vec::new();
    if is_old(text) || !["[TASKS]", "[PLACEMENT]"].iter().any(|tab| text.contains(tab)) {
        return wrong;
    }
    let since = truth.now.saturating_sub(LAG * SECOND);
    let value = |name: &str| text.lines().find_map(|line| line.strip_prefix(&format!(" {name:<10}"))).map(str::trim);
    if let Some(state) = value("state") {
        let words: Vec<&str> = state.split_whitespace().collect();
        if let Some((running, desired)) = words.get(2).and_then(|word| counts(word)) {
            let claim = StateClaim { word: words[1].to_owned(), running, desired };
            if !truth.was_in_state(service, since, &claim) {
                wrong.push(format!("service: {service} is not {claim:?}: {:#?}", truth.newest(service)));
            }
        }
    }
    if let Some(image) = value("image")
        && !truth.was(service, since, |standing, _| standing.image == bare(image))
    {
        wrong.push(format!("service: {service} does not have {image}"));
    }
    if let Some(error) = value("error").map(|error| error.trim_end_matches('…'))
        && !truth.was(service, since, |standing, _| standing.explains(error))
    {
        wrong.push(format!("service: {error:?} does not explain {service}: {:#?}", truth.newest(service)));
    }
    if let Some(reason) = value("pending").map(|reason| reason.trim_end_matches('…'))
        && !is_ours(reason)
        && !truth.was(service, since, |standing, _| standing.explains(reason))
    {
        wrong.push(format!("service: {service} does not wait for {reason:?}"));
    }
    wrong
}
