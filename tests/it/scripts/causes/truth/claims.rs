//! Compares what pinnace says with the record. Each function returns the claims that are false.

use std::ops::RangeInclusive;

use super::record::{ServicePast, SpecWrite, Truth, clock, time};
use super::*;

/// How far a time may be off, in milliseconds. Events of several services are merged if they are this close.
const CLOSE: i64 = 4000;

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn near(at: i64) -> RangeInclusive<i64> {
    at - CLOSE..=at + CLOSE
}

/// Returns the part of `text` between two markers.
fn between<'a>(text: &'a str, before: &str, after: char) -> Option<&'a str> {
    text.split_once(before)?.1.split(after).next()
}

fn numbers(text: &str) -> Vec<i64> {
    text.split(|sign: char| !sign.is_ascii_digit()).filter_map(|word| word.parse().ok()).collect()
}

fn count<T>(items: impl Iterator<Item = T>) -> i64 {
    i64::try_from(items.count()).unwrap()
}

pub(super) fn of_chart(truth: &Truth, chart: &Value) -> Vec<String> {
    let mut faults = Vec::new();
    for event in list(&chart["events"]) {
        for subject in list(&event["subjects"]) {
            let past = &truth.services[&format!("shop_{}", text(subject))];
            let fault = match text(&event["kind"]) {
                "change" => change(past, event),
                "crash" => crashes(past, event),
                "error" => error(past, event),
                "refusal" => refusals(past, event, time(&chart["until"])),
                "recovery" => recovery(past, event),
                _ => Some("nothing of this kind happened"),
            };
            faults.extend(fault.map(|fault| format!("FALSE {fault}: {subject}: {event}")));
        }
    }
    for row in list(&chart["services"]) {
        faults.extend(slices(&truth.services[text(&row["name"])], chart, row));
    }
    faults
}

fn change(past: &ServicePast, event: &Value) -> Option<&'static str> {
    let (at, said) = (time(&event["at"]), text(&event["text"]));
    let mut writes = past.writes.iter().enumerate().filter(|(_, write)| describes(said, write)).peekable();
    if writes.peek().is_none() {
        return Some("no write changed these values");
    }
    let is_dated = |write: &SpecWrite| {
        let is_earlier = event["or_earlier"] == true && write.at <= at;
        // One deploy takes a while to update several services.
        let is_merged = list(&event["subjects"]).count() > 1 && (at..=at + 10_500).contains(&write.at);
        near(at).contains(&write.at) || is_earlier || is_merged
    };
    let Some((place, write)) = writes.find(|(_, write)| is_dated(write)) else {
        return Some("the change happened at another time");
    };
    let returns = past.writes[..place].iter().any(|earlier| {
        let has_same_image = earlier.before.tag == write.after.tag && write.before.tag != write.after.tag;
        has_same_image || earlier.before.mebibytes == write.after.mebibytes
    });
    (said.starts_with("rolled back") && !write.is_docker_rollback && !returns).then_some("the change was no rollback")
}

/// True if everything that `said` states about a change is true of `write`.
fn describes(said: &str, write: &SpecWrite) -> bool {
    let SpecWrite { before, after, .. } = write;
    if said.starts_with("scaled") {
        return said == format!("scaled from {} to {}", before.replicas, after.replicas);
    }
    let images = said.strip_prefix("deployed ").or(said.strip_prefix("rolled back "));
    let images = images.and_then(|rest| rest.split(',').next()).filter(|images| images.starts_with(char::is_numeric));
    let memory = format!("{} MiB → {} MiB", before.mebibytes, after.mebibytes);
    let mut names = between(said, "environment (", ')').into_iter().flat_map(|names| names.split(", "));
    write.replaces_tasks()
        && images.map_or(before.tag == after.tag, |images| images == format!("{} → {}", before.tag, after.tag))
        && between(said, "(memory ", ')').is_none_or(|said| said == memory)
        && names.all(|name| before.variables.get(name) != after.variables.get(name))
}

fn crashes(past: &ServicePast, event: &Value) -> Option<&'static str> {
    let (at, said) = (time(&event["at"]), text(&event["text"]));
    let [claimed, .., code] = numbers(said)[..] else { return Some("the text has no count or no exit code") };
    let alike = || past.exits().filter(|(_, own)| *own == code).map(|(at, _)| at);
    let Some(first) = alike().filter(|exit| near(at).contains(exit)).min_by_key(|exit| (exit - at).abs()) else {
        return Some("no task ended like that at this time");
    };
    let is_merged = list(&event["subjects"]).count() > 1;
    let until = event.get("until").map_or(i64::MAX - CLOSE, time);
    let last = alike().filter(|exit| *exit <= until + 1).max().unwrap_or(first);
    let real = count(alike().filter(|exit| (first - 1..=last).contains(exit)));
    let most = count(alike().filter(|exit| (at - 1..=last).contains(exit)));
    let is_lower_bound = said.starts_with("at least") || past.hides_tasks();
    if claimed > most || (claimed < real && !is_lower_bound && !is_merged) {
        return Some("the number of tasks is wrong");
    }
    let mut deploys = past.writes.iter().filter(|write| write.replaces_tasks());
    deploys.any(|write| (first + CLOSE..last - CLOSE).contains(&write.at)).then_some("the event spans a deploy")
}

fn error(past: &ServicePast, event: &Value) -> Option<&'static str> {
    let (at, quote) = (time(&event["at"]), text(&event["quote"]));
    let logged = |period: RangeInclusive<i64>| {
        count(past.lines().filter(|(at, line)| period.contains(at) && line.contains(quote)))
    };
    if logged(near(at)) == 0 {
        return Some("the error was not logged at this time");
    }
    let was_going_on = (1..4).all(|nth| logged(at - (nth + 1) * 1000..=at - nth * 1000) > 0);
    (was_going_on && event["or_earlier"] == false).then_some("the error began earlier")
}

fn refusals(past: &ServicePast, event: &Value, now: i64) -> Option<&'static str> {
    let (from, until) = (time(&event["at"]) / 1000, time(&event["until"]) / 1000);
    let answered = |last: i64, status: &str| {
        count(past.lines().filter(|(at, line)| (from..=last).contains(&(at / 1000)) && line.contains(status)))
    };
    // The last second may have been read in part.
    let whole = until.min(now / 1000 - 2);
    let mut deploys = past.writes.iter().filter(|write| write.replaces_tasks());
    if deploys.any(|write| (from * 1000 + CLOSE..until * 1000 - CLOSE).contains(&write.at)) {
        return Some("the event spans a deploy");
    }
    let said = text(&event["text"]);
    let is_true = |(claimed, status): (i64, &str)| {
        claimed <= answered(until, status)
            && (said.contains("at least") || past.hides_tasks() || claimed >= answered(whole, status))
    };
    (!numbers(said).into_iter().zip(["/cart 401", "/cart "]).all(is_true))
        .then_some("the numbers of requests are wrong")
}

fn recovery(past: &ServicePast, event: &Value) -> Option<&'static str> {
    let at = time(&event["at"]);
    if text(&event["text"]) != "running again" {
        let is_error = |line: &str| ["ERROR", "fatal", "/cart 50", "/cart 401"].iter().any(|sign| line.contains(sign));
        let has_error = past.lines().any(|(logged, line)| near(at).contains(logged) && is_error(line));
        return (!has_error).then_some("no error was logged at this time");
    }
    let Some(exit) = past.exits().map(|(exit, _)| exit).filter(|exit| *exit <= at + CLOSE).max() else {
        return Some("no task had ended");
    };
    let starts = || past.tasks.values().filter_map(|task| task.started);
    if !starts().any(|start| near(at).contains(&start)) {
        return Some("no task started at this time");
    }
    // Whichever tasks started after the last exit, the first write that came later is no part of the recovery.
    let first = starts().filter(|start| *start > exit).min()?;
    let is_of_later_write = past.writes.iter().any(|write| (first + 30_000..at).contains(&write.at));
    is_of_later_write.then_some("the service was running again before")
}

fn slices(past: &ServicePast, chart: &Value, row: &Value) -> Option<String> {
    let (from, until) = (time(&chart["from"]), time(&chart["until"]));
    // The last second may have been read in part.
    let periods = (0..).map(|place| from + place * 10_000..from + (place + 1) * 10_000);
    list(&row["slices"]).zip(periods).take_while(|(_, period)| period.end < until - 1000).find_map(|(slice, period)| {
        let lines = |part: &str| count(past.lines().filter(|(at, line)| period.contains(at) && line.contains(part)));
        let exits = count(past.exits().filter(|(at, _)| period.contains(at)));
        let real = [lines("GET /cart"), lines("/cart 401"), lines("/cart 50"), exits];
        let claimed = ["requests", "refused", "failed", "crashes"].map(|key| slice[key].as_i64().unwrap());
        let is_whole = slice["state"] != "unread" && slice["is_partial"] != true && !past.hides_tasks();
        let is_true = if is_whole { claimed == real } else { claimed.iter().zip(real).all(|(own, real)| *own <= real) };
        (!is_true).then(|| format!("FALSE counts: {} at {}: {slice}, not {real:?}", row["name"], clock(period.start)))
    })
}

/// Checks that a report mentions the new image of every deploy in the chart.
pub(super) fn of_report(chart: &Value, report: &Value) -> Vec<String> {
    let mut faults = Vec::new();
    for event in list(&chart["events"]) {
        let Some(tag) = text(&event["text"]).strip_prefix("deployed ").and_then(|rest| between(rest, "→ ", ','))
        else {
            continue;
        };
        for subject in list(&event["subjects"]).map(text) {
            if !list(&report["changed"]).map(text).any(|line| line.contains(subject) && line.contains(tag)) {
                faults.push(format!("FALSE report: {subject} {tag} is missing from {}", report["changed"]));
            }
        }
    }
    faults
}

/// Checks the sentences about a service's requests and errors.
pub(super) fn of_service(truth: &Truth, name: &str, service: &Value) -> Vec<String> {
    let past = &truth.services[name];
    let mut faults = Vec::new();
    for said in list(&service["circumstances"]["quiet"]).map(text).filter(|said| !said.contains(" tasks ")) {
        let (lead, failure) =
            if said.contains("none with a 5xx") { ("last ", "/cart 50") } else { ("no error for ", "ERROR") };
        let Some(length) = said.split_once(lead).map(|(_, length)| length) else { continue };
        let length = length.split([',', ';']).next().unwrap();
        let units = if length.contains("min") { [60, 1] } else { [1, 0] };
        let seconds: i64 = numbers(length).into_iter().zip(units).map(|(number, unit)| number * unit).sum();
        if past.lines().any(|(at, line)| *at > truth.now - seconds * 1000 + CLOSE && line.contains(failure)) {
            faults.push(format!("FALSE none: {name}: {said}"));
        }
    }
    faults
}
