//! Tests every kind of risk to a database with every command that stops or starts a task.

use std::collections::BTreeSet;

use super::*;

/// The stack `x`, whose service `x_it` runs on `node-2`.
struct Case {
    image: &'static str,
    /// Extra scenario keys for `x_it`.
    keys: String,
    /// Extra scenario keys for each peer of `x_it`.
    peers: Vec<String>,
    /// The expected findings for an update, a rollback, a redeploy, a stop, a drain, a start and `check`. An empty
    /// string means no finding.
    wanted: [&'static str; 7],
}

const FREE: &str = "on_node = ''\n";
const ENDS: &str = "warning data-ends";
const STAYS: &str = "warning data-stays";
const CODES: [&str; 5] = ["data-ends", "data-stays", "etcd-majority", "majority-lost", "writes-stop"];
const NONE: [&str; 7] = [""; 7];

fn command(words: &str) -> String {
    format!("spec.TaskTemplate.ContainerSpec.Args = {:?}\n", words.split(' ').collect::<Vec<_>>())
}

fn label(key: &str, value: &str) -> String {
    format!("labels = {{ 'pinnace.{key}' = '{value}' }}\n")
}

fn cases() -> Vec<Case> {
    let case = |image, keys: &[&str], peers: &[&[&str]], wanted| Case {
        image,
        keys: keys.concat(),
        peers: peers.iter().map(|keys| keys.concat()).collect(),
        wanted,
    };
    let (data, down) = (&volume("/data"), "replicas = 0\n");
    let [pg, mysql, mongo] = &["/var/lib/postgresql/data", "/var/lib/mysql", "/data/db"].map(volume);
    let (set, sentinel) = (&command("mongod --replSet rs"), &command("redis-server s.conf --sentinel"));
    let ends = [ENDS, ENDS, ENDS, ENDS, ENDS, "", ENDS];
    let perhaps = "info data-ends";
    let may_end = [perhaps, perhaps, perhaps, perhaps, perhaps, "", perhaps];
    let stays = ["", "", "", "info data-stays", STAYS, "", STAYS];
    let stops = |finding| [finding, finding, finding, finding, finding, "", ""];
    let primary = "warning writes-stop";
    vec![
        case("postgres", &[], &[], ends),
        case("postgres", &[&volume("/backups")], &[], ends),
        case("postgres", &[data, "spec.TaskTemplate.ContainerSpec.Env = ['PGDATA=/database']\n"], &[], ends),
        case("mariadb", &[&volume("/var/lib/mariadb")], &[], ends),
        case("mariadb", &[mysql, &command("--datadir /data")], &[], ends),
        case("postgres", &[&volume("/var/lib/postgresql")], &[], ends),
        case("queue", &[], &[], may_end),
        case("queue", &[&volume("/var/lib/qeueu")], &[], may_end),
        case("redis", &[FREE], &[], may_end),
        case("redis", &[&command("redis-server --appendonly yes")], &[], ends),
        case("redis", &[], &[&[&command("redis-server --replicaof it 6379")]], ends),
        case("postgres", &[FREE, pg], &[], stays),
        case("app", &[FREE, data], &[], stays),
        case("etcd", &[data], &[&[data], &[data, down]], stops("warning etcd-majority")),
        case("mongo", &[mongo, set], &[&[mongo, set], &[mongo, set, down]], stops("warning majority-lost")),
        case("redis", &[sentinel], &[&[sentinel], &[sentinel, down]], stops("warning majority-lost")),
        case(
            "mariadb",
            &[mysql, &label("role", "primary")],
            &[&[mysql, &label("role", "replica")]],
            [primary, "info writes-stop", primary, primary, primary, "", ""],
        ),
        // Cases that put nothing at risk.
        case("app", &[FREE], &[], NONE),
        case("queue", &[&volume("/var/lib/queue/")], &[], NONE),
        case("queue", &[FREE, &label("data", "disposable")], &[], NONE),
        case("mariadb", &[data, &command("--datadir /data")], &[], NONE),
        case("postgres", &[data, "spec.TaskTemplate.ContainerSpec.Env = ['PGDATA=/data/pg']\n"], &[], NONE),
        case("postgres", &[FREE, &command("pg_dump -h postgres")], &[], NONE),
        case("postgres", &[FREE, &label("data", "disposable")], &[], NONE),
        case("postgres", &[FREE, data, &label("data", "disposable")], &[], NONE),
        case("etcd", &[data], &[&[data], &[data]], NONE),
        case("mariadb", &[mysql, &label("role", "replica")], &[&[mysql, &label("role", "primary")]], NONE),
    ]
}

impl Case {
    fn swarm(&self) -> Swarm {
        let (mut text, image) = (nodes_and_registry(4), format!("{HUB}/{}", self.image));
        let declared = match self.image {
            "postgres" => "/var/lib/postgresql/data",
            "queue" => "/var/lib/queue",
            _ => "/var/cache/app",
        };
        for tag in ["a", "b"] {
            let _ = writeln!(text, "[[image]]\nref = '{image}:{tag}'\nvolumes = ['{declared}']");
        }
        let peers = self.peers.iter().zip(3..).map(|(keys, node)| (format!("x_peer-{node}"), keys, node));
        for (name, keys, node) in peers.chain([("x_it".to_owned(), &self.keys, 2)]) {
            let place = if keys.contains(FREE) { String::new() } else { format!("on_node = 'node-{node}'\n") };
            let _ =
                write!(text, "[[service]]\nname = '{name}'\nstack = 'x'\nimage = '{image}:a'\npinned = true\n{place}");
            text.push_str(&keys.replace(FREE, ""));
        }
        Swarm::of(&text)
    }
}

fn stakes(said: &Said) -> String {
    let lines = said.out.lines().filter_map(|line| line.split(':').next());
    let is_stake = |head: &&str| CODES.iter().any(|code| head.ends_with(code));
    lines.filter(is_stake).map(str::trim).collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>().join(", ")
}

#[tokio::test(start_paused = true)]
async fn no_verb_is_silent_and_no_harmless_plan_warns() {
    let mut wrong = Vec::new();
    for case in cases() {
        let swarm = case.swarm();
        let operator = swarm.at("node-1");
        let dry = async |words: &[&str]| operator.run(&[words, &["--dry-run", "--verbose"]].concat()).await;
        let pin = format!("--pin=it={HUB}/{}:b", case.image);
        let check = operator.run(&["check", "x_it"]).await.exit(0);
        let update = dry(&["apply", "x", &pin]).await;
        let node = operator.run(&["restart", "x_it", "--dry-run", "--json"]).await.json()["units"][0]["node"].take();
        let drain = dry(&["node", "drain", node.as_str().unwrap()]).await;
        operator.run(&["apply", "x", &pin, "--ack", "--ack=data-ends:it"]).await.exit(0);
        let (rollback, redeploy) = (dry(&["rollback", "x_it"]).await, dry(&["restart", "x_it"]).await);
        let stop = operator.run(&["scale", "x_it=0", "--ack", "--ack=data-ends:it", "--verbose"]).await.exit(0);
        let all = [update, rollback, redeploy, stop, drain, dry(&["scale", "x_it=start"]).await, check];
        for (nth, (said, wanted)) in all.iter().zip(case.wanted).enumerate() {
            // Ignore `task-stranded`, because a drain strands any task that is bound to its node.
            let warns = |line: &str| line.starts_with("warning") && !line.contains("task-stranded");
            if stakes(said) != wanted || (case.wanted == NONE && said.out.lines().any(warns)) {
                wrong.push(format!(
                    "{} {:?}, verb {nth}: not `{wanted}` in\n{}{}",
                    case.image, case.keys, said.out, said.err
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[tokio::test(start_paused = true)]
async fn the_hints_end_their_warnings() {
    let free = |keys: String| Case { image: "postgres", keys: keys + FREE, peers: Vec::new(), wanted: NONE }.swarm();
    let swarm = free(volume("/var/lib/postgresql/data"));
    let operator = swarm.at("node-1");
    let said = operator.run(&["check", "x_it"]).await.exit(0);
    let rule = said.out.split_once("--constraint-add ").unwrap().1.split('`').next().unwrap().to_owned();
    says(&said, &format!("stays on {}", rule.strip_prefix("node.hostname==").unwrap()));
    operator.run(&["set", "x_it", "--constraint-add", &rule]).await.exit(0);
    assert_eq!(stakes(&operator.run(&["check", "x_it"]).await.exit(0)), "");

    let swarm = free(String::new());
    says(&swarm.at("node-1").run(&["restart", "x_it"]).await.exit(3), "--label-add pinnace.data=disposable x_it");
    meddle(&swarm, "x_it", |spec| spec["Labels"]["pinnace.data"] = json!("dispensable"));
    says(&swarm.at("node-1").run(&["restart", "x_it"]).await.exit(3), "warning label-ignored");
    meddle(&swarm, "x_it", |spec| spec["Labels"]["pinnace.data"] = json!("disposable"));
    swarm.at("node-1").run(&["restart", "x_it"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn two_clusters_in_a_stack_have_a_majority_each() {
    let by_hosts = command("etcd --initial-cluster m1=http://x_@1:2380,m2=http://x_@2:2380,m3=http://x_@3:2380");
    for keys in ["networks = ['net_@']\n", &by_hosts] {
        let mut text = nodes_and_registry(3) + &format!("[[image]]\nref = '{HUB}/etcd:3'\n");
        for name in ["a1", "a2", "a3", "b1", "b2", "b3"] {
            let _ = writeln!(text, "[[service]]\nname = 'x_{name}'\nstack = 'x'\nimage = '{HUB}/etcd:3'");
            text += &(keys.replace('@', &name[..1]) + &volume("/etcd-data"));
        }
        let operator = Swarm::of(&text).at("node-1");
        says(
            &operator.run(&["scale", "x_a1=0", "x_a2=0"]).await.exit(3),
            "1 of 3 members of this etcd cluster would run",
        );
        operator.run(&["scale", "x_a1=0", "x_b1=0", "--settle=0"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn another_data_directory_needs_consent() {
    let set_before = "spec.TaskTemplate.ContainerSpec.Env = ['PGDATA=/var/lib/postgresql/data/pg']\n";
    for (keys, edit, warns) in [
        ("", "--env-add=PGDATA=/var/lib/postgresql/data/pg", true),
        ("", "--env-add=PGDATA=/var/lib/postgresql/data", false),
        (set_before, "--env-rm=PGDATA", true),
        (set_before, "--env-add=PGDATA=/var/lib/postgresql/data/pg/", false),
        (set_before, "--env-add=TZ=UTC", false),
    ] {
        let keys = volume("/var/lib/postgresql/data") + keys;
        let swarm = Case { image: "postgres", keys, peers: Vec::new(), wanted: NONE }.swarm();
        let said = swarm.at("node-1").run(&["set", "x_it", edit, "--dry-run"]).await;
        assert_eq!(said.has("warning database-mounts"), warns, "{edit}: {said:?}");
    }
}
