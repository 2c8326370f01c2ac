//! Plans for the databases of pgEdge's control plane: the warning while it is at work, and steps that it carries out itself.
//!
//! Each of its updates brings all services to the spec. So a request also keeps the db nodes that it is not about as they run.

use std::collections::{BTreeMap, BTreeSet};

use crate::finding::{Code, Finding, Severity};
use crate::image::registry::FactQuery;
use crate::pinning::image_of_manifest;
use crate::pins::{self, MANIFEST, PinDoc, PinScope};
use crate::plan::{DelegatedStep, Goal, Note, Step, StepAction, StepKind, TaskImpact, Via};
use crate::planner::{Draft, Inputs};
use crate::reference::tag::PgEdgeTag;
use crate::reference::{ImageRef, digest_of, without_digest};
use crate::swarm::databases::control_plane::{Delegation, ImageLayout, ManagedDatabase};
use crate::swarm::databases::{DatabaseReport, Effort, Respondent};
use crate::swarm::{EditableFields, GroupKind, SERVICE_ID, Service, is_postgres, member_of};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{Hint, Problem};

fn direct() -> Hint {
    Flag::ViaDirect + " updates the services themselves"
}

/// A db node, or a supporting service by its id. Db nodes come first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Node(String),
    Service(String),
}

/// What a part is to have.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PartTarget {
    /// The image in the spec; `None` leaves it to the manifest.
    pin: Option<String>,
    /// The image that its services are expected to run then.
    runs: String,
    /// Set if the plan is about it; otherwise it is only kept as it runs.
    is_changed: bool,
}

type Targets = BTreeMap<Part, PartTarget>;

/// A layout to post, with the parts that it is about.
type Request = (Vec<Part>, ImageLayout);

/// The pins before and after the plan, those that the operator named, and the images in the control plane's spec.
struct PinEdit<'a> {
    before: &'a PinDoc,
    after: PinDoc,
    named: &'a BTreeSet<PinScope>,
    layout: &'a ImageLayout,
    /// The pin that the spec's database is to have.
    shared: Option<String>,
}

impl PinEdit<'_> {
    fn clears(&self, key: &PinScope) -> bool {
        !self.after.pins.contains_key(key) && (self.before.pins.contains_key(key) || self.named.contains(key))
    }
}

fn tag(image: &str) -> Option<PgEdgeTag> {
    PgEdgeTag::parse(ImageRef::parse(image).ok()?.tag.as_deref()?)
}

/// Asks the control plane about the plan's database, and hands the steps to it if the operator wants that.
pub(crate) fn ask_control_plane<'a>(input: &Inputs<'a>, draft: &mut Draft<'a>) -> Result<(), Problem> {
    let none = BTreeSet::new();
    let is_database = input.group.kind == GroupKind::Database;
    let by_setting = is_database && input.facts.control_plane().is_some_and(|setting| setting.is_default);
    let is_chosen = input.options.via.map_or(by_setting, |via| via == Via::ControlPlane);
    let named = match input.goal {
        Goal::Permanent { .. } => Some(&none),
        Goal::Pins { set, .. } if is_chosen => Some(set),
        _ if input.options.via == Some(Via::ControlPlane) => {
            let hint = "leave out `--via`; afterwards "
                + Command::Apply(input.group.to_string(), vec![Flag::ViaControlPlane])
                + " makes it permanent";
            return Err(Problem::new("only an edit of the pins goes through the control plane", hint));
        }
        _ if input.options.spec_file.is_some() => {
            let hint = "leave it out, or edit the pins of a pgEdge database with `--via control-plane`";
            return Err(Problem::new("`--spec` is only for a change through the control plane", hint));
        }
        _ => None,
    };
    let mut query = match input.world.control_plane_query(input.group, Effort::Plan, input.facts) {
        Some(query) => query,
        _ if named.is_none() => return Ok(()),
        _ => {
            let why = if is_database { "no control plane is known" } else { "it is not a pgEdge database" };
            let hint = "name its control plane in `[[control_plane]]` of the configuration; " + direct();
            return Err(Problem::new(why, hint));
        }
    };
    let Respondent::ControlPlane { service, spec_file } = &mut query.to else { return Ok(()) };
    let of_setting = input.facts.control_plane().and_then(|setting| setting.spec_file(&input.group.name));
    *spec_file = if named.is_some() { input.options.spec_file.clone().or(of_setting) } else { None };
    let (service, spec_file) = (service.clone(), spec_file.clone());
    let managed = match draft.report(input, query) {
        Some(DatabaseReport::Managed(Ok(managed))) => managed,
        Some(DatabaseReport::Managed(Err(why))) if named.is_some() => return Err(Problem::new(why, direct())),
        _ => return Ok(()),
    };
    draft.managed = Some(managed);
    if let Some(activity) = managed.activity() {
        let severity = if named.is_some() { Severity::Error } else { Severity::Warning };
        let hint = "wait for it to finish: it replaces the specs of the services, and undoes what differs";
        draft.findings.push(input.finding(severity, Code::ControlPlaneBusy, activity).hint(hint));
    }
    let Some(named) = named else { return Ok(()) };
    let (before, after) = (managed.layout.clone(), managed.layout.clone());
    let database = input.group.name.clone();
    let mut request =
        Delegation { database, service, before, after, rest: managed.rest.clone(), upgrade: None, spec_file };

    // The steps become those that the control plane takes: one request for each db node, unless it upgrades.
    if !managed.takes_images() {
        let why = format!("control plane {} ignores images in a spec: that needs 0.10", managed.version);
        return Err(Problem::new(why, direct()));
    }
    draft.want(input, FactQuery::Versions);
    if !draft.wants.is_empty() {
        return Ok(());
    }
    if draft.steps.iter().any(|step| step.action == StepAction::Blocked) {
        return Err(Problem::new("the spec can only be changed as a whole", "fix the other errors first"));
    }
    let after = draft.pins_afterwards();
    let mut edit = PinEdit { before: &input.pins, after, named, layout: &managed.layout, shared: None };
    edit.shared = shared_pin(input, draft, &edit);
    let targets = part_targets(input, draft, &edit)?;
    let order: Vec<Part> = input.options.order.iter().filter_map(|id| part_of(input.world.services.get(id)?)).collect();
    let mut requests = requests(&edit, &targets, &order);
    if let Some((_, last)) = requests.last().cloned() {
        check_versions(managed, &last)?;
        request.upgrade = completes(input, draft, managed, &targets)?;
        if request.upgrade.is_some() {
            let mut after = managed.layout.clone();
            after.postgres_version = last.postgres_version;
            requests = vec![(targets.keys().filter(|part| matches!(part, Part::Node(_))).cloned().collect(), after)];
        }
    }
    let planned = std::mem::take(&mut draft.steps);
    for (parts, after) in requests {
        request.before = std::mem::replace(&mut request.after, after);
        for part in &parts {
            let image = request.upgrade.as_ref().unwrap_or(&targets[part].runs);
            for service in input.members().filter(|service| part_of(service).as_ref() == Some(part)) {
                draft.steps.push(delegated_step(input, service, image, &request, &planned));
            }
        }
    }
    note_others(input, draft, &targets);
    if draft.steps.is_empty() {
        let message = "the control plane's spec has these images already";
        draft.findings.push(input.finding(Severity::Info, Code::NothingToDo, message));
    }
    Ok(())
}

/// Warns of the services without a step that have something of a direct update: any task of the control plane takes that away.
fn note_others(input: &Inputs<'_>, draft: &mut Draft<'_>, targets: &Targets) {
    let mut names = BTreeSet::new();
    for service in input.members() {
        let Some(part) = part_of(service) else { continue };
        let is_unpinned = targets.get(&part).is_some_and(|target| target.pin.is_none());
        let differs = service.editable_fields.platforms.value.is_some()
            || service.editable_fields.force_count() > 0
            || (is_unpinned && digest_of(service.image()).is_some());
        if differs && !draft.steps.iter().any(|step| step.is_on(&service.id)) {
            names.insert(member_of(service));
        }
    }
    if !names.is_empty() && !draft.steps.is_empty() {
        let message =
            "it may restart these too: their services have a digest, platforms or a force counter that its spec lacks";
        let finding =
            Finding::new(Severity::Warning, Code::ControlPlaneRestarts, Vec::from_iter(names).join(", "), message);
        draft.findings.push(finding.hint("choose a quiet time; " + direct()));
    }
}

/// Returns the image that a service has after the steps so far.
fn planned_image<'s>(draft: &'s Draft<'_>, service: &'s Service) -> &'s str {
    let step = draft.steps.iter().filter_map(Step::image).find(|step| step.service == service.id);
    step.map_or(service.image(), |step| &step.to.image)
}

/// Returns the pin that the spec's database is to have.
fn shared_pin(input: &Inputs<'_>, draft: &Draft<'_>, edit: &PinEdit<'_>) -> Option<String> {
    let Some(pin) = edit.after.pins.get(&PinScope::Group) else {
        return if edit.clears(&PinScope::Group) { None } else { edit.layout.image.clone() };
    };
    let mut images = input.members().map(|service| planned_image(draft, service));
    (pin != MANIFEST).then(|| images.find(|image| pins::means(pin, image)).unwrap_or(pin).to_owned())
}

fn part_targets(input: &Inputs<'_>, draft: &Draft<'_>, edit: &PinEdit<'_>) -> Result<Targets, Problem> {
    let mut targets = BTreeMap::new();
    for service in input.members() {
        let is_planned = draft.steps.iter().any(|step| step.is_on(&service.id) && step.action.is_active());
        let is_in_spec = |part: &Part| match part {
            Part::Node(name) => edit.layout.nodes.contains_key(name),
            Part::Service(id) => edit.layout.services.contains_key(id),
        };
        let Some(part) = part_of(service).filter(is_in_spec) else {
            if is_planned {
                return Err(Problem::new(format!("{} is not in the control plane's spec", service.name), direct()));
            }
            continue;
        };
        let target = target_of(input, draft, service, edit)?;
        if targets.insert(part, target.clone()).is_some_and(|other: PartTarget| other.pin != target.pin) {
            let why =
                format!("the instances of {} would have different images, and the spec has one", member_of(service));
            return Err(Problem::new(why, "pin the db node instead of its services"));
        }
    }
    Ok(targets)
}

fn target_of(
    input: &Inputs<'_>,
    draft: &Draft<'_>,
    service: &Service,
    edit: &PinEdit<'_>,
) -> Result<PartTarget, Problem> {
    let (planned, stored) = (planned_image(draft, service), edit.layout.pin(service));
    let manifest = image_of_manifest(&edit.after, service, input.world, input.facts);
    let keys = pins::keys_of(input.group, service);
    // A pin that only the spec has stays when a weaker one is cleared.
    let has_own = edit.layout.nodes.get(&member_of(service)).is_some_and(|node| node.has_options);
    let is_cleared = keys.iter().any(|key| edit.clears(key) && !(has_own && *key == PinScope::Group));
    let is_default = |image: &str| {
        let is_plain = digest_of(image).is_none() && (tag(image).is_some() || !is_postgres(service));
        is_plain || manifest.as_deref() == Some(without_digest(image))
    };
    let pin = match edit.after.effective(input.group, service) {
        Some((_, MANIFEST)) => None,
        Some(_) => Some(planned),
        None if is_cleared => edit.shared.as_deref().filter(|_| is_postgres(service)),
        None if stored.is_some_and(|pin| pins::means(pin, service.image())) => stored,
        None => Some(service.image()).filter(|image| stored.is_some() || !is_default(image)),
    };
    let follows_manifest = pin.is_none() && (is_cleared || planned != service.image() || stored.is_some());
    let runs = match pin {
        Some(pin) => pin.to_owned(),
        None if follows_manifest => manifest.ok_or_else(|| {
            let why = format!("the manifest's image for {} is not known", member_of(service));
            Problem::new(why, "set `postgres_version` and `spock_version` in the pins")
        })?,
        None => service.image().to_owned(),
    };
    let is_changed = !pins::means(&runs, service.image());
    Ok(PartTarget { pin: pin.map(str::to_owned), runs, is_changed })
}

/// Checks that posting the spec loses nothing; otherwise returns the image with which `/upgrade` does the same.
fn completes(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    managed: &ManagedDatabase,
    targets: &Targets,
) -> Result<Option<String>, Problem> {
    let layout = &managed.layout;
    let is_plain = layout.nodes.keys().all(|name| layout.of_node(name) == (None, layout.postgres_version.as_str()));
    let fits = |image: &&String| {
        targets.iter().all(|(part, target)| match part {
            Part::Node(_) => without_digest(&target.runs) == *image,
            Part::Service(id) => target.pin == layout.services[id],
        })
    };
    let hint = "give the complete spec, as it was last sent, with `--spec FILE` or the setting `specs`; " + direct();
    match &managed.completion {
        _ if managed.losses.is_empty() => Ok(None),
        Some(Ok(completion)) => {
            let (severity, hint) = if completion.lacks_secrets {
                (Severity::Warning, "a secret that the file lacks is lost: make sure that there is none")
            } else {
                (Severity::Info, "")
            };
            let message = format!("takes from the file: {}", completion.taken.join("; "));
            draft.findings.push(input.finding(severity, Code::SpecFromFile, message).hint(hint));
            Ok(None)
        }
        Some(Err(why)) => Err(Problem::new(format!("the spec file cannot be used: {why}"), hint)),
        None => {
            if is_plain && let Some(image) = managed.upgrades.iter().find(fits) {
                return Ok(Some(image.clone()));
            }
            let why = "an update replaces the whole spec, and the control plane does not return";
            Err(Problem::new(format!("{why} {}", managed.losses.join(", ")), hint))
        }
    }
}

fn delegated_step(input: &Inputs<'_>, service: &Service, image: &str, request: &Delegation, direct: &[Step]) -> Step {
    let direct = direct.iter().find(|step| step.is_on(&service.id));

    let target = EditableFields { image: image.to_owned(), ..service.editable_fields.clone() };
    let may_keep = service.image() == image;
    let effect = TaskImpact { restarts: 1, may_keep, ..TaskImpact::default() };
    let image = super::image_step(input, service, &target);
    let kind = StepKind::ControlPlane(DelegatedStep { request: Box::new(request.clone()), image });
    let mut step = Step { effect, ..super::service_step(input.world, service, StepAction::Update, kind) };
    if may_keep {
        step.note(Note::ControlPlaneMayRestart);
    } else {
        step.notes.extend(direct.into_iter().flat_map(Step::reasons).cloned());
    }
    step
}

fn part_of(service: &Service) -> Option<Part> {
    if is_postgres(service) {
        Some(Part::Node(member_of(service)))
    } else {
        service.label(SERVICE_ID).map(|id| Part::Service(id.to_owned()))
    }
}

/// Returns the layouts to post one after another, each with the parts that it is about. The first also has those that only keep
/// their images, and the last sets the database's pin.
fn requests(edit: &PinEdit<'_>, targets: &Targets, order: &[Part]) -> Vec<Request> {
    let now = edit.layout;
    let apply = |layout: &mut ImageLayout, part: &Part| {
        let target = &targets[part];
        match part {
            Part::Node(name) => {
                let asked = if target.is_changed { edit.after.postgres_version.clone() } else { None };
                let version = tag(&target.runs).map(|tag| tag.postgres.to_string()).or(asked);
                layout.set_node(name, target.pin.as_deref(), version.as_deref().unwrap_or(now.of_node(name).1));
            }
            Part::Service(id) => drop(layout.services.insert(id.clone(), target.pin.clone())),
        }
    };
    let differs = |part: &&Part| {
        let mut layout = now.clone();
        apply(&mut layout, part);
        targets[*part].is_changed || !layout.means_as(now)
    };
    let (mut changed, kept): (Vec<&Part>, Vec<&Part>) =
        targets.keys().filter(differs).partition(|part| targets[*part].is_changed);
    changed.sort_by_key(|part| order.iter().position(|first| first == *part).unwrap_or(order.len()));
    let mut batches: Vec<Vec<Part>> = changed.into_iter().map(|part| vec![part.clone()]).collect();
    if batches.is_empty() && (!kept.is_empty() || edit.shared != now.image) {
        batches.push(if kept.is_empty() { targets.keys().take(1).cloned().collect() } else { Vec::new() });
    }
    if let Some(first) = batches.first_mut() {
        first.extend(kept.into_iter().cloned());
    }
    let mut layout = now.clone();
    let mut requests = Vec::new();
    for parts in batches {
        for part in &parts {
            apply(&mut layout, part);
        }
        requests.push((parts, layout.clone()));
    }
    if let Some((_, last)) = requests.last_mut() {
        last.set_database(edit.shared.clone());
    }
    requests
}

/// The control plane refuses another major of Spock, and a version that its manifest lacks, even with a pinned image.
fn check_versions(managed: &ManagedDatabase, layout: &ImageLayout) -> Result<(), Problem> {
    let spock = &layout.spock_version;
    let mut majors = layout.nodes.keys().filter_map(|name| Some(tag(layout.of_node(name).0?)?.spock.major()));
    if let Some(other) = majors.find(|major| major.to_string() != *spock) {
        let why = format!("the control plane does not accept Spock {other} for a database with Spock {spock}");
        return Err(Problem::new(why, format!("choose an image with Spock {spock}")));
    }
    let mut versions = layout.nodes.keys().map(|name| layout.of_node(name).1);
    let Some(missing) = versions.find(|version| !managed.versions.contains(*version)) else { return Ok(()) };
    let known = managed.versions.iter().cloned().collect::<Vec<_>>().join(", ");
    let why = format!("the control plane's manifest has no PostgreSQL {missing} with Spock {}", layout.spock_version);
    Err(Problem::new(why, Hint::from(format!("choose an image of a version that it has ({known}); ")) + direct()))
}
