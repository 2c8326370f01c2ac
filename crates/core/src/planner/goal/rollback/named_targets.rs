//! Resolves a rollback target that the operator named: a revision, a change or an image.

use std::collections::BTreeSet;

use super::{RollbackTargets, in_scope};
use crate::finding::{Code, Finding, Severity};
use crate::history::past_queries;
use crate::history::{
    CandidateSource, RollbackCandidate, RollbackTarget, before_rewrite, earlier, has_own_trouble, queries, revisions,
};
use crate::history::{fields_before, unread};
use crate::image::registry::typed_tag::TypedTag;
use crate::image::registry::{Build, FactQuery, builds_without_shared_commits};
use crate::plan::{ImageStep, Restore, Scope, StepState};
use crate::planner::check::other_causes::enable_releases_hint;
use crate::planner::goal::deploy::undo::undo_beside_specs;
use crate::planner::{Draft, Inputs, about};
use crate::reference::commit::{commit_in, may_be_shortened};
use crate::reference::tag::guess_mutability;
use crate::reference::{Digest, ImageRef, same};
use crate::swarm::{ChangeId, Service, with_image};
use crate::text::clean;
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::hint::Hint;
use crate::text::name_list::first_names;

/// Returns a rollback target for each service in `scope` that has an earlier revision with this id. Adds a finding if
/// no service has such a revision.
pub(crate) fn named_revision(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope, id: &str) -> RollbackTargets {
    let mut ways = RollbackTargets::new();
    let mut is_present = false;
    for service in in_scope(input, scope) {
        draft.wants.extend(past_queries(input.world, input.group, &service));
        let all = revisions(input.world, &service);
        match all.iter().position(|revision| revision.id() == id) {
            Some(0) => is_present = true,
            Some(at) => ways.push((service, RollbackTarget::from(&all[at]))),
            None => {}
        }
    }
    if ways.is_empty() && is_present {
        let message = "nothing to do: that is the current revision";
        draft.findings.push(Finding::new(Severity::Info, Code::NothingToDo, clean(id), message));
    } else if ways.is_empty() && draft.wants.is_empty() {
        let finding =
            Finding::new(Severity::Error, Code::NoWayBack, clean(id), "Docker no longer has a copy of this revision");
        draft.findings.push(finding.hint(
            list_revisions(input, scope).lists("the remaining revisions; ")
                + Flag::To("IMAGE".to_owned())
                + " restores only an image"
                + enable_releases_hint(input.world),
        ));
    }
    ways
}

/// Returns the revision that the service had before `step`, as a rollback target. Returns `None` if the service is
/// already back on that revision. If the revision's spec is no longer available, adds an error and returns `None`.
fn replaced_revision(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    step: &ImageStep,
    restore: &Restore,
) -> Option<RollbackTarget> {
    draft.wants.extend(past_queries(input.world, input.group, service));
    let all = revisions(input.world, service);
    let at = all.iter().position(|revision| revision.is(&step.from.image, &restore.from.copy));
    if at.is_none() && draft.wants.is_empty() {
        let message = "Docker no longer has the revision from before that change";
        let finding = about(service, Severity::Error, Code::NoWayBack, message);
        draft.findings.push(finding.hint(
            "deploy that revision again; "
                + Flag::To("IMAGE".to_owned())
                + " restores only the image"
                + enable_releases_hint(input.world),
        ));
    }
    at.filter(|at| *at > 0).map(|at| RollbackTarget::from(&all[at]))
}

/// Returns the rollback targets that restore the services in `scope` to their state before `change`.
pub(crate) fn before_change(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    scope: &Scope,
    change: &ChangeId,
) -> RollbackTargets {
    let history = input.history;
    let Some(entry) = history.find(change) else {
        let message = format!("{} has no such change", input.group);
        let finding = Finding::new(Severity::Error, Code::NoWayBack, change.to_string(), message);
        draft.findings.push(finding.hint(Hint::changes()));
        return Vec::new();
    };
    let mut ways = Vec::new();
    undo_beside_specs(input, draft, scope, entry);
    for service in in_scope(input, scope) {
        draft.wants.extend(unread(history, history.unread_changes()));
        let Some(change) = entry.update_of(&service.id) else { continue };
        let id = entry.ticket.change.clone();
        let is_whole = !input.options.rollback.image_only;
        if is_whole && change.image.rewrite.is_some() {
            draft.want_history(input, &service);
            if !matches!(change.state, StepState::Untouched | StepState::RolledBack) {
                let way = before_rewrite(&input.past(&service), &change);
                ways.push((service, way));
            }
        } else if is_whole && let Some(restore) = change.image.restore() {
            let way = replaced_revision(input, draft, &service, change.image, restore);
            ways.extend(way.map(|way| (service, RollbackTarget { undoes: Some(id), ..way })));
        } else if change.image.from.image != service.image() {
            let fields = fields_before(history, &service, &change);
            let way = RollbackTarget::of_image(fields, CandidateSource::Change(id.clone()), change.began());
            ways.push((service, RollbackTarget { undoes: Some(id), ..way }));
        }
    }
    ways
}

/// Returns the rollback targets for the image that the operator typed. `text` may match an image in a service's
/// history, or a tag in the service's repository.
pub(crate) fn named_image(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope, text: &str) -> RollbackTargets {
    let mut ways = Vec::new();
    let mut ambiguous = BTreeSet::new();
    let mut is_present = false;
    for service in in_scope(input, scope) {
        draft.wants.extend(past_queries(input.world, input.group, &service));
        match find_image(input, draft, &service, text) {
            Ok(Some(way)) if same(&way.editable_fields.image, service.image()) => is_present = true,
            Ok(Some(way)) => ways.push((service, way)),
            Ok(None) => {
                draft.wants.extend(tags_to_read(input, &service, text));
                // Only Docker's events still mention an image whose tasks a crash loop has pushed out of the task
                // history.
                if has_own_trouble(input.world, &service) && !input.world.knows_service_events() {
                    draft.wants.insert(FactQuery::EngineEvents);
                }
            }
            Err(several) => ambiguous.extend(several),
        }
    }
    if !ambiguous.is_empty() {
        let finding = Finding::new(Severity::Error, Code::NoWayBack, clean(text), "this matches more than one build");
        draft.findings.push(finding.hint(clean(&format!("use one of: {}", first_names(&Vec::from_iter(ambiguous))))));
        return Vec::new();
    }
    if ways.is_empty() && draft.wants.is_empty() && !refuses_as_ambiguous(input, draft, text) {
        let message =
            if is_present { "this image is already running" } else { "this matches no earlier image and no change" };
        let finding = Finding::new(Severity::Error, Code::NoWayBack, text.to_owned(), message);
        draft.findings.push(finding.hint(list_revisions(input, scope).lists("the earlier images")));
    }
    ways
}

/// Finds the rollback target that `text` refers to, which may be a tag, a digest or a shortened commit hash. `None` if
/// nothing matches.
///
/// # Errors
///
/// Returns the tags that `text` may stand for, if the match is ambiguous or uncertain.
fn find_image(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    text: &str,
) -> Result<Option<RollbackTarget>, Vec<String>> {
    let all = earlier(input.world, service, input.facts, input.now);
    let target = |candidate: &RollbackCandidate| {
        RollbackTarget::of_image(candidate.editable_fields.clone(), candidate.source.clone(), candidate.last)
    };
    let (name, typed) = text.rsplit_once(':').unwrap_or(("", text));
    if text.contains('@') || !may_be_shortened(typed) {
        return Ok(all.iter().find(|candidate| candidate.is_meant(text)).map(target));
    }

    let had: Vec<&RollbackCandidate> =
        all.iter().filter(|candidate| candidate.source != CandidateSource::Registry).collect();
    let tag_of = |candidate: &RollbackCandidate| {
        ImageRef::parse(&candidate.editable_fields.image).ok().and_then(|image| image.tag)
    };
    let meant: Vec<&RollbackCandidate> = had.iter().copied().filter(|candidate| candidate.is_meant(text)).collect();
    let tags: Vec<String> = meant.iter().filter_map(|candidate| tag_of(candidate)).collect();
    match TypedTag::read(typed, tags.iter().map(String::as_str), None) {
        TypedTag::Is(tag) => {
            return Ok(meant.into_iter().find(|candidate| tag_of(candidate).as_ref() == Some(&tag)).map(target));
        }
        TypedTag::Ambiguous(tags) => return Err(tags),
        // The text is a digest.
        _ if !meant.is_empty() => return Ok(Some(target(meant[0]))),
        _ => {}
    }

    // With a floating tag, only the image's labels identify the commit of a build.
    let builds = builds_without_shared_commits(
        had.iter().map(|candidate| candidate.editable_fields.image.as_str()),
        input.facts,
    );
    if let Some(entry) =
        had.iter().find(|candidate| candidate.build(&builds).is_some_and(|build| build.is_of_commit(text)))
    {
        return Ok(Some(target(entry)));
    }
    draft.want(input, FactQuery::Image(service.image().to_owned()));
    for entry in had
        .iter()
        .filter(|candidate| candidate.digest.is_some() && tag_of(candidate).is_none_or(|tag| commit_in(&tag).is_none()))
    {
        draft.want_all(input, Build::queries([entry.editable_fields.image.as_str()], input.facts));
    }

    let Some(runs) =
        ImageRef::parse(service.image()).ok().filter(|runs| ["", runs.name(), runs.repository()].contains(&name))
    else {
        return Ok(None);
    };
    match TypedTag::read(typed, [], input.facts.tags(runs.repository()).known().map(AsRef::as_ref)) {
        TypedTag::Is(tag) if commit_in(&tag).is_some() => {
            Ok(listed_target(input, draft, service, &format!("{}:{tag}", runs.repository())))
        }
        TypedTag::Unsure(tag) => Err(vec![tag]),
        TypedTag::Ambiguous(tags) => Err(tags),
        _ => Ok(all.iter().find(|candidate| candidate.is_meant(text)).map(target)),
    }
}

/// Returns the rollback target for a registry tag that the service never had. `None` until the registry has answered.
fn listed_target(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, text: &str) -> Option<RollbackTarget> {
    draft.want(input, FactQuery::Image(text.to_owned()));
    let fact = Some(input.facts.image(text)).filter(|fact| fact.answered())?.known();
    let image = fact.map_or_else(|| text.to_owned(), |fact| format!("{text}@{}", fact.digest));
    let editable_fields = with_image(&service.editable_fields, &image, fact.and_then(|fact| fact.platforms.as_deref()));
    Some(RollbackTarget::of_image(editable_fields, CandidateSource::Registry, None))
}

/// If `text` is a prefix of more than one change id in the group, adds an error and returns true.
pub(crate) fn refuses_as_ambiguous(input: &Inputs<'_>, draft: &mut Draft<'_>, text: &str) -> bool {
    let Err(several) = crate::journal::find_change([input.history], text) else { return false };
    let finding = Finding::new(Severity::Error, Code::NoWayBack, text.to_owned(), several.to_string());
    draft.findings.push(finding.hint("use the full id of the change"));
    true
}

/// Returns queries for the registry tag lists in which the image `text` may be found. Empty if `text` is a digest or a
/// floating tag.
fn tags_to_read(input: &Inputs<'_>, service: &Service, text: &str) -> BTreeSet<FactQuery> {
    let tag = text.rsplit_once(':').filter(|(left, _)| *left != "sha256").map_or(text, |(_, tag)| tag);
    if Digest::parse(text).is_some()
        || text.starts_with('@')
        || (guess_mutability(tag).floats() && !may_be_shortened(tag))
    {
        return BTreeSet::new();
    }
    let mut wants = queries(input.world, input.group, service, input.facts);
    wants.retain(|want| matches!(want, FactQuery::Tags(_)));
    wants
}

fn list_revisions(input: &Inputs<'_>, scope: &Scope) -> Command {
    let services: Vec<&Service> = input.members_in(scope).collect();
    Command::Revisions(if let [only] = services[..] { only.name.clone() } else { "SERVICE".to_owned() })
}
