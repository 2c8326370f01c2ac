//! Monitors the simulated swarm: records which process edits each spec and ticket, and reports forbidden edits.
//!
//! The monitor inspects the swarm immediately before and after each write, so every difference has a single cause. It
//! shares no code with the journal under test. As in the journal's format, a step of a plan is called a unit here.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use serde_json::Value;
use swarm_sim::{Config, ConfigOrSecret, RolloutPhase, Service, World};

use super::specs::{Landing, Track, brief, node_spec, splice, with_own_policy};
use super::step::{Labels, Step, is_terminal, label, labels_of, of_ticket};
use super::swarm_checks::SwarmState;

/// Who changed something in the swarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The swarm itself.
    Itself,
    /// A client other than pinnace.
    Foreign,
    /// The pinnace process on the connection with this number.
    Line(usize),
}

/// The group that the services belong to.
const STACK: &str = "stack/shop";
/// The group that all node changes belong to.
const NODES: &str = "swarm/nodes";

/// The last observed state of a ticket.
struct ChangeTicket {
    group: String,
    seq: u64,
    change: String,
    index: u64,
    labels: Labels,
    owners: BTreeSet<String>,
}

/// The observed state of the swarm, and the violations found so far.
#[derive(Default)]
pub(super) struct Judge {
    /// Services and nodes by name.
    objects: BTreeMap<String, Track>,
    tickets: BTreeMap<String, ChangeTicket>,
    records: BTreeMap<String, Value>,
    owners: BTreeMap<usize, BTreeSet<String>>,
    landings: Vec<Landing>,
    /// Set once an operator takes over a change without waiting for a heartbeat. The former owner may then still send a
    /// write that it had begun, so only accepted updates are checked.
    pub(super) impatient: bool,
    /// A log of the run, for debugging.
    pub(super) story: Vec<String>,
    pub(super) wrong: Vec<String>,
    pub(super) swarm: SwarmState,
}

impl Judge {
    pub(super) fn fault(&mut self, text: String) {
        self.story.push(format!("WRONG: {text}"));
        self.wrong.push(text);
    }

    /// Returns the open ticket of a group.
    fn open(&self, group: &str) -> Option<&ChangeTicket> {
        self.tickets.values().find(|ticket| ticket.group == group && !is_terminal(&ticket.labels))
    }

    /// Returns the id of an unfinished change, preferring a service change to a node change.
    pub(super) fn unfinished(&self) -> Option<String> {
        self.open(STACK).or_else(|| self.open(NODES)).map(|ticket| ticket.change.clone())
    }

    /// Returns each ticket's state and `units` label (one letter per unit), in the order of the changes.
    pub(super) fn outcomes(&self) -> Vec<(String, String)> {
        let mut tickets: Vec<&ChangeTicket> = self.tickets.values().collect();
        tickets.sort_by_key(|ticket| ticket.seq);
        let told = |ticket: &ChangeTicket| {
            (label(&ticket.labels, "state").to_owned(), label(&ticket.labels, "units").to_owned())
        };
        tickets.into_iter().map(told).collect()
    }

    /// Returns how many accepted updates applied a unit, and how many undid a unit.
    pub(super) fn counts(&self) -> (usize, usize) {
        let back = self.landings.iter().filter(|landing| landing.back).count();
        (self.landings.len() - back, back)
    }

    /// Returns the update announced by a group's open ticket: the change, the unit, the version index, and whether the
    /// update undoes the unit.
    fn announced(&self, group: &str) -> Option<(&str, usize, u64, bool)> {
        let ticket = self.open(group)?;
        let mut parts = label(&ticket.labels, "post").split(':');
        let (unit, index) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
        Some((&ticket.change, unit, index, parts.next()? == "back"))
    }

    /// Returns `spec` with the service's own update policy in place of any temporary policy that the open ticket lists.
    fn own_spec(&self, track: &Track, spec: &Value) -> Value {
        let policies = self.open(track.group).map_or("", |ticket| label(&ticket.labels, "policies"));
        with_own_policy(spec, &track.id, policies)
    }

    /// Returns true if a write does nothing but remove a temporary update policy. Such a write needs no announcement.
    fn restores_policy(&self, track: &Track, spec: &Value) -> bool {
        track.spec != *spec && self.own_spec(track, &track.spec) == *spec
    }

    fn unit(&self, change: &str, unit: usize) -> Option<&Value> {
        self.records.get(change)?["plan"]["units"].get(unit)
    }

    /// Checks a write at the moment it is sent, and returns the step that the write belongs to.
    pub(super) fn sent(&mut self, line: usize, path: &[String], version: u64, body: &Value) -> Step {
        let parts: Vec<&str> = path.iter().map(String::as_str).skip_while(|part| part.starts_with("v1.")).collect();
        let name = body["Name"].as_str().unwrap_or_default();
        match parts[..] {
            ["configs", "create"] if name.starts_with("pinnace.r.") => Step::Record,
            ["configs", "create"] if name.starts_with("pinnace.s.") => Step::Claim,
            ["configs", "create"] if name.starts_with("pinnace.l.") => Step::Log,
            ["configs", _, "update"] => {
                let old = self.tickets.get(name).map(|ticket| &ticket.labels);
                old.map_or(Step::Other, |old| of_ticket(old, &labels_of(body)))
            }
            // An update without a body only tests whether updates are allowed. Docker always refuses such a request.
            ["services" | "nodes", _, "update"] if body.is_null() => Step::Other,
            ["services", id, "update"] => self.sent_update(line, id, version, body),
            ["nodes", id, "update"] => {
                let known = ["Role", "Availability", "Labels"].map(|key| (key.to_owned(), body[key].clone()));
                self.sent_update(line, id, version, &Value::Object(known.into_iter().collect()))
            }
            _ => Step::Other,
        }
    }

    fn sent_update(&mut self, line: usize, id: &str, version: u64, body: &Value) -> Step {
        let Some((name, track)) = self.objects.iter().find(|(_, track)| track.id == id) else { return Step::Other };
        let (name, is_fence, group) = (name.clone(), track.spec == *body, track.group);
        let restores_policy = self.restores_policy(track, body);
        let held = self.open(group).map(|ticket| label(&ticket.labels, "owner").to_owned());
        let names = self.owners.get(&line);
        let ours = held.as_ref().is_some_and(|held| names.is_some_and(|names| names.contains(held)));
        if !ours && self.impatient && names.is_some() {
            return if is_fence { Step::Fence } else { Step::Post };
        }
        if !ours {
            self.fault(format!("line {line} posts to {name} without holding the change (held by {held:?})"));
        }
        if is_fence {
            return Step::Fence;
        }
        if restores_policy {
            self.story.push(format!("line {line} restores the update policy of {name}"));
            return Step::BackPost;
        }
        let Some((change, unit, index, back)) = self.announced(group) else {
            self.fault(format!("line {line} posts to {name} at {version}; no ticket says so"));
            return Step::Post;
        };
        if index != version || self.unit(change, unit).is_none_or(|unit| unit["service_id"] != id) {
            let ticket = format!("{unit}:{index}:{}", if back { "back" } else { "to" });
            self.fault(format!("line {line} posts to {name} at {version}; its ticket says {ticket}"));
        }
        if back { Step::BackPost } else { Step::Post }
    }

    /// Compares the whole swarm with the last observed state and attributes the differences to `cause`.
    pub(super) fn observe(&mut self, world: &World, cause: Cause) {
        // The service with the key for releases belongs to no change.
        for service in world.services().filter(|service| service.spec.name != "pinnace-releases") {
            let is_known = self.objects.get(&service.spec.name).is_some_and(|track| track.index == service.index);
            if !is_known {
                self.service(world, service, cause);
            }
        }
        for node in world.nodes() {
            if self.objects.get(&node.hostname).is_none_or(|track| track.index != node.index) {
                self.object((&node.hostname, &node.id, NODES), (node.index, &node_spec(node)), cause);
            }
        }
        self.check_swarm(world, cause);
        for prefix in ["pinnace.r.", "pinnace.s."] {
            let configs = world.configs(ConfigOrSecret::Configs).filter(|config| config.name.starts_with(prefix));
            for config in configs {
                match prefix {
                    "pinnace.r." => self.record(config),
                    _ => self.ticket(config, cause),
                }
            }
        }
    }

    fn service(&mut self, world: &World, service: &Service, cause: Cause) {
        let (name, image) = (&service.spec.name, &service.spec.image);
        let is_new = self.objects.get(name).is_some_and(|track| track.spec != service.spec.value);
        if is_new && cause == Cause::Itself {
            self.by_itself(service);
        }
        let landed = self.object((name, &service.id, STACK), (service.index, &service.spec.value), cause);
        let Some(track) = self.objects.get_mut(name) else { return };
        track.previous.clone_from(&service.previous);
        let has_run = world.tasks_of(&service.id).any(|task| task.spec.image == *image && task.since > 0);
        let is_first = track.stood.insert(image.clone()) && !has_run;
        let Some(Landing { change, unit, back, .. }) = landed else { return };
        let shown = self.unit(&change, unit).cloned().unwrap_or_default();
        self.check_database(world, service, &shown, back);
        if (back || self.records[&change]["plan"]["kind"] == "back") && is_first {
            self.fault(format!("{name} goes back to {image}, which never stood there"));
        }
    }

    /// Compares a service or node with its last observed state. If pinnace changed the spec, returns that update.
    fn object(
        &mut self,
        (name, id, group): (&str, &str, &'static str),
        (index, spec): (u64, &Value),
        cause: Cause,
    ) -> Option<Landing> {
        let Some(track) = self.objects.get(name) else {
            let (spec, policy, stood) = (spec.clone(), spec["UpdateConfig"].clone(), BTreeSet::new());
            let track = Track { id: id.to_owned(), group, index, spec, policy, previous: None, stood, last: None };
            self.objects.insert(name.to_owned(), track);
            return None;
        };
        let mut landed = None;
        let is_changed = track.spec != *spec && !self.restores_policy(track, spec);
        if is_changed {
            self.story.push(format!("{cause:?}: {name} {}", brief(spec)));
            if let Cause::Line(line) = cause {
                landed = self.landed(name, spec, line);
            }
        }
        let track = self.objects.get_mut(name)?;
        (track.index, track.spec) = (index, spec.clone());
        if is_changed {
            track.last.clone_from(&landed);
        }
        landed
    }

    /// Checks that a spec change that no client made is Docker's automatic rollback.
    fn by_itself(&mut self, service: &Service) {
        let name = &service.spec.name;
        let goes_back = service.update.as_ref().is_some_and(|update| {
            matches!(
                update.phase,
                RolloutPhase::RollbackStarted | RolloutPhase::RollbackPaused | RolloutPhase::RollbackCompleted
            )
        });
        let before = &self.objects[name].previous;
        if !goes_back || before.as_ref().is_none_or(|before| before.text != service.spec.text) {
            self.fault(format!("{name} changed, and nobody did it"));
        }
    }

    fn landed(&mut self, name: &str, spec: &Value, line: usize) -> Option<Landing> {
        let track = self.objects.get(name)?;
        let (mut expected, spec) = (self.own_spec(track, &track.spec), self.own_spec(track, spec));
        let (index, last, id) = (track.index, track.last.clone(), track.id.clone());
        let found = self.announced(track.group).map(|(change, unit, at, back)| (change.to_owned(), unit, at, back));
        let Some((change, unit, at, back)) = found else {
            self.fault(format!("an update of {name} by line {line} landed, and no open ticket announces one"));
            return None;
        };
        let shown = self.unit(&change, unit).cloned().unwrap_or_default();
        if shown["service_id"] != *id || at != index {
            self.fault(format!(
                "an update of {name} at {index} by line {line} landed; announced is unit {unit} at {at}"
            ));
            return None;
        }
        for edit in shown["edits"].as_array().into_iter().flatten() {
            splice(&mut expected, edit, back);
        }
        if expected != spec {
            self.fault(format!("{name}: what landed is not what the record of {change} shows"));
        }
        let landing = Landing { object: name.to_owned(), change, unit, back };
        if last.as_ref() == Some(&landing) {
            self.fault(format!("{name}: the same update landed twice: {landing:?}"));
        }
        self.landings.push(landing.clone());
        Some(landing)
    }

    fn record(&mut self, config: &Config) {
        let change = config.name.trim_start_matches("pinnace.r.");
        if !self.records.contains_key(change) {
            let data = base64::engine::general_purpose::STANDARD.decode(&config.data).unwrap_or_default();
            self.records.insert(change.to_owned(), serde_json::from_slice(&data).unwrap_or_default());
        }
    }

    fn ticket(&mut self, config: &Config, cause: Cause) {
        let name = &config.name;
        let line = if let Cause::Line(line) = cause { Some(line) } else { None };
        let owner = label(&config.labels, "owner").to_owned();
        let Some(known) = self.tickets.get(name) else { return self.claimed(config, line, owner) };
        if known.index == config.index {
            return;
        }
        let told = ["owner", "state", "units", "post"].map(|key| label(&config.labels, key));
        let step = of_ticket(&known.labels, &config.labels);
        if step != Step::Beat {
            self.story.push(format!("{cause:?}: {step:?} {}", told.join(" ")));
        }
        let (was, over) = (label(&known.labels, "owner").to_owned(), is_terminal(&known.labels));
        let again = owner != was && known.owners.contains(&owner);
        let holds = line.is_some_and(|line| self.owners.get(&line).is_some_and(|ours| ours.contains(&was)));
        if over {
            self.fault(format!("{cause:?} writes {name}, which is over"));
        } else if again && !owner.is_empty() {
            self.fault(format!("{cause:?} comes back as owner of {name}, which was taken over"));
        } else if (owner == was || owner.is_empty()) && !holds {
            self.fault(format!("{cause:?} writes {name}, which it does not hold"));
        }
        if let Some(line) = line
            && !owner.is_empty()
        {
            self.owners.entry(line).or_default().insert(owner.clone());
        }
        if let Some(ticket) = self.tickets.get_mut(name) {
            ticket.owners.insert(owner);
            (ticket.index, ticket.labels) = (config.index, config.labels.clone());
        }
    }

    fn claimed(&mut self, config: &Config, line: Option<usize>, owner: String) {
        let change = label(&config.labels, "change").to_owned();
        let seq = config.name.rsplit('.').next().and_then(|seq| seq.parse().ok()).unwrap_or(0);
        self.story.push(format!("{line:?}: claims {seq} for {change} as {owner}"));
        if !self.records.contains_key(&change) {
            self.fault(format!("{change} is claimed, and has no record"));
        }
        let group = label(&config.labels, "text").to_owned();
        if let Some(open) = self.open(&group) {
            let text = format!("{change} is claimed while {} is open", open.change);
            self.fault(text);
        }
        let others = self.tickets.values().filter(|ticket| ticket.group == group);
        if others.map(|ticket| ticket.seq).max().unwrap_or(0) + 1 != seq {
            self.fault(format!("{change} has number {seq}, after {} others", self.tickets.len()));
        }
        self.owners.entry(line.unwrap_or(usize::MAX)).or_default().insert(owner.clone());
        let ticket = ChangeTicket {
            group,
            seq,
            change,
            index: config.index,
            labels: config.labels.clone(),
            owners: [owner].into(),
        };
        self.tickets.insert(config.name.clone(), ticket);
    }

    /// Checks the final state: each unit's letter must match the accepted updates, and no temporary update policy may
    /// remain.
    pub(super) fn ended(&mut self) {
        let paced = self.objects.iter().filter(|(_, track)| track.spec["UpdateConfig"] != track.policy);
        let mut wrong: Vec<String> = paced.map(|(name, _)| format!("{name} keeps a temporary update policy")).collect();
        for ticket in self.tickets.values() {
            let (state, letters) = (label(&ticket.labels, "state"), label(&ticket.labels, "units"));
            if !is_terminal(&ticket.labels) {
                wrong.push(format!("{} stays {state}", ticket.change));
            }
            for (unit, letter) in letters.chars().enumerate() {
                let mine = |landing: &&Landing| landing.change == ticket.change && landing.unit == unit;
                let last = self.landings.iter().rfind(mine).map(|landing| landing.back);
                let stays =
                    self.objects.values().filter_map(|track| track.last.as_ref()).any(|at| mine(&at) && !at.back);
                let agrees = match letter {
                    'd' => last != Some(true),
                    // Docker may have rolled the unit back automatically.
                    'U' => last != Some(false) || !stays,
                    '-' => last.is_none(),
                    _ => true,
                };
                if !agrees {
                    wrong.push(format!("{} says {letters} ({state}); unit {unit}: {last:?}", ticket.change));
                }
                if stays && ["failed", "undone", "void"].contains(&state) {
                    wrong.push(format!("{} is {state}, and unit {unit} stands on the new text", ticket.change));
                }
                if state == "done" && !stays && letter != 'd' && self.is_active(&ticket.change, unit) {
                    wrong.push(format!("{} is done with {letters}", ticket.change));
                }
            }
        }
        for text in wrong {
            self.fault(text);
        }
    }

    fn is_active(&self, change: &str, unit: usize) -> bool {
        self.unit(change, unit)
            .is_some_and(|unit| ["new", "back"].contains(&unit["action"].as_str().unwrap_or_default()))
    }
}
