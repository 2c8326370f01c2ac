//! The minor releases of PostgreSQL from which Spock needs a setting that older ones refuse. pgEdge's control plane writes it when
//! it updates a database. Its spec also follows a direct update, so that does not say whether the setting is there.

use super::data_step::Comparison;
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

/// The first minor of each major that has `output_plugin_libraries`. Later majors all have it.
const FIRST_MINORS: [(u64, u64); 4] = [(15, 19), (16, 15), (17, 11), (18, 5)];

/// `None` if the version does not say its minor, or its major is alike in all.
fn needs_setting(version: &Version) -> Option<bool> {
    let (_, first) = FIRST_MINORS.iter().find(|(major, _)| *major == version.major())?;
    Some(version.numbers().get(1)? >= first)
}

/// Warns if a step gives a service a version that needs other settings than the last one that ran well.
pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>, step: &Step, service: &Service) -> Option<Finding> {
    let target = ImageRef::parse(&step.image()?.to.image).ok()?;
    let has_spock = is_postgres(service) || target.tag.as_deref().is_some_and(|tag| tag.contains("-spock"));
    let managed = draft.managed.filter(|_| is_postgres(service));
    let is_handled = step.via().is_some() && managed.is_some_and(ManagedDatabase::allows_spock_plugin);
    if !has_spock || is_handled {
        return None;
    }

    let case = input.image_case(service, &target, ImageCheckReason::Back);
    let (running, new) = Comparison::with_last_healthy(&case, service)?.versions(Product::postgresql());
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
