//! Kills or stops pinnace at each write of a change to three services. The write is lost, arrives late, or loses its
//! response. An operator on another manager then continues the change or rolls it back.
//!
//! A stopped process still exists, so the next operator waits 30 s for its heartbeat. After `SIGCONT`, the stopped
//! process must exit without changing anything.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::lab::{Group, Image, Lab, Program, part, wait_for};
use crate::support::proxy::{Act, Call, Proxy, When};

/// The number of groups that are tested in parallel. It can be high, because the cases spend most of their time
/// waiting.
const AT_ONCE: usize = 12;

/// What happens to the interrupted write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    Cut,
    AnswerLost,
    /// The write arrives before the takeover.
    Late,
    /// The write arrives after the change has ended, while pinnace is still stopped.
    VeryLate,
}

#[derive(Clone, Copy, Debug)]
struct Case {
    nth: usize,
    fate: Fate,
    strike: Act,
    goes_on: bool,
}

struct Images {
    old: Image,
    new: Image,
}

const MEMBERS: [&str; 3] = ["a", "b", "c"];

fn start(proxy: &Proxy, group: &Group, images: &Images) -> crate::lab::Running {
    let pins = MEMBERS.map(|member| format!("{member}={}", images.new.text));
    let pinned = pins.iter().flat_map(|pin| ["--pin", pin]);
    // Other cases roll back the same image in their own stacks at the same time.
    let args: Vec<&str> =
        ["apply", &group.name, "--settle", "0", "--ack=fails-elsewhere"].into_iter().chain(pinned).collect();
    let running = Program::new(&proxy.socket()).start(&args);
    proxy.may_kill(&running);
    running
}

/// Creates three services. Only `a` has a task, which keeps a change down to a few seconds.
fn group(lab: &Lab, images: &Images) -> Group {
    let group = Group::new(lab, "stack", |name| {
        [("a", 1), ("b", 0), ("c", 0)].map(|(member, replicas)| part(name, member, &images.old.text, replicas)).into()
    });
    group.wait_until_up();
    group
}

/// Delivers a write that had not reached the engine, and returns whether the engine accepted the write. The version
/// index cannot show this, because a rollout or an election also changes the index.
fn arrives(lab: &Lab, write: &Call) -> bool {
    lab.engine(1).ask(&write.method, &write.path, &write.body).0 == 200
}

fn images_of(lab: &Lab, group: &Group) -> Vec<String> {
    group.services.iter().map(|service| lab.engine(3).image(service)).collect()
}

/// Returns how many service updates the engine accepted through these proxies.
fn landed(proxies: &[&Proxy]) -> usize {
    proxies.iter().flat_map(|proxy| proxy.calls()).filter(Call::landed).count()
}

/// One way for the next operator to finish the change: the flag for `resume`, the expected output, and the ticket's
/// final state.
const CONTINUES: (&str, &str, &str) = ("--continue", "Done in ", "done");
const ROLLS_BACK: (&str, &str, &str) = ("--roll-back", "Done: the update was ", "undone");

fn tried(lab: &Lab, images: &Images, case: Case) -> String {
    let group = group(lab, images);
    let specs = group.specs();
    let when = if case.fate == Fate::AnswerLost { When::After } else { When::Before };
    let strike = case.strike;
    let proxy = Proxy::new(
        &lab.socket(1),
        move |call, at| {
            if call.nth == Some(case.nth) && at == when { strike } else { Act::Pass }
        },
    );
    let mut running = start(&proxy, &group, images);
    wait_for(&format!("{case:?}"), 120, || proxy.struck().then_some(()));
    // Until it is reaped, a killed process still exists, and the next operator would wait for its heartbeat.
    if strike == Act::Kill {
        running.reap();
    }
    let write = proxy.writes().into_iter().find(|call| call.nth == Some(case.nth)).unwrap();
    let late = case.fate == Fate::Late && arrives(lab, &write) && write.service().is_some();
    let other = Proxy::watching(&lab.socket(2));
    let ticket = group.tickets().pop();
    let open = ticket.as_ref().is_some_and(|(state, ..)| ["running", "detached"].contains(&state.as_str()));
    let (choice, word, stored) = if case.goes_on { CONTINUES } else { ROLLS_BACK };
    if open {
        let history = lab.program(3).run(&["history", &group.name, "--json"]).exit(0).json();
        let change = history["changes"][0]["id"].as_str().unwrap().to_owned();
        let said = Program::new(&other.socket()).run(&["resume", &change, choice, "--settle", "0"]).exit(0);
        assert!(said.out.contains(word), "{case:?}: {}", said.out);
    }
    if case.fate == Fate::VeryLate {
        arrives(lab, &write);
    }
    let settled = (group.specs(), group.tickets());
    let sent = proxy.calls().len();
    if case.strike == Act::Stop {
        proxy.go_on();
    }
    let context = format!("{case:?} ({}), {:?}", write.what(), running.end().code);
    let posted: Vec<String> = proxy.calls()[sent..].iter().filter(|call| call.is_write()).map(Call::what).collect();
    let end = group.tickets();
    if open {
        assert_eq!((group.specs(), end.clone()), settled, "{context}: it changed something: {posted:?}");
        assert!(!posted.iter().any(|what| what.starts_with("update")), "{context}: it posts: {posted:?}");
        assert_eq!(end.last().map(|(state, ..)| state.as_str()), Some(stored), "{context}");
    }
    let total = landed(&[&proxy, &other]) + usize::from(late);
    match end.last().map(|(state, ..)| state.as_str()) {
        None => assert_eq!((group.specs(), total), (specs, 0), "{context}: never began"),
        Some("done") => {
            assert_eq!(images_of(lab, &group), vec![images.new.pinned(); 3], "{context}");
            let writes = [proxy.writes(), other.writes()].concat();
            let writes: Vec<_> = writes.iter().map(|call| (call.what(), call.status)).collect();
            assert_eq!(total, 3, "{context}: each update once; late: {late}, {writes:?}");
        }
        Some("undone") => {
            assert_eq!(group.specs(), specs, "{context}: to the letter");
            assert!(total.is_multiple_of(2), "{context}: {total}");
        }
        // The claim arrived after every process had ended, so nothing carried out the change.
        Some("running") if case.fate == Fate::VeryLate && case.nth <= 2 => assert_eq!(total, 0, "{context}"),
        Some(other) => panic!("{context}: {other}"),
    }
    format!("{:>2} {case:?} → {:?}, {total} landed", case.nth, end.last().map(|(state, ..)| state.clone()))
}

fn cases(writes: usize) -> Vec<Case> {
    let mut cases = Vec::new();
    for nth in 1..=writes {
        for fate in [Fate::Cut, Fate::AnswerLost, Fate::Late, Fate::VeryLate] {
            for strike in [Act::Kill, Act::Stop] {
                for goes_on in [true, false] {
                    cases.push(Case { nth, fate, strike, goes_on });
                }
            }
        }
    }
    cases
}

/// Tries the cases that `choose` returns for the writes of an undisturbed change.
fn try_cases(choose: impl FnOnce(&[Call]) -> Vec<Case>) {
    let lab = Lab::get();
    let images =
        Images { old: lab.push("it/stops/app:1", "sleep", &[]), new: lab.push("it/stops/app:2", "sleep", &[]) };
    let undisturbed = group(&lab, &images);
    let proxy = Proxy::watching(&lab.socket(1));
    assert_eq!(start(&proxy, &undisturbed, &images).end().code, Some(0));
    let chosen = choose(&proxy.writes());
    drop(undisturbed);
    let (next, told) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..AT_ONCE {
            scope.spawn(|| {
                while let Some(case) = chosen.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let line = tried(&lab, &images, *case);
                    told.lock().unwrap().push(line);
                }
            });
        }
    });
    let mut told = told.into_inner().unwrap();
    told.sort();
    println!("{}", told.join("\n"));
    assert_eq!(told.len(), chosen.len());
}

#[test]
#[ignore = "needs the lab"]
fn killed_or_stopped_at_the_first_update() {
    try_cases(|writes| {
        let nth = writes.iter().position(|write| write.service().is_some()).unwrap() + 1;
        vec![
            Case { nth, fate: Fate::Late, strike: Act::Stop, goes_on: true },
            Case { nth, fate: Fate::VeryLate, strike: Act::Stop, goes_on: false },
            Case { nth, fate: Fate::AnswerLost, strike: Act::Kill, goes_on: false },
            Case { nth, fate: Fate::Cut, strike: Act::Kill, goes_on: true },
        ]
    });
}

#[test]
#[ignore = "belongs to `tests/run kills`"]
fn killed_or_stopped_at_every_write() {
    try_cases(|writes| cases(writes.len()));
}
