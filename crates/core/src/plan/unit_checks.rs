//! The checks of a unit that hold for every kind of plan: whether its spec can be posted, and what its image does to the data.

use super::planner::Planner;
use super::{PlanKind, UnitAction};
use crate::check::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::check::{self, data_step, removed_secrets};
use crate::finding::Code;
use crate::image::{ImageRef, same};
use crate::registry::Facts;

impl Planner<'_> {
    /// Adds the findings and the queries of these checks for each unit of a service.
    pub(super) fn check_units(&mut self) {
        let (group, world, facts) = (self.group, self.world, self.facts);
        let pins = Self::doc(self.pins_after.as_ref());
        for unit in self.units.iter().filter(|unit| unit.action != UnitAction::None) {
            let Some(service) = world.services.get(&unit.service_id) else { continue };
            let mut wants: Vec<_> = removed_secrets::queries(service).collect();
            if let Some(missing) = removed_secrets::check(service, world, facts) {
                // No plan is the way out of this paused rollout.
                self.findings.retain(|other| !other.is(Code::RolloutActive) || other.services != missing.services);
                self.findings.push(missing);
            }
            // The images of edited pins are checked with their document.
            let is_open = self.kind != PlanKind::Pin && unit.edits_image() && !same(&unit.to.image, service.image());
            if let Some(target) = ImageRef::parse(&unit.to.image).ok().filter(|_| is_open) {
                let image = as_looked_up(target, facts);
                let goes_back = self.kind == PlanKind::Rollback && unit.action == UnitAction::Rollback;
                let by = if goes_back { ImageCheckReason::Back } else { ImageCheckReason::Pin(&pins) };
                let case = ImageCheckInput { group, services: vec![service], world, facts, image: &image, by };
                self.findings.extend(case.each(|service| data_step::check(&case, service)));
                wants.extend(data_step::queries_beyond_tags(&case, service));
                if !goes_back {
                    wants.extend(check::versions::queries(&case, service));
                }
            }
            self.wants.extend(wants.into_iter().filter(|want| !check::is_answered(want, facts)));
        }
    }
}

/// Returns a target in the form that its registry was asked about: a redeploy asks for the tag, and posts tag and digest.
fn as_looked_up(target: ImageRef, facts: &Facts) -> ImageRef {
    let named = facts.image(target.without_digest()).known().map(|fact| &fact.digest);
    let is_by_tag = !facts.image(&target.text).answered() && named.is_some() && named == target.digest.as_ref();
    ImageRef::parse(target.without_digest()).ok().filter(|_| is_by_tag).unwrap_or(target)
}
