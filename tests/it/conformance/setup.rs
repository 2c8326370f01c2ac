//! Sets up the simulated swarm and the lab's swarm for the scenarios.

use std::sync::Arc;

use swarm_sim::{Scenario, Sim, parse_time};

use crate::lab::{Lab, images};

/// The simulated registry that requires no credentials.
pub const REGISTRY: &str = "10.0.0.1:5000";

/// The tag and behaviour of each image that the scenarios use.
const IMAGES: &[(&str, &str)] = &[
    ("v1", "sleep"),
    ("v2", "sleep"),
    ("v3", "sleep"),
    ("late", "exit-after:1:7"),
    ("later", "exit-after:5:7"),
    ("crash", "exit-after:0.3:1"),
    ("unhealthy", "unhealthy"),
    ("healthy", "healthy-after:1"),
    ("oneshot", "oneshot"),
];

/// A registry that requires credentials.
#[derive(Clone)]
pub struct Private {
    pub host: String,
    pub user: String,
    pub password: String,
}

/// The lab's swarm and registries.
pub struct LabTarget {
    /// The engine version, such as `28.5`.
    pub engine: String,
    pub socket: String,
    pub registry: String,
    pub private: Private,
}

/// Pushes an image to a lab registry.
pub fn push(options: &[&str]) {
    images(&[&["push"], options].concat());
}

impl LabTarget {
    /// Pushes the scenarios' images to the lab's registry.
    pub fn of(lab: Lab) -> Self {
        let (socket, registry) = (lab.socket(1).display().to_string(), lab.registry);
        for (tag, behaviour) in IMAGES {
            push(&[&format!("{registry}/conf/app:{tag}"), "--behaviour", behaviour, "--label", &format!("tag={tag}")]);
        }
        let (amd, arm) = (["--platform", "linux/amd64"], ["--platform", "linux/arm64/v8"]);
        let index = format!("{registry}/conf/app:index");
        push(&[&[index.as_str(), "--index", "oci", "--attestation"][..], &amd, &arm].concat());
        push(&[&[format!("{registry}/conf/app:arm").as_str(), "--index", "oci"][..], &arm].concat());
        push(&[&format!("{registry}/conf/app:oci"), "--format", "oci"]);
        let private = Private { host: lab.auth_registry, user: lab.auth_user, password: lab.auth_password };
        Self { engine: lab.version, socket, registry, private }
    }
}

/// Returns a simulated swarm with the given engine version, and the same images as the lab.
pub fn simulated(engine: &str) -> (Arc<Sim>, Private) {
    let private =
        Private { host: "10.0.0.1:5001".to_owned(), user: "pinnace".to_owned(), password: "s3cret?>~".to_owned() };
    let mut text = format!(
        "start = \"2026-11-20T08:00:00Z\"\nengine = {{ version = \"{engine}\" }}\n[[registry]]\nname = \"{REGISTRY}\"\ninsecure = true\n[[registry]]\n\
         name = \"{}\"\ninsecure = true\nuser = \"{}\"\npassword = \"{}\"\n",
        private.host, private.user, private.password
    );
    text.extend((1..=3).map(|node| format!("[[node]]\nname = \"node-{node}\"\nmanager = true\n")));
    let image = |tag: &str, rest: &str| format!("[[image]]\nref = \"{REGISTRY}/conf/app:{tag}\"\n{rest}\n");
    text.extend(IMAGES.iter().map(|(tag, behaviour)| image(tag, &format!("behaviour = \"{behaviour}\""))));
    text.push_str(&image(
        "index",
        "platforms = [\"linux/amd64\", \"linux/arm64/v8\"]\nindex = \"oci\"\nattestation = true",
    ));
    text.push_str(&image("arm", "platforms = [\"linux/arm64/v8\"]\nindex = \"oci\""));
    text.push_str(&image("oci", "oci = true"));
    let (world, _) = Scenario::read(&text).unwrap().world(parse_time("2026-11-20").unwrap()).unwrap();
    (Sim::start(world, 1.0), private)
}
