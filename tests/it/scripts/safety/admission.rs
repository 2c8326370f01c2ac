//! A table of which attempts are admitted and which are refused. Each row runs both as a command and as keys in the
//! console.

use pinnace_core::admission::{Admitted, Consent, Freshness, Guard, Request, admit};
use pinnace_core::change::{ExecutionPolicy, OnFailure, PolicyChoice};
use pinnace_core::plan::Plan;
use pinnace_core::planner::PlanDraft;
use pinnace_core::settings::{Settings, WriteProtection};
use pinnace_engine::execute::{ChangeChannels, ExecuteOptions, ExecutionStart, RunOutcome, StartRefusal, execute};
use pinnace_tui::action::Action;
use tokio::sync::mpsc;

use crate::scripts::keys::Desk;
use crate::scripts::*;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Attempt {
    /// A plan without warnings.
    Redeploy,
    /// A plan with a warning.
    StopDatabase,
    /// A plan whose service is edited by another tool before the plan is applied.
    Overtaken,
    Rollback,
    RollbackWithoutRegistry,
    /// This variant and the next two take over an unfinished change.
    Continue,
    TakeBack,
    Keep,
}

/// A confirmation that the operator gives, with a flag or with keys.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Answer {
    Name,
    WrongName,
    Reason,
    Ack,
    Unverified,
}

/// The expected refusal from the command and from the console, or `None` if the change should start.
type Refusal = Option<(&'static str, &'static str)>;

const OPEN: &str = "";
const PROTECTED: &str = "[[guard]]\ncluster = 'g*'\nprotected = true\n";
const READ_ONLY: &str = "[[guard]]\ncluster = 'g*'\nread_only = true\n";
const ALL_READ_ONLY: &str = "read_only = true\n";
const LOCKED: &str = "readonly = true\n";
const OTHER_READ_ONLY: &str = "[[guard]]\ncluster = 'other'\nread_only = true\n";

const STARTS: Refusal = None;
const IS_READ_ONLY: Refusal = Some(("cluster given is set to read-only", "this cluster is set to read-only"));
const IS_READ_ONLY_FOR_TAKEOVER: Refusal =
    Some(("cluster given is set to read-only", "this cluster is set to read-only"));
const IS_LOCKED: Refusal = Some(("the configuration has an error", "an error in line 2 of the configuration"));
const NEEDS_NAME: Refusal = Some(("`--ack-cluster given`", "protected: type given,"));
const IS_MISNAMED: Refusal = Some(("`--ack-cluster given`", "the name of this cluster is given"));
const NEEDS_REASON: Refusal = Some(("a change needs a reason", "a change needs a reason"));
const NEEDS_ACK: Refusal = Some(("acknowledge 1 warning first", "acknowledge 1 warning first"));
const NEEDS_UNVERIFIED: Refusal = Some(("accept the unverified image of", "accept the unverified image of"));
const IS_STALE: Refusal = Some(("is stale: shop_a now runs", "stale: shop_a now runs"));

const CASES: &[(&str, Attempt, &[Answer], Refusal)] = {
    use Answer::{Ack, Name, Reason, Unverified, WrongName};
    use Attempt::{Continue, Keep, Overtaken, Redeploy, Rollback, RollbackWithoutRegistry, StopDatabase, TakeBack};
    &[
        (OTHER_READ_ONLY, Redeploy, &[], STARTS),
        (READ_ONLY, Redeploy, &[Name, Reason], IS_READ_ONLY),
        (ALL_READ_ONLY, Rollback, &[], IS_READ_ONLY),
        (READ_ONLY, TakeBack, &[], IS_READ_ONLY_FOR_TAKEOVER),
        (LOCKED, Redeploy, &[Name, Reason], IS_LOCKED),
        (PROTECTED, Redeploy, &[Name], NEEDS_REASON),
        (PROTECTED, Redeploy, &[Reason], NEEDS_NAME),
        (PROTECTED, Redeploy, &[Reason, WrongName], IS_MISNAMED),
        (PROTECTED, Redeploy, &[Reason, Name], STARTS),
        (PROTECTED, Rollback, &[], STARTS),
        (PROTECTED, Continue, &[Name], NEEDS_REASON),
        (PROTECTED, Keep, &[Reason], NEEDS_NAME),
        (PROTECTED, Continue, &[Reason, Name], STARTS),
        (PROTECTED, TakeBack, &[], STARTS),
        (OPEN, StopDatabase, &[Unverified], NEEDS_ACK),
        (OPEN, StopDatabase, &[Ack], STARTS),
        (OPEN, RollbackWithoutRegistry, &[Ack], NEEDS_UNVERIFIED),
        (OPEN, RollbackWithoutRegistry, &[Ack, Unverified], STARTS),
        (OPEN, Overtaken, &[Ack], IS_STALE),
    ]
};

#[tokio::test(start_paused = true)]
async fn verbs_admit_by_the_table() {
    for case @ (config, attempt, answers, refusal) in CASES {
        let (swarm, operator) = prepared(*attempt).await;
        let file = |name: &str| operator.home().join(name).display().to_string();
        let (settings, saved) = (file("config.toml"), file("plan.json"));
        std::fs::write(&settings, format!("settle_seconds = 0\n{config}")).unwrap();
        let tickets = operator.given.cluster.journal.tickets().await.unwrap();
        let change = tickets.last().map_or("", |ticket| &ticket.change);
        let mut args = match attempt {
            Attempt::Redeploy => vec!["restart", "shop_a"],
            Attempt::StopDatabase => vec!["scale", "postgres-n1-a=0"],
            Attempt::Overtaken => {
                operator.run(&["restart", "shop_a", "--out", &saved]).await.exit(0);
                swarm.deploy("shop_a", "app:2");
                vec!["apply", &saved]
            }
            Attempt::Rollback | Attempt::RollbackWithoutRegistry => vec!["rollback", "shop_a"],
            Attempt::Continue => vec!["resume", change, "--continue"],
            Attempt::TakeBack => vec!["resume", change, "--roll-back"],
            Attempt::Keep => vec!["resume", change, "--keep"],
        };
        args.extend(["--config", &settings]);
        // `scale` changes no image, and has no `--unverified`.
        let is_taken = |answer: &&Answer| !matches!((attempt, answer), (Attempt::StopDatabase, Answer::Unverified));
        args.extend(answers.iter().filter(is_taken).map(|answer| match answer {
            Answer::Name => "--ack-cluster=given",
            Answer::WrongName => "--ack-cluster=give",
            Answer::Reason => "--reason=CVE",
            Answer::Ack => "--ack",
            Answer::Unverified => "--unverified",
        }));
        let said = operator.run(&args).await;
        assert_eq!(operator.writes().is_empty(), refusal.is_some(), "{case:?}: {said:?}");
        if let Some((words, _)) = refusal {
            assert!(said.code == Some(3) && said.err.contains(words), "{case:?}: {said:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_console_admits_by_the_table() {
    for case @ (config, attempt, answers, refusal) in CASES {
        let (swarm, operator) = prepared(*attempt).await;
        let mut desk = Desk::over(&[("given", &operator.given)], (120, 40), &format!("settle_seconds = 0\n{config}"));
        let key = opened(&mut desk, *attempt).await;
        if *attempt == Attempt::Overtaken {
            swarm.deploy("shop_a", "app:2");
            desk.wait("that it is stale", 30, |text| text.contains("Out of date: ")).await;
        }
        for (answer, key) in [(Answer::Ack, "w"), (Answer::Unverified, "!")] {
            if answers.contains(&answer) {
                desk.press(key);
            }
        }
        desk.press(key);
        for (answer, question, text) in [
            (Some(Answer::Reason), "a change needs a reason", "CVE\n"),
            (Some(Answer::Name), "protected: type given", "given\n"),
            (Some(Answer::WrongName), "protected: type given", "give\n"),
            (None, "esc to cancel │", "\n"),
        ] {
            let is_asked = desk.text().split_whitespace().collect::<Vec<_>>().join(" ").contains(question);
            if is_asked && answer.is_none_or(|answer| answers.contains(&answer)) {
                desk.key_in(text);
            }
        }
        let text = desk.text();
        desk.idle(2).await;
        assert_eq!(operator.writes().is_empty(), refusal.is_some(), "{case:?}:\n{text}");
        if let Some((_, words)) = refusal {
            assert!(text.contains(words), "{case:?}:\n{text}");
        }
    }
}

/// Returns a swarm that is set up for `attempt`, and an operator who has not written anything yet.
async fn prepared(attempt: Attempt) -> (Swarm, Operator) {
    let swarm = Swarm::start();
    let [a, b] = ["a", "b"].map(|member| format!("--pin={member}={HUB}/app:2"));
    let apply = ["apply", "shop", &a, &b, "--ack", "--settle=0", "--step"];
    match attempt {
        Attempt::Redeploy | Attempt::StopDatabase | Attempt::Overtaken => {}
        Attempt::Rollback => drop(swarm.at("node-2").run(&apply[..6]).await.exit(0)),
        Attempt::RollbackWithoutRegistry => {
            // Pin twice, because pinnace can be sure that an image is the one that ran only if it has a digest.
            let slow = format!("--pin=a={HUB}/app:slow");
            for pin in [&a, &slow] {
                swarm.at("node-2").run(&["apply", "shop", pin, "--ack", "--settle=0"]).await.exit(0);
            }
            down(&swarm, HUB);
        }
        Attempt::Continue | Attempt::TakeBack | Attempt::Keep => drop(swarm.at("node-2").run(&apply).await.exit(5)),
    }
    let operator = swarm.at("node-1");
    (swarm, operator)
}

/// Opens the screen for `attempt`, and returns the key that starts the change.
async fn opened(desk: &mut Desk, attempt: Attempt) -> &'static str {
    desk.wait("the first screen", 10, |text| text.contains("storefront")).await;
    desk.press("/");
    desk.type_in(if attempt == Attempt::StopDatabase { "postgres-n1-a" } else { "shop_a" });
    desk.press("enter g g G");
    desk.idle(1).await;
    let (action, key) = match attempt {
        Attempt::Redeploy | Attempt::Overtaken => (Action::Redeploy, "a"),
        Attempt::StopDatabase => (Action::ScaleDown, "a"),
        Attempt::Rollback | Attempt::RollbackWithoutRegistry => (Action::Rollback, "a"),
        // While a change is unfinished, the rollback key opens that change.
        Attempt::Continue => (Action::Rollback, "C"),
        Attempt::TakeBack => (Action::Rollback, "R"),
        Attempt::Keep => (Action::Rollback, "K"),
    };
    desk.run_action(action);
    desk.wait("the plan", 30, |text| text.contains("preview") || text.contains("set b to")).await;
    key
}

/// Admits a request with every consent given, for tests that concern only the executor.
pub(crate) fn admitted(request: Request<'_>) -> Admitted {
    let guard = Guard { settings: &Settings::default(), cluster: "", protection: WriteProtection::None };
    admit(request, guard, &Consent { warnings: true, unverified: true, partial: true, ..Consent::default() }).unwrap()
}

/// Executes a plan as if its freshness check had just passed.
pub(crate) async fn carried_out(operator: &Operator, plan: Plan) -> Result<RunOutcome, StartRefusal> {
    let (cluster, draft) = (&operator.given.cluster, &PlanDraft { plan, wants: [].into() });
    let admitted = admitted(Request::Apply { draft, freshness: &Freshness::UpToDate });
    let start =
        ExecutionStart::prepare(cluster, admitted, cluster.docker.process().new_change(), |_| false).await.unwrap();
    let mode = ExecutionPolicy { on_failure: OnFailure::Stop, step: false, asks: false };
    let options = ExecuteOptions {
        is_rerun: false,
        deadline: None,
        chosen: PolicyChoice::default(),
        probe_image: String::new(),
        mode,
        settle: Duration::ZERO,
        stuck: Duration::from_secs(60),
        by: "ann".into(),
    };
    let ((_orders, orders), (events, _told)) = (mpsc::unbounded_channel(), mpsc::unbounded_channel());
    execute(cluster.clone(), start, options, ChangeChannels { orders, events }).await
}
