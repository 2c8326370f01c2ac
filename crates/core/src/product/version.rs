//! The version of a product in an image, and the step from one version to another.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use super::table::PRODUCTS;
use super::{DataStep, Product, Upgrade, name_words};
use crate::image::ImageRef;
use crate::image_tag::{TagScheme, Version};
use crate::registry::ImageInfo;
use crate::release::Release;

/// The label that holds an image's version (OCI image-spec, annotations).
const VERSION_LABEL: &str = "org.opencontainers.image.version";
/// The variable with the product's version in each of Bitnami's images. In other images it may hold anything.
const BITNAMI_VERSION: &str = "APP_VERSION";
const BITNAMI_NAME: &str = "BITNAMI_APP_NAME";

/// Returns whether a variable of an image holds the version of a known product; `all` are the names of its variables.
pub fn is_version_variable(name: &str, all: &[String]) -> bool {
    PRODUCTS.iter().any(|product| product.version_variables.contains(&name))
        || (name == BITNAMI_VERSION && all.iter().any(|other| other == BITNAMI_NAME))
}

/// Returns the version numbers in those entries of an image's environment (`NAME=value`) that hold a product's version, by
/// name. Nothing else of a value is kept; a value without a version becomes empty.
pub fn version_numbers(entries: &[String], names: &[String]) -> BTreeMap<String, String> {
    let entries = entries.iter().map(|entry| entry.split_once('=').unwrap_or((entry, "")));
    let numbers = |value: &str| {
        // A Debian package's version may begin with an epoch: `1:10.11.14+maria~ubu2204`.
        let value = value.split_once(':').map_or(value, |(_, rest)| rest);
        Version::at_start(value).map(|(version, _)| version.to_string()).unwrap_or_default()
    };
    let versions = entries.filter(|(name, _)| is_version_variable(name, names));
    versions.map(|(name, value)| (name.to_owned(), numbers(value))).collect()
}

impl Product {
    /// Returns the product's version according to the variables of an image.
    pub(crate) fn configured_version(&self, about: &ImageInfo) -> Option<Version> {
        let names = self.version_variables.iter().chain([&BITNAMI_VERSION]);
        let versions = names.filter_map(|name| Some(Version::at_start(about.config.versions.get(*name)?)?.0));
        // `PG_MAJOR` says 16, and `PG_VERSION` adds the 4.
        let more_exact = |known: Version, next: Version| if next.has_prefix(&known) { next } else { known };
        versions.filter(|version| self.majors.contains(&version.major())).reduce(more_exact)
    }

    /// Returns the product's version according to an image's tag, else its name (`spilo-16`), else its label.
    pub(crate) fn named_version(&self, image: &ImageRef, about: Option<&ImageInfo>) -> Option<Version> {
        let tag = image.tag.as_deref().unwrap_or_default();
        let marked = tag.split(['-', '_']).find_map(|word| Version::parse(word.strip_prefix(self.version_marker?)?));
        let leading = |text: &str| {
            // `20.04` is the date of a build, or the label that an image inherits from Ubuntu.
            let release = Release::parse(text).filter(|release| release.scheme != TagScheme::ShortDate)?;
            text.trim_start_matches('v').starts_with(|c: char| c.is_ascii_digit()).then_some(release.version)
        };
        let label = about.and_then(|about| leading(about.note(VERSION_LABEL)?));
        let mut found = [marked, leading(tag), name_words(image).find_map(Version::parse), label].into_iter().flatten();
        found.find(|version| self.majors.contains(&version.major()))
    }
}

impl DataStep {
    /// Returns the part of a version that decides about the data: 16 of PostgreSQL 16.4, 8.0 of `MySQL` 8.0.39.
    pub fn series(&self, version: &Version) -> Version {
        version.first(self.numbers(version))
    }

    /// Returns whether a version has all the numbers that decide about the data; `mysql:8` does not.
    pub(crate) fn is_decided_by(&self, version: &Version) -> bool {
        version.numbers().len() >= self.numbers(version)
    }

    fn numbers(&self, version: &Version) -> usize {
        if version.major() < self.minor_is_safe_from { 2 } else { 1 }
    }

    /// Returns the first series between two that the data has to pass through, if any.
    pub fn skipped(&self, old: &Version, new: &Version) -> Option<Version> {
        let is_between = |stop: &Version| (old.compare(stop), stop.compare(new)) == (Ordering::Less, Ordering::Less);
        match self.upgrade {
            Upgrade::Migration | Upgrade::InPlace => None,
            Upgrade::InPlaceByMajor => Some(Version::of(&[old.major() + 1])).filter(is_between),
            Upgrade::InPlaceThrough(stops) => stops.iter().filter_map(|stop| Version::parse(stop)).find(is_between),
        }
    }
}
