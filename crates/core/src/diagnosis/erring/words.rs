//! The words for a service that logs errors, has stopped to, or is silent.

use super::servers::{ServerSign, SuspectServer};
use super::{Blame, Erring};
use crate::diagnosis::NextStep;
use crate::diagnosis::cause::replicas_before_stop;
use crate::diagnosis::next_step::{advice, step};
use crate::history::{Deploy, Past};
use crate::swarm::postmortem::{PreviousLog, Stretch, Topic};
use crate::swarm::{HealthState, Service};
use crate::text::clean;
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::name_list::counted;
use crate::time::span;
use crate::timeline::limits::SETTLED;
use crate::world::{UnknownHost, World};

impl Erring<'_> {
    /// Quotes the error, with its rate and for how long it has come.
    pub fn describe(&self) -> String {
        let error = self.error;
        let is_known = error.past.is_some_and(|past| past.is_beginning);
        let lasted = span(error.last.since(error.since()));
        format!(
            "{} ({}, for {}{lasted})",
            error.words.text,
            error.describe_rate(),
            if is_known { "" } else { "at least " }
        )
    }

    /// Adds to a text where the errors come from, if that is known.
    pub(crate) fn with_origin(&self, text: &str) -> String {
        clean(&match (&self.server, self.blame) {
            (Some(server), _) => format!("{text}, likely because of {}", server.service.name),
            (_, Blame::Release) => format!("{text}, since its deploy"),
            (_, Blame::PossiblyRelease) => format!("{text}, possibly since its deploy"),
            (_, Blame::Later) => format!("{text}, from well after its deploy"),
            (_, Blame::Older) => format!("{text}, older than its deploy"),
            _ => text.to_owned(),
        })
    }

    /// Says what share of the requests fails, and what the previous revision logged.
    pub fn evidence(&self) -> Option<String> {
        let now = self.error.requests;
        let mut parts = Vec::from_iter(
            now.map(|now| format!("{} of {} requests to the affected paths fail.", now.failed, now.all)),
        );
        if let Some(past) = self.error.past.filter(|_| self.deploy.is_some()) {
            parts.push(match past.before {
                PreviousLog::Gone => "No log from before the deploy is left.".to_owned(),
                PreviousLog::Unreadable => "The log from before the deploy could not be read.".to_owned(),
                PreviousLog::Read(Stretch { requests: Some(then), .. }) if now.is_some() => {
                    format!("Before the deploy: {} of {}.", then.failed, then.all)
                }
                PreviousLog::Read(Stretch { errors: 0, duration, .. }) => {
                    format!("Before the deploy: not once in {}.", span(duration))
                }
                PreviousLog::Read(Stretch { errors, duration, .. }) => {
                    format!("Before the deploy: {} in {}.", counted(errors, "time"), span(duration))
                }
            });
        }
        (!parts.is_empty()).then(|| parts.join(" "))
    }

    /// Says who is blamed, and why.
    pub fn cause(&self) -> Option<String> {
        if let Some(SuspectServer { service, sign }) = &self.server {
            let what = match sign {
                ServerSign::Down => "does not run".to_owned(),
                ServerSign::Changed(deploy) => format!("changed{} when the errors began", deploy.describe(" its")),
                ServerSign::Restarted => "restarted when the errors began".to_owned(),
                ServerSign::FailsForOthers(other) => format!("fails for {} too", other.name),
                ServerSign::LogsErrors => "has logged errors since the same time".to_owned(),
            };
            return Some(clean(&format!("likely: {} {what}.", service.name)));
        }

        let deploy = self.deploy.as_ref()?;
        let own = format!("its own deploy{}", deploy.describe(", which changed its"));
        Some(clean(&match self.blame {
            Blame::Release => format!("likely: {own}. The errors began with it."),
            Blame::PossiblyRelease => {
                match self.error.past.filter(|past| past.is_start_whole && past.start.duration >= SETTLED) {
                    Some(past) => format!(
                        "not known. Possibly {own}, but the errors began {} after its start.",
                        span(past.start.duration)
                    ),
                    None => format!("not known. Possibly {own}; the logs do not prove it."),
                }
            }
            Blame::Later => {
                let clean_start = span(self.error.past?.start.duration);
                format!("likely not its last deploy: that ran for {clean_start} or more without this error.")
            }
            Blame::Older => "not its last deploy: the previous revision logged this error too.".to_owned(),
            Blame::Rare => "not known. So few errors do not speak against its last deploy.".to_owned(),
            Blame::Server | Blame::Unknown => return None,
        }))
    }

    pub(crate) fn next(&self) -> NextStep {
        let name = self.service.name.clone();
        match (&self.server, &self.deploy) {
            (Some(SuspectServer { service, sign }), _) => match sign {
                ServerSign::Changed(write) => roll_back(&format!("roll {} back", service.name), service, write),
                ServerSign::Down if self.world.state(&service.id) == HealthState::Stopped => step(
                    format!("start {} again", service.name),
                    Command::Scale(service.name.clone(), replicas_before_stop(self.world, service)),
                ),
                ServerSign::Down => {
                    step(format!("see why {} does not run", service.name), Command::Why(service.name.clone()))
                }
                _ => step(format!("look at {}", service.name), Command::Why(service.name.clone())),
            },
            (None, _) if self.blame == Blame::Release && Past::of(self.world, self.service).has_gone_back() => {
                step("choose an earlier revision", Command::Revisions(name))
            }
            (None, Some(write)) if self.blame == Blame::Release => roll_back("roll it back", self.service, write),
            _ if let [UnknownHost::Outside(host), ..] =
                self.world.unknown_hosts(self.service, &self.error.words)[..] =>
            {
                advice(format!("check {host}, which is outside the swarm"))
            }
            _ if self.error.words.topic == Topic::Disk && !self.world.is_sampling() => {
                step("measure the disks", Command::MeasureNodes(name))
            }
            _ => step("read the log", Command::Logs(name)),
        }
    }
}

/// A service whose tasks run gets only its image back, unless the command asks for more.
fn roll_back(text: &str, service: &Service, deploy: &Deploy<'_>) -> NextStep {
    let flags = if deploy.edits.is_empty() { Vec::new() } else { vec![Flag::LastDeploy] };
    step(text, Command::Rollback(service.name.clone(), flags))
}

/// Says that the errors of a service have stopped, and that it has been silent since its deploy.
pub fn describe_quiet(world: &World, service: &Service) -> Vec<String> {
    describe_recovery(world, service).into_iter().chain(describe_silence(world, service)).collect()
}

/// Says for how long a service has not logged the error that it kept logging.
pub(crate) fn describe_recovery(world: &World, service: &Service) -> Option<String> {
    let stopped = world.stopped_error(&service.id)?;
    let lead = if stopped.quiet > stopped.error.telling_pause() { "recovered: " } else { "" };
    Some(format!("{lead}no error for {}; before, {}", span(stopped.quiet), stopped.error.describe_rate()))
}

/// Says that a service has logged nothing since its deploy, although it did before.
fn describe_silence(world: &World, service: &Service) -> Option<String> {
    let interval = world.running_log(&service.id)?.found.earlier_interval?;
    let rate = if interval.as_secs() == 0 {
        "several lines a second".to_owned()
    } else {
        format!("a line about every {}", span(interval))
    };
    Some(format!("it has logged nothing since it started; before the deploy, {rate}"))
}
