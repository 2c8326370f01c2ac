//! Commit tags, `latest` and local images on a real swarm: finding a newer build, pinning it, rolling back, and
//! deploying the next build.

use std::process::Command;

use serde_json::{Value, json};

use crate::lab::{Group, Image, Lab, Program, Said, name, wait_for};

/// A stack with one service, `app`, which can run only on the connected node.
struct Stack {
    lab: Lab,
    node: usize,
    program: Program,
    name: String,
    /// Whether builds get a provenance attestation, as with `docker build`. Engines before 29.2 do not report such an
    /// image as locally built.
    is_attested: bool,
}

impl Stack {
    fn on(node: usize) -> Self {
        let lab = Lab::get();
        let program = lab.program(node).with("PATH", &std::env::var("PATH").unwrap());
        Self { lab, node, program, name: name("builds"), is_attested: false }
    }

    fn service(&self) -> String {
        format!("{}_app", self.name)
    }

    fn push(&self, tag: &str, day: u32) -> Image {
        let created = format!("2024-05-{day:02}T12:00:00Z");
        self.lab.push(
            &format!("{}/app:{tag}", self.name),
            "sleep",
            &["--created", &created, "--label", &format!("day={day}")],
        )
    }

    fn docker(&self, line: &str) -> String {
        let host = format!("unix://{}", self.lab.socket(self.node).display());
        let done = Command::new("sh").args(["-ec", line]).env("DOCKER_HOST", host).output().unwrap();
        assert!(done.status.success(), "{line}: {done:?}");
        String::from_utf8(done.stdout).unwrap().trim().to_owned()
    }

    /// Builds an image on the node with `BuildKit`, and returns its id.
    fn build(&self, image: &str, day: u32) -> String {
        self.build_with(image, &format!("ENV DAY={day}"))
    }

    fn build_with(&self, image: &str, instruction: &str) -> String {
        let base = self.push("base", 1).text;
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("Dockerfile"), format!("FROM {base}\n{instruction}\n")).unwrap();
        let (folder, socket) = (folder.path().display(), self.lab.socket(self.node));
        let post = format!("curl -fsS --unix-socket {} -H 'Content-Type: application/x-tar'", socket.display());
        let arguments = if self.is_attested { "%22BUILDKIT_ATTEST_PROVENANCE%22:%22mode=min%22" } else { "" };
        let url = format!("http://d/build?version=2&t={image}&buildargs=%7B{arguments}%7D");
        let build = format!("tar -C {folder} -c Dockerfile | {post} --data-binary @- '{url}'");
        self.docker(&format!("docker pull -q {base} >&2; {build} >&2; docker inspect -f '{{{{.Id}}}}' {image}"))
    }

    fn deploy(&self, image: &str) -> Said {
        self.deploy_on(image, &format!("node.hostname == node-{}", self.node), &[])
    }

    fn deploy_on(&self, image: &str, constraint: &str, options: &[&str]) -> Said {
        let placement = json!({ "constraints": [constraint] });
        let app = json!({ "image": image, "stop_grace_period": "1s", "deploy": { "placement": placement } });
        let file = self.program.file(&json!({ "services": { "app": app } }).to_string());
        self.program
            .run(&[&["deploy", &self.name, "-f", &file, "--settle=1", "--allow=similar-stack"], options].concat())
    }

    fn change(&self, verb: &str, options: &[&str]) -> Said {
        self.program.run(&[&[verb, &self.service(), "--settle=1"], options].concat())
    }

    fn offers(&self) -> Value {
        self.program.run(&["outdated", &self.service(), "--json"]).exit(0).json()["services"][0]["offers"].clone()
    }

    fn image(&self) -> String {
        self.lab.engine(1).image(&self.service())
    }

    /// Returns the image id of the service's container.
    fn running_id(&self) -> String {
        let label = format!("com.docker.swarm.service.name={}", self.service());
        wait_for("one container", 30, || {
            match &self.lab.engine(self.node).list("containers/json", &[("label", &label)])[..] {
                [only] => only["ImageID"].as_str().map(str::to_owned),
                _ => None,
            }
        })
    }

    /// Forces Docker to replace the task, and returns the new task's image id.
    ///
    /// Killing the task instead would count as a crash, and later plans would then depend on how long the task happened
    /// to run.
    fn restarted_id(&self) -> String {
        let containers = format!("docker ps -q -f name={}", self.service());
        let replaced = self.docker(&containers);
        self.docker(&format!("docker service update --force --detach {}", self.service()));
        wait_for("the next task", 60, || {
            Some(self.docker(&containers)).filter(|now| !now.is_empty() && !now.contains(&replaced))
        });
        self.program.run(&["wait", &self.service(), "--read-only", "--settle=1"]).exit(0);
        self.running_id()
    }

    fn kept(&self) -> usize {
        self.program.run(&["keep", &self.name]).out.lines().filter(|line| line.starts_with("pinnace-kept:")).count()
    }

    fn assert_no_drift(&self) {
        let said = self.program.run(&["check", &self.name]);
        assert!(!said.has("drift"), "{said:?}");
    }
}

impl Drop for Stack {
    fn drop(&mut self) {
        self.docker(&format!("docker stack rm {} || true", self.name));
        drop(Group::known(&self.lab, "stack", &self.name, Vec::new()));
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn with_commit_tags() {
    let stack = Stack::on(1);
    let push = |digits: &str, day| stack.push(&digits.repeat(5), day);
    let (old, first, second) = (push("f3eb639a", 1), push("b2008514", 2), push("1360f43c", 3));
    stack.deploy(&first.text).exit(0);
    assert_eq!(stack.offers()[0]["image"], second.text);
    stack.change("apply", &["--pin", "1360f43"]).exit(0);
    assert_eq!(stack.image(), second.pinned());
    stack.change("rollback", &[]).exit(0);
    assert_eq!((stack.image(), stack.offers()), (first.pinned(), json!([])));

    let next = push("7056e5cd", 4);
    assert!(!stack.deploy(&next.text).exit(0).has("older build"));
    assert_eq!(stack.image(), next.pinned());
    assert!(stack.deploy(&old.text).exit(0).has("f3eb639 is an older build"));
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn with_latest() {
    let stack = Stack::on(1);
    let first = stack.push("latest", 1);
    stack.deploy(&first.text).exit(0);
    let second = stack.push("latest", 2);
    assert_eq!(stack.offers()[0]["level"], "digest");
    stack.change("apply", &["--update", "digest"]).exit(0);
    assert_eq!(stack.image(), second.pinned());

    let third = stack.push("latest", 3);
    stack.deploy(&third.text).exit(0);
    assert_eq!(stack.image(), third.pinned());
    stack.assert_no_drift();
    stack.change("rollback", &[]).exit(0);
    assert_eq!(stack.image(), second.pinned());
    assert!(stack.deploy(&third.text).has("brings-back") && stack.image() == second.pinned());

    let next = stack.push("latest", 4);
    stack.deploy(&next.text).exit(0);
    assert_eq!(stack.image(), next.pinned());
}

fn with_a_local_image(node: usize) {
    let stack = Stack::on(node);
    let image = format!("{}/{}/local:latest", stack.lab.registry, stack.name);
    let first = stack.build(&image, 1);
    stack.deploy(&image).exit(0);
    assert_eq!(stack.offers(), json!([]));
    let second = stack.build(&image, 2);
    assert_eq!(stack.offers()[0]["level"], "digest");
    stack.change("apply", &["--update", "digest"]).exit(0);
    assert_eq!(stack.running_id(), second);
    stack.assert_no_drift();
    stack.change("rollback", &[]).exit(0);
    assert_eq!(stack.running_id(), first);
    assert_eq!(stack.docker(&format!("docker inspect -f '{{{{.Id}}}}' {image}")), second, "the builder's tag stays");
    assert!(stack.deploy(&image).has("brings-back") && stack.running_id() == first);

    let next = stack.build(&image, 3);
    stack.deploy(&image).exit(0);
    assert_eq!(stack.running_id(), next);
    stack.docker(&format!(
        "docker rm $(docker ps -aq -f ancestor={first} -f status=exited) || true; docker rmi -f {first}"
    ));
    stack.change("rollback", &[]).exit(1);
    assert_eq!(stack.running_id(), next);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn with_a_local_image_on_the_first_node() {
    with_a_local_image(1);
}

/// On newer engines, node-3 uses containerd's image store.
#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn with_a_local_image_on_the_third_node() {
    with_a_local_image(3);
}

fn a_later_build_takes_nothing_away(stack: &Stack) {
    let image = format!("{}/{}/local:latest", stack.lab.registry, stack.name);
    let first = stack.build(&image, 1);
    assert!(stack.deploy(&image).exit(0).has("is kept as pinnace-kept:"));
    let second = stack.build(&image, 2);
    assert_eq!(stack.offers()[0]["level"], "digest");
    assert_eq!(stack.restarted_id(), second, "it still has the tag, as after Docker's own deploy");
    stack.deploy(&image).exit(0);
    stack.change("rollback", &[]).exit(0);
    assert_eq!(stack.running_id(), first);

    let third = stack.build(&image, 3);
    stack.deploy(&image).exit(0);
    let fourth = stack.build(&image, 4);
    assert_eq!(stack.restarted_id(), third);
    stack.deploy(&image).exit(0);
    assert_eq!(stack.running_id(), fourth);
    stack.change("rollback", &[]).exit(0);
    assert_eq!((stack.running_id(), stack.kept()), (third, 4));

    for day in 5..8 {
        // A release keeps its images too.
        let listed = stack.program.run(&["releases", &stack.name, "--json"]).exit(0).json();
        for release in listed["releases"].as_array().unwrap() {
            stack.program.run(&["releases", "drop", &stack.name, &release["number"].to_string(), "--ack"]).exit(0);
        }
        // An image cannot be removed while a container uses it, even a stopped container.
        stack.docker(&format!("docker ps -aq -f name={} -f status=exited | xargs -r docker rm", stack.service()));
        stack.build(&image, day);
        stack.deploy(&image).exit(0);
    }
    assert_eq!(stack.kept(), 5);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_later_build_takes_nothing_away_on_the_first_node() {
    a_later_build_takes_nothing_away(&Stack::on(1));
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_later_build_takes_nothing_away_on_the_third_node() {
    a_later_build_takes_nothing_away(&Stack::on(3));
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_later_build_with_a_provenance_takes_nothing_away() {
    let mut stack = Stack::on(3);
    stack.is_attested = true;
    a_later_build_takes_nothing_away(&stack);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_rebuild_without_a_change_restarts_nothing() {
    let mut stack = Stack::on(3);
    stack.is_attested = true;
    let image = format!("{}/{}/local:dev", stack.lab.registry, stack.name);
    let first = stack.build(&image, 1);
    stack.deploy(&image).exit(0);
    let tasks = stack.lab.engine(1).running(&stack.service());
    assert_ne!(stack.build(&image, 1), first, "containerd's store gives it another id");
    assert!(stack.deploy(&image).exit(0).has("nothing to do"));
    assert_eq!((stack.offers(), stack.lab.engine(1).running(&stack.service())), (json!([]), tasks));
    let changed = stack.build(&image, 2);
    stack.deploy(&image).exit(0);
    assert_eq!(stack.running_id(), changed);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_local_build_stays_in_a_restart_and_does_not_leave_its_node_unasked() {
    let stack = Stack::on(1);
    let image = |tag: &str| format!("{}/{}/local:{tag}", stack.lab.registry, stack.name);
    let first = stack.build(&image("dev"), 1);
    stack.deploy(&image("dev")).exit(0);
    let second = stack.build(&image("dev"), 2);
    for (options, id) in [(&[][..], &first), (&[], &first), (&["--newest"], &second)] {
        stack.change("restart", options).exit(0);
        assert_eq!(stack.running_id(), *id, "{options:?}");
    }
    stack.build(&image("other"), 3);
    for tag in ["dev", "other"] {
        let said = stack.deploy_on(&image(tag), "node.role == manager", &[]).exit(3);
        assert!(said.has("lets tasks start on other nodes") && !said.has("the only node"), "{said:?}");
        stack.deploy_on(&image(tag), "node.role == manager", &["--unverified", "--dry-run", "--exit-code"]).exit(7);
    }
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_rebuild_that_crashes_is_the_cause() {
    let stack = Stack::on(1);
    let image = format!("{}/{}/local:dev", stack.lab.registry, stack.name);
    let first = stack.build(&image, 1);
    stack.deploy(&image).exit(0);
    stack.build_with(&image, r#"ENTRYPOINT ["sh", "-c", "exit 1"]"#);
    let said = stack.deploy(&image).exit(1);
    assert!(said.has("the update from dev to"), "{said:?}");
    assert_eq!(stack.running_id(), first);
}

#[test]
#[ignore = "belongs to `tests/run lab-more`"]
fn a_tag_whose_node_lacked_the_image_has_not_run_there() {
    let stack = Stack::on(1);
    let image = format!("{}/{}/local:dev", stack.lab.registry, stack.name);
    for day in [1, 2] {
        stack.build(&image, day);
        stack.deploy(&image).exit(0);
    }
    stack.deploy_on(&image, "node.hostname == node-2", &["--unverified"]).exit(1);
    let listed = stack.program.run(&["history", &stack.service(), "--json"]).exit(0).json();
    let is_moved = |row: &&Value| {
        row["image"] == image
            && row["difference"].as_str().is_some_and(|words| words.contains("→ dev · placement constraints"))
    };
    let moved = listed["revisions"].as_array().unwrap().iter().find(is_moved).unwrap();
    assert_eq!(moved["result"], "failed", "{listed:#}");
}
