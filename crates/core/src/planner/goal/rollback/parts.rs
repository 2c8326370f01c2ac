//! Chooses which parts of a spec a rollback restores, and checks that they can be restored. A *part* is one setting,
//! such as an environment variable, a mount or a port. Start at `choose_parts`.

use std::collections::BTreeSet;

use crate::finding::{Code, Finding, Severity};
use crate::history::{
    CandidateSource, NamedPart, Revision, RollbackTarget, before_last_edit, is_failing, offered, part_with_values,
    revisions,
};
use crate::image::registry::FactQuery;
use crate::plan::{PlannedPart, Restore, RestoreEnd, StepParts};
use crate::planner::check::old_passwords;
use crate::planner::goal::image::ChosenParts;
use crate::planner::{Draft, Inputs, about};
use crate::reference::{apart, same};
use crate::swarm::{
    EditableFields, IMAGE, MOUNTS, Mount, PLACEMENT, PORTS, PartDifference, PartKey, PartReference, PartsHash, Service,
    SpecCopy, SpecPart, UntouchedHash, member_of,
};
use crate::text::clean;
use crate::text::command::Flag;
use crate::timeline::RunVerdict;

/// Chooses the settings to restore from the rollback target, following the operator's `--with` and `--without` options.
/// `None` if only the image differs, or if the target's other settings are unknown.
pub(crate) fn choose_parts(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    way: &RollbackTarget,
) -> Option<ChosenParts> {
    let all = revisions(input.world, service);
    let present = all.first()?;
    let source = &match &way.revision {
        Some(revision) => (**revision).clone(),
        None => offered_with_last_edit(input, service, &all, &way.editable_fields.image)?,
    };
    let is_whole = way.revision.is_some() && !input.options.rollback.image_only;
    let differences = present.differences(source);
    // Docker treats the same settings in a different order as a different template, and would replace the tasks that
    // still run the target.
    let keeps_tasks = is_whole && source.running > 0 && source.text != present.text;
    if differences.is_empty() && !keeps_tasks {
        return None;
    }
    let mut list = Vec::new();
    if service.image() != way.editable_fields.image {
        let (from, to) = apart(service.image(), &way.editable_fields.image);
        let key = PartKey { path: IMAGE.to_owned(), name: String::new() };
        let detail = clean(&format!("{from} → {to}"));
        let part = PlannedPart { key, word: "image".to_owned(), detail, is_taken: true, is_new: false, obstacle: None };
        list.push(PlannedPart { is_taken: chosen_for(input, draft, service, &part, &[]).unwrap_or(true), ..part });
    }
    let takes_image = list.iter().all(|image| image.is_taken);
    let mut lost = Vec::new();
    for difference in &differences {
        let (word, detail) = part_with_values(difference);
        let mut part = PlannedPart {
            key: difference.key.clone(),
            word,
            detail,
            is_taken: false,
            is_new: difference.to.is_none(),
            obstacle: None,
        };
        for reference in difference.to.iter().flat_map(|part| &part.references) {
            part.obstacle = part.obstacle.or(missing(input, draft, service, reference));
        }
        let names: Vec<&str> =
            [difference.from, difference.to].into_iter().flatten().filter_map(SpecPart::referred_name).collect();
        if chosen_for(input, draft, service, &part, &names).unwrap_or(is_whole) {
            match &part.obstacle {
                Some(why) => lost.push(format!("{} cannot be restored: {why}", part.name())),
                None => part.is_taken = true,
            }
        }
        list.push(part);
    }
    let is_taken = |key: &PartKey| list.iter().any(|part| part.key == *key && part.is_taken);
    let taken: Vec<PartDifference<'_>> =
        differences.iter().copied().filter(|difference| is_taken(difference.key)).collect();
    let image = if takes_image { &way.editable_fields.image } else { service.image() };
    let has_template =
        differences.iter().all(|difference| !difference.key.is_in_template() || is_taken(difference.key));
    let restores = !taken.is_empty() || (keeps_tasks && has_template && takes_image);
    let mut editable_fields =
        match (restores && has_template && same(image, &source.editable_fields.image), takes_image) {
            (true, _) => {
                EditableFields { update: way.editable_fields.update.clone(), ..source.editable_fields.clone() }
            }
            (false, true) => way.editable_fields.clone(),
            (false, false) => service.editable_fields.clone(),
        };
    let restores_ports = taken.iter().any(|difference| difference.key.path == PORTS);
    let is_restarted = editable_fields.force_count() != service.editable_fields.force_count();
    if restores_ports && !is_restarted && service.may_ignore_new_ports() {
        editable_fields = editable_fields.with_restart();
    }
    let with_outer = taken.iter().any(|difference| !difference.key.is_in_template());
    let to = mixed(present, &taken, has_template.then_some(&source.text), with_outer);
    let restore = restores.then(|| Restore {
        from: end(present.copy(with_outer), &service.editable_fields),
        to: end(to.clone(), &editable_fields),
        origin_failed: present.verdict != RunVerdict::Ran && is_failing(input.world, service, present),
    });
    let is_source = taken.len() == differences.len() && same(image, &source.editable_fields.image);
    let keeps_ports = differences.iter().any(|difference| difference.key.path == PORTS && !is_taken(difference.key));
    // A task does not show which ports and labels it ran with.
    let template_only = SpecCopy { outer: None, ..to.clone() };
    let is_result =
        |revision: &Revision| revision.is(image, if revision.outer.is_some() { &to } else { &template_only });
    let has_run = !keeps_ports && all.iter().any(|revision| revision.verdict == RunVerdict::Ran && is_result(revision));
    let found_in = source.source.label().to_owned();
    let parts = StepParts { list, source: source.copy(with_outer), found_in, restore };
    check_parts(input, draft, service, &parts, &lost, is_source || has_run);
    let (template, outer) = (&present.template.parts[..], present.outer.as_ref().map_or(&[][..], |outer| &outer.parts));
    let restored = [mixed_parts(template, &taken, true), mixed_parts(outer, &taken, false)].concat();
    draft.findings.extend(old_passwords::check(input, service, Some(way), &[template, outer].concat(), &restored));
    let result = if restores { projected(service, source, &taken, to.text) } else { service.clone() };
    Some(ChosenParts { parts, editable_fields, result })
}

/// Returns the revision whose settings the operator may restore along with `image`. A task's copy of a revision has no
/// ports or service labels, so the missing values are taken from the spec before the last edit.
fn offered_with_last_edit(input: &Inputs<'_>, service: &Service, all: &[Revision], image: &str) -> Option<Revision> {
    let before_edit = before_last_edit(&input.past(service));
    match (offered(all, image).cloned(), before_edit) {
        (Some(mut older), Some(before_edit)) if image != service.image() => {
            older.outer = older.outer.or(before_edit.outer);
            Some(older)
        }
        (older, before_edit) => before_edit.or(older),
    }
}

/// Returns `Some(true)` if the operator included a setting in the rollback, `Some(false)` if the operator excluded it,
/// and `None` if no option mentions it. The last matching option wins. `referred` has further names for the setting,
/// such as a secret's name.
fn chosen_for(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    part: &PlannedPart,
    referred: &[&str],
) -> Option<bool> {
    let member = member_of(service);
    let part = NamedPart { service: [&service.name, &member], key: &part.key, word: &part.word, referred };
    let mut chosen = None;
    for choice in &input.options.rollback.parts {
        if part.is_meant_by(&choice.name) {
            draft.used_choices.insert(choice.name.clone());
            chosen = Some(choice.is_taken);
        }
    }
    chosen
}

/// Returns a message if the secret, config or network that `reference` points to has been removed. Requests the fact if
/// it is not known yet.
fn missing(input: &Inputs<'_>, draft: &mut Draft<'_>, service: &Service, reference: &PartReference) -> Option<String> {
    match reference {
        PartReference::File { kind, id, name } => {
            let query = FactQuery::Secret { kind: *kind, id: id.clone(), since: service.last_update() };
            let fact = input.facts.exists(&query);
            draft.want(input, query);
            (fact.known() == Some(&false)).then(|| {
                format!("the {} {name} was removed (a new one with the same name has a different id)", kind.word())
            })
        }
        PartReference::Network(id) => {
            let name = input.world.network_name(id);
            if name.is_none() {
                draft.wants.insert(FactQuery::Network(id.clone()));
            }
            (name == Some(None)).then(|| format!("the network {id} was removed"))
        }
        PartReference::Source(_) | PartReference::Setting { .. } => None,
    }
}

/// Adds findings about the settings that a rollback restores. `lost` has a message for each chosen setting that cannot
/// be restored. `is_known` is true if the service has had the resulting combination of settings before.
fn check_parts(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    parts: &StepParts,
    lost: &[String],
    is_known: bool,
) {
    let (severity, hint) = if parts.list.iter().any(|part| part.is_taken) {
        (Severity::Warning, "this plan leaves that setting unchanged; deploy it again if the service needs it")
    } else {
        (Severity::Error, "there is nothing else to restore: deploy that setting again")
    };
    let release =
        if input.world.keeps_releases() { "; or recreate it, and restore a release with `--release N`" } else { "" };
    draft.findings.extend(
        lost.iter().map(|why| about(service, severity, Code::PartMissing, why).hint(format!("{hint}{release}"))),
    );
    if parts.restore.is_some() && !is_known && lost.is_empty() {
        let message =
            "this combination of settings is not known to have run, and Docker may discard the earlier revision";
        let hint = "to restore the revision exactly as it ran, select all settings (" + Flag::WithAll + ")";
        draft.findings.push(about(service, Severity::Warning, Code::NewCombination, message).hint(hint));
    }
}

/// Adds an error for each name in `--with` or `--without` that matches no setting in the plan.
pub(crate) fn check_choices(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let parts = draft.steps.iter().filter_map(|step| step.image()?.parts.as_ref()).flat_map(|parts| &parts.list);
    let mut seen = BTreeSet::new();
    let names: Vec<String> = parts.map(PlannedPart::name).filter(|name| seen.insert(name.clone())).collect();
    let hint =
        if names.is_empty() { "only images differ".to_owned() } else { format!("choose from: {}", names.join(", ")) };
    for choice in &input.options.rollback.parts {
        // A plan without a list of settings restores just the image, so `all` and `image` are always valid.
        let is_implied = choice.is_taken && ["all", "image"].contains(&choice.name.as_str());
        if draft.wants.is_empty() && !draft.used_choices.contains(&choice.name) && !is_implied {
            let finding = Finding::new(
                Severity::Error,
                Code::PartMissing,
                clean(&choice.name),
                "this plan restores no setting with that name",
            );
            draft.findings.push(finding.hint(hint.clone()));
        }
    }
}

fn end(copy: SpecCopy, editable_fields: &EditableFields) -> RestoreEnd {
    let platforms =
        if editable_fields.platforms.path == PLACEMENT { None } else { editable_fields.platforms.value.clone() };
    RestoreEnd { copy, platforms, force: editable_fields.force.value.clone() }
}

/// Returns a service's current settings, `own`, after restoring the settings in `taken`. If `in_template` is true, only
/// settings inside the task template are restored. Otherwise, only settings outside it are restored, such as ports.
fn mixed_parts(own: &[SpecPart], taken: &[PartDifference<'_>], in_template: bool) -> Vec<SpecPart> {
    let kept = own.iter().filter(|part| taken.iter().all(|difference| *difference.key != part.key));
    let restored =
        taken.iter().filter_map(|difference| difference.to).filter(|part| part.key.is_in_template() == in_template);
    let mut parts: Vec<SpecPart> = kept.chain(restored).cloned().collect();
    parts.sort_by(|part, other| part.key.cmp(&other.key));
    parts
}

/// Returns the hashes that identify the current revision, `present`, after the settings in `taken` are restored. `text`
/// is the hash of the resulting template's JSON text, if a stored copy has exactly that template.
fn mixed(present: &Revision, taken: &[PartDifference<'_>], text: Option<&UntouchedHash>, with_outer: bool) -> SpecCopy {
    let hash = |own: &[SpecPart], in_template: bool| PartsHash::of(&mixed_parts(own, taken, in_template));
    let outer = if with_outer { present.outer.as_ref().map(|outer| hash(&outer.parts, false)) } else { None };
    SpecCopy { template: hash(&present.template.parts, true), outer, text: text.cloned() }
}

/// Returns a copy of the service with the placement requirements that it will have once the settings in `taken` are
/// restored. As an approximation, restoring any mount restores the plugins and cluster volumes of all mounts.
fn projected(
    service: &Service,
    source: &Revision,
    taken: &[PartDifference<'_>],
    text: Option<UntouchedHash>,
) -> Service {
    let takes = |end: &str| taken.iter().any(|difference| difference.key.path.ends_with(end));
    let (mut result, earlier) = (service.clone(), &source.template.rules);
    result.template = text.unwrap_or_else(|| UntouchedHash(String::new()));
    if takes("/Constraints") {
        result.constraints.clone_from(&earlier.constraints);
    }
    if takes("/MaxReplicas") {
        result.needs.max_per_node = earlier.needs.max_per_node;
    }
    if takes("/Resources") {
        result.needs.reserved = earlier.needs.reserved.clone();
    }
    if takes(MOUNTS) || takes("/LogDriver") {
        result.needs.plugins.clone_from(&earlier.needs.plugins);
    }
    if takes(MOUNTS) {
        result.needs.cluster_volumes.clone_from(&earlier.needs.cluster_volumes);
        let is_taken = |mount: &Mount| {
            taken.iter().any(|difference| difference.key.path == MOUNTS && difference.key.name == mount.target)
        };
        result.mounts.retain(|mount| !is_taken(mount));
        result.mounts.extend(source.template.mounts.iter().filter(|mount| is_taken(mount)).cloned());
    }
    if takes(PORTS)
        && let Some(outer) = &source.outer
    {
        result.needs.ports.clone_from(&outer.host_ports);
    }
    let replaced = || taken.iter().filter_map(|difference| difference.from).flat_map(|part| &part.references);
    let is_replaced =
        |kept: &str| replaced().any(|reference| matches!(reference, PartReference::File { id, .. } if id == kept));
    result.names.references.retain(|reference| !is_replaced(&reference.id));
    result
}

/// True if the rollback target is the service's `PreviousSpec`, and that spec is not known to have run. A rollback uses
/// such a target only if no copy of a working revision is left.
pub(crate) fn is_last_resort(way: &RollbackTarget) -> bool {
    way.revision.as_ref().is_some_and(|revision| {
        revision.verdict == RunVerdict::NotKnown && revision.source == CandidateSource::EnginePrevious
    })
}
