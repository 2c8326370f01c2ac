//! Warns about PostgreSQL minor updates that change which settings Spock needs.
//!
//! From certain minor releases on, Spock needs the setting `output_plugin_libraries`, which older releases reject.
//! pgEdge's control plane writes the setting when it updates a database. The version in the database spec also follows
//! a direct update, so the spec does not show whether the setting is present.

use super::data_step::ImageComparison;
use super::image_check_input::ImageCheckReason;
use crate::finding::{Code, Finding, Severity};
use crate::plan::{PlanKind, Step};
use crate::planner::{Draft, Inputs, about};
use crate::reference::ImageRef;
use crate::reference::product::Product;
use crate::reference::tag::Version;
use crate::swarm::databases::control_plane::ManagedDatabase;
use crate::swarm::{Service, is_postgres};
use crate::text::Hint;
use crate::text::command::Command;
use crate::text::command::Flag;

/// For each PostgreSQL major version, the first minor release that has `output_plugin_libraries`. All releases of later
/// major versions have the setting.
const FIRST_MINORS: [(u64, u64); 4] = [(15, 19), (16, 15), (17, 11), (18, 5)];

/// Returns whether Spock needs `output_plugin_libraries` on this PostgreSQL version. Returns `None` if the minor
/// release is not given, or if all releases of the major version behave alike.
fn needs_setting(version: &Version) -> Option<bool> {
    let (_, first) = FIRST_MINORS.iter().find(|(major, _)| *major == version.major())?;
    Some(version.numbers().get(1)? >= first)
}

/// Warns if a step moves a service to a PostgreSQL version that needs different Spock settings than the last healthy
/// version.
pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>, step: &Step, service: &Service) -> Option<Finding> {
    let target = ImageRef::parse(&step.image()?.to.image).ok()?;
    let has_spock = is_postgres(service) || target.tag.as_deref().is_some_and(|tag| tag.contains("-spock"));
    let managed = draft.managed.filter(|_| is_postgres(service));
    let is_handled = step.via().is_some() && managed.is_some_and(ManagedDatabase::allows_spock_plugin);
    if !has_spock || is_handled {
        return None;
    }

    let case = input.image_case(service, &target, ImageCheckReason::Back);
    let (running, new) = ImageComparison::with_last_healthy(&case, service)?.versions(Product::postgresql());
    let (running, new) = running.zip(new)?;
    let needs = needs_setting(&new)?;
    if needs == needs_setting(&running)? {
        return None;
    }

    let message = if needs {
        format!("on PostgreSQL {new}, Spock replicates only if `output_plugin_libraries` lists `spock_output`")
    } else {
        format!("PostgreSQL {new} does not start if `output_plugin_libraries` is set, which Spock needs on {running}")
    };
    let hint: Hint = if !is_postgres(service) {
        "edit that setting together with the image".into()
    } else if managed.is_some_and(|managed| !managed.allows_spock_plugin()) {
        "update the control plane to 0.10.1 or later first, and make this change through the control plane".into()
    } else if input.kind == PlanKind::Pin {
        Flag::ViaControlPlane + " lets the control plane change the setting with the version"
    } else {
        let flags = vec![Flag::Pin(target.without_digest().to_owned()), Flag::ViaControlPlane];
        Command::Apply(input.group.name.clone(), flags) + " changes the setting with the version"
    };
    Some(about(service, Severity::Warning, Code::SpockSetting, message).hint(hint))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_setting_comes_with_one_minor_of_each_major() {
        for (version, expected) in [
            ("16.14", Some(false)),
            ("16.15", Some(true)),
            ("17.9", Some(false)),
            ("17.11", Some(true)),
            ("18.4", Some(false)),
            ("18.6", Some(true)),
            ("17", None),
            ("19.0", None),
        ] {
            assert_eq!(needs_setting(&Version::parse(version).unwrap()), expected, "{version}");
        }
    }
}
