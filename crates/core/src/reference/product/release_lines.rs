//! The release policies of known products, which decide whether an update is worth offering. Some release lines are
//! short-lived, and some must not be skipped.

use super::Product;
use crate::reference::ImageRef;
use crate::reference::tag::Version;

/// The release policy that applies to an image: which versions are short-lived, and which must not be skipped.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReleaseLines {
    name: Option<Named>,
    /// The known product whose version is at the start of the image's tag, if any.
    product: Option<&'static Product>,
}

/// The release policy of an image that is recognized by its name alone, because it has no entry in the `Product` table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Named {
    /// Releases with an odd minor version are short-lived.
    EvenMinors,
    /// Releases with an odd major version are short-lived.
    EvenMajors,
    Java,
    Ubuntu,
    Debian,
    GitLab,
}

/// The release policy of each known image, by the last part of the repository's name.
const NAMED: [(&[&str], Named); 6] = [
    (&["nginx", "nginx-unprivileged", "haproxy"], Named::EvenMinors),
    (&["node"], Named::EvenMajors),
    (&["eclipse-temurin", "amazoncorretto", "openjdk", "sapmachine"], Named::Java),
    (&["ubuntu"], Named::Ubuntu),
    (&["debian"], Named::Debian),
    (&["gitlab-ce", "gitlab-ee"], Named::GitLab),
];

/// GitLab's required upgrade stops before 17.5; from then on they are x.2, x.5, x.8 and x.11 (docs.gitlab.com, "Upgrade paths").
const OLD_GITLAB_STOPS: [[u64; 2]; 15] = [
    [13, 0],
    [13, 1],
    [13, 8],
    [13, 12],
    [14, 0],
    [14, 3],
    [14, 9],
    [14, 10],
    [15, 0],
    [15, 4],
    [15, 11],
    [16, 3],
    [16, 7],
    [16, 11],
    [17, 3],
];

impl ReleaseLines {
    /// Returns the release policy for `image`, whose tag starts with `version`.
    pub fn of(image: &ImageRef, version: &Version) -> Self {
        let last = image.path.rsplit('/').next().unwrap_or_default();
        let is_its =
            |product: &&Product| product.named_version(image, None).is_some_and(|own| own.major() == version.major());
        Self {
            name: NAMED.iter().find(|(names, _)| names.contains(&last)).map(|(_, named)| *named),
            product: Product::of_image(image).filter(is_its),
        }
    }

    /// True if the tag's numbers are a known product's version, even if the numbers look like a year.
    pub fn is_version(self) -> bool {
        self.product.is_some()
    }

    /// True if the second number of a version counts bug-fix releases, as in PostgreSQL 16.4.
    pub(crate) fn second_is_fix(self, major: u64) -> bool {
        let from =
            self.product.and_then(|product| product.data_step.as_ref()).map_or(0, |step| step.minor_is_safe_from);
        self.name == Some(Named::Debian) || (from > 0 && major >= from)
    }

    pub(crate) fn is_short_lived(self, version: &[u64]) -> bool {
        match (self.name, version) {
            (Some(Named::EvenMinors), [_, minor, ..]) => minor % 2 == 1,
            // From 27 on, each line of Node.js gets long-term support.
            (Some(Named::EvenMajors), [major, ..]) => major % 2 == 1 && *major < 27,
            (Some(Named::Java), [major, ..]) => !matches!(major, 8 | 11) && (*major < 17 || major % 4 != 1),
            (Some(Named::Ubuntu), [year, month, ..]) => year % 2 == 1 || *month != 4,
            _ => false,
        }
    }

    /// Returns the first required upgrade stop that an update of GitLab from `old` to `new` would skip.
    pub(crate) fn skipped_gitlab_stop(self, old: &[u64], new: &[u64]) -> Option<Version> {
        let (Some(Named::GitLab), [major, minor, ..], [new_major, new_minor, ..]) = (self.name, old, new) else {
            return None;
        };
        let regular = (*major..=major + 1)
            .flat_map(|major| [2, 5, 8, 11].map(|minor| [major, minor]))
            .filter(|stop| *stop >= [17, 5]);
        let mut stops = OLD_GITLAB_STOPS.into_iter().chain(regular);
        stops.find(|stop| [*major, *minor] < *stop && *stop < [*new_major, *new_minor]).map(|stop| Version::of(&stop))
    }

    /// True if an update from `old` to `new` would skip a required intermediate release.
    pub(crate) fn skips(self, old: &[u64], new: &[u64]) -> bool {
        if self.skipped_gitlab_stop(old, new).is_some() {
            return true;
        }
        let Some(step) = self.product.and_then(|product| product.data_step.as_ref()) else { return false };
        // Ignore stops within the current major version. Those are offered as the `minor` update, next to the major
        // update.
        let from = match (old, new) {
            ([major, ..], [new_major, ..]) if major != new_major => Version::of(&[*major, u64::MAX]),
            _ => Version::of(old),
        };
        step.skipped(&from, &Version::of(new)).is_some()
    }
}

/// Returns the product's version in `image`, and the version that the image would have with `tag`.
fn versions(product: &Product, image: &ImageRef, tag: &str) -> [Option<Version>; 2] {
    let other = ImageRef { tag: Some(tag.to_owned()), ..image.clone() };
    [image, &other].map(|image| product.named_version(image, None))
}

/// True if switching `image` to `tag` would require the product's data to be converted or migrated.
pub(crate) fn changes_data(product: &'static Product, image: &ImageRef, tag: &str) -> bool {
    product.data_step.as_ref().is_some_and(|step| match versions(product, image, tag) {
        [Some(old), Some(new)] => step.separates(&old, &new),
        [old, new] => old != new,
    })
}

/// True if an update of `image` to `tag` cannot be rolled back, because the old version would refuse the data.
pub(crate) fn is_one_way(product: &'static Product, image: &ImageRef, tag: &str) -> bool {
    matches!(versions(product, image, tag), [Some(old), Some(new)] if product.is_one_way(&old, &new))
}
