//! Runs many commands, kills and two consoles concurrently on the same groups of a real swarm. No update may be lost or
//! posted twice.
//!
//! Set `PINNACE_SEED`, for example to 7, to run different commands.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use serde_json::Value;

use crate::lab::{Group, Image, Lab, Program, part};
use crate::support::proxy::{Act, Call, Proxy, When};
use crate::support::terminal::Terminal;

/// The number of commands that run concurrently.
const AT_ONCE: usize = 6;
/// The number of commands per group. The journal keeps only 50 changes of a group.
const OF_GROUP: usize = 24;
const VERBS: usize = 1200;

/// A seeded random number generator (splitmix64).
struct Dice(u64);

impl Dice {
    fn below(&mut self, most: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % most
    }

    fn choice(&mut self, most: usize) -> usize {
        usize::try_from(self.below(most as u64)).unwrap()
    }
}

fn changes(lab: &Lab, group: &Group) -> Vec<Value> {
    let view = lab.program(3).run(&["history", &group.name, "--json"]).exit(0).json();
    view["changes"].as_array().unwrap().clone()
}

fn open(changes: &[Value]) -> Option<String> {
    let is_open = |change: &&Value| ["running", "detached"].contains(&change["outcome"].as_str().unwrap());
    changes.iter().find(is_open).map(|change| change["id"].as_str().unwrap().to_owned())
}

/// Runs a random command, and sometimes kills pinnace at one of its writes. Returns a summary of the run, and the
/// service updates that were sent.
fn verb(lab: &Lab, group: &Group, images: &[Image; 2], dice: &mut Dice) -> (String, Vec<Post>) {
    let image = &images[dice.choice(2)].text;
    let pins = ["a", "b"].map(|member| format!("{member}={image}"));
    let name = group.name.as_str();
    let change;
    let args = match dice.below(10) {
        0..=3 => vec!["apply", name, "--pin", &pins[0], "--pin", &pins[1], "--ack", "--settle", "0"],
        4 => vec!["rollback", name, "--ack", "--settle", "0"],
        5 => vec!["restart", name, "--ack", "--settle", "0"],
        6 => vec!["status", name],
        7 => vec!["history", name],
        way => match open(&changes(lab, group)) {
            Some(id) => {
                change = id;
                vec!["resume", &change, if way == 8 { "--continue" } else { "--roll-back" }, "--settle", "0"]
            }
            None => vec!["apply", name, "--pin", &pins[1], "--ack", "--settle", "0"],
        },
    };
    let (nth, at) = (1 + dice.choice(10), if dice.below(2) == 0 { When::Before } else { When::After });
    let kills = dice.below(4) == 0;
    let proxy = Proxy::new(&lab.socket(1 + dice.choice(3)), move |call, when| {
        if kills && call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass }
    });
    let running = Program::new(&proxy.socket()).start(&args);
    proxy.may_kill(&running);
    let said = running.end();
    let is_fine = match said.code {
        None => kills,
        // Any other exit code is a bug. For example, 2 is a usage error and 101 is a panic.
        Some(code) => matches!(code, 0 | 1 | 3 | 4 | 5),
    };
    assert!(is_fine && !said.err.contains("panicked"), "{said:?}");
    (format!("{} → {:?}", args[0], said.code), updates(&proxy, &args))
}

/// A service update, and the command line that sent it.
struct Post {
    verb: String,
    call: Call,
}

impl Post {
    fn index(&self) -> u64 {
        self.call.path.split(['?', '&']).find_map(|pair| pair.strip_prefix("version=")).unwrap().parse().unwrap()
    }

    /// Returns whether this update reapplies a step that `other` rolled back. The journal holds only a step's last
    /// state.
    fn redoes(&self, other: &Self) -> bool {
        self.verb.contains("--continue")
            && other.verb == self.verb.replace("--continue", "--roll-back")
            && other.call.service() == self.call.service()
            && other.index() < self.index()
    }
}

/// Returns the service updates that a proxy saw.
fn updates(proxy: &Proxy, args: &[&str]) -> Vec<Post> {
    let calls = proxy.calls().into_iter().filter(|call| call.service().is_some());
    calls.map(|call| Post { verb: args.join(" "), call }).collect()
}

/// Runs a command that must succeed, and returns its service updates.
fn undisturbed(lab: &Lab, args: &[&str]) -> Vec<Post> {
    let proxy = Proxy::watching(&lab.socket(2));
    Program::new(&proxy.socket()).run(args).exit(0);
    updates(&proxy, args)
}

/// Lists the posted service updates and the journal's steps, for a failure message.
fn both_sides(posted: &[Post], changes: &[Value]) -> String {
    let image = |spec: &str| {
        let spec: Value = serde_json::from_str(spec).unwrap_or_default();
        let task = &spec["TaskTemplate"];
        format!("{} {}", task["ContainerSpec"]["Image"].as_str().unwrap_or("?"), task["ForceUpdate"])
    };
    let post = |Post { verb, call }: &Post| {
        let was = call.was.as_deref().map_or_default(image);
        format!("{verb}: {} {} {} -> {} {}", call.status, call.path, was, image(&call.body), call.reply)
    };
    let posts: Vec<_> = posted.iter().map(post).collect();
    format!("{}\n{}", posts.join("\n"), serde_json::to_string_pretty(changes).unwrap())
}

/// Finishes any unfinished change, and compares the journal with the posted updates. Returns the number of changes.
fn assert_sound(lab: &Lab, group: &Group, images: &[Image; 2], mut posted: Vec<Post>) -> usize {
    if let Some(change) = open(&changes(lab, group)) {
        posted.extend(undisturbed(lab, &["resume", &change, "--continue", "--settle", "0"]));
    }
    // Apply both images in turn, so that at least one change updates the services, whichever image they run.
    for image in images {
        let pins = ["a", "b"].map(|member| format!("{member}={}", image.text));
        let apply = ["apply", &group.name, "--pin", &pins[0], "--pin", &pins[1], "--ack", "--settle", "0"];
        posted.extend(undisturbed(lab, &apply));
        for service in &group.services {
            let runs = lab.engine(3).image(service);
            assert!(
                runs == image.text || runs == image.pinned(),
                "{service} runs {runs}, not {}: {}",
                image.text,
                both_sides(&posted, &changes(lab, group))
            );
        }
    }
    let accepted: Vec<&Post> = posted.iter().filter(|post| post.call.landed()).collect();
    let redone = accepted.iter().filter(|post| accepted.iter().any(|other| post.redoes(other))).count();
    let landed = accepted.len() - 2 * redone;
    let changes = changes(lab, group);
    let mut numbers: Vec<u64> = changes.iter().map(|change| change["seq"].as_u64().unwrap()).collect();
    numbers.reverse();
    assert_eq!(
        numbers,
        (1..=numbers.len() as u64).collect::<Vec<_>>(),
        "no number is missing, and none is there twice"
    );
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for unit in changes.iter().flat_map(|change| change["units"].as_array().unwrap()) {
        if unit["action"] != "none" {
            *counts.entry(unit["outcome"].as_str().unwrap()).or_default() += 1;
        }
    }
    let of = |word: &str| counts.get(word).copied().unwrap_or(0);
    let wanted = of("done") + 2 * of("rolled-back");
    assert!(
        landed <= wanted && (wanted - landed).is_multiple_of(2),
        "{landed} updates landed for {counts:?}: {}",
        both_sides(&posted, &changes)
    );
    assert!(landed >= of("done"), "{landed} updates landed for {counts:?}: {}", both_sides(&posted, &changes));
    let tickets = group.tickets();
    assert!(
        tickets.iter().all(|(state, _, post)| state != "running" && state != "detached" && post.is_empty()),
        "{tickets:?}"
    );
    changes.len()
}

#[test]
#[ignore = "belongs to `tests/run crowd`"]
fn a_crowd_of_verbs_and_consoles() {
    let lab = Lab::get();
    let images = ["1", "2"].map(|tag| lab.push(&format!("it/crowd/app:{tag}"), "sleep", &[]));
    let seed: u64 = std::env::var("PINNACE_SEED").map_or(0, |seed| seed.parse().unwrap());
    println!("seed {seed}");
    // The services have no tasks, so that an update completes at once.
    let groups: Vec<Group> = (0..VERBS / OF_GROUP)
        .map(|_| {
            Group::new(&lab, "stack", |name| ["a", "b"].map(|member| part(name, member, &images[0].text, 0)).into())
        })
        .collect();
    let consoles = [(80, 24), (120, 40)].map(|size| {
        let (mut terminal, folder) = Terminal::console(&lab, size, "");
        terminal.wait("the first screen", Duration::from_secs(30), |text| text.contains("it-stack-"));
        terminal.press("h");
        (terminal, folder)
    });
    let posted: Vec<Mutex<Vec<Post>>> = groups.iter().map(|_| Mutex::default()).collect();
    let (next, told) = (AtomicUsize::new(0), Mutex::new(BTreeMap::<String, usize>::new()));
    std::thread::scope(|scope| {
        for _ in 0..AT_ONCE {
            scope.spawn(|| {
                loop {
                    let nth = next.fetch_add(1, Ordering::Relaxed);
                    if nth >= VERBS {
                        break;
                    }
                    let at = nth % groups.len();
                    let mut dice = Dice(seed * 10_000 + nth as u64);
                    let (line, calls) = verb(&lab, &groups[at], &images, &mut dice);
                    posted[at].lock().unwrap().extend(calls);
                    *told.lock().unwrap().entry(line).or_default() += 1;
                }
            });
        }
    });
    println!("{:#?}", told.into_inner().unwrap());
    let mut total = 0;
    for (group, posted) in groups.iter().zip(posted) {
        total += assert_sound(&lab, group, &images, posted.into_inner().unwrap());
    }
    let count = format!(" {total} changes");
    for (mut terminal, _folder) in consoles {
        terminal.wait(&format!("history of{count}"), Duration::from_secs(30), |text| text.contains(&count));
        terminal.press("\u{3}");
        assert_eq!(terminal.end(Duration::from_secs(20)), 0, "{}", terminal.text());
    }
}
