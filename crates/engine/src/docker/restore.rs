//! Builds the spec that an image step posts, including the parts that the step restores from an earlier revision.
//!
//! A *revision* is a task template with its image. Plans and the history describe a revision only as named parts with
//! hashes, because the values may be secret. When the step runs, `Docker::find_copy` finds the values in the service's
//! current or previous spec, in one of its tasks, or in a release. A crash loop can push the last such task out of
//! Docker's task history, so the client keeps a copy of that task's template in memory (`held_specs`).

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use pinnace_core::plan::{Direction, ImageStep, PlannedPart, RestoreEnd, SpecEdit, StepParts};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{FORCE, IMAGE, PLACEMENT, PartsHash, SpecContent, SpecCopy, TEMPLATE, TemplateParts};
use pinnace_core::text::sanitize::clean;
use serde::Deserialize;
use serde_json::Value;

use super::client::{Docker, filters};
use super::error::DockerError;
use super::service_update::{ServiceRevision, SpecEditState};
use super::{json_decoder, spec_fields, spec_parts, splice};
use crate::credentials::Redacted;

/// The full service spec from which a step copies values, such as earlier environment variables. A plan holds only
/// hashes of those values. `Debug` hides the content.
#[derive(Clone)]
pub struct SourceSpec(pub(super) Value);

impl fmt::Debug for SourceSpec {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("SourceSpec")
    }
}

/// The current and the earlier value of one part of a spec, for display only. A value is `None` if that revision lacks
/// the part.
#[derive(Clone, Debug)]
pub struct PartValues {
    pub part: PlannedPart,
    pub now: Option<Redacted>,
    pub earlier: Option<Redacted>,
}

pub(super) fn content(spec: &Value) -> SpecContent {
    json_decoder::content(&mut spec.clone())
}

fn has_parts(content: &SpecContent, copy: &SpecCopy) -> bool {
    PartsHash::of(&content.template.parts) == copy.template
        && copy.outer.as_ref().is_none_or(|outer| PartsHash::of(&content.outer.parts) == *outer)
}

impl ServiceRevision {
    /// Checks whether the step has been applied to the service, has not been applied yet, or conflicts with another
    /// change.
    pub fn step_state(&self, step: &ImageStep) -> SpecEditState {
        if step.replaced_id() == Some(self.service.image()) {
            return SpecEditState::Before;
        }
        if let Some(rewrite) = &step.rewrite {
            return self.rewrite_state(rewrite);
        }
        let Some(restore) = step.restore() else { return self.edit_state(&step.edits) };
        let (content, editable_fields) = (content(&self.spec), &self.service.editable_fields);
        let number = |value: &Option<Value>| value.as_ref().and_then(Value::as_u64).unwrap_or(0);
        let is_at = |direction| {
            let end = restore.toward(direction);
            let platforms = self.spec.pointer(&format!("{PLACEMENT}/Platforms"));
            editable_fields.image == step.toward(direction)
                && (platforms, number(&editable_fields.force.value)) == (end.platforms.as_ref(), number(&end.force))
                && has_parts(&content, &end.copy)
        };
        match (is_at(Direction::Forward), is_at(Direction::Back)) {
            (true, _) => SpecEditState::After,
            (false, true) => SpecEditState::Before,
            (false, false) => SpecEditState::Diverged,
        }
    }

    pub(crate) fn template(&self) -> Arc<TemplateParts> {
        content(&self.spec).template
    }

    pub(super) fn previous_spec(&self) -> Option<Value> {
        serde_json::from_str(self.previous.as_ref()?).ok()
    }

    /// True if the service's `PreviousSpec` matches the hashes in `copy`.
    pub(crate) fn previous_has(&self, copy: &SpecCopy) -> bool {
        self.service.compared.as_ref().is_some_and(|specs| has_parts(&specs.previous, copy))
    }

    /// Returns the service's spec as JSON, as it would be after applying or reverting `step`. If the step restores
    /// earlier settings or rewrites the whole spec, the values come from `source`.
    pub(super) fn planned(
        &self,
        step: &ImageStep,
        direction: Direction,
        source: Option<&SourceSpec>,
    ) -> Result<String, String> {
        let text = self.by_edits(step, direction, source)?;
        let Some(id) = step.replaced_id().filter(|_| direction == Direction::Back) else { return Ok(text) };
        let edit = SpecEdit {
            path: IMAGE.to_owned(),
            before: Some(step.from.image.as_str().into()),
            after: Some(id.into()),
            kept: false,
        };
        splice::splice(&text, &[edit], Direction::Forward).map_err(|why| why.to_string())
    }

    fn by_edits(&self, step: &ImageStep, direction: Direction, source: Option<&SourceSpec>) -> Result<String, String> {
        let spliced = |raw: &str, edits: &[SpecEdit], direction| {
            splice::splice(raw, edits, direction).map_err(|why| why.to_string())
        };
        let source = || source.map(|SourceSpec(spec)| spec).ok_or("the spec values for this step were not loaded");
        let result = match (&step.rewrite, step.parts.as_ref().zip(step.restore())) {
            (Some(rewrite), _) => self.rewritten(rewrite, direction, source()?),
            (None, Some((parts, restore))) => {
                restored(&self.spec, source()?, parts, restore.toward(direction), step.toward(direction))?
            }
            (None, None) => return spliced(&self.raw, &step.edits, direction),
        };
        let member = |path: &str| {
            let (before, after) = (self.spec.pointer(path).cloned(), result.pointer(path).cloned());
            (before != after).then(|| SpecEdit { path: path.to_owned(), before, after, kept: false })
        };
        let keys: BTreeSet<&String> =
            [&self.spec, &result].into_iter().filter_map(Value::as_object).flat_map(|spec| spec.keys()).collect();
        let edits: Vec<SpecEdit> = keys.into_iter().filter_map(|key| member(&format!("/{key}"))).collect();
        let settings: Vec<SpecEdit> =
            step.edits.iter().filter(|edit| !edit.path.starts_with(TEMPLATE)).cloned().collect();
        spliced(&spliced(&self.raw, &edits, Direction::Forward)?, &settings, direction)
    }
}

/// Returns `spec` with the settings that the step restores, `parts`, copied from `source`. Fails if the result differs
/// from the revision that the plan showed.
fn restored(spec: &Value, source: &Value, parts: &StepParts, end: &RestoreEnd, image: &str) -> Result<Value, String> {
    let mut result = spec.clone();
    for part in parts.others(true) {
        spec_parts::copy_part(&mut result, source, &part.key);
    }
    let mixed = content(&result);
    if !has_parts(&mixed, &end.copy) {
        return Err("the restored spec would differ from the revision that the plan showed".to_owned());
    }
    if mixed.template.parts == content(source).template.parts {
        // Copy the whole template, because the engine keeps a running task only if its template is exactly the same.
        spec_parts::set(&mut result, TEMPLATE, source.get("TaskTemplate").cloned());
        spec_parts::set(&mut result, "/TaskTemplate/Runtime", spec.pointer("/TaskTemplate/Runtime").cloned());
    }
    spec_parts::set(&mut result, IMAGE, Some(image.into()));
    spec_parts::set(&mut result, &format!("{PLACEMENT}/Platforms"), end.platforms.clone());
    spec_parts::set(&mut result, FORCE, end.force.clone());
    Ok(result)
}

impl Docker {
    /// Returns the templates of a service's tasks, including templates that this process has kept in memory in case
    /// Docker drops them. Each is wrapped in a service spec with only a `TaskTemplate`.
    pub(super) async fn task_specs(&self, service: &ServiceId) -> Result<Vec<Value>, DockerError> {
        #[derive(Deserialize)]
        struct TaskJson {
            #[serde(rename = "Spec", default)]
            spec: Value,
        }
        let filters = filters(&[("service", &[service.as_str()])]);
        let tasks: Option<Vec<TaskJson>> = self.get("reading the tasks", &format!("/tasks?{filters}")).await?;
        let listed = tasks.into_iter().flatten().map(|task| task.spec);
        Ok(listed.chain(self.held().rescued(service)).map(spec_fields::with_template).collect())
    }

    /// Finds the full spec that a plan identifies by the hashes in `copy`. Searches the service's current and previous
    /// specs, its tasks, and then the stored releases. Returns `None` if there is no such spec any more.
    ///
    /// If several specs match, one with exactly the same task template is preferred, and then one whose image is
    /// `image`.
    pub(crate) async fn find_copy(
        &self,
        now: &ServiceRevision,
        copy: &SpecCopy,
        image: &str,
    ) -> Result<Option<SourceSpec>, DockerError> {
        let mut of_tasks = self.task_specs(&now.service.id).await?;
        if copy.outer.is_some() {
            // Tasks do not store the service's ports and labels, so take those from the previous spec.
            let with_outer = |mut task: Value| {
                let mut spec = now.previous_spec()?;
                spec_parts::set(&mut spec, TEMPLATE, task.pointer_mut(TEMPLATE).map(Value::take));
                Some(spec)
            };
            of_tasks = of_tasks.into_iter().filter_map(with_outer).collect();
        }
        let rank = |spec: Value| {
            let content = content(&spec);
            let rank = (copy.text.as_ref() == Some(&content.text), spec.pointer(IMAGE).is_some_and(|own| own == image));
            has_parts(&content, copy).then_some((rank, spec))
        };
        let mut ranked: Vec<_> =
            of_tasks.into_iter().chain([now.spec.clone()]).chain(now.previous_spec()).filter_map(rank).collect();
        if ranked.is_empty() {
            ranked.extend(Box::pin(self.released_specs(&now.service)).await?.into_iter().filter_map(rank));
        }
        Ok(ranked.into_iter().max_by_key(|(rank, _)| *rank).map(|(_, spec)| SourceSpec(spec)))
    }

    /// Reads the current and earlier values of the settings, such as environment variables, that a rollback step
    /// restores or could restore. Returns `None` if the earlier revision's spec is no longer available.
    ///
    /// # Errors
    ///
    /// Fails if the service or its tasks cannot be read.
    pub async fn part_values(&self, step: &ImageStep) -> Result<Option<Vec<PartValues>>, DockerError> {
        let Some(parts) = &step.parts else { return Ok(Some(Vec::new())) };
        let now = self.get_for_update(&step.service).await?;
        let Some(SourceSpec(source)) = self.find_copy(&now, &parts.source, &step.to.image).await? else {
            return Ok(None);
        };
        let has_networks = parts.list.iter().any(|part| {
            [&now.spec, &source]
                .iter()
                .any(|spec| spec_parts::values(spec, &part.key).iter().any(|value| is_attachment(value)))
        });
        let networks: Vec<Value> = if has_networks {
            self.get("reading the networks", "/networks").await.unwrap_or_default()
        } else {
            Vec::new()
        };
        let value = |spec: &Value, part: &PlannedPart| {
            let values: Vec<String> =
                spec_parts::values(spec, &part.key).iter().map(|value| in_words(value, &networks)).collect();
            (!values.is_empty()).then(|| Redacted::new(clean(&values.join(" "))))
        };
        let values = |part: &PlannedPart| PartValues {
            part: part.clone(),
            now: value(&now.spec, part),
            earlier: value(&source, part),
        };
        Ok(Some(parts.list.iter().filter(|part| !part.is_image()).map(values).collect()))
    }
}

fn is_attachment(value: &Value) -> bool {
    value["Target"].as_str().is_some_and(|target| !target.contains('/'))
}

/// Formats the value of a spec part for display, with the names of secrets, configs and networks instead of their ids.
fn in_words(value: &Value, networks: &[Value]) -> String {
    if let Some(name) = value["ConfigName"].as_str().or(value["SecretName"].as_str()) {
        let file = &value["File"];
        let Some(path) = file["Name"].as_str() else { return name.to_owned() };
        let [user, group] = ["UID", "GID"].map(|key| file[key].as_str().unwrap_or("0"));
        return format!("{name} as {path}, owner {user}:{group}, mode {:04o}", file["Mode"].as_u64().unwrap_or(0));
    }
    let mut shown = spec_parts::without_zero_fields(value);
    if let Some(network) = networks.iter().find(|network| is_attachment(value) && network["Id"] == value["Target"]) {
        shown["Target"] = network["Name"].clone();
    }
    value.as_str().map_or_else(|| shown.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::in_words;

    #[test]
    fn configs_secrets_and_networks_show_by_name() {
        let config = json!({ "ConfigID": "x7", "ConfigName": "site_v2", "File": { "Name": "/etc/site", "UID": "0", "GID": "4", "Mode": 292 } });
        assert_eq!(in_words(&config, &[]), "site_v2 as /etc/site, owner 0:4, mode 0444");
        assert_eq!(in_words(&json!({ "SecretID": "x7", "SecretName": "key" }), &[]), "key");
        assert_eq!(
            in_words(&json!({ "Target": "x7" }), &[json!({ "Id": "x7", "Name": "back" })]),
            r#"{"Target":"back"}"#
        );
    }
}
