//! Serves the part of Harbor's own API that describes an artifact. Reading it does not count as a pull.

use http::Response;
use serde_json::{Value, json};

use super::super::http::{Body, HttpRequest, full_body, respond};
use super::super::world::images::{HarborApi, Registry};
use super::{basic, error};

/// Answers `GET /api/v2.0/projects/PROJECT/repositories/NAME/artifacts/REFERENCE`. The API accepts only basic auth.
pub(super) fn artifact(registry: &Registry, asked: &HttpRequest) -> Response<Body> {
    let parts: Vec<&str> = asked.parts.iter().map(String::as_str).collect();
    let ["api", "v2.0", "projects", project, "repositories", name, "artifacts", at] = parts[..] else {
        return error(404, "NOT_FOUND", "not found");
    };
    if registry.login.is_some() && basic(asked) != registry.login {
        return error(401, "UNAUTHORIZED", "unauthorized");
    }
    if registry.harbor != Some(HarborApi::Open) {
        return error(403, "FORBIDDEN", "forbidden");
    }
    // A slash in the repository's name is encoded twice.
    match describe(registry, &format!("{project}/{}", name.replace("%2F", "/")), at) {
        Some(artifact) => respond(200, "application/json", full_body(artifact.to_string())),
        None => error(404, "NOT_FOUND", "artifact not found"),
    }
}

fn describe(registry: &Registry, name: &str, at: &str) -> Option<Value> {
    let repository = registry.repositories.get(name)?;
    let found = repository.manifests.get(repository.tags.get(at).map_or(at, AsRef::as_ref))?;
    let manifest: Value = serde_json::from_slice(&found.body).ok()?;
    let config = manifest["config"]["digest"].as_str().and_then(|digest| repository.blobs.get(digest));
    let attributes = config.and_then(|bytes| serde_json::from_slice::<Value>(bytes).ok()).map(|config| {
        Value::from_iter(["architecture", "os", "created", "config"].map(|key| (key, config[key].clone())))
    });
    let reference = |entry: &Value| json!({ "child_digest": entry["digest"], "platform": entry["platform"] });
    Some(json!({
        "digest": found.digest.as_ref(),
        "manifest_media_type": found.media_type,
        "annotations": manifest["annotations"],
        "extra_attrs": attributes,
        "references": manifest["manifests"].as_array().map(|entries| entries.iter().map(reference).collect::<Value>()),
    }))
}
