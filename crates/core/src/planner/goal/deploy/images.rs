//! The images of a stack file: they get the checks of pins and of the gate, and the pins follow them.

use crate::finding::{Code, Severity};
use crate::history::{RolledBack, last_step_on};
use crate::image::registry::{FactQuery, LookupError};
use crate::pins::{self, PinDoc, PinScope};
use crate::plan::{Proposal, ServiceFate};
use crate::planner::check::similar_stack::similar_stack;
use crate::planner::check::stack_file;
use crate::planner::check::stack_file::FileImage;
use crate::planner::{Planner, check};
use crate::reference::{ImageRef, same};
use crate::swarm::{Service, member_of};

impl Planner<'_> {
    pub(super) fn check_file_images(&mut self, proposal: &Proposal) {
        let Self { world, group, facts, .. } = *self;
        let in_force = Self::doc(self.pins_before.as_ref());
        let (mut images, mut replaced, mut as_pins) = (Vec::new(), Vec::new(), Vec::new());
        for proposed in proposal.services.iter().filter(|proposed| proposed.fate != ServiceFate::Unchanged) {
            let after = &proposed.after;
            self.wants.extend(RolledBack::queries(world, group));
            if let ServiceFate::Changed { before, .. } = &proposed.fate {
                if same(before.image(), after.image()) {
                    continue;
                }
                replaced.push(&after.name);
                as_pins.push((self.own_key(&in_force, before), Some(after.image())));
            }
            images.extend(ImageRef::parse(after.image()).map(|image| FileImage {
                service: after.name.clone(),
                image,
                line: None,
            }));
        }
        if !as_pins.is_empty() {
            let mut text = self.pins_before.clone().unwrap_or_default();
            pins::edit_as_read(&mut text, &in_force, as_pins);
            let doc = pins::read(&text);
            self.wants.extend(check::queries(group, &doc, world, facts));
            let found = check::document(group, &doc, world, facts).into_iter().map(|placed| placed.finding);
            self.findings.extend(found.filter(|finding| finding.services.iter().any(|name| replaced.contains(&name))));
        }
        self.wants.extend(stack_file::queries(&images, facts));
        self.findings.extend(similar_stack(group, &images, world));
        for file in &images {
            let service = world.service_named(&file.service);
            // A pin that the last file named too is no decision against the file.
            let is_from_file = |service: &Service| {
                last_step_on(world.history(group), service).is_some_and(|(plan, _)| plan.deploys_file())
            };
            let pins = if service.is_some_and(is_from_file) { &PinDoc::default() } else { &in_force };
            for mut finding in stack_file::check(group, std::slice::from_ref(file), pins, world, facts) {
                // The gate can only refuse. Here somebody reads the plan, and may acknowledge it.
                let is_certain = finding.is(Code::NotSigned) || (service.is_none() && self.is_missing(&file.image));
                if finding.severity == Severity::Error && !is_certain {
                    finding.severity = Severity::Warning;
                }
                self.findings.push(finding);
            }
        }
    }

    /// Returns whether neither its registry nor this engine has an image.
    fn is_missing(&mut self, image: &ImageRef) -> bool {
        let local = FactQuery::Local(image.text.clone());
        self.want(local.clone());
        self.facts.image(&image.text).failed() == Some(&LookupError::NotFound)
            && self.facts.exists(&local).known() != Some(&true)
    }

    /// Lets the pins in force name the file's images. It makes none that nobody asked for.
    pub(super) fn pin_file_images(&mut self, proposal: &Proposal) {
        let doc = Self::doc(self.pins_before.as_ref());
        let mut edits = Vec::new();
        for after in proposal.services.iter().map(|proposed| &proposed.after) {
            if doc.effective(self.group, after).is_some_and(|(_, pin)| !pins::means(pin, after.image())) {
                edits.push((self.own_key(&doc, after), Some(after.image())));
            }
        }
        for service in proposal.removed.iter().filter_map(|id| self.world.services.get(id)) {
            let keys = [member_of(service), service.name.clone()].map(PinScope::Service);
            edits.extend(keys.into_iter().filter(|key| doc.pins.contains_key(key)).map(|key| (key, None)));
        }
        if let Some(text) = &mut self.pins_after {
            pins::edit_as_read(text, &doc, edits);
        }
    }
}
