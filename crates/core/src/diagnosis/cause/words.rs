//! Turns each suspect into text for the user, together with a remedy. Start at `Trouble::word`.

use super::suspect::{Cause, FailedRollback, Link, Objection, Suspect};
use super::trouble::Trouble;
use super::used_service::{DependencyEvent, UsedService};
use super::worded::Worded;
use crate::diagnosis::cause::causes;
use crate::diagnosis::lost_nodes::{has_rejoined, way_to_manager};
use crate::diagnosis::remedy::{advice, go_forward, step};
use crate::diagnosis::{NextStep, Remedy, SuspectKind};
use crate::history::{Deploy, Past};
use crate::reference::{apart, same, short};
use crate::swarm::postmortem::Topic;
use crate::swarm::safety_labels::WORKLOAD_LABEL;
use crate::swarm::{Availability, Node, NodeState, RestartCondition, ServiceMode};
use crate::text::command::Command;
use crate::text::sentence::statement;
use crate::text::{clean, join_names, quoted};
use crate::time::{Time, span};
use crate::timeline::limits::FIRST_FAILURE;
use crate::world::exposure::{Data, Exposure};

pub(super) fn suspect_node_step(node: &Node, can_move: bool) -> NextStep {
    let look = format!("check the disk, network and Docker daemon log of {}", node.hostname);
    match node.availability {
        Availability::Active if can_move => step(
            "keep new tasks off the node, and check its disk, network and Docker daemon log",
            Command::PauseNode(node.hostname.clone()),
        ),
        Availability::Active => advice(look),
        _ => advice(look + " before you activate it"),
    }
}

/// Describes the evidence against a suspected deploy or restart. Returns `None` if there is no objection worth showing.
pub(super) fn doubt(suspect: &Suspect<'_>) -> Option<String> {
    Some(match (&suspect.cause, suspect.objection?) {
        (Cause::Service(used), Objection::WorksForOthers) => {
            format!("{} changed, but works for other services", used.name)
        }
        (Cause::Service(used), Objection::OthersUnread) => {
            format!("{} changed, but its other clients are running (their logs were not read)", used.name)
        }
        (Cause::FailedRollback(rollback), _) if rollback.has_newer_failed => both_crash(*rollback),
        (Cause::Service(_) | Cause::FailedRollback(_), _)
        | (
            _,
            Objection::WasRepair
            | Objection::OthersUnread
            | Objection::EndedInRollout
            | Objection::RolledBack
            | Objection::NeedUnmet
            | Objection::NothingConverted,
        ) => return None,
        (_, Objection::HasEnded) => "what the failed tasks were missing is available again".to_owned(),
        (_, Objection::UnprovenImage) => {
            "the image changed shortly before the last edit, and the new image is not known to have worked".to_owned()
        }
        (_, Objection::RanWell(time)) => {
            format!("the first known failure came {} after the last deploy, so the two may be unrelated", span(time))
        }
        (_, Objection::PassedMonitor) => "Docker completed the last deploy without a failure".to_owned(),
        (_, Objection::WorksForOthers) => "the same revision works in other tasks".to_owned(),
        (_, Objection::OtherHost) => "the error refers to another host".to_owned(),
        (_, Objection::TroubleIsOlder) => "the service was already failing before the last deploy".to_owned(),
        (_, Objection::Rival) => "the service changed at the same time as a service it depends on".to_owned(),
    })
}

fn both_crash(rollback: FailedRollback<'_>) -> String {
    let (newer, older) = apart(rollback.newer, rollback.older);
    format!("{newer} crashed, and {older} has crashed too since the rollback")
}

impl Trouble<'_> {
    pub(super) fn word(&self, suspect: &Suspect<'_>) -> Worded {
        let name = self.service.name.as_str();
        match suspect.cause {
            Cause::Deploy(ref deploy) => self.own_deploy(deploy, suspect.link),
            Cause::FirstDeploy => {
                Worded::new(SuspectKind::Deploy, name, "the service's spec or image", self.read_log())
                    .because("The service has failed since its first task.")
            }
            Cause::FailedRollback(rollback) => self.converted_data(rollback),
            Cause::EarlierRevision => {
                let other = self.failures.first().filter(|task| !same(&task.image, self.service.image()));
                let text = other.map_or_else(
                    || "an earlier revision".to_owned(),
                    |task| format!("the revision with {}", clean(&short(&task.image))),
                );
                Worded::new(SuspectKind::Deploy, name, text, self.read_log())
                    .because("That revision has since been replaced.")
            }
            Cause::PausedBy(node) => {
                let text = format!("Docker paused the update because a new task had to leave {}", node.hostname);
                Worded::new(
                    SuspectKind::Node,
                    &node.hostname,
                    text,
                    step("continue the update", Command::FinishUpdate(name.to_owned())),
                )
                .certain(true)
            }
            Cause::Service(ref used) => self.used_service(used, suspect.link),
            Cause::Job(job) => Worded::new(
                SuspectKind::Service,
                &job.name,
                format!("the job {}", job.name),
                Remedy::ReadLog(job.id.clone()),
            ),
            Cause::Node(node) => self.shared_node(node),
            Cause::NodeAway(node) => {
                let host = &node.hostname;
                let next = if node.state == NodeState::Ready {
                    step("activate the node if it is ready for tasks", Command::ActivateNode(host.clone()))
                } else if has_rejoined(self.world, node) {
                    let text =
                        format!("{host} has rejoined the swarm with a new ID; see why the task cannot run there");
                    step(text, Command::WhyPending(name.to_owned()))
                } else {
                    way_to_manager(self.world, node).unwrap_or_else(|| advice(format!("bring {host} back online")))
                };
                Worded::new(SuspectKind::Node, host, format!("{host} is {}", node.standing()), next).certain(true)
            }
            Cause::Need(ref unmet) => unmet.worded.clone(),
        }
    }

    pub(super) fn not_known(&self, suspects: &[Suspect<'_>]) -> Worded {
        let mut reasons: Vec<String> =
            suspects.iter().filter_map(doubt).take(2).map(|doubt| statement(&doubt)).collect();
        if reasons.is_empty() && self.began.is_forgotten && !self.failures.is_empty() {
            reasons.push("Docker's task history no longer shows when the failures began.".to_owned());
        }
        let name = &self.service.name;
        let needs_older_revision = |suspect: &Suspect<'_>| match (&suspect.cause, suspect.objection) {
            (Cause::Deploy(_), Some(Objection::TroubleIsOlder)) => self.began_with_earlier_deploy(),
            (_, objection) => objection == Some(Objection::UnprovenImage),
        };
        let next = if suspects.iter().any(needs_older_revision) {
            step("choose a revision from before both changes", Command::Revisions(name.clone())).into()
        } else {
            self.read_log()
        };
        Worded::new(SuspectKind::Unknown, "", "unknown", next).because(reasons.join(" "))
    }

    /// True if the failures began right after a deploy that is older than the last one.
    fn began_with_earlier_deploy(&self) -> bool {
        let past = Past::of(self.world, self.service);
        let mut earlier = past.deploys.iter().skip(1).filter(|own| own.images().is_some() || !own.edits.is_empty());
        earlier.any(|own| self.began.may_follow(own.at) && self.began.at.since(own.at) < FIRST_FAILURE)
    }

    /// Returns the next step if nothing explains the failures. Only its operator knows whether a program that keeps
    /// exiting with code 0 is meant to do so.
    fn read_log(&self) -> Remedy {
        let Self { service, health, .. } = *self;
        let ends_cleanly = health.state.is_trouble()
            && self.topic() == Topic::NoError
            && self.has_only_clean_exits()
            && service.restart == RestartCondition::Any;
        if !ends_cleanly || service.declared_workload().is_some() || !service.names.ports.is_empty() {
            return Remedy::ReadLog(service.id.clone());
        }
        let command = format!("docker service update --label-add {WORKLOAD_LABEL}=periodic {}", quoted(&service.name));
        step("if the program is meant to exit and start again, say so with a label", Command::Line(command)).into()
    }

    fn converted_data(&self, rollback: FailedRollback<'_>) -> Worded {
        let (newer, older) = apart(rollback.newer, rollback.older);
        let reason = if rollback.has_newer_failed {
            format!("{}.", both_crash(rollback))
        } else {
            format!(
                "{older} worked before {newer}, but crashed after it, and may need a backup from before the update."
            )
        };
        // If both versions crash, neither is worth deploying again.
        let next = go_forward(self.world, self.service)
            .unwrap_or_else(|| advice("deploy a fixed newer version, or restore a backup for the older one"));
        let text = "the newer version may have converted the data";
        Worded::new(SuspectKind::Deploy, &self.service.name, text, next).because(reason)
    }

    fn before_the_trouble(&self, at: Time) -> String {
        if !self.began.may_follow(at) {
            return "after the failures began".to_owned();
        }
        let failure =
            if self.began.is_forgotten { "oldest failure in Docker's task history" } else { "failures began" };
        let time = self.began.at.since(at);
        format!("{} before the {failure}", if time.as_secs() == 0 { "just".to_owned() } else { span(time) })
    }

    fn own_deploy(&self, deploy: &Deploy<'_>, link: Option<Link>) -> Worded {
        let name = &self.service.name;
        let (what, next) = if self.is_taken_back {
            ("the update", self.read_log())
        } else if let Some(forward) = go_forward(self.world, self.service).filter(|_| deploy.rollback.is_some()) {
            ("the rollback", forward.into())
        } else if self.service.rollback().is_some() {
            ("the rollback", step("choose another revision", Command::Revisions(name.clone())).into())
        } else {
            ("the last deploy", Remedy::RollBack(self.service.id.clone()))
        };
        Worded::new(SuspectKind::Deploy, name, format!("{what}{}", deploy.describe(", which changed")), next).because(
            match link {
                Some(Link::NamedEdit) => "The error matches that change.",
                Some(Link::Defect) => "Every task of that revision hits an error of this kind.",
                Some(Link::ExplainsEngineError) => "The new image runs out of memory.",
                _ if self.is_broken_member() && self.has_never_started() => "PostgreSQL has not started since then.",
                _ if self.is_broken_member() => "Replication has not been seen to work since then.",
                _ if self.crash_times().any(|time| time >= FIRST_FAILURE) => {
                    "Since then, each task has exited after running for a while."
                }
                _ => "Tasks began to fail right afterwards.",
            },
        )
    }

    fn used_service(&self, used: &UsedService<'_>, link: Option<Link>) -> Worded {
        let (name, own) = (used.name, &self.service.name);
        let stays_down = self.health.gave_up.is_some() || self.health.is_left_down;
        let next = if stays_down && used.event.is_change() && used.undo.is_none() {
            step(format!("restart {own} once {name} works"), Command::Redeploy(own.clone(), Vec::new())).into()
        } else {
            used.remedy()
        };
        let link = match link {
            _ if !used.through.is_empty() => format!("{own} depends on {name} through {}.", used.through.join(" and ")),
            Some(Link::Used) if used.fails_others => {
                format!("The spec of {own} refers to {name}, and another client of {name} has connection errors.")
            }
            Some(Link::Used) => format!("The spec of {own} refers to {name}."),
            _ => format!("The error points to {name}."),
        };
        let at = used.at.filter(|_| !matches!(used.event, DependencyEvent::Returned));
        let when = at.map_or_default(|at| format!("That happened {}. ", self.before_the_trouble(at)));
        Worded::new(SuspectKind::Service, name, used.describe(), next).because(when + &link)
    }

    fn shared_node(&self, node: &Node) -> Worded {
        let (world, survivors, host) = (self.world, self.survivors(), &node.hostname);
        let mut reasons = Vec::new();
        if !survivors.is_empty() {
            reasons.push(format!(
                "The same revision of {} works on {}.",
                self.service.name,
                world.host_names(&survivors)
            ));
        }
        let others = causes(world).nodes.get(&node.id).into_iter().flatten().filter(|id| **id != self.service.id);
        let others: Vec<&String> = others.filter_map(|id| Some(&world.services.get(id)?.name)).collect();
        if !others.is_empty() {
            reasons.push(format!("Tasks of {} failed there too.", join_names(&others, 3)));
        }
        let exposure = Exposure::of(world, self.service);
        let can_move = exposure.may_roam() && !Data::of(self.service).is_local();
        let next = suspect_node_step(node, can_move || self.service.mode == ServiceMode::Global);
        Worded::new(SuspectKind::Node, host, format!("the node {host}"), next).because(reasons.join(" "))
    }
}
