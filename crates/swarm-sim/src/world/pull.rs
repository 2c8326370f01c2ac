//! Simulates image pulls, which use the node's local images or a registry, and determines how a task's container
//! behaves.

use std::sync::Arc;

use base64::Engine as _;
use base64::alphabet;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use serde_json::Value;

use super::World;
use super::images::{Behaviour, ImageReference, Manifest, reference};
use super::model::{Id, Task};
use super::spec::runs;
use super::time::{MILLI, Nanos, SECOND};

/// The reason why a registry lookup failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PullError {
    /// The registry is unreachable. Holds the engine's error message.
    Unreachable(String),
    /// Credentials are required and were not sent.
    NoLogin,
    /// The credentials were rejected.
    WrongLogin,
    NotFound,
}

/// The result that the engines get for an image in place of the registry's real content. This simulates a caching
/// mirror, a different network route or different credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PullOverride {
    /// The engines get the image with this reference instead.
    Replaced(String),
    /// The engines get this error instead of the image.
    Failed(PullError),
}

/// Decodes the user and password in an `X-Registry-Auth` header. Returns `None` for an unreadable header, which the
/// engine silently ignores.
pub fn login(header: &str, minor: u32) -> Option<(String, String)> {
    let config = GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent);
    let safe = GeneralPurpose::new(&alphabet::URL_SAFE, config);
    let standard = GeneralPurpose::new(&alphabet::STANDARD, config);
    let bytes = match safe.decode(header) {
        Ok(bytes) => bytes,
        // Newer engines accept only the URL-safe alphabet.
        Err(_) if minor < 43 => standard.decode(header).ok()?,
        Err(_) => return None,
    };
    let value: Value = serde_json::from_slice(&bytes).ok()?;
    let text = |key: &str| value.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
    let (user, password) = (text("username"), text("password"));
    (!user.is_empty()).then_some((user, password))
}

impl World {
    /// Fetches an image's manifest from its registry, as the engine does. `auth` is the value of the `X-Registry-Auth`
    /// header.
    pub fn look(&self, wanted: &ImageReference, auth: Option<&str>) -> Result<&Manifest, PullError> {
        if let Some(why) = self.unreachable.get(&wanted.host) {
            return Err(PullError::Unreachable(why.clone()));
        }
        match self.engine_sees.get(&wanted.to_string()) {
            Some(PullOverride::Failed(silence)) => return Err(silence.clone()),
            Some(PullOverride::Replaced(other)) => {
                let other = reference(other).and_then(|other| self.registries.get(&other.host)?.find(&other));
                return other.ok_or(PullError::NotFound);
            }
            None => {}
        }
        let Some(registry) = self.registries.get(&wanted.host) else {
            let host = match wanted.host.as_str() {
                "docker.io" => "registry-1.docker.io",
                host => host,
            };
            let name = host.split(':').next().unwrap_or(host);
            let is_address = name.chars().all(|c| c.is_ascii_digit() || c == '.');
            return Err(PullError::Unreachable(if is_address {
                format!("dial tcp {host}: connect: connection refused")
            } else {
                format!("dial tcp: lookup {name} on 127.0.0.53:53: no such host")
            }));
        };
        if let Some(known) = &registry.login {
            match auth.and_then(|auth| login(auth, self.engine.minor)) {
                None => return Err(PullError::NoLogin),
                Some(given) if given != *known => return Err(PullError::WrongLogin),
                Some(_) => {}
            }
        }
        registry.find(wanted).ok_or(PullError::NotFound)
    }

    /// Pulls a task's image to the task's node, or uses the node's local copy. Returns the image's digest, or the error
    /// to set on the task.
    pub(super) fn pull(&mut self, id: &Id) -> Result<Arc<str>, String> {
        let Some(task) = self.tasks.get(id) else { return Err(String::new()) };
        let no_image = format!("No such image: {}", task.spec.image);
        let (Some(named), Some(node)) = (task.spec.named.clone(), task.node.clone()) else {
            return Err(no_image);
        };
        let key = named.to_string();
        let held = self.nodes.get(&node).and_then(|node| node.images.get(&key)).cloned();
        if let (Some(held), true) = (&held, named.digest.is_some()) {
            return Ok(Arc::clone(held));
        }
        let own = self.nodes.get(&node).map_or_default(|node| node.architecture.clone());
        let looked = self.look(&named, task.spec.auth.as_deref());
        let error = self.pull_error(&named, looked.as_ref().err()).unwrap_or(no_image);
        let is_whole =
            |manifest: &&Manifest| manifest.behaviour != Behaviour::NoLayer && !self.lacks_part(&named, manifest, &own);
        let found = looked.ok().filter(is_whole).filter(|manifest| {
            // The platform of a single manifest is not checked; an index must list the node's platform.
            manifest.platforms.as_ref().is_some_and(|platforms| platforms.len() == 1 && manifest.runs_on.len() == 1)
                && !manifest.media_type.contains("index")
                && !manifest.media_type.contains("list")
                || manifest.platforms.is_none()
                || manifest.runs_on.iter().any(|platform| runs(&own, platform))
        });
        match (found.map(|manifest| Arc::clone(&manifest.digest)), held) {
            (Some(digest), _) => {
                if let Some(node) = self.nodes.get_mut(&node) {
                    node.images.insert(key, Arc::clone(&digest));
                }
                Ok(digest)
            }
            // If the pull fails, the node silently runs its local image with that tag.
            (None, Some(held)) => Ok(held),
            (None, None) => Err(error),
        }
    }

    /// True if an index lists a manifest for `architecture`, but that manifest has been removed from the repository.
    fn lacks_part(&self, named: &ImageReference, manifest: &Manifest, architecture: &str) -> bool {
        let repository =
            self.registries.get(&named.host).and_then(|registry| registry.repositories.get(&named.repository));
        let index: Value = serde_json::from_slice(&manifest.body).unwrap_or_default();
        index["manifests"].as_array().into_iter().flatten().any(|entry| {
            let platform = format!("linux/{}", entry["platform"]["architecture"].as_str().unwrap_or_default());
            let digest = entry["digest"].as_str().unwrap_or_default();
            runs(architecture, &platform)
                && repository.is_some_and(|repository| !repository.manifests.contains_key(digest))
        })
    }

    /// Returns the detailed error that the engine sets on a task after a failed pull, or `None` if the engine's release
    /// hides the details.
    ///
    /// Docker 29.6 reports refused credentials, and 29.7 reports every failure. The wording is that of the containerd
    /// image store. A `failure` of `None` means that the image lacks the node's platform.
    fn pull_error(&self, named: &ImageReference, failure: Option<&PullError>) -> Option<String> {
        let mut numbers = self.engine.version.split('.').map(|number| number.parse::<u32>().unwrap_or(0));
        let release = (numbers.next()?, numbers.next()?);
        let is_login = matches!(failure, Some(PullError::NoLogin | PullError::WrongLogin));
        if release < (29, if is_login { 6 } else { 7 }) {
            return None;
        }
        let Some(failure) = failure else {
            return Some(
                "no matching manifest in the manifest list entries: no match for platform in manifest".to_owned(),
            );
        };
        let at = named.digest.as_deref().or(named.tag.as_deref()).unwrap_or("latest");
        let url = format!("https://{}/v2/{}/manifests/{at}", named.host, named.repository);
        let why = match failure {
            PullError::NotFound => format!("{named}: not found"),
            PullError::NoLogin => "pull access denied, repository does not exist or may require authorization: \
                                   authorization failed: no basic auth credentials"
                .to_owned(),
            PullError::WrongLogin => format!("unexpected status from HEAD request to {url}: 401 Unauthorized"),
            PullError::Unreachable(why) => format!("failed to do request: Head \"{url}\": {why}"),
        };
        Some(format!("failed to resolve reference \"{named}\": {why}"))
    }

    /// Removes an image from all nodes, as a prune on a full disk does. Running tasks are not affected.
    pub fn prune(&mut self, repository: &ImageReference, digest: &str) {
        let of_it = format!("{}/{}", repository.host, repository.repository);
        for node in self.nodes.values_mut() {
            let rest = |name: &str| name.strip_prefix(&of_it).is_some_and(|rest| rest.starts_with([':', '@']));
            node.images.retain(|name, held| !(rest(name) && **held == *digest));
        }
    }

    pub fn remove_image(&mut self, node: &str, digest: &str) {
        if let Some(node) = self.nodes.get_mut(node) {
            node.images.retain(|_, held| **held != *digest);
        }
    }

    /// Returns how long the node takes to pull a task's image: 40 seconds if the DNS lookup times out, and otherwise a
    /// fraction of a second.
    pub(super) fn pull_time(&self, task: &Task) -> Nanos {
        let Some(named) = &task.spec.named else { return 50 * MILLI };
        let known = self.registries.contains_key(&named.host);
        let slow = self.unreachable.get(&named.host).is_some_and(|why| why.contains("i/o timeout"));
        match (known, slow) {
            (_, true) => 40 * SECOND,
            (true, false) => 110 * MILLI,
            (false, false) => 150 * MILLI,
        }
    }

    /// Finds the manifest with this digest in the repository of a task's image.
    pub(super) fn image_of(&self, task: &Task, digest: &str) -> Option<&Manifest> {
        let named = task.spec.named.as_ref()?;
        self.registries.get(&named.host)?.repositories.get(&named.repository)?.manifests.get(digest)
    }

    /// Returns true if neither the task's spec nor the image has a command.
    pub(super) fn has_no_command(&self, task: &Task, digest: &str) -> bool {
        let says = |key: &str| !task.spec.container_list(key).is_empty();
        self.image_of(task, digest).is_some_and(|image| !image.has_command) && !says("Command") && !says("Args")
    }

    /// Returns how a task's container behaves. The image determines the behaviour, unless the environment variable
    /// `SIM_BEHAVIOUR` overrides it.
    pub(super) fn behaviour(&self, task: &Task) -> Behaviour {
        if task.spec.named.is_none() {
            return Behaviour::NoProgram;
        }
        if let Some(after) = super::usage::sampler_life(task) {
            return Behaviour::Exit { after, code: 0 };
        }
        if let Some((_, code)) = task.output {
            return Behaviour::Exit { after: 200 * MILLI, code };
        }
        let variables = task.spec.container_list("Env").iter();
        let mut own = variables.filter_map(|variable| variable.as_str()?.strip_prefix("SIM_BEHAVIOUR="));
        if let Some(behaviour) = own.find_map(Behaviour::of) {
            return behaviour;
        }
        let manifest = task.runs.as_ref().and_then(|digest| self.image_of(task, digest));
        let Some(manifest) = manifest else { return Behaviour::Run { code: 0 } };
        let node = task.node.as_ref().and_then(|node| self.nodes.get(node));
        let own = node.map_or("x86_64", |node| node.architecture.as_str());
        if manifest.runs_on.iter().any(|platform| runs(own, platform)) {
            manifest.behaviour.clone()
        } else {
            // The kernel's `exec format error`: the image is for another architecture.
            Behaviour::Exit { after: 100 * MILLI, code: 1 }
        }
    }
}
