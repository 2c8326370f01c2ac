//! Describes what another tool did to a service or node during its update, and which tool that likely was.

use crate::plan::{NodeStep, counted_replicas};
use crate::swarm::{COMPONENT, Node, STACK_IMAGE, Service, ServiceMode};

/// The message for when another tool changed a service's spec but kept its image.
pub const OTHER_REVISION: &str = "another tool changed the service's spec";

/// Describes how another tool overwrote the fields that a step edits, so that they have neither their old nor their new
/// values. `target` is the image that the service should have.
pub fn overtaken(service: &Service, target: &str) -> String {
    let image = service.image();
    if image == target {
        return format!("another tool forced an update or changed the platforms: the image is still {image}");
    }
    let tag = image.split('@').next().unwrap_or(image);
    match service.label(STACK_IMAGE) {
        _ if service.is_stack_deployed() => format!("another tool set {image}, likely `docker stack deploy`"),
        Some(file) if file == tag || file == image => format!("another tool set {image}"),
        Some(_) => {
            format!("another tool set {image}, not from the stack file (`docker service update` or the API)")
        }
        None if service.label(COMPONENT).is_some() => {
            format!("another tool set {image}, possibly the pgEdge control plane, which manages the service")
        }
        None => format!("another tool set {image}"),
    }
}

/// Describes what another tool did to a node whose edited field has neither the original nor the target value.
pub fn node_overtaken(node: &Node, step: &NodeStep) -> String {
    if step.edits_labels() {
        return "another tool changed these labels".to_owned();
    }
    format!("another tool changed the node: it is now a {} with availability `{}`", node.role, node.availability)
}

pub fn replicas_set(service: &Service) -> String {
    match service.mode {
        ServiceMode::Replicated(count) => format!("another tool set {}", counted_replicas(count)),
        _ => "another tool changed the service's mode".to_owned(),
    }
}

/// Describes a concurrent edit by another tool that changed other settings and left the step's new values intact. Set
/// `engine_goes_back` if the service's update policy would roll back automatically.
pub fn describe_other_edits(service: &Service, engine_goes_back: bool) -> String {
    let parts = match service.previous_differs.as_slice() {
        // pinnace's own posts for a canary hold change this field, and they have overwritten the spec from before the
        // edit.
        [only] if only.path == "/UpdateConfig" => String::new(),
        [] => String::new(),
        parts => {
            let names: Vec<_> = parts.iter().map(|part| part.path.trim_start_matches('/')).collect();
            format!(" ({})", names.join(", "))
        }
    };
    let blind = if engine_goes_back {
        "; Docker keeps only one previous spec, so its own rollback would now keep the new image"
    } else {
        ""
    };
    format!("another tool changed other settings in the meantime{parts}: these edits are kept{blind}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::SpecDifference;

    #[test]
    fn who_it_was_as_far_as_that_shows() {
        let mut service = sample::service("shop_a", "r/app:9@sha256:00");
        assert_eq!(overtaken(&service, "r/app:2"), "another tool set r/app:9@sha256:00");
        assert!(overtaken(&service, "r/app:9@sha256:00").contains("forced an update"));
        service.labels.insert(STACK_IMAGE.into(), "r/app:9".into());
        assert_eq!(overtaken(&service, "r/app:2"), "another tool set r/app:9@sha256:00", "the label can be older");
        service.previous_differs =
            vec![SpecDifference { names: vec![STACK_IMAGE.into()], ..SpecDifference::of("/Labels") }];
        assert!(overtaken(&service, "r/app:2").ends_with("likely `docker stack deploy`"));
        service.labels.insert(STACK_IMAGE.into(), "r/app:1".into());
        assert!(overtaken(&service, "r/app:2").contains("not from the stack file"));
        service.labels.clear();
        service.labels.insert(COMPONENT.into(), "postgres".into());
        assert!(overtaken(&service, "r/app:2").contains("control plane"));
        service.previous_differs = vec![SpecDifference::of("/Labels")];
        assert!(
            describe_other_edits(&service, true).contains("(Labels)")
                && describe_other_edits(&service, true).contains("would now keep the new image")
        );
    }
}
