//! What is wrong with a service, and what to do. Verbs, console and handover only show this, so that they cannot disagree.

use crate::diagnosis::cause::diagnose;
use crate::diagnosis::circumstances::next_step;
use crate::diagnosis::concerns::{self, Concern};
use crate::diagnosis::{Diagnosis, NextStep};
use crate::image::registry::Facts;
use crate::swarm::Service;
use crate::world::World;

#[derive(Clone, Debug)]
pub struct ServiceReport<'a> {
    pub service: &'a Service,
    /// `None` if it is well, had no failure lately, and no other fails for it.
    pub diagnosis: Option<Diagnosis>,
    pub concerns: Vec<Concern>,
    pub next: Option<NextStep>,
}

impl<'a> ServiceReport<'a> {
    pub fn of(world: &World, facts: &Facts, service: &'a Service) -> Self {
        let diagnosis = diagnose(world, facts, service);
        let next = next_step(world, service, diagnosis.as_ref());
        Self { service, diagnosis, concerns: concerns::of(world, service), next }
    }

    /// Returns whether it is in trouble, or why others are.
    pub fn fails(&self) -> bool {
        self.diagnosis.as_ref().is_some_and(|diagnosis| diagnosis.is_wrong)
    }

    /// Returns whether anything is wrong with it now, also if its tasks run.
    pub(crate) fn is_wrong(&self) -> bool {
        self.fails() || !self.concerns.is_empty()
    }
}
