//! The steps of a deploy that edit no spec. They create a resource or service, remove a service, send registry
//! credentials, or only watch a service or a site.
//!
//! None of these steps is rolled back. However, the rollback of a deploy ends by stopping the services that were added.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Describe;
use crate::plan::{
    ChangeRow, EditedObject, HeldValues, Inverse, Step, StepAction, StepKind, StepState, Target, Values,
};
use crate::reference::ImageRef;
use crate::swarm::UntouchedHash;
use crate::swarm::id::ServiceId;
use crate::text::sanitize::{clean, quoted};
use crate::timeline::Workload;

/// A step that edits no spec. `Step::name` names the resource, service or site that the step acts on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "does", rename_all = "kebab-case")]
pub enum ObjectStep {
    Create {
        resource: Resource,
    },
    Relabel {
        resource: Resource,
    },
    /// Creates a service. `spec` is the hash of its spec.
    CreateService {
        image: String,
        spec: String,
    },
    Login {
        service: ServiceId,
    },
    /// Posts the spec unchanged, which resumes an update that Docker has paused.
    Finish {
        service: ServiceId,
    },
    RemoveService {
        service: ServiceId,
        /// The name of a service that needs one of the removed service's ports. The removal then happens just before
        /// that service starts.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        makes_way_for: Option<String>,
    },
    /// Waits until a service works, without changing its spec.
    Watch {
        reason: WatchReason,
        image: String,
        template: UntouchedHash,
    },
    /// Checks that the site in the step's name responds. Only the process that made the plan has the full URL.
    Verify,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum WatchReason {
    /// The deploy may interrupt a dependency of this service, so the step checks that the service works as it did
    /// before.
    Client,
    /// Nothing shows that the service's last rollout or job run has finished, so the step waits for the result.
    Unproven,
}

/// The kinds of object that a stack has besides its services.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::IntoStaticStr, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
pub enum Resource {
    Network,
    Secret,
    Config,
}

impl Resource {
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// The stages of a deploy, in order. A stage begins only when all earlier stages are done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    Resources,
    Services,
    Clients,
    Sites,
    /// Updates the services that run on a schedule. From this stage on, the deploy counts as working, and a failure
    /// does not roll it back.
    Periodic,
    /// Posts unchanged specs, for example to send registry credentials. Each post overwrites Docker's previous spec.
    Logins,
    Removals,
}

impl ObjectStep {
    pub(super) fn row(&self) -> ChangeRow {
        let (word, detail) = match self {
            Self::Create { resource } => (format!("new {}", resource.word()), String::new()),
            Self::Relabel { resource } => (format!("{} labels", resource.word()), "changed".to_owned()),
            Self::CreateService { image, .. } => (
                "new service".to_owned(),
                clean(&ImageRef::parse(image).map_or_else(|_| image.clone(), |image| image.short(true))),
            ),
            Self::Login { .. } => ("login".to_owned(), "your registry credentials are sent".to_owned()),
            Self::Finish { .. } => ("update".to_owned(), "paused; will be resumed".to_owned()),
            Self::RemoveService { makes_way_for: None, .. } => ("removed".to_owned(), "with its logs".to_owned()),
            Self::RemoveService { makes_way_for: Some(taker), .. } => {
                ("removed".to_owned(), clean(&format!("before {taker} starts, which needs its port")))
            }
            Self::Verify => ("checked".to_owned(), "after the old tasks have stopped".to_owned()),
            Self::Watch { reason: WatchReason::Client, .. } => {
                ("unchanged".to_owned(), "must still work afterwards".to_owned())
            }
            Self::Watch { reason: WatchReason::Unproven, .. } => {
                ("unchanged".to_owned(), "not known to work yet, so the deploy waits for it".to_owned())
            }
        };
        ChangeRow { word, detail }
    }
}

impl Describe for ObjectStep {
    fn target(&self) -> Target<'_> {
        match self {
            Self::Login { service } | Self::Finish { service } | Self::RemoveService { service, .. } => {
                Target::Service(service)
            }
            _ => Target::Nothing,
        }
    }

    fn special_label(&self, _: StepAction) -> Option<&'static str> {
        Some(match self {
            Self::Create { .. } | Self::CreateService { .. } => "create",
            Self::Relabel { .. } => "relabel",
            Self::Login { .. } => "log in",
            Self::Finish { .. } => "finish",
            Self::RemoveService { .. } => "remove",
            Self::Watch { .. } => "check",
            Self::Verify => "verify",
        })
    }

    fn values(&self, name: &dyn Fn(&str) -> String) -> Values {
        let (from, to) = match self {
            Self::Create { .. } => ("none", self.row().word),
            Self::CreateService { image, .. } => ("none", name(image)),
            Self::Relabel { .. } => ("old labels", "the file's labels".to_owned()),
            Self::Login { .. } => ("old credentials", "your credentials".to_owned()),
            Self::Finish { .. } => ("paused", "finished".to_owned()),
            Self::RemoveService { .. } => ("in the stack", "removed".to_owned()),
            Self::Watch { .. } => ("unchanged", "working".to_owned()),
            Self::Verify => ("not checked", "verified".to_owned()),
        };
        Values { from: from.to_owned(), to }
    }

    fn inverse(&self) -> Inverse {
        Inverse::Stays
    }

    fn command(&self, step: &Step) -> String {
        match self {
            Self::Login { .. } => format!("docker service update --with-registry-auth {}", quoted(&step.name)),
            Self::Finish { .. } => format!("docker service update {}", quoted(&step.name)),
            Self::RemoveService { .. } => format!("docker service rm {}", quoted(&step.name)),
            Self::Watch { .. } => format!("docker service ps {}", quoted(&step.name)),
            Self::Verify => format!("curl --fail {}", quoted(&step.name)),
            _ => format!("# {} comes from the stack file or release", clean(&step.name)),
        }
    }

    fn effect(&self, step: &Step) -> String {
        step.effect.moves()
    }

    fn touched(&self) -> Vec<&ServiceId> {
        if let Self::RemoveService { service, .. } = self { vec![service] } else { Vec::new() }
    }

    fn held_by(&self, _: EditedObject<'_>) -> HeldValues {
        HeldValues { before: true, after: matches!(self, Self::Login { .. } | Self::Finish { .. }) }
    }
}

impl Step {
    pub fn object(&self) -> Option<&ObjectStep> {
        if let StepKind::Object(object) = &self.kind { Some(object) } else { None }
    }

    /// Returns the word to show for `state` in this kind of step, such as `creating` instead of `updating`.
    pub fn state_word(&self, state: StepState, is_refused: bool) -> &'static str {
        match (self.object(), state) {
            (Some(ObjectStep::Create { .. } | ObjectStep::CreateService { .. }), StepState::Updating) => "creating",
            (Some(ObjectStep::CreateService { .. }), StepState::RollingBack) => "stopping",
            (Some(ObjectStep::CreateService { .. }), StepState::RolledBack) if !is_refused => "stopped",
            (Some(ObjectStep::RemoveService { .. }), StepState::Updating) => "removing",
            (Some(ObjectStep::Watch { .. }), StepState::Updating) => "checking",
            (Some(ObjectStep::Verify), StepState::Updating) => "verifying",
            (_, StepState::Done) if self.watches_client() => "no new failures seen",
            (_, StepState::Done)
                if self.expects.workload == Workload::Job && self.stage() == Stage::Services && self.disturbs() =>
            {
                "completed"
            }
            (object, _) => state.word(is_refused || object.is_some()),
        }
    }

    pub fn creates_service(&self) -> bool {
        matches!(self.object(), Some(ObjectStep::CreateService { .. }))
    }

    pub fn removes_service(&self) -> bool {
        matches!(self.object(), Some(ObjectStep::RemoveService { .. }))
    }

    pub fn finishes_update(&self) -> bool {
        matches!(self.object(), Some(ObjectStep::Finish { .. }))
    }

    /// True if the step sends registry credentials to a service whose tasks cannot start without them.
    pub fn fixes_missing_credentials(&self) -> bool {
        matches!(self.object(), Some(ObjectStep::Login { .. })) && self.effect.starts > 0
    }

    pub fn only_watches(&self) -> bool {
        matches!(self.object(), Some(ObjectStep::Watch { .. }))
    }

    pub fn verifies(&self) -> bool {
        self.stage() == Stage::Sites
    }

    pub(crate) fn writes_nothing(&self) -> bool {
        self.only_watches() || self.verifies()
    }

    pub fn watches_client(&self) -> bool {
        self.stage() == Stage::Clients
    }

    /// True if the step creates or updates a service or job during the `Services` stage. The deploy waits for these
    /// rollouts, but not for the updates in later stages.
    pub fn rolls_out(&self) -> bool {
        self.stage() == Stage::Services && !self.only_watches()
    }

    /// True if the step creates, edits or removes a service.
    pub fn changes_service(&self) -> bool {
        self.rolls_out() || matches!(self.stage(), Stage::Periodic | Stage::Removals)
    }

    pub(crate) fn stage(&self) -> Stage {
        match self.object() {
            Some(ObjectStep::Create { .. } | ObjectStep::Relabel { .. }) => Stage::Resources,
            Some(ObjectStep::Login { .. } | ObjectStep::Finish { .. }) => Stage::Logins,
            Some(ObjectStep::Verify) => Stage::Sites,
            Some(ObjectStep::RemoveService { makes_way_for: None, .. }) => Stage::Removals,
            Some(ObjectStep::RemoveService { .. }) => Stage::Services,
            Some(ObjectStep::Watch { reason: WatchReason::Client, .. }) => Stage::Clients,
            _ if self.expects.workload == Workload::Periodic => Stage::Periodic,
            _ => Stage::Services,
        }
    }
}
