//! Table tests for the rules of `timeline::activity`, from raw log lines to verdicts.

use std::ops::Range;

use proptest::prelude::*;

use super::*;
use crate::swarm::logs::ColouredText;
use crate::timeline::activity::{Baseline, ErrorOnset, LoggedError, Period, StoppedWork, Weight};

const JOB: &str = "INFO job 7 done";
const ERROR: &str = "ERROR no column total";
const ORDER: &str = "POST /orders/1 201";
const FAILED_ORDER: &str = "POST /orders/2 500";
const PAGE: &str = "GET /products 200";
const HEALTH: &str = "GET /up 200";

/// A repeated log line: its text, its interval in milliseconds, and the range of seconds in which it is logged. The
/// deploy is at second 0.
type Lines<'a> = (&'a str, usize, Range<i64>);

fn at(second: i64) -> Time {
    Time((1_000_000 + second) * 1000)
}

fn task(life: Range<i64>, lines: &[Lines<'_>]) -> Activity {
    let mut all = Vec::new();
    for (line, interval, seconds) in lines {
        let times = at(seconds.start.max(life.start)).0..at(seconds.end.min(life.end)).0;
        all.extend(times.step_by(*interval).map(|time| (Time(time), *line)));
    }
    all.sort_by_key(|(time, _)| *time);
    let mut counter = LogCounter::default();
    for (time, line) in all {
        counter.push(time, LogOrigin::Out, line);
    }
    let mut activity = counter.quoted(&crate::text::TaskInputs::default());
    activity.cover(Period { from: at(life.start), to: at(life.end) });
    activity.has_start = true;
    activity
}

fn baseline(old: Option<Activity>, first_write: i64) -> Baseline {
    Baseline { deployed: at(0), first_write: at(first_write), log: old.map(Ok), ..Baseline::default() }
}

/// Returns the error that would be reported as the service's recurring error.
fn marking(new: &Activity, baseline: &Baseline) -> Option<LoggedError> {
    let errors = new.compared_errors(&[], baseline, new.end().unwrap());
    errors.into_iter().filter(|error| error.weight == Weight::Firm && error.goes_on()).min_by_key(ErrorOnset::of)
}

/// A test case: its name, the old tasks' log, the new tasks' log, the second at which the logs are read, and the
/// expected onset of the error.
type Story = (&'static str, Vec<Lines<'static>>, Vec<Lines<'static>>, i64, Option<ErrorOnset>);

fn stories() -> Vec<Story> {
    use ErrorOnset::{Older, Unknown, WithDeploy};
    let always = |line, interval| vec![(line, interval, -9999..9999)];
    let from = |second, first, then| vec![(first, 1000, -9999..second), (then, 1000, second..9999)];
    vec![
        ("well", always(ORDER, 5000), always(ORDER, 5000), 60, None),
        ("every order", always(ORDER, 5000), always(FAILED_ORDER, 5000), 60, Some(WithDeploy)),
        ("rare orders", always(ORDER, 30_000), always(FAILED_ORDER, 30_000), 100, Some(WithDeploy)),
        ("two orders", always(ORDER, 5000), always(FAILED_ORDER, 5000), 9, None),
        ("first orders", always(ORDER, 1000), from(150, HEALTH, FAILED_ORDER), 170, Some(WithDeploy)),
        ("later orders", always(ORDER, 1000), from(150, ORDER, FAILED_ORDER), 170, Some(Unknown)),
        ("soon after", always(ORDER, 1000), from(20, ORDER, FAILED_ORDER), 60, Some(Unknown)),
        ("no old order", always(HEALTH, 1000), always(FAILED_ORDER, 1000), 60, Some(Unknown)),
        ("old failures", always(FAILED_ORDER, 1000), always(FAILED_ORDER, 1000), 60, Some(Older)),
        (
            "beside an old failure",
            [always(ORDER, 5000), always("GET /export 500", 500)].concat(),
            [always(FAILED_ORDER, 5000), always("GET /export 500", 500)].concat(),
            60,
            Some(WithDeploy),
        ),
        ("a migration", from(-15, ORDER, FAILED_ORDER), always(FAILED_ORDER, 1000), 30, Some(WithDeploy)),
        ("every job", always(JOB, 1000), always(ERROR, 1000), 60, Some(WithDeploy)),
        ("a slow start", always(JOB, 1000), vec![(ERROR, 1000, 20..9999)], 60, Some(WithDeploy)),
        ("after some jobs", always(JOB, 1000), from(20, JOB, ERROR), 60, Some(Unknown)),
        ("after many jobs", always(JOB, 1000), from(150, JOB, ERROR), 170, Some(Unknown)),
        ("old errors", always(ERROR, 1000), always(ERROR, 1000), 60, Some(Older)),
        ("once at the start", always(JOB, 1000), from(2, ERROR, JOB), 20, None),
    ]
}

#[test]
fn the_start_and_the_previous_revision_decide() {
    for (case, old, new, now, expected) in stories() {
        let before = baseline(Some(task(-240..0, &old)), -20);
        assert_eq!(marking(&task(0..now, &new), &before).as_ref().map(ErrorOnset::of), expected, "{case}");

        let mut cut = task(0..now, &new);
        cut.has_start = false;
        for (new, before) in [(cut, before), (task(0..now, &new), baseline(None, -20))] {
            assert_ne!(marking(&new, &before).as_ref().map(ErrorOnset::of), Some(ErrorOnset::WithDeploy), "{case}");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// Checks that an error's verdict does not depend on the amount of traffic, the number of replicas or harmless log
    /// lines.
    ///
    /// A worker gets only health checks as extra traffic, because a service with other requests is judged by its
    /// responses. A worker with an old error gets no extra traffic, because an old error with a small share does not
    /// count as a problem.
    #[test]
    fn traffic_replicas_and_harmless_lines_change_no_verdict(
        story in 0..stories().len(),
        rate in prop_oneof![Just(1_usize), Just(32), Just(200), 1..200_usize],
        replicas in 1..4_i64,
        length in prop_oneof![Just(10_usize), Just(20_000)],
        harmless in prop::sample::select(vec!["INFO import failed for 0 rows", "WARN slow query", "timeout set"]),
    ) {
        let (case, old, new, now, expected) = stories().swap_remove(story);
        let is_worker = new.iter().any(|(line, ..)| *line == ERROR);
        let long = format!("GET /up?{} 200", "x".repeat(length));
        let mut noise = vec![(long.as_str(), 1000, -9999..9999), (harmless, 500, -9999..9999)];
        if !(is_worker && expected == Some(ErrorOnset::Older)) {
            noise.push((if is_worker { HEALTH } else { PAGE }, 1000 / rate, -9999..9999));
        }
        let sum = |life: Range<i64>, lines: &[Lines<'_>]| {
            let one = task(life, &[lines, &noise].concat());
            Activity::sum((0..replicas).map(|_| &one))
        };
        let found = marking(&sum(0..now, &new), &baseline(Some(sum(-240..0, &old)), -20));
        prop_assert_eq!(found.as_ref().map(ErrorOnset::of), expected, "{}", case);
    }
}

#[test]
fn replicas_that_work_excuse_none_that_fails_from_its_start() {
    let before = baseline(Some(task(-180..0, &[(ORDER, 300, -180..0)])), 0);
    for (started, expected) in [(10, ErrorOnset::WithDeploy), (150, ErrorOnset::Unknown)] {
        let (good, bad) = (task(0..170, &[(ORDER, 500, 0..170)]), task(started..170, &[(FAILED_ORDER, 1000, 0..170)]));
        let errors = Activity::sum([&good, &bad]).compared_errors(&[&good, &bad], &before, at(170));
        assert_eq!(ErrorOnset::of(&errors[0]), expected, "{started}");
    }
}

#[test]
fn good_requests_to_the_same_path_hide_no_new_failure() {
    let (good, bad) = ("POST /index.php 200", "POST /index.php 500");
    let before = baseline(Some(task(-180..0, &[(good, 5, -180..0)])), 0);
    let error = marking(&task(0..30, &[(good, 5, 0..30), (bad, 5000, 0..30)]), &before).unwrap();
    assert_eq!((ErrorOnset::of(&error), error.count), (ErrorOnset::WithDeploy, 6));
}

#[test]
fn an_error_counts_unless_something_speaks_against_it() {
    use Weight::{AmongRequests, Background, Firm, Seldom, Warning};
    let hours = -7200..0;
    for (case, lines, expected) in [
        ("a worker", vec![(ERROR, 1000, hours.clone())], Firm),
        ("with health checks", vec![(ERROR, 1000, hours.clone()), (HEALTH, 1000, hours.clone())], Firm),
        ("with a bot", vec![(ERROR, 1000, hours.clone()), (PAGE, 60_000, hours.clone())], Firm),
        ("with requests", vec![(ERROR, 1000, hours.clone()), (PAGE, 1000, hours.clone())], AmongRequests),
        ("a warning", vec![("WARN TypeError: x is null", 1000, hours.clone())], Warning),
        ("seldom", vec![(ERROR, 100_000, hours.clone())], Seldom),
        ("old and small", vec![(FAILED_ORDER, 20_000, hours.clone()), (ORDER, 500, hours.clone())], Background),
        ("new and small", vec![(FAILED_ORDER, 20_000, -900..0), (ORDER, 500, hours.clone())], Firm),
        ("old and large", vec![(FAILED_ORDER, 20_000, hours.clone()), (PAGE, 500, hours.clone())], Firm),
    ] {
        let errors = task(hours.clone(), &lines).compared_errors(&[], &baseline(None, -7200), at(0));
        assert_eq!(errors.iter().map(|error| error.weight).collect::<Vec<_>>(), [expected], "{case}");
    }
}

#[test]
fn failed_requests_are_shown_as_the_error_that_comes_with_them() {
    let lines =
        [(FAILED_ORDER, 5000, 0..60), ("KeyError: 'tax'", 5000, 0..60), ("ERROR the rate feed is down", 1000, 0..60)];
    assert_eq!(marking(&task(0..60, &lines), &baseline(None, 0)).unwrap().words.text, "KeyError: 'tax'");
    assert_eq!(
        marking(&task(0..60, &[lines[0].clone(), lines[2].clone()]), &baseline(None, 0)).unwrap().words.text,
        FAILED_ORDER
    );
}

#[test]
fn only_requests_to_the_same_path_end_its_errors() {
    for (later, quiet) in [(HEALTH, 0), (ORDER, 9)] {
        let errors = task(0..12, &[(FAILED_ORDER, 1000, 0..3), (later, 1000, 3..12)]).errors(at(12));
        assert_eq!(errors[0].quiet.as_secs(), quiet, "{later}");
    }
}

#[test]
fn ids_and_times_make_no_other_kind() {
    let kind = kind_of("[Fri Jan 01 23:59] ERROR tid=gnq mail to a@b 7 bounced at /a");
    assert_eq!(kind, kind_of("[Sat Feb 02 00:01] ERROR tid=xkw mail to c@d 8 bounced at /b"));
    assert_ne!(kind, kind_of("[Sat Feb 02 00:01] ERROR tid=xkw mail to c@d 8 was lost at /b"));
}

#[test]
fn readings_add_up_and_count_no_line_twice() {
    let lines = [(FAILED_ORDER, 250, 0..60)];
    let mut sum = task(0..31, &lines);
    sum.add(task(30..60, &lines));
    assert_eq!(sum, task(0..60, &lines));

    sum.forget(Period { from: at(0), to: at(10) });
    assert_eq!((sum.has_start, sum.covered(Period::since(at(0))).as_secs()), (false, 50));
}

#[test]
fn work_that_stops_is_noticed() {
    let refused = "POST /orders/3 403";
    let (old, new) = (-600..0, 0..600);
    for (case, before, since, expected) in [
        ("refused", vec![(ORDER, 1000, old.clone())], vec![(refused, 1000, new.clone())], "refused since the deploy"),
        ("refused later", vec![], vec![(ORDER, 1000, 0..500), (refused, 1000, 500..600)], "refused"),
        ("never served", vec![(refused, 1000, old.clone())], vec![(refused, 1000, new.clone())], ""),
        (
            "some refused",
            vec![(ORDER, 1000, old.clone())],
            vec![(ORDER, 1000, new.clone()), (refused, 1000, new.clone())],
            "",
        ),
        ("a bot", vec![], vec![(ORDER, 30_000, 0..590), (refused, 100, 590..600)], ""),
        (
            "silent",
            vec![(JOB, 1000, old.clone())],
            vec![("ready", 1000, 0..1), (HEALTH, 1000, new.clone())],
            "silent since the deploy",
        ),
        ("silent later", vec![], vec![(JOB, 1000, 0..400)], "silent"),
        ("a short pause", vec![], vec![(JOB, 1000, 0..570)], ""),
        ("a long start", vec![], vec![(JOB, 1000, 0..60)], ""),
        ("no visitors", vec![], vec![(PAGE, 1000, 0..400)], ""),
    ] {
        let before = baseline(Some(task(old.clone(), &before)), 0);
        let found = match task(new.clone(), &since).stopped_work(Some(&before), at(600)) {
            Some(StoppedWork::Refused { is_since_deploy: true, .. }) => "refused since the deploy",
            Some(StoppedWork::Refused { .. }) => "refused",
            Some(StoppedWork::Silent { is_since_deploy: true, .. }) => "silent since the deploy",
            Some(StoppedWork::Silent { .. }) => "silent",
            None => "",
        };
        assert_eq!(found, expected, "{case}");
    }
}

#[test]
fn the_logs_of_real_programs_are_told_apart() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/captures/running-logs");
    for (program, error) in [
        ("caddy", " 500"),
        ("django", "AttributeError: 'NoneType'"),
        ("gunicorn", "KeyError: 'country'"),
        ("haproxy", " 500"),
        ("laravel", "production.ERROR: SQLSTATE[HY000]: General error: 1 no such table"),
        ("logback", "Connection refused"),
        ("loguru", "no such table: coupons"),
        ("monolog-json", "no such table: coupons"),
        ("nest", "TypeError: Cannot read properties"),
        ("nginx", "upstream prematurely closed"),
        ("php-fpm", "PHP Fatal error: Uncaught PDOException"),
        ("postgres", "column \"coupon_id\" does not exist"),
        ("sidekiq", "WARN: Errno::ECONNREFUSED"),
        ("tomcat", "java.lang.NullPointerException"),
        ("uvicorn", "no such table: coupons"),
    ] {
        let found = ["healthy", "failing"].map(|label| {
            let log = std::fs::read_to_string(format!("{folder}/{program}.{label}.log")).unwrap();
            let (mut counter, mut end) = (LogCounter::default(), at(0));
            // The recording has no timing. At this pace, each log spans a few seconds, and the lines of each error are
            // written at once.
            for line in log.lines() {
                let is_trace =
                    line.starts_with([' ', '\t', '#', '/']) || line.contains("Traceback") || !line.contains(':');
                end = Time(end.0 + if is_trace { 0 } else { 120 });
                counter.push(end, LogOrigin::Out, ColouredText::read(line).as_str());
            }
            let mut activity = counter.quoted(&crate::text::TaskInputs::default());
            activity.cover(Period { from: at(0), to: end });
            marking(&activity, &baseline(None, 0)).map(|error| error.words.text)
        });
        assert!(matches!(&found, [None, Some(text)] if text.contains(error)), "{program}: {found:?}");
    }
}
