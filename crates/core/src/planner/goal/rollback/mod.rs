//! Plans a rollback, and warns about targets that may not work. Start at `back`.
//!
//! A *target* is the image or revision that a service returns to. `named_targets` resolves a target that the operator
//! named. Otherwise `targets` chooses the services and their targets, with help from `root_causes` (which service is to
//! blame), `edits` (deploys that kept the image) and `periodic` (scheduled services).
//!
//! `roll_back` then builds each step. `parts` chooses the settings to restore, `distance` reports the deploys that are
//! skipped, and `pins` updates the pins to match. `dead_ends` explains why other services are not rolled back.

mod dead_ends;
mod distance;
mod edits;
pub(super) mod named_targets;
pub(super) mod parts;
mod periodic;
mod pins;
mod root_causes;
mod targets;

use crate::diagnosis::cause::fails_for_outside_cause;
use crate::diagnosis::running_logs;
use crate::finding::{Code, Finding, Severity};
use crate::history::past_queries;
use crate::history::{
    CandidateSource, DockerRollback, RollbackTarget, before_last_edit, claimed_by, describe_edits, evidence,
    has_forgotten_rollout, has_own_trouble, is_known_beside_journal, undoes_rollback,
};
use crate::image::registry::FactQuery;
use crate::plan::{Note, RollbackChoice, Scope, Step, StepAction, StepParts};
use crate::planner::check::image_check_input::ImageCheckReason;
use crate::planner::check::other_causes::other_edit;
use crate::planner::goal::deploy::undo::{restore_settings, restore_stack_image};
use crate::planner::goal::image::leftover_hold::end_leftover_holds;
use crate::planner::goal::image::{keep, push_step, rebuilt};
use crate::planner::goal::left_out::leave_out;
use crate::planner::goal::rollback::dead_ends::{DeadEnd, DeadEndCause, dead_end_findings};
use crate::planner::goal::rollback::named_targets::{before_change, named_image, named_revision};
use crate::planner::goal::rollback::parts::{check_choices, choose_parts, is_last_resort};
use crate::planner::goal::rollback::pins::pins_back;
use crate::planner::goal::rollback::root_causes::{check_cause, want_causes};
use crate::planner::goal::rollback::targets::{default_targets, is_spared};
use crate::planner::order::patroni::survey;
use crate::planner::{Draft, Inputs, about, check};
use crate::reference::{ImageRef, same};
use crate::swarm::databases::patroni::{MemberService, Survey};
use crate::swarm::{Database, STACK_IMAGE, Service, member_of};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::hint::Hint;
use crate::timeline::{RunVerdict, Workload};

/// The services to roll back, each with the image or revision that it returns to.
type RollbackTargets = Vec<(Service, RollbackTarget)>;

/// Reports that a service was redeployed with the same tag and no digest. If the tag was rebuilt, the swarm has no
/// reference to the earlier build.
fn built_again(service: &Service) -> Option<Finding> {
    let image = ImageRef::parse(service.image()).ok().filter(|image| image.digest.is_none() && !image.is_id())?;
    let previous = service.previous.as_ref()?;
    if previous.image != image.text || previous.force_count() == service.editable_fields.force_count() {
        return None;
    }
    let message = format!(
        "the service was redeployed with the same tag, {}; if the tag was rebuilt, the swarm has no reference to the \
         earlier build",
        image.short(true)
    );
    let hint = format!(
        "find the earlier image id with `docker images --filter dangling=true` on the service's node, then run {}",
        Command::Apply(service.name.clone(), vec![Flag::Pin("ID".to_owned()), Flag::Unverified])
    );
    Some(Finding::new(Severity::Info, Code::RunsByTag, member_of(service), message).hint(hint))
}

/// Returns a note that lists the differing settings which the rollback does not restore. `None` if all settings are
/// restored.
fn stays(parts: &StepParts) -> Option<Note> {
    Some(parts.describe(false)).filter(|words| !words.is_empty()).map(Note::PartsStay)
}

/// Plans a rollback of the services in `scope`. If `to` is `None`, the planner chooses the services and their targets.
pub(crate) fn back(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope, to: Option<&RollbackChoice>) {
    if let Some(RollbackChoice::Change(change)) = to {
        draft.wants.extend(crate::history::unread(input.history, input.history.find(change).into_iter()));
    }
    if !input.history.knows_sightings() {
        // If a console saw another tool's deploy running, that also proves that the revision worked.
        draft.wants.insert(FactQuery::ExternalDeploys(input.group.clone()));
    }
    if to.is_none() && end_leftover_holds(input, draft, scope) {
        return;
    }
    // Database members that do not replicate count as failing, so request Patroni's report.
    let is_named =
        |service: &MemberService| scope.names(service.db_node.as_ref().unwrap_or(&service.member), &service.name);
    let found = survey(input, draft, input.group, is_named).filter(|_| to.is_none());
    let wider = found.and_then(|(survey, _)| with_last_primaries(input, draft, scope, &survey));
    let scope = wider.as_ref().unwrap_or(scope);
    if to.is_none() {
        want_causes(input, draft, scope);
        // The revision before a healthy service's current one may be the revision that Docker rolled back. Docker's
        // events show that.
        let may_flip_back = |service| has_forgotten_rollout(service) && !has_own_trouble(input.world, service);
        if !input.world.knows_service_events() && input.members_in(scope).any(may_flip_back) {
            draft.wants.insert(FactQuery::EngineEvents);
        }
    }
    for service in input.members_in(scope).filter(|service| service.has_scheduler()) {
        draft.wants.extend(past_queries(input.world, input.group, service));
    }
    // If a service logs errors, the logs of its earlier revisions show which of them worked.
    draft.wants.extend(running_logs::blame_queries(input.world, input.members_in(scope)));
    let mut dead_ends = Vec::new();
    let mut ways = match to {
        Some(RollbackChoice::Change(change)) => before_change(input, draft, scope, change),
        Some(RollbackChoice::Refresh(changes)) => {
            changes.iter().flat_map(|change| before_change(input, draft, scope, change)).collect()
        }
        Some(RollbackChoice::Image(text)) => named_image(input, draft, scope, text),
        Some(RollbackChoice::Revision(id)) => named_revision(input, draft, scope, id),
        None => default_targets(input, draft, scope, &mut dead_ends),
    };
    if to.is_some() {
        ways.retain(|(service, _)| !spare_job(input, draft, scope, service));
    }
    for (service, way) in &ways {
        if leave_out(input, draft, service) {
            continue;
        }
        if to.is_none() && way.editable_fields.image != service.image() {
            draft.wants.extend(way.digest_queries(input.world, input.facts, service));
        }
        if to.is_none() {
            distance::check(input, draft, service, way);
            check_cause(input, draft, scope, service, service.has_new_revision() && !way.is_previous_spec(service));
        }
        if periodic::is_idle(input, service) {
            periodic::roll_back(input, draft, service, way);
        } else {
            roll_back(input, draft, service, way);
        }
        if let Some(RollbackChoice::Change(change)) = to {
            distance::name_later_deploy(input, draft, service, change);
        }
        if to.is_none() {
            draft.findings.extend(draft.steps.last().and_then(|step| edits::left_by(input, service, step)));
        }
    }
    if to.is_none() {
        explain_left_out(input, draft, scope, &ways, dead_ends);
        if targets::is_whole_stack(input, scope) {
            periodic::name_unknown(input, draft, &ways);
        }
        join_failing(input, draft);
    }
    check_choices(input, draft);
    let failed = &input.options.rollback.failed;
    let others: Vec<String> =
        draft.steps.iter().map(|step| step.name.clone()).filter(|name| !failed.contains(name)).collect();
    if !failed.is_empty() && !others.is_empty() {
        draft.findings.retain(|finding| !finding.is(Code::SameDeploy));
        let message = "services that are only rolled back along with the deploy are not recorded as failed";
        draft.findings.push(input.finding(Severity::Info, Code::SameDeploy, message).on(others));
    }
    // A pin is only rolled back if the service's image is.
    for step in draft.steps.iter().filter_map(Step::image).filter(|step| step.keeps_image()) {
        ways.retain(|(service, _)| service.id != step.service);
    }
    pins_back(input, draft, &ways);
}

/// Widens `scope` to include the last primary of each leaderless Patroni cluster in it, because a replica that
/// recovered alone would be promoted. `None` if no service needs to be added.
fn with_last_primaries(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope, survey: &Survey) -> Option<Scope> {
    let mut added = Vec::new();
    for cluster in survey.clusters.iter().filter(|cluster| cluster.primary().is_none()) {
        let last = cluster.last_primary().and_then(|member| input.world.services.get(member.service.as_ref()?));
        let is_chosen = input.members_in(scope).any(|service| cluster.member(&service.id).is_some());
        added.extend(last.filter(|last| is_chosen && !scope.holds(last) && targets::has_way_back(input, last)));
    }
    for last in &added {
        let message =
            "this member was the last primary and has the newest data, so it is rolled back too, before the others";
        draft.findings.push(about(last, Severity::Info, Code::MemberOrder, message));
    }
    added.first()?;
    Some(Scope::Services(input.members_in(scope).chain(added).map(|service| service.name.clone()).collect()))
}

/// True if a rollback of the whole stack should skip this one-off service, which would otherwise run again. Also adds a
/// finding that explains the skip.
pub(super) fn spare_job(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope, service: &Service) -> bool {
    let stays = is_spared(input, draft, scope, service) && input.world.timeline(service).workload != Workload::Periodic;
    if stays {
        let finding =
            about(service, Severity::Info, Code::LeftOut, "left out: a rollback would run this one-off service again");
        draft.findings.push(finding.service_hint(|name| {
            format!("if another run is harmless, roll it back by name: {}", Command::rollback(name))
        }));
    }
    stays
}

/// Explains why some services in `scope` are not rolled back.
///
/// The operator may want to undo a change to something other than the image. Such a service therefore gets a step that
/// lists its changed settings, but restores none unless the operator selects them.
fn explain_left_out(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    scope: &Scope,
    ways: &RollbackTargets,
    dead_ends: Vec<DeadEnd>,
) {
    let world = input.world;
    let mut left: Vec<&Service> = input.members_in(scope).collect();
    left.retain(|service| ways.iter().all(|(going, _)| going.id != service.id));
    let failing = left.iter().copied().filter(|service| world.state(&service.id).is_trouble());
    draft.findings.extend(failing.filter_map(built_again));
    let settings = match left[..] {
        [only] if !world.state(&only.id).is_trouble() => edits::settings_hint(input, only),
        _ => None,
    };
    let edited = dead_ends.iter().filter(|end| end.cause == DeadEndCause::ImageStayed).flat_map(|end| &end.services);
    let offered: Vec<&Service> = match (&left[..], &ways[..]) {
        ([only], []) => vec![only],
        _ => edited
            .filter_map(|name| world.service_named(name))
            .filter(|service| !is_spared(input, draft, scope, service))
            .collect(),
    };
    let mut offer = None;
    let mut restores = false;
    for service in offered {
        if input.past(service).has_gone_back() && !has_own_trouble(world, service) {
            continue;
        }
        draft.want_history(input, service);
        let editable_fields = service.editable_fields.clone();
        let way =
            RollbackTarget { editable_fields, source: CandidateSource::Now, undoes: None, at: None, revision: None };
        if let Some(chosen) = choose_parts(input, draft, service, &way) {
            let image_only = input.options.rollback.image_only;
            let how =
                if image_only { "`--with all` instead of `--image-only`".into() } else { Hint::from(Flag::WithAll) };
            offer = Some(Hint::from(chosen.parts.describe(false)) + " changed: " + how + " rolls that back");
            restores |= chosen.parts.restore.is_some();
            let reasons = stays(&chosen.parts).into_iter().collect();
            push_step(
                input,
                draft,
                service,
                &chosen.editable_fields.clone(),
                StepAction::Rollback,
                reasons,
                Some(chosen),
            );
            if let Some(before) = before_last_edit(&input.past(service)) {
                distance::tell_age(input, draft, service, &(&before).into());
            }
        }
    }
    if restores {
        return;
    }
    let offer = match (settings, offer) {
        (Some(settings), Some(parts)) => Some(settings + "; before that, " + parts),
        (settings, parts) => settings.or(parts),
    };
    let findings = dead_end_findings(input, scope, dead_ends, !ways.is_empty(), offer.as_ref());
    // An error already reports that no rollback target is left.
    if findings.iter().all(|finding| finding.severity != Severity::Error) {
        draft.findings.extend(
            left.iter()
                .filter(|service| !fails_for_outside_cause(world, service))
                .filter_map(|service| other_edit(world, service, None)),
        );
    }
    draft.findings.extend(findings);
}

/// Marks the rollback steps to be posted and watched together, if at least one of their services is failing and the
/// operator chose no order. Databases are excluded.
fn join_failing(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let mut paces = Vec::new();
    let mut is_incident = false;
    for image in draft.steps.iter_mut().filter_map(Step::image_mut) {
        if let Some(pace) = &mut image.pace
            && input.world.services.get(&image.service).is_some_and(|service| Database::of(service).is_none())
        {
            is_incident |= input.world.state(&image.service).is_trouble();
            paces.push(pace);
        }
    }
    if is_incident && paces.len() > 1 && input.options.order.is_empty() {
        for pace in paces {
            pace.together = true;
        }
    }
}

pub(crate) fn roll_back(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, way: &RollbackTarget) {
    let chosen = choose_parts(input, draft, service, way);
    let mut editable_fields = chosen.as_ref().map_or(&way.editable_fields, |chosen| &chosen.editable_fields).clone();
    let past = evidence(input.world, service, &editable_fields.image);
    let mut reasons = vec![Note::RollbackTarget(way.describe(&past, input.history))];
    let Ok(image) = ImageRef::parse(&editable_fields.image) else {
        return keep(input, draft, service, StepAction::Blocked, reasons);
    };
    let unknown = past.verdict == RunVerdict::NotKnown;
    // Returning to an image that the service had is a rollback, even without proof that the image ran. A pin, however,
    // may name an image that the service never had.
    let is_update =
        way.source == CandidateSource::Registry || (unknown && matches!(way.source, CandidateSource::Pin(_)));
    let keeps_image = chosen.is_some() && editable_fields.image == service.image();
    // Check the image against the nodes that the service may use after the rollback, and against its current data.
    let placed =
        chosen.as_ref().map(|chosen| Service { constraints: chosen.result.constraints.clone(), ..service.clone() });
    if !keeps_image {
        check_image(input, draft, placed.as_ref().unwrap_or(service), way, &image);
    }
    if let Some(rollback) = DockerRollback::of(input.world, input.group, service)
        && way.revision.as_ref().map_or_else(
            || rollback.image.is_some_and(|out| same(out, &editable_fields.image)),
            |revision| revision.is_rolled_back,
        )
    {
        let message = format!("{}, and this plan deploys it again", rollback.describe());
        let finding = about(service, Severity::Warning, Code::FailedHere, message);
        draft.findings.push(finding.service_hint(Hint::earlier_failure));
    } else {
        check_revision(input, draft, service, way, keeps_image || !unknown);
    }
    reasons.extend(chosen.as_ref().and_then(|chosen| stays(&chosen.parts)));
    if way.source == CandidateSource::OldTask && way.revision.is_some() && !service.names.ports.is_empty() {
        reasons.push(Note::PortsStay);
    }
    if way.source == CandidateSource::EnginePrevious {
        // A stack deploy writes the image into a label too.
        let mut others = service.previous_differs.clone();
        others.retain(|part| !part.is_in_template() && part.names != [STACK_IMAGE]);
        if let Some(chosen) = &chosen {
            others.retain(|other| chosen.parts.list.iter().all(|part| part.key.path != other.path));
        }
        if !others.is_empty() {
            reasons.push(Note::NotRestored(describe_edits(&others)));
        }
    }
    let action = if is_update { StepAction::Update } else { StepAction::Rollback };
    if !keeps_image && let Some(id) = rebuilt::earlier_build(input, draft, service, &editable_fields.image) {
        editable_fields.image = id;
    }
    push_step(input, draft, service, &editable_fields, action, reasons, chosen);
    restore_settings(input, draft, service, way);
    restore_stack_image(input, draft, service, way);
    distance::tell_age(input, draft, service, way);
    if let Some(step) = draft.steps.last_mut().filter(|step| step.action != StepAction::None).and_then(Step::image_mut)
    {
        let undoes_image = !keeps_image && undoes_rollback(input.world, service, &editable_fields.image);
        // The change that is being undone was itself a rollback if it restored a revision.
        let of_change = way.undoes.as_ref().and_then(|change| input.plan_of(change));
        let undone = of_change.and_then(|plan| plan.image_update(&service.id)).map(|placed| placed.image);
        step.undoes_rollback =
            undoes_image || undone.is_some_and(|step| step.restore().is_some() && !step.undoes_rollback);
    }
}

fn check_image(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, way: &RollbackTarget, image: &ImageRef) {
    let Inputs { world, facts, .. } = *input;
    let (fact, past) = (facts.image(&image.text), evidence(world, service, &image.text));
    draft.want(input, FactQuery::Image(image.text.clone()));
    if image.digest.is_none()
        && let Some(fact) = fact.known()
    {
        let message = format!(
            "the rollback target has no digest, so a node that pulls it gets the tag's current build, @{}",
            fact.digest.short()
        );
        draft.findings.push(Finding::new(Severity::Info, Code::RunsByTag, service.name.clone(), message));
    }

    let has_run = way.revision.as_ref().is_some_and(|revision| revision.verdict == RunVerdict::Ran);
    let unknown = past.verdict == RunVerdict::NotKnown && !has_run && !has_nothing_to_lose(input, service, way);
    // An image that only ran in another instance ran on different data, so it is checked like a new image.
    let is_unproven = way.source == CandidateSource::Registry || unknown || past.in_sibling;
    let is_new =
        is_unproven && !(fact.failed().is_some() && check::rollback_without_registry::has_copy(world, service, image));
    let by = if is_new { ImageCheckReason::Pin(&input.pins) } else { ImageCheckReason::Back };
    let case = input.image_case(service, image, by);
    let mut found = check::checks_except_signature(&case);
    if way.source == CandidateSource::Registry {
        // Only a new image needs a signature. An image that the service had stays available, even if it predates the
        // trust rules.
        found.extend(check::signatures::check(&case));
    } else {
        if unknown {
            let message = format!("{} is not known to have worked here", image.short(false));
            let hint = |name: &str| {
                "choose an image that has worked ("
                    + Flag::To("IMAGE".to_owned())
                    + "), or check this one in "
                    + Command::History(Some(name.to_owned()))
            };
            found.push(case.all(Severity::Warning, Code::NotKnownToRun, message).service_hint(hint));
        }
        if !has_run {
            found.extend(check::failed_before(&case));
        }
        // A tag from the registry's list does not come from the journal, so only other targets need this check.
        check_provenance(input, draft, service, image);
    }
    draft.want_all(input, check::local_images::queries(&case, service));
    draft.findings.extend(found);
    if fact.failed().is_some() {
        // Without the registry's answer, the service's history decides whether a rollback to this image is allowed.
        draft.wants.extend(past_queries(input.world, input.group, service));
    }
}

/// True if it is safe to roll back to a revision that is not known to have run, because the service has no working task
/// and is not a database.
///
/// This is allowed in only two cases: the target is Docker's previous spec because no working revision is left, or the
/// service is periodic and between runs.
fn has_nothing_to_lose(input: &Inputs<'_>, service: &Service, way: &RollbackTarget) -> bool {
    let is_unproven_turn = periodic::is_idle(input, service)
        && way.revision.as_ref().is_none_or(|revision| revision.verdict == RunVerdict::NotKnown);
    (is_last_resort(way) || is_unproven_turn)
        && input.world.count_working_tasks(service) == 0
        && Database::of(service).is_none()
}

/// Warns if the target revision failed before, or is not known to have run. Pass false for `is_unsaid` if another
/// finding already warns that the image is not known to have run.
fn check_revision(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, way: &RollbackTarget, is_unsaid: bool) {
    if has_nothing_to_lose(input, service, way) {
        if !is_last_resort(way) {
            return;
        }
        let message = format!("pinnace has no record of whether {} worked", way.name_beside(service));
        let is_enabled =
            input.world.keeps_releases() || input.world.starts_releases() || input.world.release_loss().is_some();
        let hint = if is_enabled {
            Hint::default()
        } else {
            Command::EnableReleases + " starts recording which versions work"
        };
        return draft.findings.push(about(service, Severity::Info, Code::NotKnownToRun, message).hint(hint));
    }
    let is_warned =
        draft.findings.iter().any(|finding| finding.is(Code::FailedHere) && finding.services.contains(&service.name));
    let (code, message) = match way.revision.as_ref().map(|revision| revision.verdict) {
        Some(RunVerdict::NotKnown) if is_unsaid => (Code::NotKnownToRun, "this revision is not known to have run"),
        Some(RunVerdict::FailedHere) if !is_warned => (Code::FailedHere, "this revision failed here before"),
        _ => return,
    };
    let hint = |name: &str| {
        "check the revision first: " + Command::Revisions(name.to_owned()).lists("the revisions and their outcomes")
    };
    draft.findings.push(about(service, Severity::Warning, code, message).service_hint(hint));
}

pub(crate) fn in_scope(input: &Inputs<'_>, scope: &Scope) -> Vec<Service> {
    input.members_in(scope).cloned().collect()
}

/// Warns if the journal is the only evidence that the service ever had `image`. Also warns if `image` is from a
/// different repository than the current image.
pub(crate) fn check_provenance(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, image: &ImageRef) {
    let by = || claimed_by(input.world, input.group, service, &image.text);
    match is_known_beside_journal(input.world, input.group, service, &image.text) {
        Ok(true) => {}
        Ok(false) => {
            let by = by().unwrap_or_else(|| "an entry that has not been read".to_owned());
            let message =
                format!("the only evidence that {} ran here is a journal entry: {by}", image.without_digest());
            let hint = |name: &str| {
                "check the image and who wrote the entry: "
                    + Command::Inspect(image.text.clone()).shows("the image, ")
                    + Command::History(Some(name.to_owned())).shows("the change")
            };
            draft.findings.push(about(service, Severity::Warning, Code::OnlyInJournal, message).service_hint(hint));
        }
        Err(wants) => draft.wants.extend(wants),
    }
    if let Ok(present) = ImageRef::parse(service.image())
        && !(present.same_repository(image) || present.is_id() || image.is_id())
    {
        let (to, from) = (image.repository(), present.repository());
        let by = by().map_or_default(|by| format!(" (known from {by})"));
        let message = format!("rolls back to a different repository: {to} instead of {from}{by}");
        let hint =
            "check that this is the right repository: " + Command::Inspect(image.text.clone()).shows("the image");
        draft.findings.push(about(service, Severity::Warning, Code::OtherRepository, message).hint(hint));
    }
}
