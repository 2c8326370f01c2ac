//! Checks an image's metadata: whether the image meets its contract, has a command, and is built on a current base
//! image.

use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::image::contract_check::{PlatformImage, violations};
use crate::image::registry::{BaseStatus, Fact, FactSource, Facts, ImageInfo, LookupError, base_verdict};
use crate::planner::check::image_check_input::ImageCheckInput;
use crate::reference::ImageRef;
use crate::swarm::Service;
use crate::text::command::Command;
use crate::text::grouping::grouped;

/// The annotation that holds an image's title (OCI image-spec, annotations).
const TITLE: &str = "org.opencontainers.image.title";

/// Returns the findings about the image's contract, command and base image.
///
/// The command and the base image are checked only once the image's metadata has been loaded.
pub fn check(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    let mut found = contract(case, case.image_info());
    let Some(about) = case.image_info() else {
        found.extend(why_undescribed(case).map(|why| {
            let message =
                format!("the command, base and versions of image \"{}\" were not checked: {why}", case.image.text);
            case.all(Severity::Info, Code::NotChecked, message)
                .hint(Command::Inspect(case.image.text.clone()).shows("why"))
        }));
        return found;
    };
    found.extend(no_command(case, about));
    let base = |service: &Service| case.pins()?.rules_for(case.group, service).base;
    found.extend(case.each(|service| outdated(case.image, about, base(service).as_deref(), case.facts)));
    found
}

/// Reports an image that has no entrypoint or command, unless the service sets its own command.
///
/// An extension-only image is always reported. Such an image contains no server or shell (`CloudNativePG` mounts it as
/// a volume), so the service's command cannot help.
fn no_command(case: &ImageCheckInput<'_>, about: &ImageInfo) -> Vec<Finding> {
    if about.has_command() {
        return Vec::new();
    }
    let text = &case.image.text;
    let extension = [about.note(TITLE).unwrap_or_default(), &case.image.path].iter().any(|name| name.ends_with("-ext"));
    case.each(|service| {
        if service.own_command && !extension {
            return None;
        }
        let what = if extension { "an extension-only image" } else { "an image without a command" };
        let message = format!("image \"{text}\" has no entrypoint or command: {what} cannot run as a service");
        let hint = "use the server's image, and build extensions into it";
        Some(FindingWithoutSubject::new(Severity::Error, Code::NoCommand, message, hint))
    })
}

/// Checks the image against the contract (a set of rules for images) that the group's pins name, and reports each
/// broken rule. Rules about files need the image's layers, so only `pinnace inspect` checks those rules.
fn contract(case: &ImageCheckInput<'_>, about: Option<&ImageInfo>) -> Vec<Finding> {
    let Some(doc) = case.pins() else { return Vec::new() };
    let contracts =
        case.services.iter().filter_map(|service| Some((doc.rules_for(case.group, service).contract?, *service)));
    let mut found = Vec::new();
    for (name, services) in grouped(contracts) {
        let mut report = |severity, message: String, hint: &str| {
            let finding = FindingWithoutSubject::new(severity, Code::ContractBroken, message, hint);
            found.push(finding.about(&services, case.world));
        };
        match (case.facts.contract(&name), about) {
            (Err(problem), _) => report(Severity::Error, problem.why, &problem.hint),
            (Ok(contract), Some(about)) => {
                for breach in violations(&contract, case.image, &[PlatformImage { about, files: None }]) {
                    report(Severity::Error, format!("contract {name}: {}", breach.message), &breach.hint);
                }
            }
            // An operator who sets a contract needs to know that it was not checked.
            (Ok(_), None) if why_undescribed(case).is_some() => {
                let message = format!("could not check contract {name}: the image's metadata could not be read");
                let hint = "log in, make the registry reachable from here, or remove `contract`";
                report(Severity::Warning, message, hint);
            }
            (Ok(_), None) => {}
        }
    }
    found
}

/// Explains why the metadata of an existing image could not be read. Returns `None` if there is no such problem to
/// report.
fn why_undescribed(case: &ImageCheckInput<'_>) -> Option<String> {
    let Fact::Known { value, via, .. } = case.facts.image(&case.image.text) else { return None };
    if *via != FactSource::Registry {
        return Some("the registry answers Docker, but not pinnace".to_owned());
    }
    let why = case.facts.image_info(&case.image.by_digest(&value.digest)).failed()?;
    // A broken image is reported as a separate error.
    if matches!(why, LookupError::Broken(_)) {
        return None;
    }
    Some(why.sentence(&case.image.host, "metadata for the image"))
}

/// Reports an image that is built on an outdated build of its base image.
///
/// If the image's metadata names no base, the check uses `named`, or else the base from the configuration.
pub(crate) fn outdated(
    image: &ImageRef,
    about: &ImageInfo,
    named: Option<&str>,
    facts: &Facts,
) -> Option<FindingWithoutSubject> {
    let named = named.or_else(|| facts.base_of(image));
    let (BaseStatus::Outdated { name, since, now }, _) = base_verdict(about, named, facts) else { return None };
    let since = since.map_or_default(|at| format!(" (built {})", at.date(0)));
    let message =
        format!("{} is based on an older build of {name}; the latest is @{}{since}", image.short(false), now.short());
    let hint = if about.is_official(image) {
        String::new()
    } else {
        format!("rebuild the image on the latest {name}, then pin the new tag")
    };
    Some(FindingWithoutSubject::new(Severity::Info, Code::BaseOutdated, message, hint))
}
