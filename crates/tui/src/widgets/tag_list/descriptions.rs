//! The texts of the completion list.

use pinnace_core::image::registry::tags::{DateReach, ImageRunState, TagCandidate};
use pinnace_core::image::registry::{Fact, LookupError, Stability, VersionManifestOrigin};
use pinnace_core::reference::ImageRef;
use pinnace_core::reference::commit::commit_in;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::age;

use crate::action::{Action, KeyContext};
use crate::model::clusters::ClusterState;
use crate::model::{Model, ago_in_words};
use crate::widgets::tag_list::{Completion, CompletionState};

/// Returns the title of the list: the repository, and its number of tags.
pub fn title(cluster: &ClusterState, list: &CompletionState) -> String {
    let Some(repository) = &list.repository else { return "images".to_owned() };
    let repository = clean(repository);
    let count = match cluster.facts.tags(repository.as_str()) {
        Fact::Known { value, .. } if value.cut => format!(" · the first {} tags", value.names.len()),
        Fact::Known { value, .. } if value.names.len() == 1 => " · 1 tag".to_owned(),
        Fact::Known { value, .. } => format!(" · {} tags", value.names.len()),
        Fact::Unknown | Fact::Pending => " · asking …".to_owned(),
        Fact::Failed { .. } => " · tags not known".to_owned(),
    };
    let coverage = list.coverage.map(|coverage| format!(" · {}", coverage.describe())).unwrap_or_default();
    format!("{repository}{count}{coverage}")
}

/// Returns the reasons why the list is incomplete; empty if nothing is missing.
pub fn trouble(model: &Model, cluster: &ClusterState, list: &CompletionState) -> Vec<Problem> {
    let versions = match cluster.facts.versions() {
        Fact::Failed { why: LookupError::Other(why), .. } => {
            Some(problem(&format!("no version manifest: {why}"), "check `[manifest]` in the configuration"))
        }
        _ => None,
    };
    versions.into_iter().chain(tags(model, cluster, list)).collect()
}

fn problem(why: &str, hint: &str) -> Problem {
    Problem { why: clean(why), hint: hint.into() }
}

fn tags(model: &Model, cluster: &ClusterState, list: &CompletionState) -> Option<Problem> {
    let Some(repository) = &list.repository else {
        let text = "this line names no repository, and no service runs one";
        return Some(problem(text, "type `registry/repository:`"));
    };
    let image = ImageRef::parse(repository).ok()?;
    let (host, path) = (&image.host, &image.path);
    let why = match cluster.facts.tags(repository) {
        Fact::Failed { why, .. } => why,
        _ if let Some(similar) = list.meant.and_then(|at| list.all.get(at)) => {
            let text = format!("no tag matches; {} is similar", similar.tag);
            return Some(problem(&text, ""));
        }
        _ if !list.found.is_empty() => return None,
        Fact::Unknown | Fact::Pending => return Some(problem(&format!("asking {host} …"), "")),
        Fact::Known { value, .. } if value.names.is_empty() => {
            return Some(problem(&format!("`{path}` has no tags"), ""));
        }
        Fact::Known { .. } => return Some(problem("no tag matches", "")),
    };
    let text = match why {
        LookupError::Other(cause) => format!("{host} does not list the tags: {cause}"),
        _ => why.sentence(host, &format!("repository `{path}`")),
    };
    let hint = match why {
        LookupError::NotFound => "check the spelling".to_owned(),
        _ if why.concerns_login() && !matches!(why, LookupError::Credentials { .. }) => log_in(model, host),
        LookupError::Unreachable(_) => "type a tag that you know: its plan says what could not be checked".to_owned(),
        LookupError::RateLimited => "wait, or log in: most registries allow more requests after a login".to_owned(),
        LookupError::Credentials { .. } | LookupError::Status { .. } | LookupError::WebPage(_) => why.hint(host),
        _ => "type an image that you know".to_owned(),
    };
    Some(problem(&text, &hint))
}

/// Describes how to log in to a registry from this screen.
fn log_in(model: &Model, host: &str) -> String {
    let keymap = &model.config.keymap;
    let leave = keymap.keys_for(KeyContext::Editor, Action::LeaveEditor);
    match leave.zip(keymap.keys_for(KeyContext::Pins, Action::Login)) {
        // The open list takes the first press of this key, so the key is named twice.
        Some((leave, login)) => format!("press {leave} {leave} {login} to log in, for this console only"),
        None => format!("log in with `docker login {host}`"),
    }
}

/// Describes the origin and the age of the version manifest, and why it could not be renewed.
fn source(model: &Model, cluster: &ClusterState) -> String {
    let Some(manifest) = cluster.facts.versions().known() else { return String::new() };
    let old = manifest.at.map(|at| match manifest.origin {
        VersionManifestOrigin::BuiltIn => format!(", as of {}", at.date(0)),
        VersionManifestOrigin::File(_) | VersionManifestOrigin::Url(_) | VersionManifestOrigin::Cache(_) => {
            format!(", {} old", age(model.now.since(at)))
        }
    });
    let problem = manifest.problem.as_ref().map(|why| format!("; not renewed: {why}"));
    clean(&format!("{}{}{}", manifest.origin, old.unwrap_or_default(), problem.unwrap_or_default()))
}

/// Returns the badges of an image, one or two words each.
pub fn marks(image: &TagCandidate) -> String {
    let proposed = image.proposed.as_ref().map(|one| {
        if image.is_upstream() {
            "upstream"
        } else if one.newer {
            "newer"
        } else {
            "manifest"
        }
    });
    let here = image.here.map(|here| match here {
        ImageRunState::Now => "runs now",
        ImageRunState::Failing => "fails now",
        ImageRunState::Moved => "tag moved",
        ImageRunState::Failed => "failed here",
        ImageRunState::Before => "ran before",
    });
    proposed.into_iter().chain(here).collect::<Vec<_>>().join(" · ")
}

/// Returns a word for the kind of an image's tag.
pub fn constancy(image: &TagCandidate) -> &'static str {
    match commit_in(&image.tag) {
        Some(_) => "commit",
        None if image.constancy.floats() => "floating",
        None => "versioned",
    }
}

/// Says how to get the dates that are missing, once no more are being read.
pub fn unread(model: &Model, cluster: &ClusterState, list: &CompletionState) -> Option<String> {
    let coverage = list.coverage.filter(|_| list.date_queries.is_empty())?;
    let host = ImageRef::parse(list.repository.as_ref()?).ok()?.host;
    let why = if cluster.facts.is_exhausted(&host) {
        format!("{host} is rate-limiting requests")
    } else if cluster.facts.allowance(&host).is_some() {
        format!("{host} counts each as a pull")
    } else if cluster.facts.reads_dates(&host) && list.reach != DateReach::All {
        format!("{} reads them", model.config.keymap.keys_for(KeyContext::Palette, Action::Refresh)?)
    } else {
        return None;
    };
    Some(clean(&format!("{} have no date yet: {why}", coverage.listed - coverage.read)))
}

/// Describes the details of an entry that its columns do not show.
pub fn about(model: &Model, cluster: &ClusterState, list: &CompletionState, pick: Completion) -> String {
    let mut parts = Vec::new();
    let Some(image) = list.image(pick) else {
        let image = list.keyword.as_ref().map(|one| clean(&one.image)).unwrap_or_default();
        return format!("follows the version manifest ({}); now {image}", source(model, cluster));
    };
    parts.extend(list.rollback(pick).map(|decision| decision.describe(|at| ago_in_words(model, at))));
    if let Some(proposed) = &image.proposed {
        let what = if proposed.newer { "newer version" } else { "manifest version" };
        let whence = if image.is_upstream() { ", published upstream" } else { "" };
        parts.push(format!("{what}{whence}: {}", clean(&proposed.label)));
        if proposed.stability == Stability::Dev {
            parts.push("under development".to_owned());
        }
    }
    if image.listed == Some(false) {
        parts.push("the registry does not list it".to_owned());
    }
    if let Some(moved) = &image.moved_tag {
        let tag = if *moved == image.tag { "this tag".to_owned() } else { format!("the tag {}", clean(moved)) };
        parts.push(match image.here {
            Some(ImageRunState::Moved) => format!("the running image of {tag} is older"),
            _ => format!("{tag} has moved: it named another image before"),
        });
    } else {
        let moves = if image.constancy.floats() { "the tag may move" } else { "the tag is unlikely to move" };
        parts.push(format!("{moves}: {}", image.constancy.why()));
    }
    if !image.also.is_empty() {
        parts.push(format!("also {}", clean(&image.also.join(", "))));
    }
    parts.join(" · ")
}
