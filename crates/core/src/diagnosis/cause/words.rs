//! Turns each suspect into text for the user, together with a remedy. Start at `Trouble::word`.

use super::suspect::{Cause, FailedRollback, Link, Objection, Suspect};
use super::trouble::Trouble;
use super::used_service::{DependencyEvent, UsedService};
use crate::diagnosis::cause::causes;
use crate::diagnosis::rejoined_nodes::has_rejoined;
use crate::diagnosis::remedy::{advice, double_memory, free_space, go_forward, step};
use crate::diagnosis::{DiagnosisSuspect, NextStep, Remedy, SuspectKind};
use crate::history::Deploy;
use crate::image::registry::{Fact, FactQuery, Facts, LookupError};
use crate::reference::{ImageRef, apart, same, short};
use crate::swarm::postmortem::Topic;
use crate::swarm::safety_labels::WORKLOAD_LABEL;
use crate::swarm::{Availability, Database, Node, NodeState, RestartCondition, ServiceMode};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::sentence::statement;
use crate::text::size::memory;
use crate::text::{clean, join_names, quoted};
use crate::time::{Time, span};
use crate::timeline::limits::FIRST_FAILURE;
use crate::timeline::{Surplus, Workload};
use crate::world::exposure::{Data, Exposure};

pub(super) struct Worded {
    pub suspect: DiagnosisSuspect,
    pub remedy: Remedy,
}

impl Worded {
    fn new(kind: SuspectKind, subject: &str, text: impl AsRef<str>, remedy: impl Into<Remedy>) -> Self {
        let suspect = DiagnosisSuspect {
            kind,
            subject: clean(subject),
            is_certain: false,
            text: clean(text.as_ref()),
            reason: String::new(),
        };
        Self { suspect, remedy: remedy.into() }
    }

    fn certain(mut self, is_certain: bool) -> Self {
        self.suspect.is_certain = is_certain;
        self
    }

    fn because(mut self, reason: impl AsRef<str>) -> Self {
        self.suspect.reason = clean(reason.as_ref());
        self
    }
}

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
    pub(super) fn word(&self, facts: &Facts, suspect: &Suspect<'_>) -> Worded {
        let is_certain = suspect.link == Some(Link::Proven);
        let name = self.service.name.as_str();
        let mut alike = self.failures.clone();
        alike.retain(|task| task.error == self.failures[0].error);
        let on = self.world.host_names(&alike);
        let (is, does, has) = if self.is_over() { ("was", "did", "had") } else { ("is", "does", "has") };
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
            Cause::Platform => self.wrong_platform(facts, &on),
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
                    advice(format!("bring {host} back online"))
                };
                Worded::new(SuspectKind::Node, host, format!("{host} is {}", node.standing()), next).certain(true)
            }
            Cause::Memory => self.lack_of_memory(is_certain, &on),
            Cause::ProgramMemory => self.full_heap(),
            Cause::Disk => {
                let next = free_space(&on);
                Worded::new(SuspectKind::Disk, &on, format!("a disk on {on} {is} full"), next).certain(is_certain)
            }
            Cause::BindSource(path) => {
                let next = advice(format!(
                    "mount or restore {path} on {on}; with an empty directory, the service starts without its \
                         data"
                ));
                Worded::new(SuspectKind::BindSource, path, format!("{path} {does} not exist on {on}"), next)
                    .certain(true)
            }
            Cause::Volume(volume) => {
                let node = self.postmortem().and_then(|found| self.world.nodes.get(found.node.as_ref()?));
                let on = node.map_or(on.as_str(), |node| &node.hostname);
                let how = format!(
                    "scale the service to 0, save any data in the volume, remove the volume on {on}, then \
                         scale back up"
                );
                let text = format!("{on} {has} the volume {} with different options", volume.name);
                // The containers of tasks that never started are left behind, and keep the volume in use.
                let filter = quoted(&format!("volume={}", volume.name));
                let command =
                    format!("docker ps -aqf {filter} | xargs -r docker rm; docker volume rm {}", quoted(&volume.name));
                Worded::new(SuspectKind::VolumeOptions, &volume.name, text, step(how, Command::Line(command)))
                    .certain(volume.is_certain)
                    .because("A volume keeps the options that it was created with.")
            }
            Cause::Port => {
                let next = advice(format!("stop the process that uses the port; `ss -lntup` on {on} shows which one"));
                Worded::new(SuspectKind::Port, &on, format!("a published port {is} already in use on {on}"), next)
                    .certain(true)
            }
            Cause::Image => self.image(facts, &on),
            Cause::Placement => Worded::new(
                SuspectKind::Placement,
                name,
                "no node can run the task",
                step("see why each node is ruled out", Command::WhyPending(name.to_owned())),
            )
            .certain(true),
            Cause::RepeatedJob => {
                let next = step(
                    format!("remove the job; {}", Surplus::REMEDY),
                    Command::Line(format!("docker service rm {}", quoted(name))),
                );
                Worded::new(SuspectKind::Restarts, name, Surplus::CAUSE, next)
                    .because("This is a Docker bug (moby#53632).")
            }
            Cause::NotRestarted => {
                let condition = &self.service.restart;
                let text = format!(
                    "with the restart condition {condition}, Docker does not replace a task that exits this way"
                );
                let may_be_job = Workload::of_spec(self.service).is_none() && Database::server(self.service).is_none();
                let what = if may_be_job {
                    "if the service is a job, label it `pinnace.workload=job`; otherwise restart it"
                } else {
                    "restart the service"
                };
                Worded::new(
                    SuspectKind::Restarts,
                    name,
                    text,
                    step(what, Command::Redeploy(name.to_owned(), Vec::new())),
                )
                .certain(true)
                .because("With the condition `any`, Docker restarts a task after every exit.")
            }
            Cause::RestartsUsedUp(attempts) => {
                let text =
                    format!("the restart limit is reached (max_attempts {attempts}), so Docker starts no more tasks");
                Worded::new(
                    SuspectKind::Restarts,
                    name,
                    text,
                    step("fix the cause, then restart the service", Command::Redeploy(name.to_owned(), Vec::new())),
                )
                .certain(true)
            }
        }
    }

    pub(super) fn not_known(&self, suspects: &[Suspect<'_>]) -> Worded {
        let mut reasons: Vec<String> =
            suspects.iter().filter_map(doubt).take(2).map(|doubt| statement(&doubt)).collect();
        if reasons.is_empty() && self.began.is_forgotten && !self.failures.is_empty() {
            reasons.push("Docker's task history no longer shows when the failures began.".to_owned());
        }
        let name = &self.service.name;
        let next = if suspects.iter().any(|suspect| suspect.objection == Some(Objection::UnprovenImage)) {
            step("choose a revision from before both changes", Command::Revisions(name.clone())).into()
        } else {
            self.read_log()
        };
        Worded::new(SuspectKind::Unknown, "", "unknown", next).because(reasons.join(" "))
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

    /// Describes a program that is not built for the node's platform. The kernel gives the same error for a script
    /// without a `#!` line, so only the registry's list of platforms can prove this cause.
    fn wrong_platform(&self, facts: &Facts, on: &str) -> Worded {
        let task = self.failures.first();
        let image = task.map_or(self.service.image(), |task| &task.image);
        let needed = task.and_then(|task| self.world.node_of(task)).map(|node| node.platform.to_string());
        let needed = needed.unwrap_or_else(|| "the node's platform".to_owned());
        let built = facts.image(image).known().and_then(|found| found.platforms.as_deref()).unwrap_or_default();
        let built: Vec<String> = built.iter().map(ToString::to_string).collect();
        let build = advice(format!("build the image for {needed}"));
        if built.is_empty() || built.iter().any(|platform| platform.starts_with(&needed)) {
            let text = format!("the program in the image is not built for {needed}, the platform of {on}");
            return Worded::new(SuspectKind::Image, image, text, build)
                .because("A script without a `#!` line gives the same error.");
        }
        let text = format!("the image is built for {}, but the platform of {on} is {needed}", join_names(&built, 3));
        Worded::new(SuspectKind::Image, image, text, build).certain(true)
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

    fn full_heap(&self) -> Worded {
        let outer = self.service.memory_limit.map(|limit| format!(", within the service's {}", memory(limit)));
        let next = advice(format!("raise the program's own limit, such as its heap size{}", outer.unwrap_or_default()));
        Worded::new(SuspectKind::Memory, &self.service.name, "the program ran out of memory", next)
            .because("The program reported this itself; the kernel did not kill it.")
    }

    fn lack_of_memory(&self, is_certain: bool, on: &str) -> Worded {
        let name = &self.service.name;
        let (limit, next) = match self.service.memory_limit {
            Some(limit) => (format!(" (limit {})", memory(limit)), double_memory(self.service, limit)),
            None => (
                " (no limit)".to_owned(),
                advice(format!("check the program's own memory limit, and what else uses memory on {on}")),
            ),
        };
        // A replaced revision may have had a different limit.
        let text = format!("the container ran out of memory{}", if self.is_replaced { "" } else { &limit });
        Worded::new(SuspectKind::Memory, name, text, next).certain(is_certain).because(if is_certain {
            "The kernel killed the container.".to_owned()
        } else {
            format!("`dmesg` on {on} shows whether the kernel killed the container.")
        })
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
            _ if matches!(used.event, DependencyEvent::Absent) => "The error mentions that name.".to_owned(),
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

    /// Describes why a pull failed, using the registry's answer. Docker's own error is of little use: most versions
    /// report `No such image` for every failed pull.
    fn image(&self, facts: &Facts, on: &str) -> Worded {
        let image = self.failures.first().map_or(self.service.image(), |task| &task.image);
        let (name, host) = (&self.service.name, ImageRef::parse(image).map_or_default(|image| image.host));
        // Without a digest, the redeploy cannot keep the same build.
        let mut flags = if image.contains('@') { Vec::new() } else { vec![Flag::Newest] };
        flags.push(Flag::SendCredentials);
        // Sending credentials restarts no running task, and Docker retries the missing tasks by itself.
        let renew = if self.health.running > 0 && self.health.gave_up.is_none() {
            Command::Set(name.clone(), vec![Flag::SendCredentials])
        } else {
            Command::Redeploy(name.clone(), flags)
        };
        let send = |text: &str| step(text, renew.clone());
        let look = advice(format!("on {on}, check the Docker daemon log, the disk, and the connection to {host}"));
        let nodes = self.failures.iter().filter_map(|task| self.world.nodes.get(task.node.as_ref()?));
        let proof = facts.why_unpullable(image, nodes).filter(|why| *why != LookupError::NotFound);
        match facts.image(image) {
            _ if self.is_over() => Worded::new(SuspectKind::Image, image, "the pull failed", look).certain(true),
            _ if let Some(why) = proof => {
                let text = format!("the image cannot be pulled: {}", why.sentence(&host, "such image"));
                Worded::new(SuspectKind::Image, image, text, advice(why.hint(&host).to_string())).certain(true)
            }
            Fact::Known { .. } if facts.exists(&FactQuery::Public(image.to_owned())).known() == Some(&false) => {
                let text = format!("{host} requires credentials, and the service has none that work");
                Worded::new(SuspectKind::Login, &host, text, send("send the service your registry credentials"))
                    .because("Your own credentials can pull the image.")
            }
            Fact::Known { .. } => Worded::new(
                SuspectKind::Image,
                image,
                format!("{host} has the image, but {on} could not pull it"),
                look,
            ),
            Fact::Failed { why: why @ LookupError::NotFound, .. } => {
                let text = format!("{}, so no node can pull it", why.sentence(&host, "such image"));
                let next = if image.contains('@') {
                    step(
                        "push that build again, or use the image that its tag points to now",
                        Command::Redeploy(name.clone(), vec![Flag::Newest]),
                    )
                } else {
                    advice("push the image, or update the service to an image that exists")
                };
                Worded::new(SuspectKind::Image, image, text, next).certain(true)
            }
            Fact::Failed { why, .. } if why.concerns_login() => Worded::new(
                SuspectKind::Login,
                &host,
                why.sentence(&host, "such image"),
                send(&format!("run {}, then", Command::Login(host.clone()))),
            ),
            Fact::Failed { why: LookupError::Unreachable(_), .. } => {
                Worded::new(SuspectKind::Image, image, format!("{host} cannot be reached from this machine"), look)
            }
            Fact::Failed { why, .. } => Worded::new(SuspectKind::Image, image, why.sentence(&host, "such image"), look),
            Fact::Pending => Worded::new(SuspectKind::Image, image, format!("asking {host} …"), look).certain(true),
            Fact::Unknown => Worded::new(SuspectKind::Image, image, "the pull failed", look).certain(true),
        }
    }
}
