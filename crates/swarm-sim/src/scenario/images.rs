//! The scenario entries that describe registries, images, tags, removed manifests and served files.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;

use super::step_times::{MomentText, StepTime};
use super::wrong;
use crate::world::images::{
    AnnotationTarget, Behaviour, Compression, FileContent, HarborApi, ImageReference, LayerFiles, RateLimit, Recipe,
    RecipeConfig, base, fits, reference,
};
use crate::world::model::ServedFile;
use crate::world::time::Nanos;
use crate::world::{PullError, PullOverride, World, time};

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct RegistryText {
    name: String,
    insecure: bool,
    user: Option<String>,
    password: Option<String>,
    tokens: bool,
    /// The pull rate limit. For example, `100;w=21600` allows 100 manifest requests in 21,600 seconds.
    allowance: Option<String>,
    /// The host that the registry redirects to for blobs.
    blobs_at: Option<String>,
    harbor: Option<HarborApi>,
}

impl RegistryText {
    pub(super) fn found(&self, world: &mut World) -> Result<(), String> {
        let allowance = self.allowance.as_ref().map(|text| {
            let why = || wrong(format!("registry {}: `{text}` is not like 100;w=21600", self.name));
            RateLimit::of(text).ok_or_else(why)
        });
        let registry = world.registries.entry(self.name.clone()).or_default();
        registry.insecure = self.insecure;
        registry.tokens = self.tokens || self.harbor.is_some();
        registry.harbor = self.harbor;
        registry.login = self.user.clone().zip(self.password.clone());
        registry.allowance = allowance.transpose()?;
        registry.blobs_at.clone_from(&self.blobs_at);
        Ok(())
    }
}

/// The files of an image layer, given as a list of paths or as a map from path to content.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged)]
enum FilesText {
    Paths(Vec<String>),
    Contents(BTreeMap<String, ContentText>),
}

#[derive(Clone, Debug, Deserialize)]
#[serde(untagged)]
enum ContentText {
    Text(String),
    Link { link: String },
}

impl FilesText {
    fn files(&self) -> Result<LayerFiles, String> {
        let files: LayerFiles = match self {
            Self::Paths(paths) => {
                paths.iter().map(|path| (path.clone(), FileContent::Text(format!("{path}\n")))).collect()
            }
            Self::Contents(contents) => {
                let content = |content: &ContentText| match content {
                    ContentText::Text(text) => FileContent::Text(text.clone()),
                    ContentText::Link { link } => FileContent::Link(link.clone()),
                };
                contents.iter().map(|(path, file)| (path.clone(), content(file))).collect()
            }
        };
        match files.keys().find(|path| !fits(path)) {
            Some(path) => Err(format!("`{path}` is no path of a layer")),
            None => Ok(files),
        }
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a word of its own in the file")]
pub(super) struct ImageText {
    #[serde(rename = "ref")]
    pub(super) reference: String,
    /// Additional tags for the image. `{date}` in a tag is replaced by the image's creation date.
    also: Vec<String>,
    /// When the image is pushed. By default, the push happens before the services are created.
    at: Option<MomentText>,
    /// If true and `at` is not set, the image is pushed when the simulation starts, after the services are already
    /// running.
    later: bool,
    behaviour: Option<String>,
    platforms: Vec<String>,
    index: Option<String>,
    oci: bool,
    attestation: bool,
    /// The version of each package that the image's attestation lists.
    packages: BTreeMap<String, String>,
    labels: BTreeMap<String, String>,
    annotations: BTreeMap<String, String>,
    annotate: AnnotationTarget,
    created: Option<MomentText>,
    salt: Option<String>,
    entrypoint: Vec<String>,
    /// The image's `Cmd`. `None` selects the simulator's default command, and an empty list gives an image without a
    /// command.
    cmd: Option<Vec<String>>,
    user: String,
    ports: Vec<String>,
    health: Vec<String>,
    workdir: String,
    volumes: Vec<String>,
    env: Vec<String>,
    stop_signal: String,
    history: Vec<String>,
    base: Option<String>,
    annotate_base: bool,
    /// The files of the image's only layer.
    files: Option<FilesText>,
    /// The files of each layer.
    layers: Vec<FilesText>,
    compression: Compression,
    size: u64,
    claimed: u64,
}

impl ImageText {
    pub(super) fn when(&self) -> StepTime<'_> {
        StepTime::of(self.at.as_ref(), self.later)
    }

    /// Returns the image's age when the simulation starts, or `None` unless `created` is a relative time such as
    /// `3d ago`.
    pub(super) fn age(&self) -> Option<Nanos> {
        self.created.as_ref()?.ago()
    }

    pub(super) fn push(&self, world: &mut World, start: Nanos) -> Result<(), String> {
        let bad = |why: String| wrong(format!("image {}: {why}", self.reference));
        let named = reference(&self.reference).ok_or_else(|| bad("is no reference".to_owned()))?;
        let recipe = self.recipe(world, start).map_err(bad)?;
        let registry = world.registries.entry(named.host.clone()).or_default();
        registry.push(&named.repository, named.tag.as_deref().unwrap_or("latest"), &recipe);
        for tag in &self.also {
            registry.tag(&tag.replace("{date}", &time::date(recipe.created)), &named, None);
        }
        Ok(())
    }

    fn recipe(&self, world: &World, start: Nanos) -> Result<Recipe, String> {
        let plain = Recipe::default();
        let behaviour = self.behaviour.clone().unwrap_or(plain.behaviour);
        Behaviour::of(&behaviour).ok_or_else(|| format!("`{behaviour}` is no behaviour"))?;
        let platforms = if self.platforms.is_empty() { plain.platforms } else { self.platforms.clone() };
        let base = match &self.base {
            Some(name) => Some(base(&world.registries, name).ok_or_else(|| format!("its base {name} is not there"))?),
            None => None,
        };
        let short = |platform: &&String| base.as_ref().is_some_and(|base| !base.under.contains_key(*platform));
        if let Some(platform) = platforms.iter().find(short) {
            return Err(format!("its base is not for {platform}"));
        }
        let created = match &self.created {
            Some(moment) => moment.at(start)?,
            None => plain.created,
        };
        let layers = self.files.iter().chain(&self.layers).map(FilesText::files).collect::<Result<Vec<_>, _>>()?;
        Ok(Recipe {
            behaviour,
            platforms,
            index: self.index.clone(),
            oci: self.oci,
            attestation: self.attestation || !self.packages.is_empty(),
            packages: self.packages.clone(),
            config: self.config(plain.config, created),
            annotations: self.annotations.clone(),
            annotate: self.annotate,
            created,
            salt: self.salt.clone().unwrap_or_else(|| self.reference.clone()),
            base: base.map(Arc::new),
            annotate_base: self.annotate_base,
            layers,
            compression: self.compression,
            size: self.size,
            claimed: self.claimed,
        })
    }

    fn config(&self, plain: RecipeConfig, created: Nanos) -> RecipeConfig {
        let label = |(key, text): (&String, &String)| (key.clone(), text.replace("{created}", &time::rfc3339(created)));
        RecipeConfig {
            labels: self.labels.iter().map(label).collect(),
            entrypoint: self.entrypoint.clone(),
            cmd: self.cmd.clone().unwrap_or(plain.cmd),
            user: self.user.clone(),
            ports: self.ports.clone(),
            health: self.health.clone(),
            workdir: self.workdir.clone(),
            volumes: self.volumes.clone(),
            env: self.env.clone(),
            stop_signal: self.stop_signal.clone(),
            history: self.history.clone(),
        }
    }
}

/// A `[[tag]]` entry, which points a tag to an existing image.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct TagText {
    #[serde(rename = "ref")]
    pub(super) reference: String,
    /// The image that the tag points to, in the same repository.
    of: String,
    /// If set, the tag points to the manifest for this platform instead of the whole index.
    platform: Option<String>,
    /// When the tag is set. By default, the tag is set before the services are created.
    at: Option<MomentText>,
    /// If true and `at` is not set, the tag is set when the simulation starts, after the services are already running.
    #[serde(default)]
    later: bool,
}

impl TagText {
    pub(super) fn when(&self) -> StepTime<'_> {
        StepTime::of(self.at.as_ref(), self.later)
    }

    pub(super) fn set(&self, world: &mut World) -> Result<(), String> {
        let bad = |why: &str| wrong(format!("tag {}: {why}", self.reference));
        let named = reference(&self.reference).ok_or_else(|| bad("is no reference"))?;
        let of = reference(&self.of).ok_or_else(|| bad("what it points to is no reference"))?;
        if (&named.host, &named.repository) != (&of.host, &of.repository) {
            return Err(bad("what it points to is in another repository"));
        }
        let registry = world.registries.get_mut(&named.host).ok_or_else(|| bad("there is no such registry"))?;
        let tag = named.tag.as_deref().unwrap_or("latest");
        registry.tag(tag, &of, self.platform.as_deref()).map(drop).ok_or_else(|| bad("what it points to is not there"))
    }
}

/// A `[[gone]]` entry, which removes a manifest and all its tags from a registry.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RemovedManifestText {
    #[serde(rename = "ref")]
    pub(super) reference: String,
    /// When the manifest is removed. `None` means when the simulation starts.
    pub(super) at: Option<MomentText>,
    /// If true, only the tag is removed, and the manifest stays available by digest.
    #[serde(default)]
    only_tag: bool,
}

impl RemovedManifestText {
    pub(super) fn remove(&self, world: &mut World) -> Result<(), String> {
        let named = reference(&self.reference);
        let there = named.is_some_and(|named: ImageReference| {
            world.registries.get_mut(&named.host).is_some_and(|registry| registry.remove(&named, self.only_tag))
        });
        if there { Ok(()) } else { Err(wrong(format!("gone {}: it is not there", self.reference))) }
    }
}

/// An `[[engine_sees]]` entry. For one image, the Docker engines get a different answer from the registry than other
/// clients do.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct SeesText {
    #[serde(rename = "ref")]
    reference: String,
    /// The image that the engines get in place of the requested image.
    instead: Option<String>,
    /// The error that the engines get: `not-found`, `no-credentials` or `denied`. Any other text is reported as the
    /// error of an unreachable registry.
    nothing: Option<String>,
}

impl SeesText {
    pub(super) fn set(&self, world: &mut World) -> Result<(), String> {
        let bad = |why: &str| wrong(format!("engine_sees {}: {why}", self.reference));
        let named = reference(&self.reference).ok_or_else(|| bad("is no reference"))?;
        let sees = match (&self.instead, self.nothing.as_deref()) {
            (Some(other), None) => PullOverride::Replaced(other.clone()),
            (None, Some("not-found")) => PullOverride::Failed(PullError::NotFound),
            (None, Some("no-credentials")) => PullOverride::Failed(PullError::NoLogin),
            (None, Some("denied")) => PullOverride::Failed(PullError::WrongLogin),
            (None, Some(why)) => PullOverride::Failed(PullError::Unreachable(why.to_owned())),
            _ => return Err(bad("either `instead` or `nothing`")),
        };
        world.engine_sees.insert(named.to_string(), sees);
        Ok(())
    }
}

/// A `[[document]]` entry, which makes a host serve a plain file over HTTP.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct DocumentText {
    host: String,
    path: String,
    body: String,
    /// The file's media type. The default is `application/json`.
    r#type: Option<String>,
}

impl DocumentText {
    pub(super) fn set(&self, world: &mut World) {
        let kind = self.r#type.clone().unwrap_or_else(|| "application/json".to_owned());
        let document = ServedFile { kind, body: self.body.clone() };
        world.documents.insert((self.host.clone(), self.path.clone()), document);
    }
}
