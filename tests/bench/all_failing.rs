//! Measures the console while every service is failing: the time to process new observations, and the time from a key
//! press to its frame. It also measures editing 3,000 lines of pins. A key press must be drawn within 50 ms.
//!
//! Run with `cargo bench --bench all_failing`.

use std::time::{Duration, Instant};

use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{Task, TaskState};
use pinnace_core::time::Time;
use pinnace_core::world::Observation;
use pinnace_tui::app::State;
use pinnace_tui::app::update::{follow_up, take_in, update};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{ArrivedMsg, Msg};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use rustix::time::{ClockId, clock_gettime};

#[path = "../../crates/tui/tests/it/fixture.rs"]
#[expect(dead_code, reason = "a fixture of the tests, which use more of it")]
mod fixture;

use fixture::{NOW, One};

/// How often each measurement is repeated. The median is printed.
const TURNS: usize = 9;

/// Returns a service whose two tasks failed five times each, after an image that ran for a day.
fn failing(at: usize, stack: &str) -> One {
    let mut one = One::new(&format!("{stack}_x{at}"), "r.example/app:bad", 2).stack(stack);
    for nth in 0..5 {
        one = one.task("mgr-1", TaskState::Failed, 10 + nth * 10, "task: non-zero exit (1)");
    }
    one.before("mgr-1", "r.example/app:1", 600)
}

fn observe(state: &mut State, seen: Vec<Observation>) {
    take_in(state, ArrivedMsg { at: NOW, msg: Msg::Observed { cluster: ClusterId::FIRST, seen } });
}

fn timed<T>(what: &str, work: impl FnOnce() -> T) -> T {
    let since = Instant::now();
    let result = work();
    println!("  {what:<34} {:>8.1} ms", since.elapsed().as_secs_f64() * 1000.0);
    result
}

/// Prints the median time to press `keys` and draw the resulting frame.
fn painted(what: &str, state: &mut State, terminal: &mut Terminal<TestBackend>, keys: &str) {
    let mut times = Vec::new();
    for _ in 0..TURNS {
        let since = Instant::now();
        fixture::press(state, keys);
        let update = since.elapsed();
        let drawn = terminal.draw(|frame| pinnace_tui::app::view::view(frame, state));
        assert!(drawn.is_ok());
        times.push((since.elapsed(), update));
    }
    times.sort();
    let (whole, update) = times[TURNS / 2];
    let [whole, update] = [whole, update].map(|time| time.as_secs_f64() * 1000.0);
    println!("  {what:<34} {whole:>8.1} ms, {update:.1} of them before the frame");
}

/// Returns this thread's CPU time in milliseconds, which excludes the load from other programs.
fn worked() -> f64 {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default().as_secs_f64() * 1000.0
}

/// Prints how long a batch of observations can delay a key press: the time to apply the batch, plus the follow-up work.
fn news(state: &mut State) {
    let world = state.model.clusters[ClusterId::FIRST].world.clone();
    let ids: Vec<&ServiceId> = world.services.keys().collect();
    let failed_again = |id: &&ServiceId, turn: usize| -> Vec<Task> {
        let mut tasks = world.tasks(id).to_vec();
        tasks[0].error = format!("task: non-zero exit ({turn})").into();
        tasks
    };
    let history = |id: &&ServiceId, turn| Observation::Tasks { service: (*id).clone(), tasks: failed_again(id, turn) };
    let some = |turn: usize| ids.iter().cycle().skip(turn * 100).take(100).map(|id| history(id, turn)).collect();
    let running = |turn: usize| {
        let mut tasks = world.tasks(&ids[turn].as_str().into())[..1].to_vec();
        tasks[0].desired = TaskState::Running;
        vec![Observation::Running { of: None, tasks }]
    };
    let services = |turn: usize| {
        let mut services: Vec<_> = world.services.values().cloned().collect();
        services[turn].index += 1;
        vec![Observation::Services(services)]
    };
    let mut print = |what: &str, seen: &dyn Fn(usize) -> Vec<Observation>| {
        let turn = |turn| {
            let seen = seen(turn);
            let since = worked();
            observe(state, seen);
            let taken = worked() - since;
            follow_up(state);
            (worked() - since, taken)
        };
        let mut times: Vec<(f64, f64)> = (0..TURNS).map(turn).collect();
        times.sort_by(|one, other| one.0.total_cmp(&other.0));
        let (whole, taken) = times[TURNS / 2];
        println!("  {what:<34} {whole:>8.1} ms, {taken:.1} of them to take it in");
    };
    print("the tasks of 100 services", &some);
    print("the list of running tasks", &running);
    print("the list of services", &services);
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut terminal = Terminal::new(TestBackend::new(120, 40))?;
    for count in [100, 1000, 5000] {
        println!("{count} services, all failing:");
        let all: Vec<One> = (0..count).map(|at| failing(at, &format!("s{}", at / 10))).collect();
        let mut state = fixture::console(120, 40, fixture::seen(Vec::new(), fixture::six_nodes(), Vec::new()));
        observe(&mut state, vec![Observation::Services(all.iter().map(|one| one.service.clone()).collect())]);
        follow_up(&mut state);
        timed("the tasks of each, one by one", || {
            for one in all {
                observe(&mut state, vec![Observation::Tasks { service: one.service.id, tasks: one.tasks }]);
            }
        });
        timed("what follows from all of them", || follow_up(&mut state));
        news(&mut state);
        observe(&mut state, Vec::new());
        timed("a key after more news", || fixture::press(&mut state, "j"));
        painted("a key, painted", &mut state, &mut terminal, "j");
        painted("the last row, painted", &mut state, &mut terminal, "G");
        fixture::press(&mut state, "g g /");
        painted("a key in the filter, painted", &mut state, &mut terminal, "x");
    }
    pins(&mut terminal);
    Ok(())
}

/// Measures editing 3,000 lines of pins for a stack of 1,000 services, in a swarm of 5,000 failing services.
fn pins(terminal: &mut Terminal<TestBackend>) {
    let section = |at: usize| format!("[service.x{at}]\nimage = \"r.example/app:{at}\"\n\n");
    for (what, text) in [
        ("a pin for each of 1,000 services", (0..1000).map(section).collect::<String>()),
        ("pins of services that do not exist", (2000..3000).map(section).collect()),
        ("3,000 lines without a value", "word\n".repeat(3000)),
        ("3,000 lines of anything", "some words = of a log: [ \"x\n".repeat(3000)),
    ] {
        println!("pins, {what}:");
        let stack = |at: usize| if at < 1000 { "big".to_owned() } else { format!("s{}", at / 10) };
        let all = (0..5000).map(|at| failing(at, &stack(at))).collect();
        let mut state = fixture::console(120, 40, fixture::seen(all, fixture::six_nodes(), Vec::new()));
        fixture::press(&mut state, "p");
        let group = pinnace_core::swarm::GroupKey::parse("stack/big");
        let Some(group) = group else { return };
        let draft = Msg::Draft { cluster: ClusterId::FIRST, group, text: None, at: None };
        update(&mut state, ArrivedMsg { at: NOW, msg: draft });
        timed("the paste", || update(&mut state, ArrivedMsg { at: NOW, msg: Msg::Paste(text) }));
        painted("a typed key, painted", &mut state, terminal, "x");
        painted("a key that moves, painted", &mut state, terminal, "up");
        let later = Time(NOW.0 + 1000);
        timed("the pause after typing", || update(&mut state, ArrivedMsg { at: later, msg: Msg::Tick }));
        painted("a key that moves, painted", &mut state, terminal, "up");
    }
}
