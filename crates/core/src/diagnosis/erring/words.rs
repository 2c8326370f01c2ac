//! The words for a service that logs errors.

use super::servers::{ServerSign, SuspectServer};
use super::{Blame, Erring};
use crate::diagnosis::NextStep;
use crate::diagnosis::cause::replicas_before_stop;
use crate::diagnosis::next_step::{advice, step};
use crate::history::{Deploy, Past};
use crate::swarm::postmortem::Topic;
use crate::swarm::{HealthState, Service};
use crate::text::clean;
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::name_list::counted;
use crate::time::span;
use crate::timeline::activity::{PreviousLog, Stretch};
use crate::timeline::limits::SETTLED;
use crate::world::UnknownHost;

impl Erring<'_> {
    /// Quotes the error, with its rate and for how long it has come.
    pub fn describe(&self) -> String {
        let error = self.error;
        let lasted = span(error.last.since(error.oldest));
        format!(
            "{} ({}, for {}{lasted})",
            error.words.text,
            error.describe_rate(),
            if error.is_beginning { "" } else { "at least " }
        )
    }

    /// Adds to a text where the errors come from, if that is known.
    pub(crate) fn with_origin(&self, text: &str) -> String {
        clean(&match (&self.server, self.blame) {
            (Some(server), _) => format!("{text}, likely because of {}", server.service.name),
            _ if let Some(job) = self.job => format!("{text}, since the job {} ran", job.name),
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
        let example = self.error.explained.as_ref().map(|(_, request)| format!(" ({request})")).unwrap_or_default();
        let mut parts = Vec::from_iter(
            now.map(|now| format!("{} of {} requests to the affected paths fail{example}.", now.failed, now.all)),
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

        if let Some(job) = self.job {
            let text = format!(
                "likely: the job {}. The errors began when it ran, and a rollback does not undo a job.",
                job.name
            );
            return Some(clean(&text));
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
            Blame::Server | Blame::Job | Blame::Unknown => return None,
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
                ServerSign::LogsErrors
                    if let Some(Erring { blame: Blame::Release, deploy: Some(write), .. }) =
                        Erring::of(self.world, service)
                        && !Past::of(self.world, service).has_gone_back() =>
                {
                    roll_back(&format!("roll {} back", service.name), service, &write)
                }
                _ => step(format!("look at {}", service.name), Command::Why(service.name.clone())),
            },
            _ if let Some(job) = self.job => {
                step(format!("see what {} did", job.name), Command::Logs(job.name.clone()))
            }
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
