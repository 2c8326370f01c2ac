//! A possible cause in words, with its remedy, and the needs that such a cause can concern.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::diagnosis::{DiagnosisSuspect, Remedy, SuspectKind};
use crate::text::clean;

/// Something that a task needs in order to work.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::VariantArray, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Need {
    /// The image exists, fits the node's platform, and the node can pull it.
    Image,
    /// A node may take the task, and has the memory and the disk space for it.
    Room,
    /// The published ports are free, and the node can join the task's networks.
    Ports,
    /// The mounts, secrets and configs exist where the task runs, and the program can use them.
    Mounts,
    /// Each name that the task calls belongs to a running service on a shared network, which offers that port and
    /// accepts the login.
    Calls,
    /// Those who call the task can find it.
    Callers,
    /// What the stack file asks for has taken effect.
    File,
    /// The program can start, pass its health check, and stop in time.
    StartAndStop,
}

impl Need {
    pub fn label(self) -> &'static str {
        match self {
            Self::Image => "image",
            Self::Room => "room",
            Self::Ports => "ports",
            Self::Mounts => "mounts",
            Self::Calls => "calls",
            Self::Callers => "callers",
            Self::File => "file",
            Self::StartAndStop => "start/stop",
        }
    }
}

/// How an unmet need relates to the service's last deploy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// A deploy can make the need unmet. If the deploy is blamed too, a rollback is the quickest remedy.
    Revision,
    /// The need's own remedy comes first, but the deploy remains a suspect.
    Open,
    /// Any image would have failed, so the deploy is cleared.
    Surroundings,
}

#[derive(Clone)]
pub(super) struct Unmet {
    pub need: Need,
    pub origin: Origin,
    pub worded: Worded,
}

#[derive(Clone)]
pub(crate) struct Worded {
    pub suspect: DiagnosisSuspect,
    pub remedy: Remedy,
}

impl Worded {
    pub(super) fn new(kind: SuspectKind, subject: &str, text: impl AsRef<str>, remedy: impl Into<Remedy>) -> Self {
        let suspect = DiagnosisSuspect {
            kind,
            subject: clean(subject),
            is_certain: false,
            text: clean(text.as_ref()),
            reason: String::new(),
        };
        Self { suspect, remedy: remedy.into() }
    }

    pub(super) fn certain(mut self, is_certain: bool) -> Self {
        self.suspect.is_certain = is_certain;
        self
    }

    pub(super) fn because(mut self, reason: impl AsRef<str>) -> Self {
        self.suspect.reason = clean(reason.as_ref());
        self
    }
}

#[cfg(test)]
impl Unmet {
    pub fn sample(kind: SuspectKind, origin: Origin) -> Box<Self> {
        let worded = Worded::new(kind, "", "", crate::diagnosis::remedy::advice(""));
        Box::new(Self { need: Need::Room, origin, worded })
    }
}
