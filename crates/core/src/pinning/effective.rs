//! Determines the image that a service should run, from the pins, pgEdge's version manifest or the service's current
//! spec.

use super::spec_pins::remaining;
use crate::history::last_healthy;
use crate::image::registry::{Fact, Facts, VersionEntry, VersionManifest};
use crate::pins::{MANIFEST, PinDoc, PinScope};
use crate::reference::ImageRef;
use crate::reference::tag::{PgEdgeTag, Version};
use crate::swarm::{GroupKey, Service, is_postgres, member_of};
use crate::world::World;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ImageOrigin {
    /// The pin with this scope names the image explicitly.
    Pin(PinScope),
    /// The pin with this scope has the value `manifest`, so the image comes from the version manifest.
    Manifest(PinScope),
    /// The image comes from the pgEdge database spec, because a pin that overrode the spec was cleared.
    Spec(PinScope),
    /// The service's pin was cleared, so the service falls back to the image in pgEdge's version manifest.
    FallBack,
    /// No pin applies, so the service keeps the image in its current spec.
    #[default]
    Runs,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EffectiveImage {
    /// The image reference, or `None` if the image could not be determined.
    pub image: Option<String>,
    pub origin: ImageOrigin,
    /// The version label and the manifest's source, such as `17.9_5 (built in)`. `None` unless the image comes from the
    /// version manifest.
    pub version: Option<String>,
    /// Why the version manifest could not supply an image.
    pub problem: Option<String>,
    /// True while the version manifest is needed but not yet loaded.
    pub asking: bool,
}

/// The versions to look up in the version manifest for a database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestedVersions {
    /// The PostgreSQL version, such as `17.9`.
    pub postgres: String,
    /// The Spock version, such as `5`.
    pub spock: String,
}

/// Returns the PostgreSQL and Spock versions to look up in the version manifest for a service.
///
/// The sources are, in order of preference: the pin document, the last image that ran healthy, the pgEdge database
/// spec, and the current image. Returns `None` if no source has a version. The manifest's default version is never
/// used, because nobody requested it.
pub(crate) fn requested_versions(doc: &PinDoc, service: &Service, world: &World) -> Option<RequestedVersions> {
    let of_tag = |text: &str| {
        let tag = PgEdgeTag::parse(ImageRef::parse(text).ok()?.tag.as_deref()?)?;
        Some(RequestedVersions { postgres: tag.postgres.to_string(), spock: tag.spock.major().to_string() })
    };
    let of_spec = || {
        let layout = &world.managed(&GroupKey::of(service))?.layout;
        let postgres = layout.of_node(&member_of(service)).1.to_owned();
        (!postgres.is_empty()).then(|| RequestedVersions { postgres, spock: layout.spock_version.clone() })
    };
    // The last healthy image comes first, because a failing pin must not decide its own replacement.
    let healthy = || last_healthy(world, service).and_then(|image| of_tag(&image));
    let running = healthy().or_else(of_spec).or_else(|| of_tag(service.image()));
    // Only an explicit `manifest` pin may request an older version. Clearing a pin never downgrades.
    let is_pinned = doc.effective(&GroupKey::of(service), service).is_some();
    let is_older = |version: &String| {
        running.as_ref().is_some_and(|running| Version::parse(version) < Version::parse(&running.postgres))
    };
    let stated = doc.postgres_version.clone().filter(|version| is_pinned || !is_older(version));
    let postgres = stated.or_else(|| Some(running.clone()?.postgres))?;
    let spock = doc.spock_version.clone().or_else(|| Some(running?.spock))?;
    Some(RequestedVersions { postgres, spock })
}

/// Returns the image that a service should run under the pin document `doc`.
///
/// `before` is the current document. A service that is pinned only in `before` falls back to the pgEdge database spec
/// or the version manifest.
pub fn effective(
    group: &GroupKey,
    doc: &PinDoc,
    before: &PinDoc,
    service: &Service,
    world: &World,
    facts: &Facts,
) -> EffectiveImage {
    let plain =
        |image: &str, origin| EffectiveImage { image: Some(image.to_owned()), origin, ..EffectiveImage::default() };
    let origin = match doc.effective(group, service) {
        Some((key, text)) if text == MANIFEST => ImageOrigin::Manifest(key.clone()),
        Some((key, text)) => return plain(text, ImageOrigin::Pin(key.clone())),
        None if before.effective(group, service).is_some() => match remaining(world, group, before, service) {
            Some((key, text)) => return plain(&text, ImageOrigin::Spec(key)),
            None => ImageOrigin::FallBack,
        },
        None => return plain(service.image(), ImageOrigin::Runs),
    };
    let found = match facts.versions() {
        Fact::Known { value, .. } => of_manifest(doc, service, world, value),
        Fact::Failed { why, .. } => Err(format!("the version manifest could not be loaded: {}", why.text())),
        Fact::Unknown | Fact::Pending => return EffectiveImage { image: None, asking: true, ..plain("", origin) },
    };
    match found {
        Ok((image, version)) => EffectiveImage { version: Some(version), ..plain(&image, origin) },
        Err(why) if origin == ImageOrigin::FallBack => {
            EffectiveImage { problem: Some(why), ..plain(service.image(), ImageOrigin::Runs) }
        }
        Err(why) => EffectiveImage { image: None, problem: Some(why), ..plain("", origin) },
    }
}

/// Returns the image that the service would get with `image = "manifest"`, or `None` if that image is unknown.
pub(crate) fn image_of_manifest(doc: &PinDoc, service: &Service, world: &World, facts: &Facts) -> Option<String> {
    of_manifest(doc, service, world, facts.versions().known()?).ok().map(|(image, _)| image)
}

fn of_manifest(
    doc: &PinDoc,
    service: &Service,
    world: &World,
    manifest: &VersionManifest,
) -> Result<(String, String), String> {
    let entry: &VersionEntry = if is_postgres(service) {
        let asked = requested_versions(doc, service, world).ok_or(
            "no version is set, and the running image's tag has none: set `postgres_version` and `spock_version`",
        )?;
        manifest.postgres(&asked.postgres, &asked.spock)?
    } else {
        let running = ImageRef::parse(service.image()).map_err(|_| "the running image is not a valid reference")?;
        let component = manifest
            .component_of(&running)
            .ok_or_else(|| format!("the version manifest has no images of {}", running.repository()))?;
        let tag = running.tag_or_latest();
        manifest.component(component, if Version::parse(tag).is_some() { tag } else { "latest" })?
    };
    Ok((entry.image.clone(), format!("{} ({})", entry.label(), manifest.origin)))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::image::registry::{FactSource, FactUpdate, REPOSITORY_HOST, VersionManifestOrigin as From};
    use crate::pins::read;
    use crate::sample;
    use crate::world::Observation;

    const MADE: &str = r#"{"schema_version":1,"images":{"postgres":[
        {"postgres_version":"17.9","spock_version":"5","image":"pgedge-postgres:17.9-spock5.0.6-standard-2"}],
        "mcp":[{"version":"1.0.0","image":"postgres-mcp:1.0.0"},{"version":"1.1.0","image":"postgres-mcp:1.1.0"}]}}"#;

    fn facts() -> Facts {
        let manifest = VersionManifest::parse(MADE, REPOSITORY_HOST, From::BuiltIn, None).unwrap();
        let mut facts = Facts::default();
        let value = Arc::new(manifest);
        facts.take(FactUpdate::Versions(Fact::Known { value, at: sample::NOW, via: FactSource::Curated }));
        facts
    }

    fn told(image: &str, component: &str, doc: &str, before: &str) -> (Option<String>, String) {
        let mut service = sample::service("pg", image);
        for (key, value) in [("pgedge.database.id", "s"), ("pgedge.component", component), ("pgedge.node.name", "n1")] {
            service.labels.insert(key.into(), value.into());
        }
        let mut world = World::default();
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        let group = GroupKey::of(&service);
        let found = effective(&group, &read(doc), &read(before), &service, &world, &facts());
        let short = found.image.map(|image| image.rsplit('/').next().unwrap_or_default().to_owned());
        (short, format!("{:?} {}", found.origin, found.version.or(found.problem).unwrap_or_default()).trim().to_owned())
    }

    #[test]
    fn where_an_image_comes_from() {
        let runs = "ghcr.io/pgedge/pgedge-postgres:17.9-spock5.0.6-standard-1";
        let manifest = Some("pgedge-postgres:17.9-spock5.0.6-standard-2".to_owned());
        let pg = |image: &str, doc: &str, before: &str| told(image, "postgres", doc, before);
        assert_eq!(pg(runs, "", ""), (Some("pgedge-postgres:17.9-spock5.0.6-standard-1".into()), "Runs".into()));
        assert_eq!(pg(runs, "image = 'r/x:1'", ""), (Some("x:1".into()), "Pin(Group)".into()));
        let (image, from) = pg(runs, "image = 'manifest'", "");
        assert_eq!((image, from.as_str()), (manifest.clone(), "Manifest(Group) 17.9_5 (built in)"));
        let (image, from) = pg(runs, "", "[node.n1]\nimage = 'r/x:1'");
        assert_eq!((image, from.as_str()), (manifest.clone(), "FallBack 17.9_5 (built in)"), "a pin was cleared");
        let (image, from) = pg("r/my:custom", "", "image = 'r/my:custom'");
        assert_eq!(image.as_deref(), Some("my:custom"), "no version is known: it keeps what it runs");
        assert!(from.contains("set `postgres_version`"), "{from}");
        let asked = "postgres_version = '17.9'\nspock_version = '5'";
        assert_eq!(pg("r/my:custom", asked, "image = 'r/my:custom'").0, manifest);
        let (image, from) = pg(runs, "image = 'manifest'\npostgres_version = '9.6'", "");
        assert_eq!((image, from.as_str()), (None, "Manifest(Group) unsupported postgres version 9.6"));
        let (image, _) = told("ghcr.io/pgedge/postgres-mcp:1.0.0", "service", "[service.pg]\nimage = 'manifest'", "");
        assert_eq!(image.as_deref(), Some("postgres-mcp:1.0.0"));
        let (image, _) = told("ghcr.io/pgedge/postgres-mcp:dev", "service", "[service.pg]\nimage = 'manifest'", "");
        assert_eq!(image.as_deref(), Some("postgres-mcp:1.1.0"), "the default");
    }
}
