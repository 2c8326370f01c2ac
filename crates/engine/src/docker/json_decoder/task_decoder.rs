//! Decodes lists of tasks. A swarm has many tasks but few distinct templates, so [`TaskDecoder`] decodes each template
//! only once.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;

use arcstr::ArcStr;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use serde_json::value::RawValue;

use super::placement_inputs;
use crate::docker::node_clocks::UndatedTask;
use crate::docker::spec_fields;
use crate::docker::stay::TemporaryConstraint;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{
    EditableFields, PublishedPort, Resources, RestartLimit, Task, TaskState, TemplateParts, UntouchedHash,
};
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::secrets::without_secrets;
use pinnace_core::time::SwarmTime;

/// Deserializes an optional field. Null or a value of the wrong type gives `None` instead of an error.
fn maybe<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
    let raw = <&RawValue>::deserialize(deserializer)?;
    Ok(serde_json::from_str(raw.get()).ok())
}

/// Deserializes an optional field so that an explicit `null` gives `Some(Value::Null)`, and only an absent field gives
/// `None`.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

/// A JSON field that is parsed only when it is used. Null, an absent field and a value of the wrong type all count as
/// missing.
#[derive(Clone, Copy, Default, Deserialize)]
struct LenientMember<'a>(#[serde(borrow)] Option<&'a RawValue>);

impl<'a> LenientMember<'a> {
    fn read<T: Deserialize<'a>>(self) -> Option<T> {
        serde_json::from_str(self.0?.get()).ok()
    }

    /// Returns the field as a string, or an empty string if it is missing or has another type. Allocates only if the
    /// string has escapes.
    fn text(self) -> Cow<'a, str> {
        let Some(raw) = self.0.map(RawValue::get) else { return Cow::Borrowed("") };
        match raw.as_bytes() {
            [b'"', inner @ .., b'"'] if !inner.contains(&b'\\') => Cow::Borrowed(&raw[1..=inner.len()]),
            _ => Cow::Owned(self.read().unwrap_or_default()),
        }
    }

    fn time(self) -> Option<SwarmTime> {
        SwarmTime::parse(&self.text())
    }
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default, bound(deserialize = "'de: 'a, Status: Default + Deserialize<'de>"))]
struct TaskJson<'a, Status> {
    #[serde(rename = "ID")]
    id: Option<String>,
    #[serde(rename = "ServiceID")]
    service: String,
    slot: LenientMember<'a>,
    #[serde(rename = "NodeID")]
    node: LenientMember<'a>,
    created_at: LenientMember<'a>,
    updated_at: LenientMember<'a>,
    spec: LenientMember<'a>,
    status: Status,
    desired_state: LenientMember<'a>,
    version: LenientMember<'a>,
}

/// One entry of a task list, split into fields that are not decoded yet.
#[derive(Deserialize)]
#[serde(transparent)]
pub(in crate::docker) struct TaskEntry<'a>(
    #[serde(borrow)] TaskJson<'a, TaskStatusJson<'a, Option<ContainerStatusJson<'a>>>>,
);

impl<'a> TaskEntry<'a> {
    /// Parses a whole list in one pass, which is much faster than entry by entry. Returns `None` if any entry has an unexpected
    /// form; use [`Self::parse`] on each entry then.
    pub(in crate::docker) fn parse_list(body: &'a [u8]) -> Option<Vec<Option<Self>>> {
        serde_json::from_str(str::from_utf8(body).ok()?).ok()
    }

    /// Parses one entry, or returns `None` if it is unreadable. A malformed `Status` counts as missing.
    pub(in crate::docker) fn parse(raw: &'a RawValue) -> Option<Self> {
        let TaskJson::<LenientMember<'a>> {
            id,
            service,
            slot,
            node,
            created_at,
            updated_at,
            spec,
            status,
            desired_state,
            version,
        } = serde_json::from_str(raw.get()).ok()?;
        let TaskStatusJson::<LenientMember<'a>> { timestamp, state, message, err, container_status, port_status } =
            status.read().unwrap_or_default();
        let container_status = container_status.read();
        let status = TaskStatusJson { timestamp, state, message, err, container_status, port_status };
        Some(Self(TaskJson { id, service, slot, node, created_at, updated_at, spec, status, desired_state, version }))
    }

    pub(in crate::docker) fn template(&self) -> &'a str {
        self.0.spec.0.map_or("null", RawValue::get)
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct VersionJson {
    index: u64,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default, bound(deserialize = "'de: 'a, Container: Default + Deserialize<'de>"))]
struct TaskStatusJson<'a, Container> {
    timestamp: LenientMember<'a>,
    state: LenientMember<'a>,
    message: LenientMember<'a>,
    err: LenientMember<'a>,
    container_status: Container,
    port_status: LenientMember<'a>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default, bound(deserialize = "'de: 'a"))]
struct ContainerStatusJson<'a> {
    #[serde(rename = "ContainerID")]
    id: LenientMember<'a>,
    exit_code: LenientMember<'a>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct TaskSpec {
    #[serde(deserialize_with = "maybe")]
    container_spec: Option<ContainerSpec>,
    #[serde(deserialize_with = "present")]
    placement: Option<Value>,
    #[serde(deserialize_with = "present")]
    force_update: Option<Value>,
    resources: Value,
    restart_policy: Value,
}

#[derive(Deserialize)]
struct ContainerSpec {
    #[serde(rename = "Image", default)]
    image: Option<String>,
}

fn host_ports(status: LenientMember<'_>) -> Option<Arc<[PublishedPort]>> {
    // Most tasks have none.
    let status = status.0.filter(|raw| raw.get() != "{}")?;
    let ports = PublishedPort::of_endpoint(&serde_json::from_str(status.get()).ok()?);
    (!ports.is_empty()).then(|| ports.into())
}

/// Decodes the tasks of one list. Each distinct template, message and id is decoded once, and shared between tasks.
#[derive(Default)]
pub(in crate::docker) struct TaskDecoder<'a> {
    /// True to also hash each template and split it into parts, for comparing revisions.
    with_rest: bool,
    /// The templates decoded so far, keyed by their raw JSON.
    templates: HashMap<&'a str, TaskTemplate>,
    /// The sanitized status messages and errors seen so far, keyed by their raw JSON.
    texts: HashMap<&'a str, ArcStr>,
    /// The service ids seen so far, so that a service's tasks share one allocation.
    services: HashMap<String, ServiceId>,
    /// The node ids seen so far, so that a node's tasks share one allocation.
    nodes: HashMap<Cow<'a, str>, NodeId>,
}

/// The values decoded from a task's `Spec`. They are cheap to clone, because many tasks share a template.
#[derive(Clone)]
struct TaskTemplate {
    image: ArcStr,
    editable_fields: Arc<EditableFields>,
    reserved: Option<Arc<Resources>>,
    restart_limit: Option<Arc<RestartLimit>>,
    rest: Option<Arc<UntouchedHash>>,
    parts: Option<Arc<TemplateParts>>,
    had_stay: bool,
}

impl TaskTemplate {
    fn read(text: &str, with_rest: bool) -> Self {
        let mut spec: TaskSpec = serde_json::from_str(text).unwrap_or_default();
        let had_stay = TemporaryConstraint::take(&mut spec.placement).is_some();
        let template = if with_rest { serde_json::from_str::<Value>(text).ok() } else { None };
        let content = template.map(|template| super::content(&mut spec_fields::with_template(template)));
        let image = spec.container_spec.and_then(|container| container.image).unwrap_or_default();
        Self {
            image: image.as_str().into(),
            editable_fields: Arc::new(spec_fields::editable_fields_of(image, spec.placement, spec.force_update)),
            reserved: placement_inputs::reserved(&spec.resources).map(Arc::new),
            restart_limit: placement_inputs::restart_limit(&spec.restart_policy).map(Arc::new),
            rest: content.as_ref().map(|content| Arc::new(content.text.clone())),
            parts: content.map(|content| content.template),
            had_stay,
        }
    }
}

impl<'a> TaskDecoder<'a> {
    /// Creates a decoder. With `with_rest`, the decoder also hashes each template and splits it into parts, for
    /// comparing revisions.
    pub(in crate::docker) fn new(with_rest: bool) -> Self {
        Self { with_rest, ..Self::default() }
    }

    pub(in crate::docker) fn read(&mut self, entry: TaskEntry<'a>) -> Option<UndatedTask> {
        let text = entry.template();
        let TaskEntry(body) = entry;
        let template = self.templates.entry(text).or_insert_with(|| TaskTemplate::read(text, self.with_rest));
        let TaskTemplate { image, editable_fields, reserved, restart_limit, rest, parts, had_stay } = template.clone();
        let status = body.status;
        let state = TaskState::from(clean(&status.state.text()));
        let container = status.container_status;
        let node = self.nodes.entry(body.node.text()).or_insert_with_key(|id| NodeId::from(&**id));
        let task = Task {
            id: body.id?,
            service: self.services.entry(body.service).or_insert_with_key(|id| id.as_str().into()).clone(),
            slot: body.slot.read().filter(|slot| *slot > 0),
            node: Some(node.clone()).filter(|node| !node.is_empty()),
            image,
            editable_fields,
            reserved,
            restart_limit,
            rest,
            parts,
            had_stay,
            desired: TaskState::from(clean(&body.desired_state.text())),
            message: self.shared(status.message),
            error: self.shared(status.err),
            container: container.as_ref().and_then(|it| it.id.text().get(..12).map(|id| clean(id).into())),
            host_ports: host_ports(status.port_status),
            index: body.version.read::<VersionJson>().map_or(0, |version| version.index),
            exit_code: container
                .filter(|it| state.is_over() && !it.id.text().is_empty())
                .and_then(|it| it.exit_code.read()),
            state,
            created: None,
            since: None,
            is_end_doubtful: false,
        };
        let (created, updated) = (body.created_at.time(), body.updated_at.time());
        Some(UndatedTask { task, created, updated, stamped: status.timestamp.time() })
    }

    /// Returns the raw JSON template of a task that this decoder has decoded.
    pub(in crate::docker) fn template_of(&self, task: &Task) -> Option<&'a str> {
        self.templates
            .iter()
            .find(|(_, template)| Arc::ptr_eq(&template.editable_fields, &task.editable_fields))
            .map(|(text, _)| *text)
    }

    /// Returns a task's status message or error, sanitized. Tasks with the same text share one allocation.
    fn shared(&mut self, member: LenientMember<'a>) -> ArcStr {
        let Some(raw) = member.0 else { return ArcStr::new() };
        self.texts.entry(raw.get()).or_insert_with(|| without_secrets(&clean(&member.text())).into()).clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_template_is_read_once() {
        let task = |id: &str, image: &str| {
            let spec = format!(r#"{{"ContainerSpec":{{"Image":"{image}","Env":["A=1"]}},"ForceUpdate":1}}"#);
            RawValue::from_string(format!(r#"{{"ID":"{id}","ServiceID":"s","Spec":{spec}}}"#)).unwrap()
        };
        let tasks = [task("1", "web:1"), task("2", "web:2"), task("3", "web:1"), task("4", "web:1")];
        let mut decoder = TaskDecoder::new(true);
        let read: Vec<Task> =
            tasks.iter().filter_map(|task| Some(decoder.read(TaskEntry::parse(task)?)?.task)).collect();
        assert_eq!(decoder.templates.len(), 2);
        let alone: Vec<Task> =
            tasks.iter().filter_map(|task| Some(TaskDecoder::new(true).read(TaskEntry::parse(task)?)?.task)).collect();
        assert_eq!(read, alone);
        assert_eq!(
            read.iter().map(|task| task.image.as_str()).collect::<Vec<_>>(),
            ["web:1", "web:2", "web:1", "web:1"]
        );
    }
}
