//! Checks an image against its registry: whether the image exists, can be accessed and supports the nodes' platforms,
//! and whether Docker Engine gets the same answer as pinnace.

use std::collections::BTreeSet;

use super::image_check_input::{ImageCheckInput, ImageCheckReason};
use super::planned_update::unplaceable;
use super::{local_images, rollback_without_registry};
use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::image::failure;
use crate::image::registry::typed_tag::TypedTag;
use crate::image::registry::{Fact, FactSource, LookupError};
use crate::pinning::read_typed;
use crate::reference::Platform;
use crate::swarm::{Node, NodeNames, Service, ServiceMode, admits, with_image};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::name_list::first_names;
use crate::text::sanitize::clean;
use crate::text::{grouped, join_names};

/// Checks that the image exists, and that the services' nodes can run the image.
pub fn check(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    let mut found = match case.facts.image(&case.image.text) {
        Fact::Unknown | Fact::Pending => Vec::new(),
        Fact::Failed { why, .. } if case.by == ImageCheckReason::Back => case.each(|service| {
            local_images::built_here(case, service)
                .or_else(|| Some(rollback_without_registry::assess(case, service, why)))
        }),
        Fact::Failed { why, .. } => {
            let finding = mistyped_tag(case).unwrap_or_else(|| failure(case.image, why, case.ran_here()));
            case.each(|service| match local_images::assess(case, service) {
                Some(local) if finding.severity == Severity::Error || local.severity == Severity::Info => Some(local),
                _ => Some(finding.clone()),
            })
        }
        Fact::Known { value, .. } => {
            let mut found = case.each(|service| broken(case, service));
            match &value.platforms {
                Some(platforms) => found.extend(platform_findings(case, platforms)),
                None => found.push(unknown(case)),
            }
            found
        }
    };
    if case.by != ImageCheckReason::Back {
        found.extend(disagreement(case));
    }
    found.extend(case.each(|service| unplaceable(service, Some(service), &case.world.nodes)));
    found
}

/// Reports an image that one of the service's nodes cannot pull, because part of the image is missing from the
/// registry.
fn broken(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let why = case.facts.why_unpullable(&case.image.text, case.world.candidates(service))?;
    let mut finding = failure(case.image, &why, false);
    // Never block a rollback: other nodes may be able to pull the image, or may have it cached.
    if case.by == ImageCheckReason::Back {
        finding.severity = Severity::Warning;
    }
    Some(finding)
}

fn mistyped_tag(case: &ImageCheckInput<'_>) -> Option<FindingWithoutSubject> {
    let (typed, repository) = (case.image.tag_or_latest(), case.image.repository());
    let missing = format!("tag {typed} does not exist in {repository}");
    let (message, hint) = match read_typed(case.image, &case.services, case.world, case.facts) {
        TypedTag::Ambiguous(tags) => {
            (format!("{typed} matches several tags of {repository}"), format!("choose one of: {}", first_names(&tags)))
        }
        TypedTag::Unsure(tag) => {
            (missing, format!("not all tags could be read, so type the full tag; did you mean {tag}?"))
        }
        _ => (missing, format!("did you mean {}?", case.facts.meant_tag(case.image)?)),
    };
    Some(FindingWithoutSubject::new(Severity::Error, Code::NotFound, message, clean(&hint)))
}

/// Warns if Docker Engine and pinnace get different answers from the registry. Nodes pull the same way as Docker
/// Engine, so the nodes may get a different image, or fail to pull.
fn disagreement(case: &ImageCheckInput<'_>) -> Option<Finding> {
    let Fact::Known { value: ours, via: FactSource::Registry, .. } = case.facts.image(&case.image.text) else {
        return None;
    };
    let host = &case.image.host;
    let (message, hint) = match case.facts.engine(&case.image.text) {
        Fact::Known { value: theirs, .. } if theirs.digest != ours.digest => (
            format!("pinnace gets @{} from {host}, but Docker gets @{}", ours.digest.short(), theirs.digest.short()),
            "a mirror or a proxy may serve an old copy: check Registry Mirrors in `docker info`".to_owned(),
        ),
        Fact::Failed { why: LookupError::Filtered, .. } => return None,
        Fact::Failed { why, .. } if why.concerns_login() => (
            format!("{host} accepts the credentials from pinnace, but refuses them from Docker"),
            "nodes may be unable to pull the image: try `docker pull` on a node".to_owned(),
        ),
        Fact::Failed { why, .. } => (
            format!("{host} has the image, but Docker cannot get it: {}", why.text()),
            "the nodes may fail too: check the Docker daemon's proxy, DNS, mirrors and insecure registries".to_owned(),
        ),
        _ => return None,
    };
    Some(case.all(Severity::Warning, Code::Disagree, message).hint(hint))
}

fn unknown(case: &ImageCheckInput<'_>) -> Finding {
    let message = format!("the platforms of image \"{}\" are not known", case.image.text);
    let hint = "the plan removes the platform filter: make sure that the image runs on these nodes";
    case.all(Severity::Info, Code::PlatformsUnknown, message).hint(hint)
}

/// The maximum number of nodes to list for each platform in a message.
const NAMED_NODES: usize = 3;

/// Reports nodes whose platform the image does not support.
///
/// The check also models the scheduler's platform filter, which does not keep tasks of a 32-bit ARM image away from
/// other nodes.
fn platform_findings(case: &ImageCheckInput<'_>, platforms: &[Platform]) -> Vec<Finding> {
    let Some(first) = case.services.first() else { return Vec::new() };
    let target = with_image(&first.editable_fields, &case.image.text, Some(platforms));
    let made_for = platforms.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let mut blocked = Vec::new();
    let [mut errors, mut infos, mut strays]: [BTreeSet<(String, String)>; 3] = Default::default();
    let mut stray_architectures: BTreeSet<&str> = BTreeSet::new();
    let names = NodeNames::new(case.world.nodes.values());
    for service in &case.services {
        let nodes = case.world.candidates(service);
        let runs = |node: &Node| platforms.contains(&node.platform);
        let (fit, misfit): (Vec<&Node>, Vec<&Node>) =
            nodes.into_iter().partition(|node| runs(node) && admits(&target, node));
        if misfit.is_empty() {
            continue;
        }
        let named = |node: &&Node| {
            // If the node could run the image, the scheduler rejects only its spelling of the architecture, such as
            // `i686`. Show that spelling.
            let architecture = if runs(node) { &node.offer.architecture } else { &node.platform.architecture };
            (format!("{}/{architecture}", node.platform.os), names.of(node))
        };
        // Docker gives a global service no task on a node with an unsupported platform. That is an error only if the
        // current image is allowed on the node, and never blocks a rollback.
        let needs_all = matches!(service.mode, ServiceMode::Global | ServiceMode::GlobalJob)
            && case.by != ImageCheckReason::Back
            && misfit.iter().any(|node| admits(&service.editable_fields, node));
        if fit.is_empty() || needs_all {
            errors.extend(misfit.iter().map(named));
            blocked.push(service.name.clone());
        } else {
            let (stray, kept): (Vec<&Node>, Vec<&Node>) = misfit.into_iter().partition(|node| admits(&target, node));
            strays.extend(stray.iter().map(named));
            stray_architectures.extend(stray.iter().map(|node| node.offer.architecture.as_str()));
            infos.extend(kept.iter().map(named));
        }
    }
    let list = |nodes: &BTreeSet<(String, String)>| {
        let by_platform = grouped(nodes.iter().cloned()).into_iter();
        by_platform
            .map(|(platform, hosts)| format!("{} ({platform})", join_names(&hosts, NAMED_NODES)))
            .collect::<Vec<_>>()
            .join(", ")
    };
    let text = case.image.short(true);
    let mut found = Vec::new();
    if !errors.is_empty() {
        let message = format!("{text} is built for {made_for}, not for {}", list(&errors));
        let hint = "push the missing platform, or choose a tag that has it";
        found.push(case.all(Severity::Error, Code::PlatformMissing, message).hint(hint).on(blocked));
    }
    if !strays.is_empty() {
        let message = format!(
            "{text} is built for {made_for}, but Docker may also place tasks on {}, where they fail",
            list(&strays)
        );
        let add: Vec<Flag> =
            stray_architectures.iter().map(|own| Flag::ConstraintAdd(format!("node.platform.arch!={own}"))).collect();
        let hint = |name: &str| format!("exclude those nodes first: {}", Command::Set(name.to_owned(), add.clone()));
        found.push(case.all(Severity::Warning, Code::PlatformMissing, message).service_hint(hint));
    }
    if !infos.is_empty() {
        let message = format!("{text} is built for {made_for}: no tasks will run on {}", list(&infos));
        let hint = "nothing to do if the other nodes are enough for the service";
        found.push(case.all(Severity::Info, Code::PlatformMissing, message).hint(hint).on([]));
    }
    found.extend(case.each(|service| newer_arm(case, service)));
    found
}

/// Warns about 32-bit ARM nodes that are older than every ARM variant of the image.
fn newer_arm(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let version = |text: &str| text.chars().find_map(|c| c.to_digit(10));
    let arm = |platform: &Option<Platform>| platform.as_ref().is_some_and(|platform| platform.architecture == "arm");
    let listed = case.image_info()?.entries.iter().filter(|entry| arm(&entry.platform));
    // An unspecified variant may be the oldest one.
    let least = listed.map(|entry| version(&entry.variant).unwrap_or(0)).min()?;
    let nodes = case.world.candidates(service).into_iter().filter(|node| node.platform.architecture == "arm");
    let older = nodes.filter(|node| version(&node.offer.architecture).is_some_and(|own| own < least));
    let names: Vec<_> = older.map(|node| format!("{} ({})", node.hostname, node.offer.architecture)).collect();
    if names.is_empty() {
        return None;
    }
    let message = format!("{} is built for arm/v{least}: it may not run on {}", case.image.text, names.join(", "));
    let hint = "choose an image that is also built for the older variant";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::PlatformMissing, message, hint))
}

#[cfg(test)]
mod tests {
    // Table tests of the checks of existence and platforms.

    use super::*;
    use crate::image::registry::{Facts, LookupError, ResolvedImage};
    use crate::planner::check::image_check_input::ImageCheckReason;
    use crate::reference::{Digest, ImageRef};
    use crate::sample;
    use crate::swarm::GroupKey;
    use crate::world::{Observation, World};

    fn world(architectures: &[&str], mode: ServiceMode) -> World {
        let mut world = World::default();
        let nodes = architectures.iter().enumerate().map(|(at, architecture)| {
            let mut node = sample::node(&format!("host-{at}"));
            node.platform = Platform::new("linux", architecture);
            node.offer.architecture = (*architecture).to_owned();
            node
        });
        world.apply(Observation::Nodes(nodes.collect()), sample::NOW);
        let mut service = sample::service("web", "r/web:1");
        service.mode = mode;
        world.apply(Observation::Services(vec![service]), sample::NOW);
        world
    }

    fn check(world: &World, fact: Fact<ResolvedImage>) -> Vec<(String, Severity)> {
        let image = ImageRef::parse("r.io/web:2").unwrap();
        let doc = crate::pins::PinDoc::default();
        let mut facts = Facts::default();
        facts.learn(&image.text, fact);
        let services: Vec<_> = world.services.values().collect();
        let group = GroupKey::parse("service/web").unwrap();
        let case = ImageCheckInput {
            group: &group,
            services,
            world,
            facts: &facts,
            image: &image,
            by: ImageCheckReason::Pin(&doc),
        };
        super::check(&case).into_iter().map(|finding| (finding.code, finding.severity)).collect()
    }

    fn amd64() -> Fact<ResolvedImage> {
        let digest = Digest::parse(&format!("sha256:{}", "1".repeat(64))).unwrap();
        let value = ResolvedImage::new(digest, Some(vec![Platform::new("linux", "amd64")]));
        Fact::Known { value, at: sample::NOW, via: FactSource::Registry }
    }

    #[test]
    fn platforms_of_the_nodes_it_lands_on() {
        let missing = |severity| vec![("platform-missing".to_owned(), severity)];
        assert_eq!(check(&world(&["x86_64", "amd64"], ServiceMode::Replicated(1)), amd64()), []);
        assert_eq!(check(&world(&["aarch64"], ServiceMode::Replicated(1)), amd64()), missing(Severity::Error));
        assert_eq!(check(&world(&["aarch64", "amd64"], ServiceMode::Replicated(1)), amd64()), missing(Severity::Info));
        let mut global = world(&["aarch64", "amd64"], ServiceMode::Global);
        assert_eq!(check(&global, amd64()), missing(Severity::Error));
        // The current image does not run on that node either.
        let mut service = global.services["web-id"].clone();
        service.editable_fields =
            with_image(&service.editable_fields, "r/web:1", Some(&[Platform::new("linux", "amd64")]));
        global.apply(Observation::SomeServices(vec![service]), sample::NOW);
        assert_eq!(check(&global, amd64()), missing(Severity::Info));
    }

    #[test]
    fn every_failure_has_its_code_and_a_hint() {
        let world = world(&["amd64"], ServiceMode::Replicated(1));
        for (why, code) in [
            (LookupError::NotFound, "image-not-found"),
            (LookupError::Broken("its configuration is missing".into()), "image-broken"),
            (LookupError::Denied, "image-denied"),
            (LookupError::NoCredentials, "no-credentials"),
            (LookupError::Unreachable("connection refused".into()), "registry-unreachable"),
            (LookupError::RateLimited, "registry-rate-limit"),
            (LookupError::Status { code: 403, reason: String::new() }, "image-denied"),
            (LookupError::Status { code: 412, reason: "3 vulnerabilities".into() }, "image-denied"),
            (LookupError::Status { code: 503, reason: String::new() }, "registry-failed"),
            (LookupError::WebPage("text/html".into()), "registry-failed"),
            (LookupError::Other("no digest".into()), "registry-failed"),
        ] {
            assert_eq!(
                check(&world, Fact::Failed { why: why.clone(), at: sample::NOW }),
                [(code.to_owned(), Severity::Error)]
            );
            assert!(!failure(&ImageRef::parse("r.io/web:2").unwrap(), &why, false).hint.is_empty());
        }
        assert_eq!(check(&world, Fact::Pending), []);
    }

    #[test]
    fn nodes_with_32_bit_arm() {
        let built_for = |architecture: &str| {
            let mut known = amd64();
            if let Fact::Known { value, .. } = &mut known {
                value.platforms = Some(vec![Platform::new("linux", architecture)]);
            }
            known
        };
        let missing = |severity| vec![("platform-missing".to_owned(), severity)];
        assert_eq!(check(&world(&["armv7l", "armv6l"], ServiceMode::Replicated(1)), built_for("arm")), []);
        assert_eq!(check(&world(&["x86_64"], ServiceMode::Replicated(1)), built_for("arm")), missing(Severity::Error));
        // The engine does not keep the tasks away from the other node.
        assert_eq!(
            check(&world(&["armv7l", "x86_64"], ServiceMode::Replicated(1)), built_for("arm")),
            missing(Severity::Warning)
        );
        // The scheduler compares `386` with `i686` as text.
        assert_eq!(check(&world(&["i686"], ServiceMode::Replicated(1)), built_for("386")), missing(Severity::Error));
    }
}
