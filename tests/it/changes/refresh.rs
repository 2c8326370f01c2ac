//! Unattended refreshes of three stacks on a real swarm.

use serde_json::json;

use crate::lab::{Group, Image, Lab, Program, Said, name, part, wait_for};

type Label = (&'static str, &'static str);

/// Each service's name, repository and optional label, by stack. `web` and `cron` share an image.
const STACKS: [[(&str, &str, Option<Label>); 4]; 3] = [
    [("web", "blog", None), ("cron", "blog", None), ("crash", "crash", None), ("docs", "docs", None)],
    [
        ("api", "api", None),
        ("errs", "errs", None),
        ("hollow", "hollow", None),
        ("held", "held", Some(("pinnace.update", "hold"))),
    ],
    [
        ("edge", "edge", None),
        ("far", "far", None),
        ("young", "young", Some(("pinnace.min-age", "3d"))),
        ("zed", "zed", None),
    ],
];

struct Fleet {
    lab: Lab,
    prefix: String,
    groups: Vec<Group>,
    program: Program,
}

impl Fleet {
    fn push(&self, repository: &str, patch: u32, behaviour: &str, more: &[&str]) -> Image {
        let created = format!("2024-05-{:02}T12:00:00Z", patch + 1);
        let options = [&["--created", &created, "--seed", &created], more].concat();
        self.lab.push(&format!("{}/{repository}:1.0.{patch}", self.prefix), behaviour, &options)
    }

    fn up() -> Self {
        let lab = Lab::get();
        let mut fleet = Self { program: lab.program(1), lab, prefix: name("refresh"), groups: Vec::new() };
        for services in STACKS {
            let group = Group::new(&fleet.lab, "stack", |stack| {
                let specs = services.iter().map(|(service, repository, label)| {
                    let mut spec = part(stack, service, &fleet.push(repository, 0, "sleep", &[]).pinned(), 1);
                    if let Some((key, value)) = label {
                        spec["Labels"][key] = json!(value);
                    }
                    spec
                });
                specs.collect()
            });
            fleet.groups.push(group);
        }
        fleet.groups.iter().for_each(Group::wait_until_up);
        fleet
    }

    fn words(&self) -> Vec<&str> {
        ["refresh", "--settle=3"].into_iter().chain(self.groups.iter().map(|group| group.name.as_str())).collect()
    }

    fn run(&self) -> Said {
        let said = self.program.run(&self.words());
        println!("{}{}", said.out, said.err);
        said
    }

    /// Returns one character per service: the patch version that the service runs, or `-` unless it has exactly one
    /// task.
    fn patches(&self) -> String {
        let of_service = |tasks: Vec<(String, String)>| match &tasks[..] {
            [(_, image)] => image.split('@').next().unwrap().chars().last().unwrap(),
            _ => '-',
        };
        let stacks = self.groups.iter().map(|group| group.tasks().into_iter().map(of_service).collect::<String>());
        stacks.collect::<Vec<_>>().join(" ")
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn four_nights() {
    let fleet = Fleet::up();
    let engine = fleet.lab.engine(1);
    for repository in ["blog", "api", "held", "zed"] {
        fleet.push(repository, 1, "sleep", &[]);
    }
    fleet.push("crash", 1, "exit:1", &[]);
    fleet.push("errs", 1, "erring", &[]);
    fleet.push("hollow", 1, "sleep", &["--platform", "linux/arm64", "--platform", "linux/amd64", "--missing-child"]);
    let today =
        String::from_utf8(std::process::Command::new("date").args(["-u", "+%FT%TZ"]).output().unwrap().stdout).unwrap();
    fleet.push("young", 1, "sleep", &["--created", today.trim()]);
    let first = fleet.run().exit(1);
    assert_eq!(fleet.patches(), "1100 1000 0001");
    for words in
        ["3 updated, 2 rolled back", "manifest for linux/amd64 is missing", "pinnace.update=hold", "requires 3d"]
    {
        assert!(first.has(words), "no `{words}` in {first:?}");
    }

    let tasks = || fleet.groups.iter().map(Group::tasks).collect::<Vec<_>>();
    let before = tasks();
    assert!(fleet.run().exit(0).has("nothing to update"));
    assert_eq!(tasks(), before);

    // This image's registry is unreachable, because nothing listens on its port.
    let far = Group::new(&fleet.lab, "service", |name| {
        let host = fleet.lab.registry.split(':').next().unwrap();
        let image = format!("{host}:9/far:1.0.0@sha256:{}", "0".repeat(64));
        vec![
            json!({ "Name": name, "TaskTemplate": { "ContainerSpec": { "Image": image } }, "Mode": { "Replicated": { "Replicas": 0 } } }),
        ]
    });
    for repository in ["crash", "docs"] {
        fleet.push(repository, 2, "sleep", &[]);
    }
    let third = fleet.program.run(&[&fleet.words()[..], &[&far.name]].concat()).exit(1);
    assert!(third.has("2 updated") && third.has("1 service not checked"), "{third:?}");
    assert_eq!(fleet.patches(), "1122 1000 0001");

    let blog = fleet.push("blog", 3, "sleep", &[]);
    for repository in ["errs", "edge", "far"] {
        fleet.push(repository, 3, "sleep", &[]);
    }
    let mut killed = fleet.program.start(&fleet.words());
    let cron = &fleet.groups[0].services[1];
    wait_for("the first write of the blog's update", 120, || (engine.image(cron) == blog.pinned()).then_some(()));
    assert!(std::process::Command::new("kill").args(["-9", &killed.pid().to_string()]).status().unwrap().success());
    killed.reap();
    assert!(fleet.run().exit(0).err.contains("from an earlier refresh is unfinished"));
    assert_eq!(fleet.patches(), "3322 1300 3301");
}
