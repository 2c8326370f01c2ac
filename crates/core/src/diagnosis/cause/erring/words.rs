//! The words for a service that logs errors.

use super::{Blame, Erring};
use crate::diagnosis::NextStep;
use crate::diagnosis::cause::complaint::Complaint;
use crate::diagnosis::next_step::{advice, mend_root, step};
use crate::swarm::postmortem::Topic;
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
            (Some(server), _) => format!("{text}, likely because of {}", server.name),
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
        if let Some(past) = self.error.past.filter(|_| self.deploy.is_some() && self.server.is_none()) {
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
        if let Some(server) = &self.server {
            let when = if server.event.is_change() { " when the errors began" } else { "" };
            return Some(clean(&format!("likely: {}{when}.", server.describe())));
        }

        if let Some(job) = self.job {
            let text = format!(
                "likely: the job {}. The errors began when it ran, and a rollback does not undo a job.",
                job.name
            );
            return Some(clean(&text));
        }

        if matches!(self.blame, Blame::Later | Blame::Unknown)
            && let Some(possible) = Complaint::of_error(self.world, self.service, self.error).possible_cause()
        {
            return Some(clean(&format!("not known. {possible}")));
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
            Some(server) if server.remedy.is_some() => mend_root(server.name, server.remedy.clone()),
            Some(server) if server.service.is_none() => advice(format!("deploy {} again", server.name)),
            Some(server) => step(format!("look at {}", server.name), Command::Why(server.name.to_owned())),
            _ if let Some(job) = self.job => {
                step(format!("see what {} did", job.name), Command::Logs(job.name.clone()))
            }
            None if let Some(rollback) = self.own_remedy() => step("roll it back", rollback),
            None if self.blames_release() => step("choose an earlier revision", Command::Revisions(name)),
            _ if let [UnknownHost::Outside(host), ..] =
                self.world.unknown_hosts(self.service, &self.error.words)[..] =>
            {
                advice(format!("check {host}, which is outside the swarm"))
            }
            _ if self.error.words.topic == Topic::Disk && !self.world.is_sampling() => {
                step("measure the disks", Command::MeasureNodes(name))
            }
            // Its own log would only repeat the error.
            _ if let [server] = self.world.named_in(self.service, &self.error.words)[..] => {
                step(format!("read the log of {}", server.name), Command::Logs(server.name.clone()))
            }
            _ => step("read the log", Command::Logs(name)),
        }
    }
}
