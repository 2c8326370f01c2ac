//! Finds out why a node failed to pull an image.
//!
//! Most Docker versions report every such failure as `No such image`, whether the cause is a missing tag, credentials,
//! a name, a certificate or a platform. Two lookups distinguish most causes: one with the operator's credentials, and
//! one by the Docker daemon without any.

use crate::image::refusal;
use crate::image::registry::{Fact, LookupError, ResolvedImage};
use crate::reference::{ImageRef, Platform};
use crate::text::command::{Command, Flag};
use crate::text::{Hint, Problem};

/// The results of looking up an image with and without registry credentials.
#[derive(Clone, Debug)]
pub struct ImageLookups {
    /// The result of looking up the image with the operator's credentials, either directly at the registry or through
    /// the Docker daemon.
    pub ours: Fact<ResolvedImage>,
    /// The Docker daemon's result without credentials; unknown if the daemon was not asked.
    pub bare: Fact<ResolvedImage>,
}

/// The node on which the pull failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AssignedNode {
    pub name: String,
    /// The node's operating system and architecture; `None` if unknown.
    pub platform: Option<Platform>,
}

/// Returns the advice to send new registry credentials. Docker keeps a service's credentials even after they expire, so
/// `docker login` alone changes nothing.
fn send_credentials(scaled: Option<&str>) -> Hint {
    match scaled {
        Some(name) => {
            Command::Set(name.to_owned(), vec![Flag::SendCredentials])
                + " sends your registry credentials; then try again"
        }
        None => {
            "run the command again with "
                + Flag::SendCredentials
                + " to replace the service's registry credentials with yours"
        }
    }
}

/// Returns the likely cause of a failed pull, with advice; `None` if nothing is known about the image.
///
/// `scaled` is the service's name if the step only scales the service, because scaling sends no registry credentials.
pub fn cause(image: &ImageRef, asked: &ImageLookups, node: &AssignedNode, scaled: Option<&str>) -> Option<Problem> {
    let host = &image.host;
    let known = match (&asked.ours, asked.ours.failed()) {
        (_, Some(why)) => {
            let refusal = refusal(image, why);
            let hint =
                if why.concerns_login() { refusal.hint + "; then " + send_credentials(scaled) } else { refusal.hint };
            return Some(Problem::new(refusal.cause, hint));
        }
        (Fact::Known { value, .. }, _) => value,
        _ => return None,
    };
    if let Some(platform) = node.platform.as_ref().filter(|platform| known.lost.contains(platform)) {
        let refusal = refusal(image, &LookupError::lost_platform(platform));
        return Some(Problem::new(refusal.cause, refusal.hint));
    }
    if let (Some(platforms), Some(platform)) = (&known.platforms, &node.platform)
        && !platforms.contains(platform)
    {
        let has = platforms.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        return Some(Problem::new(
            format!("the image is built for {has}, but {} is {platform}", node.name),
            "use an image that is built for the nodes' platform",
        ));
    }
    match asked.bare.failed() {
        Some(why) if why.concerns_login() => Some(Problem::new(
            format!("{host} has the image, but requires credentials, and the service has none that work"),
            send_credentials(scaled),
        )),
        Some(LookupError::NotFound) => Some(Problem::new(
            format!("{host} has the image, but serves it only with credentials such as yours"),
            send_credentials(scaled),
        )),
        Some(why) => Some(Problem::new(
            format!("{host} has the image, but the connected Docker daemon cannot reach it: {}", why.text()),
            format!("check the Docker daemon's connection to {host}: DNS, network, certificate, `insecure-registries`"),
        )),
        None => Some(Problem::new(
            format!("{host} has the image, but the node could not pull it"),
            format!(
                "on {}, check the Docker daemon's log, the disk, and the connection to {host} (DNS, network, \
                 certificate)",
                node.name
            ),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::image::registry::FactSource;
    use crate::reference::Digest;
    use crate::time::Time;

    fn known(platforms: &[&str]) -> Fact<ResolvedImage> {
        let digest = Digest::parse(&format!("sha256:{}", "a".repeat(64))).unwrap();
        let platforms = platforms.iter().map(|arch| Platform::new("linux", arch)).collect();
        Fact::Known { value: ResolvedImage::new(digest, Some(platforms)), at: Time(0), via: FactSource::Registry }
    }

    fn failed(why: LookupError) -> Fact<ResolvedImage> {
        Fact::Failed { why, at: Time(0) }
    }

    #[test]
    fn each_cause_behind_no_such_image() {
        let image = ImageRef::parse("r.example/team/pg:2").unwrap();
        let node = AssignedNode { name: "node-2".into(), platform: Some(Platform::new("linux", "amd64")) };
        let amd = || known(&["amd64"]);
        let lost = || LookupError::Unreachable("connection refused".into());
        for (ours, bare, wanted) in [
            (failed(LookupError::NotFound), Fact::Unknown, "r.example has no `2` of `team/pg`"),
            (failed(LookupError::NoCredentials), Fact::Unknown, "requires a login, and pinnace has no credentials"),
            (failed(LookupError::Denied), Fact::Unknown, "refuses the credentials"),
            (failed(lost()), Fact::Unknown, "cannot be reached: connection refused"),
            (failed(LookupError::RateLimited), Fact::Unknown, "is rate-limiting"),
            (known(&["arm64"]), Fact::Unknown, "is built for linux/arm64, but node-2 is linux/amd64"),
            (amd(), failed(LookupError::NoCredentials), "requires credentials, and the service has none that work"),
            (amd(), failed(lost()), "the connected Docker daemon cannot reach it: connection refused"),
            (amd(), amd(), "but the node could not pull it"),
        ] {
            let Problem { why, hint, .. } = cause(&image, &ImageLookups { ours, bare }, &node, None).unwrap();
            assert!(why.contains(wanted) && !hint.is_empty(), "{why}");
        }
        let nothing = ImageLookups { ours: Fact::Unknown, bare: Fact::Unknown };
        assert_eq!(cause(&image, &nothing, &node, None), None);
    }
}
