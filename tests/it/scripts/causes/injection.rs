//! The causes of incidents: how to inject each cause, and the correct diagnosis for it.

use super::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    BadDeploy,
    WrongAddress,
    Leak,
    RootImage,
    RootVariable,
    RootCrashes,
    RootScaledToZero,
    RootRemoved,
    RootStopped,
    RootRestarted,
    NodeCrashes,
    NodeDown,
    NodeDrained,
    DiskFull,
    LowerLimit,
    BindDeployed,
    BindVanished,
    VolumeOptions,
    NoLogin,
    DigestDropped,
    RestartsUsedUp,
    Constraint,
}

/// The first suspect that the diagnosis of each victim should name.
pub(super) struct Truth {
    pub(super) victims: Vec<&'static str>,
    pub(super) kind: &'static str,
    /// The suspected service or node, or `None` if the cause is a resource.
    pub(super) subject: Option<&'static str>,
}

fn bind(source: &str) -> Value {
    json!({ "Mounts": [{ "Type": "bind", "Source": source, "Target": "/data" }] })
}

fn volume(device: &str) -> Value {
    let driver = json!({ "Name": "local", "Options": { "type": "none", "o": "bind", "device": device } });
    json!({ "Mounts": [{ "Type": "volume", "Source": "files", "Target": "/data",
        "VolumeOptions": { "DriverConfig": driver } }] })
}

impl Cause {
    pub(super) const ALL: [Self; 22] = [
        Self::BadDeploy,
        Self::WrongAddress,
        Self::Leak,
        Self::RootImage,
        Self::RootVariable,
        Self::RootCrashes,
        Self::RootScaledToZero,
        Self::RootRemoved,
        Self::RootStopped,
        Self::RootRestarted,
        Self::NodeCrashes,
        Self::NodeDown,
        Self::NodeDrained,
        Self::DiskFull,
        Self::LowerLimit,
        Self::BindDeployed,
        Self::BindVanished,
        Self::VolumeOptions,
        Self::NoLogin,
        Self::DigestDropped,
        Self::RestartsUsedUp,
        Self::Constraint,
    ];

    /// Applies the harmless settings that the cause needs in order to have a lasting effect.
    pub(super) fn prepare(self, incident: &mut Incident, client: &str) {
        let never = json!({ "RestartPolicy": { "Condition": "none" } });
        match self {
            Self::RootStopped => incident.edit_task(REDIS, &never),
            Self::RootRestarted => incident.edit_task(client, &never),
            Self::BindVanished => incident.edit_container(client, &bind("/srv/data")),
            Self::RestartsUsedUp => {
                let policy = json!({ "Condition": "any", "Delay": 5_000_000_000_u64, "MaxAttempts": 2 });
                incident.edit_task(client, &json!({ "RestartPolicy": policy }));
            }
            _ => {}
        }
    }

    pub(super) async fn inject(self, incident: &mut Incident, client: &str) {
        incident.note(&format!("the cause: {self:?}"));
        let sim = Arc::clone(&incident.swarm.sim);
        match self {
            Self::BadDeploy => incident.deploy(client, CRASHING),
            Self::WrongAddress => incident.edit_container(client, &json!({ "Env": ["REDIS_URL=redis://rdis:6379/0"] })),
            Self::Leak => {
                incident.deploy(client, LEAKING);
                // Wait until just before the client's third crash.
                pass(230).await;
            }
            Self::RootImage => incident.deploy(REDIS, DEAF),
            Self::RootVariable => incident.edit_container(REDIS, &json!({ "Env": ["PORT=6380"] })),
            Self::RootCrashes => incident.deploy(REDIS, CRASHING),
            Self::RootScaledToZero => incident.scale(REDIS, 0),
            Self::RootRemoved => sim.with(|world| world.remove_service(REDIS)).unwrap(),
            Self::RootStopped | Self::RootRestarted => assert!(sim.with(|world| world.end_a_task(REDIS))),
            Self::NodeCrashes => incident.set_node_3("crashing"),
            Self::NodeDown => {
                incident.set_node_3("down");
                // Wait until the managers notice.
                pass(30).await;
            }
            Self::NodeDrained => incident.set_node_3("drain"),
            Self::DiskFull => {
                incident.set_node_3("full");
                incident.deploy("shop_files", ALSO_GOOD);
            }
            Self::LowerLimit => {
                incident.edit_task(client, &json!({ "Resources": { "Limits": { "MemoryBytes": 64 << 20 } } }));
            }
            Self::BindDeployed => incident.edit_container(client, &bind("/nosuch/data")),
            Self::BindVanished => sim.with(|world| {
                world.missing_paths.insert("/srv/data".to_owned());
                assert!(world.end_a_task(client));
            }),
            Self::VolumeOptions => {
                incident.edit_container("shop_files", &volume("/nosuch/files"));
                pass(60).await;
                incident.edit_container("shop_files", &volume("/srv/files"));
            }
            Self::NoLogin => incident.edit_container(client, &json!({ "Image": "login.example/app:1.0.0" })),
            Self::DigestDropped => sim.with(|world| {
                let named = world.find_service(client).unwrap().spec.named.clone().unwrap();
                assert!(world.registries.get_mut(HUB).unwrap().remove(&named, false));
                world.prune(&named, named.digest.as_deref().unwrap());
                assert!(world.end_a_task(client));
            }),
            Self::RestartsUsedUp => {
                for _ in 0..3 {
                    pass(600).await;
                    sim.with(|world| world.crash_tasks(client));
                }
            }
            Self::Constraint => {
                incident.edit_task(client, &json!({ "Placement": { "Constraints": ["node.labels.zone==mars"] } }));
            }
        }
    }

    pub(super) fn truth(self, client: &'static str) -> Truth {
        let (victims, kind, subject) = match self {
            Self::BadDeploy | Self::WrongAddress | Self::Leak => (vec![client], "deploy", Some(client)),
            Self::RootImage
            | Self::RootVariable
            | Self::RootCrashes
            | Self::RootScaledToZero
            | Self::RootRemoved
            | Self::RootStopped => (vec![API, WORKER, WEB], "service", Some(REDIS)),
            Self::RootRestarted => (vec![client], "service", Some(REDIS)),
            Self::NodeCrashes => (vec!["shop_agent", "shop_files"], "node", Some("node-3")),
            Self::NodeDown | Self::NodeDrained => (vec!["shop_files"], "node", Some("node-3")),
            Self::DiskFull => (vec!["shop_files"], "disk", None),
            Self::LowerLimit => (vec![client], "memory", None),
            Self::BindDeployed | Self::BindVanished => (vec![client], "bind-source", None),
            Self::VolumeOptions => (vec!["shop_files"], "volume-options", None),
            Self::NoLogin => (vec![client], "login", None),
            Self::DigestDropped => (vec![client], "image", None),
            Self::RestartsUsedUp => (vec![client], "restarts", None),
            Self::Constraint => (vec![client], "placement", None),
        };
        Truth { victims, kind, subject }
    }
}
