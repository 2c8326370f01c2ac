//! The packages of an image, as its builder listed them in an attestation.

use serde::Deserialize;

use crate::sanitize::clean;
use crate::shared_code::SharedSort as _;

/// The list of the packages that an image contains.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PackageList {
    /// The builder attached no list.
    Missing,
    /// The packages of one platform.
    Listed(Vec<Package>),
}

/// A package in an image.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Package {
    /// The name, as the package manager writes it.
    pub name: String,
    /// The version; empty if the list does not have it.
    pub version: String,
}

/// An in-toto statement with an SPDX document (in-toto attestation framework; SPDX 2.3, "Package information").
#[derive(Deserialize)]
struct SpdxStatement {
    predicate: SpdxDocument,
}

#[derive(Deserialize)]
struct SpdxDocument {
    packages: Vec<SpdxPackage>,
}

#[derive(Deserialize)]
struct SpdxPackage {
    name: String,
    #[serde(rename = "versionInfo", default)]
    version: String,
}

impl PackageList {
    /// Reads the packages from an in-toto statement with an SPDX document.
    ///
    /// # Errors
    /// If the text is none.
    pub fn read(statement: &[u8]) -> Result<Self, serde_json::Error> {
        let read: SpdxStatement = serde_json::from_slice(statement)?;
        let package = |one: SpdxPackage| Package { name: clean(&one.name), version: clean(&one.version) };
        let mut packages: Vec<Package> = read.predicate.packages.into_iter().map(package).collect();
        packages.shared_sort();
        packages.dedup();
        Ok(Self::Listed(packages))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_packages_of_a_statement_by_buildkit() {
        let text = r#"{"_type":"https://in-toto.io/Statement/v0.1","predicateType":"https://spdx.dev/Document",
            "subject":[],"predicate":{"spdxVersion":"SPDX-2.3","packages":[
                {"name":"openssl","SPDXID":"a","versionInfo":"3.0.17-1~deb12u2","licenseDeclared":"x"},
                {"name":"openssl","SPDXID":"b","versionInfo":"3.0.17-1~deb12u2"},{"name":"adduser","SPDXID":"c"}]}}"#;
        let package = |name: &str, version: &str| Package { name: name.to_owned(), version: version.to_owned() };
        let all = vec![package("adduser", ""), package("openssl", "3.0.17-1~deb12u2")];
        assert_eq!(PackageList::read(text.as_bytes()).unwrap(), PackageList::Listed(all));
        assert!(PackageList::read(br#"{"predicate":{"buildType":"x"}}"#).is_err(), "another kind of statement");
    }
}
