//! The words for a service that logs errors.

use super::servers::{ServerSign, SuspectServer, deployed_before};
use super::{Blame, Erring, is_blamed};
use crate::diagnosis::NextStep;
use crate::diagnosis::next_step::{advice, step};
use crate::history::Past;
use crate::swarm::postmortem::Topic;
use crate::swarm::{HealthState, Service};
use crate::text::clean;
use crate::text::command::Command;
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
            (_, Blame::EarlierRelease) => format!("{text}, since an earlier deploy"),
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

        if matches!(self.blame, Blame::Later | Blame::Unknown)
            && let Some((other, deploy)) = deployed_before(self.world, self.service, self.error)
        {
            let changed = format!("{}, which changed{}", other.name, deploy.describe(" its"));
            return Some(clean(&format!("not known. Possibly {changed} just before the errors began.")));
        }

        let deploy = self.origin.as_ref().filter(|_| self.blame == Blame::EarlierRelease).or(self.deploy.as_ref())?;
        let own = format!("its own deploy{}", deploy.describe(", which changed its"));
        Some(clean(&match self.blame {
            Blame::Release => format!("likely: {own}. The errors began with it."),
            Blame::EarlierRelease => {
                format!("likely: {own}. The errors began with it, and no later deploy has ended them.")
            }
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
        match &self.server {
            Some(SuspectServer { service, sign }) => match sign {
                ServerSign::Changed(_) => roll_back(service),
                ServerSign::Down if self.world.state(&service.id) == HealthState::Stopped => step(
                    format!("start {} again", service.name),
                    Command::Scale(service.name.clone(), self.world.replicas_before_stop(service)),
                ),
                ServerSign::Down => {
                    step(format!("see why {} does not run", service.name), Command::Why(service.name.clone()))
                }
                ServerSign::LogsErrors if is_blamed(self.world, service) => roll_back(service),
                _ => step(format!("look at {}", service.name), Command::Why(service.name.clone())),
            },
            _ if let Some(job) = self.job => {
                step(format!("see what {} did", job.name), Command::Logs(job.name.clone()))
            }
            None if self.blames_release() && Past::of(self.world, self.service).has_gone_back() => {
                step("choose an earlier revision", Command::Revisions(name))
            }
            None if self.blames_release() => step("roll it back", Command::rollback(&name)),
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

fn roll_back(server: &Service) -> NextStep {
    step(format!("roll {} back", server.name), Command::rollback(&server.name))
}
