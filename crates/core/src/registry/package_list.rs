//! The packages of an image, as its builder listed them in an attestation.

use serde::Deserialize;

use crate::sanitize::clean;

/// The packages of each platform of an image; none if it has no index, which is where builders attach them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PackageList(pub Vec<PlatformPackages>);

/// The packages of one image of an index. Those of another platform can have other versions, or be other packages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlatformPackages {
    /// The platform, such as `linux/arm64`.
    pub platform: String,
    /// The packages, sorted; `None` if the builder attached no list.
    pub packages: Option<Vec<Package>>,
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

impl Package {
    /// Reads the packages from an in-toto statement with an SPDX document.
    pub fn read_all(statement: &[u8]) -> Result<Vec<Self>, serde_json::Error> {
        let read: SpdxStatement = serde_json::from_slice(statement)?;
        let package = |one: SpdxPackage| Self { name: clean(&one.name), version: clean(&one.version) };
        let mut packages: Vec<Self> = read.predicate.packages.into_iter().map(package).collect();
        packages.sort();
        packages.dedup();
        Ok(packages)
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
        assert_eq!(Package::read_all(text.as_bytes()).unwrap(), all);
        assert!(Package::read_all(br#"{"predicate":{"buildType":"x"}}"#).is_err(), "another kind of statement");
    }
}
