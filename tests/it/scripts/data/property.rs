//! Tests every kind of change with every kind of data. Under default settings, no change stops the only task that holds
//! data, or lets it start on another node, and no harmless change needs an acknowledgement for data.
//!
//! Each seed picks the order of the changes, the service's update policy, and where pinnace is killed. Set
//! `PINNACE_SEQUENCES=50` to run more seeds, or `PINNACE_SEED=17` to run a single seed.

use super::*;
use crate::scripts::random::number;
use crate::scripts::random::sequence::Dice;
use crate::support::sample;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Nowhere,
    OnOneNode,
    Shared,
    InTask,
    PerhapsInTask,
}

/// A kind of data: where it is, the image's repository, the volume that the image declares, and the service's mount.
type DataKind = (Place, &'static str, &'static str, &'static str);

const DATA: [DataKind; 9] = [
    (Place::Nowhere, "app", "/var/cache/app", ""),
    (Place::OnOneNode, "app", "/data", "pages:/data"),
    (Place::OnOneNode, "app", "/tmp", "/srv/wiki:/data"),
    (Place::OnOneNode, "redis", "/data", "outside:/data"),
    (Place::Shared, "app", "/data", "nas:/data"),
    (Place::InTask, "mariadb", "/var/lib/mysql", "pages:/var/lib/mariadb"),
    (Place::InTask, "rabbitmq", "/var/lib/rabbitmq", "pages:/var/lib/rabbitmq"),
    (Place::PerhapsInTask, "redis", "/data", ""),
    (Place::PerhapsInTask, "app", "/data", ""),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    Deploy,
    FailingDeploy,
    Update,
    Set,
    Restart,
    Rollback,
    Restore,
    Refresh,
}

/// One stack, which goes through every kind of change.
struct Play {
    swarm: Swarm,
    kind: DataKind,
    policy: Value,
    home: String,
}

impl Play {
    async fn start(kind: DataKind, dice: &mut Dice) -> Self {
        let text = scenario(kind.1, &format!("volumes = ['{}']", kind.2));
        let swarm = Swarm::of(&format!("seed = {}\n{text}", dice.number(1000)));
        // Two database servers must never run on the same data.
        let order = if kind.1 == "app" { dice.one(&["stop-first", "start-first"]) } else { "stop-first" };
        let policy = json!({ "failure_action": dice.one(&["pause", "rollback"]), "order": order });
        let mut play = Self { swarm, kind, policy, home: String::new() };
        let operator = play.swarm.at("node-1");
        operator.run(&["releases", "enable"]).await.exit(0);
        deploy(&operator, "shop", &play.file("1.0.0", 0), &["--ack=data-ends:wiki"]).await.exit(0);
        play.home = crowd_home(&play.swarm).await;
        play
    }

    fn file(&self, tag: &str, round: usize) -> Value {
        let (_, repository, _, mount) = self.kind;
        json!({ "wiki": {
            "image": format!("{HUB}/{repository}:{tag}"),
            "environment": { "ROUND": round },
            "volumes": Vec::from_iter(Some(mount).filter(|mount| !mount.is_empty())),
            "deploy": { "update_config": self.policy },
        } })
    }

    /// Makes a change. A bare `--ack` gets it past the warnings that are not about data.
    async fn make(&self, operator: &Operator, change: Change, round: usize) -> Said {
        let other = if running_tag(&self.swarm).await == "1.0.0" { "1.0.1" } else { "1.0.0" };
        let variable = format!("ROUND={round}");
        let words: &[&str] = match change {
            Change::Deploy => return deploy(operator, "shop", &self.file(other, round), &["--ack"]).await,
            Change::FailingDeploy => return deploy(operator, "shop", &self.file("crash", round), &["--ack"]).await,
            Change::Update => &["update", WIKI, "--image", other],
            Change::Set => &["set", WIKI, "--env-add", &variable],
            Change::Restart => &["restart", WIKI],
            Change::Rollback => &["rollback", WIKI],
            Change::Restore => &["rollback", "shop", "--release", "1"],
            Change::Refresh => &["refresh", "shop"],
        };
        operator.run(&[words, &["--ack"]].concat()).await
    }

    /// Makes a change, and checks the result. If the change is killed, it is continued or rolled back. Returns true if the
    /// task was replaced.
    async fn check(&self, change: Change, round: usize, dice: &mut Dice, may_kill: bool) -> Result<bool, String> {
        let (swarm, place) = (&self.swarm, self.kind.0);
        let before = swarm.tasks(&[WIKI]).await;
        let kill = (3 + dice.below(12), dice.one(&[When::Before, When::After]));
        let operator = if may_kill { killed_at(swarm, kill) } else { swarm.at("node-1") };
        let said = self.make(&operator, change, round).await;
        let mut story = format!("{}{}", said.out, said.err);
        if is_unfinished(swarm).await {
            // A later change may have to undo this one, and a refresh does not repeat what was rolled back.
            let must_stay = matches!(change, Change::Deploy | Change::Update | Change::Refresh);
            let choice = if must_stay { "--continue" } else { dice.one(&["--continue", "--roll-back"]) };
            let resumed = swarm.at("node-2").run(&["resume", "shop", choice]).await;
            write!(story, "killed at {kill:?}, then {choice}\n{}{}", resumed.out, resumed.err).unwrap();
            // The values of a deploy end with its process.
            if resumed.err.contains("run the same") || resumed.out.contains("run the same") {
                story += &self.make(&swarm.at("node-2"), change, round).await.out;
            }
        }
        // `--continue` accepts a failure that it finds.
        if swarm.spec(WIKI).await.contains(":crash") {
            story += &self.make(&swarm.at("node-2"), Change::Rollback, round).await.out;
        }
        pass(400).await;

        let is_replaced = swarm.tasks(&[WIKI]).await != before;
        let is_skipped = place == Place::InTask || (place == Place::PerhapsInTask && change == Change::Refresh);
        let has_to_replace = !may_kill && !is_skipped && change != Change::FailingDeploy;
        let fault = match place {
            _ if has_to_replace && !is_replaced => "was not changed",
            Place::OnOneNode if nodes_used(swarm).await != [self.home.clone()].into() => "left its data",
            Place::InTask if is_replaced => "lost its data",
            Place::PerhapsInTask if is_replaced && change == Change::Refresh => "may have lost its data",
            _ if place != Place::InTask && story.contains("warning data") => "got a needless warning",
            _ if running_tag(swarm).await.is_empty() => "is down",
            _ if has_constraint(swarm).await => "still has the temporary constraint",
            _ => return Ok(is_replaced),
        };
        Err(format!("{:?} with {} {fault} in {change:?}:\n{story}", self.kind, self.policy))
    }
}

async fn play(seed: u64, kind: DataKind) -> Result<(), String> {
    use Change::{Deploy, FailingDeploy, Refresh, Restart, Restore, Rollback, Set, Update};
    let mut dice = Dice(seed);
    let play = Play::start(kind, &mut dice).await;
    // The refresh comes first, while there is a newer image. A way back follows a change that it can undo.
    let mut left = vec![&[Deploy, Restore][..], &[Update, Rollback], &[FailingDeploy], &[Set], &[Restart]];
    let mut changes = vec![Refresh];
    while !left.is_empty() {
        changes.extend(left.remove(dice.below(left.len())));
    }
    for (round, change) in (1..).zip(changes) {
        let may_kill = dice.one(&[true, false]);
        if !play.check(change, round, &mut dice, may_kill).await? && may_kill {
            play.check(change, round, &mut dice, false).await?;
        }
    }
    Ok(())
}

#[test]
#[ignore = "needs docker"]
fn no_change_loses_data() {
    let all = 0..number("PINNACE_SEQUENCES").unwrap_or(sample::amount(1, 12));
    let mut wrong = Vec::new();
    for seed in number("PINNACE_SEED").map_or(all, |seed| seed..seed + 1) {
        for (kind, nth) in DATA.into_iter().zip(0..) {
            let runtime =
                tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
            wrong.extend(
                runtime.block_on(play(seed * 100 + nth, kind)).err().map(|story| format!("seed {seed}: {story}")),
            );
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}
