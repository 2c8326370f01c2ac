//! Checks an image against a contract, and describes each rule that the image breaks.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::contract::{CommandRule, Contract, FileRules, Glob, MetadataRule, UserRule};
use crate::image::registry::{BASE_NAME, FileEntry, ImageFileKind, ImageInfo, named_base};
use crate::reference::tag::guess_mutability;
use crate::reference::{ImageRef, Platform};
use crate::text::name_list::join_names;
use crate::text::size::size;

/// The maximum number of paths that a message lists for one broken rule.
const NAMED: usize = 3;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct ContractViolation {
    /// The name of the rule: `tag`, `immutable`, `platform`, `size`, `label`, `annotation`, `command`,
    /// `user`, `base`, `file-required`, `file-forbidden`, `file-only`.
    pub rule: String,
    /// The description of the problem. If only some platforms break the rule, the message starts with those platforms.
    pub message: String,
    /// Advice for whoever builds the image. May be empty.
    pub hint: String,
}

/// One platform's variant of an image, as the input for checking a contract (a set of rules that images must satisfy).
#[derive(Clone, Copy, Debug)]
pub struct PlatformImage<'a> {
    /// The image's metadata. For a multi-platform image, `entries` comes from the index and lists all platforms.
    pub about: &'a ImageInfo,
    /// The image's files; `None` if its layers were not read.
    pub files: Option<&'a [FileEntry]>,
}

/// Checks an image against a contract (a set of rules that images must satisfy). Returns the broken rules, sorted;
/// empty if the image complies.
///
/// The image of each platform is checked. If only some platforms break a rule, the message names them. Rules about
/// files are skipped for a platform whose files were not read: see [`Contract::wants_files`].
pub(crate) fn violations(contract: &Contract, image: &ImageRef, sides: &[PlatformImage<'_>]) -> Vec<ContractViolation> {
    let mut found = Vec::new();
    let tag = image.tag.as_deref().or_else(|| image.digest.is_none().then_some("latest"));
    if !contract.tags.is_empty() {
        let hint = format!("push the image with a tag like {}", either(&contract.tags));
        match tag {
            Some(tag) if contract.tags.iter().any(|glob| glob.matches(tag)) => {}
            Some(tag) => {
                found.push(breach("tag", format!("the tag `{tag}` does not match {}", either(&contract.tags)), hint));
            }
            None => found.push(breach("tag", "the reference has a digest, but no tag", hint)),
        }
    }
    if contract.immutable
        && image.digest.is_none()
        && let Some(verdict) = tag.map(guess_mutability).filter(|verdict| verdict.floats())
    {
        let message = format!("the tag `{}` may get a new digest: {}", tag.unwrap_or_default(), verdict.why());
        let hint = "use a tag with a full version, a date or a commit, or add the digest";
        found.push(breach("immutable", message, hint));
    }

    let listed = sides.iter().flat_map(|side| side.about.entries.iter());
    let listed = listed.filter(|entry| entry.kind.is_empty()).filter_map(|entry| entry.platform.as_ref());
    let made_for: Vec<&Platform> = listed.chain(sides.iter().filter_map(|side| side.about.platform.as_ref())).collect();
    let all: Vec<String> = contract.platforms.iter().map(ToString::to_string).collect();
    let missing = contract.platforms.iter().filter(|platform| !made_for.contains(platform));
    let hint = format!("build the image with `docker buildx build --platform {}`", all.join(","));
    found.extend(
        missing.map(|platform| breach("platform", format!("the image is not built for {platform}"), hint.clone())),
    );

    // For each violation, the platforms that have it, in the order of `sides`.
    let mut broken: BTreeMap<ContractViolation, Vec<String>> = BTreeMap::new();
    for side in sides {
        let platform = side.about.platform.as_ref().map_or_else(|| "unknown".to_owned(), ToString::to_string);
        let mut breaches = about_config(contract, side.about);
        breaches.extend(side.files.into_iter().flat_map(|files| about_files(&contract.files, files)));
        for breach in breaches {
            broken.entry(breach).or_default().push(platform.clone());
        }
    }
    found.extend(broken.into_iter().map(|(breach, platforms)| {
        if platforms.len() == sides.len() {
            return breach;
        }
        ContractViolation { message: format!("{}: {}", platforms.join(", "), breach.message), ..breach }
    }));
    found.sort();
    found.dedup();
    found
}

fn breach(rule: &str, message: impl Into<String>, hint: impl Into<String>) -> ContractViolation {
    ContractViolation { rule: rule.to_owned(), message: message.into(), hint: hint.into() }
}

/// Formats patterns as alternatives for a message: `a` or `b` or `c`.
fn either(globs: &[Glob]) -> String {
    let texts: Vec<String> = globs.iter().map(|glob| format!("`{}`", glob.as_str())).collect();
    texts.join(" or ")
}

fn about_config(contract: &Contract, about: &ImageInfo) -> Vec<ContractViolation> {
    let mut found = Vec::new();
    if let Some(most) = contract.most.filter(|most| about.size() > *most) {
        let (has, may) = (size(about.size()), size(most));
        // The rounded sizes can look equal. In that case, show bytes.
        let (has, may) = if has == may { (format!("{} B", about.size()), format!("{most} B")) } else { (has, may) };
        let message = format!("the layers total {has}, more than the allowed {may}");
        found.push(breach("size", message, "use a multi-stage build to leave out what is not needed at run time"));
    }
    let command: Vec<&str> = about.config.entrypoint.iter().chain(&about.config.cmd).map(String::as_str).collect();
    match contract.command {
        CommandRule::Required if !about.has_command() => {
            let hint = "set `ENTRYPOINT` or `CMD`";
            found.push(breach("command", "the image has no entry point or command", hint));
        }
        CommandRule::None if about.has_command() => {
            let message = format!("the image has a command, `{}`, but should have none", command.join(" "));
            found.push(breach("command", message, "build the image `FROM scratch`, without `ENTRYPOINT` and `CMD`"));
        }
        _ => {}
    }
    let user = about.config.user.as_str();
    let root = matches!(user.split(':').next(), None | Some("" | "root" | "0"));
    let shown = if user.is_empty() { "root" } else { user };
    match &contract.user {
        Some(UserRule::NotRoot) if root => {
            found.push(breach("user", "the image runs as root", "set `USER` to another user"));
        }
        Some(UserRule::Matches(glob)) if !glob.matches(shown) => {
            let hint = format!("set `USER` to {}", glob.as_str());
            found.push(breach("user", format!("the image runs as `{shown}`, not as `{}`", glob.as_str()), hint));
        }
        _ => {}
    }
    if !contract.bases.is_empty() {
        let hint = format!("build the image on {}, with the annotation `{}`", either(&contract.bases), BASE_NAME);
        match named_base(about) {
            None => found.push(breach("base", "the image does not record its base image", hint)),
            Some(name) if contract.bases.iter().any(|glob| glob.matches(name)) => {}
            Some(name) => {
                let message = format!("the base image `{name}` does not match {}", either(&contract.bases));
                found.push(breach("base", message, hint));
            }
        }
    }
    found.extend(check_metadata(MetadataKind::Label, &contract.labels, &about.config.labels));
    found.extend(check_metadata(MetadataKind::Annotation, &contract.annotations, &about.annotations));
    found
}

#[derive(Clone, Copy, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
enum MetadataKind {
    Label,
    Annotation,
}

fn check_metadata(
    kind: MetadataKind,
    demands: &BTreeMap<String, MetadataRule>,
    notes: &BTreeMap<String, String>,
) -> Vec<ContractViolation> {
    let what: &str = kind.into();
    let add = |key: &str| match kind {
        MetadataKind::Label => format!("add `LABEL {key}=…` to the Dockerfile"),
        MetadataKind::Annotation => format!("build the image with `docker buildx build --annotation {key}=…`"),
    };
    let check = |(key, demand): (&String, &MetadataRule)| {
        let value = notes.get(key).filter(|value| !value.trim().is_empty());
        match (demand, value) {
            (MetadataRule::Present, Some(_)) | (MetadataRule::Absent, None) => None,
            (MetadataRule::Present | MetadataRule::Matches(_), None) => {
                Some(breach(what, format!("the {what} {key} is missing"), add(key)))
            }
            (MetadataRule::Absent, Some(_)) => {
                Some(breach(what, format!("the {what} {key} must not exist"), format!("build the image without {key}")))
            }
            (MetadataRule::Matches(glob), Some(value)) if glob.matches(value) => None,
            (MetadataRule::Matches(glob), Some(value)) => {
                let message = format!("the {what} {key} is `{value}`, but must match `{}`", glob.as_str());
                Some(breach(what, message, format!("set it to a value that matches `{}`", glob.as_str())))
            }
        }
    };
    demands.iter().filter_map(check).collect()
}

fn about_files(rules: &FileRules, files: &[FileEntry]) -> Vec<ContractViolation> {
    let files: Vec<&str> =
        files.iter().filter(|file| file.kind != ImageFileKind::Dir).map(|file| file.path.as_str()).collect();
    let mut found = Vec::new();
    for glob in &rules.required {
        if !files.iter().any(|file| glob.matches(file)) {
            let message = format!("the image has no file `{}`", glob.as_str());
            found.push(breach("file-required", message, "copy the file to this path in the Dockerfile"));
        }
    }
    for glob in &rules.forbidden {
        let bad: Vec<&str> = files.iter().copied().filter(|file| glob.matches(file)).collect();
        if !bad.is_empty() {
            let message = format!("the image has {}: forbidden by `{}`", some(&bad), glob.as_str());
            found.push(breach("file-forbidden", message, "leave the file out, or delete it in a later layer"));
        }
    }
    if !rules.only.is_empty() {
        let stray = |file: &&str| !rules.only.iter().any(|glob| glob.matches(file));
        let bad: Vec<&str> = files.iter().copied().filter(stray).collect();
        if !bad.is_empty() {
            let message = format!("the image has {}, but should have only {}", some(&bad), either(&rules.only));
            found.push(breach("file-only", message, "copy only what is needed into the last stage of the build"));
        }
    }
    found
}

/// Formats paths for a message: the first few in full, then the number of remaining paths.
fn some(paths: &[&str]) -> String {
    let quoted: Vec<String> = paths.iter().map(|path| format!("`{path}`")).collect();
    join_names(&quoted, NAMED)
}
