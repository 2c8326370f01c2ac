//! The window shown while the operator's credentials are checked with a registry, before pinnace plans to send them to
//! a service.

use pinnace_core::plan::Hotfix;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;

use crate::config::KeyContext;
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::msg::Effect;
use crate::prompts::TextDialog;
use crate::widgets::hint;
use pinnace_core::text::sentence::statement;

#[derive(Clone, Debug)]
pub struct LoginCheck {
    pub(crate) cluster: ClusterId,
    pub(crate) group: GroupKey,
    pub(crate) service: ServiceId,
    title: String,
}

impl LoginCheck {
    pub(crate) fn begin(model: &Model, cluster: ClusterId, id: &ServiceId, effects: &mut Vec<Effect>) -> Option<Self> {
        let service = model.clusters[cluster].world.services.get(id)?;
        effects.push(Effect::ProposeHotfix { cluster, service: id.clone(), edits: vec![Hotfix::SendLogin] });
        let title = format!("registry credentials of {}", clean(&service.name));
        Some(Self { cluster, group: GroupKey::of(service), service: id.clone(), title })
    }

    pub(crate) fn waiting(&self) -> TextDialog {
        TextDialog::new(self.title.clone(), vec!["checking your credentials with the registry …".to_owned()])
    }

    pub(crate) fn refused(&self, model: &Model, problem: &Problem) -> TextDialog {
        let mut lines = vec![statement(&clean(&problem.why))];
        if !problem.hint.is_empty() {
            lines.push(hint::text(&problem.hint, model, KeyContext::Help));
        }
        TextDialog::new(self.title.clone(), lines)
    }
}
