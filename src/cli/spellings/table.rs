//! The table of Docker, kubectl and helm commands and flags, each with its pinnace equivalent.

pub(super) enum Meaning {
    Runs(&'static str),
    /// Runs this pinnace command if the typed command names something to show. Without a name, runs `pinnace status`.
    Shows(&'static str),
    Writes(&'static str),
    /// The typed command takes a name and a new value, as in `set image NAME IMAGE`. Holds the pattern of the pinnace
    /// command to suggest instead.
    Assigns(&'static str),
    /// The typed command edits whatever its flags say, as `docker service update` does. pinnace suggests an equivalent
    /// command for each flag.
    Updates(&'static [Edit]),
    /// pinnace has no equivalent command, and prints this advice.
    Advice(&'static str),
    /// Only Docker has the command, so pinnace suggests running it with `docker`.
    LeftToDocker,
}

/// A flag of an update command, and the pattern of the equivalent pinnace command. In the pattern, `@` stands for the
/// service or node, and `%` for the flag's value.
pub(super) type Edit = (&'static str, &'static str);

pub(super) const OF_SERVICE: &[Edit] = &[
    ("--image", "update @ --image %"),
    ("--replicas", "scale @=%"),
    ("--env-add", "update @ --env-add %"),
    ("--env-rm", "update @ --env-rm %"),
    ("--limit-memory", "update @ --limit-memory %"),
    ("--limit-cpu", "update @ --limit-cpu %"),
    ("--constraint-add", "update @ --constraint-add %"),
    ("--constraint-rm", "update @ --constraint-rm %"),
    ("--health-cmd", "update @ --health-cmd %"),
    ("--secret-add", "update @ --secret-add %"),
    ("--secret-rm", "update @ --secret-rm %"),
    ("--force", "restart @"),
    ("--rollback", "rollback @"),
];

const OF_NODE: &[Edit] = &[
    ("--availability=drain", "node drain @"),
    ("--availability=pause", "node pause @"),
    ("--availability=active", "node activate @"),
    ("--role=manager", "node promote @"),
    ("--role=worker", "node demote @"),
    ("--label-add", "node label @ %"),
    ("--label-rm", "node label @ --rm %"),
];

pub(super) const BY_FILE: &str = "edit the stack file, and run `pinnace deploy STACK -c FILE`";

/// A table that maps foreign commands to their meanings. The first matching spelling wins.
pub(super) type Spellings = &'static [(&'static [&'static str], Meaning)];

/// The meaning of `kubectl set image`. This constant and the following ones are for foreign commands that share a name
/// with a pinnace command. They apply only if the pinnace command rejects the arguments.
pub(super) const SET_IMAGE: Meaning = Meaning::Assigns("update @ --image %");
pub(super) const ROLLBACK_TO_NUMBER: Meaning = Meaning::Assigns("rollback @ --release %");

pub(super) const APPLY_FILE: Meaning = Meaning::Advice("`pinnace deploy -c FILE STACK` deploys a stack file");
pub(super) const EARLIER_LOGS: Meaning = Meaning::Advice("`pinnace logs SERVICE` also shows the logs of stopped tasks");
pub(super) const RESTART_SEVERAL: Meaning = Meaning::Writes("restart @");
pub(super) const SET_FLAGS: Meaning = Meaning::Updates(OF_SERVICE);
pub(super) const SCALE_REPLICAS: Meaning = Meaning::Updates(&[("--replicas", "scale @=%")]);
pub(super) const SET_SETTINGS: Meaning = Meaning::Advice(
    "`pinnace set SERVICE --env-add NAME=VALUE` sets an environment variable, and \
     `pinnace set SERVICE --limit-memory SIZE` sets a limit",
);

pub(super) const OF_KUBECTL: Spellings = &[
    (&["get pods", "get pod", "get po", "get tasks"], Meaning::Runs("tasks")),
    (&["get nodes", "get no"], Meaning::Runs("node ls")),
    (&["describe", "get node"], Meaning::Shows("why")),
    (&["get events"], Meaning::Runs("events")),
    (&["get releases"], Meaning::Runs("releases")),
    (&["get secrets"], Meaning::Runs("show secret")),
    (&["get configs", "get configmaps"], Meaning::Runs("show config")),
    (
        &["get deployments", "get deployment", "get deploy", "get statefulsets", "get daemonsets"],
        Meaning::Runs("status"),
    ),
    (
        &["get services", "get service", "get svc", "get stacks", "get namespaces", "get ns", "get all", "get"],
        Meaning::Runs("status"),
    ),
    (&["rollout history"], Meaning::Runs("history")),
    // `wait` counts as a write, because it records what worked and may start a probe.
    (&["rollout status"], Meaning::Writes("wait @")),
    (&["rollout undo"], Meaning::Writes("rollback @")),
    (&["rollout restart"], Meaning::Writes("restart @")),
    (
        &["rollout"],
        Meaning::Advice(
            "`pinnace update SERVICE --image IMAGE --canary 1` holds an update after one task, and `pinnace resume SERVICE --continue` continues it",
        ),
    ),
    (&["label node", "label nodes"], Meaning::Advice("`pinnace node label NODE KEY=VALUE` labels a node")),
    (&["edit", "patch", "label", "annotate", "expose", "replace"], Meaning::Advice(BY_FILE)),
    (
        &["delete pod", "delete pods", "delete po"],
        Meaning::Advice("`pinnace restart SERVICE` replaces the tasks of a service"),
    ),
    (&["delete"], Meaning::Advice("use `pinnace remove stack STACK` or `pinnace remove service SERVICE`")),
    (&["cordon", "node cordon"], Meaning::Writes("node pause @")),
    (&["uncordon", "node uncordon"], Meaning::Writes("node activate @")),
];

pub(super) const OF_DOCKER: Spellings = &[
    (&["stack deploy", "stack up"], Meaning::Runs("deploy")),
    (&["ps"], Meaning::Shows("tasks")),
    (&["ls", "list", "info", "services", "stacks", "system info"], Meaning::Runs("status")),
    (&["service ls", "service list"], Meaning::Runs("status")),
    (&["nodes"], Meaning::Runs("node ls")),
    (&["stack ls", "stack list", "stack services", "container ls"], Meaning::Runs("status")),
    (&["service ps", "stack ps", "node ps"], Meaning::Runs("tasks")),
    (&["node inspect"], Meaning::Shows("why")),
    (&["tags"], Meaning::Runs("inspect --tags")),
    (&["service logs", "stack logs", "log"], Meaning::Runs("logs")),
    (&["system events"], Meaning::Runs("events")),
    (&["image inspect", "manifest inspect"], Meaning::Runs("inspect")),
    (&["images", "image ls"], Meaning::Runs("status")),
    (&["version", "-v"], Meaning::Runs("--version")),
    (&["service update"], Meaning::Updates(OF_SERVICE)),
    (&["node update"], Meaning::Updates(OF_NODE)),
    (&["service rollback", "stack rollback", "undo"], Meaning::Writes("rollback @")),
    (&["service scale"], Meaning::Writes("scale @")),
    (&["service restart", "stack restart"], Meaning::Writes("restart @")),
    (&["stop", "service stop"], Meaning::Writes("scale @=0")),
    (&["start", "service start"], Meaning::Writes("scale @=start")),
    (&["drain"], Meaning::Writes("node drain @")),
    (&["activate"], Meaning::Writes("node activate @")),
    (&["promote"], Meaning::Writes("node promote @")),
    (&["demote"], Meaning::Writes("node demote @")),
    (
        &["exec", "attach", "shell", "service exec"],
        Meaning::Advice("open the console with `pinnace`, select the service, and press `s` for a shell"),
    ),
    (&["service create", "create", "run", "up", "compose"], Meaning::Advice(BY_FILE)),
    (&["service rm", "service remove", "rm"], Meaning::Writes("remove service @")),
    (&["stack rm", "stack remove", "stack down", "down"], Meaning::Writes("remove stack @")),
    (&["secret ls", "secret inspect"], Meaning::Runs("show secret")),
    (&["config ls", "config inspect"], Meaning::Runs("show config")),
    (&["network ls", "network inspect"], Meaning::Runs("show network")),
    (&["volume ls", "volume inspect"], Meaning::Runs("show volume")),
    (&["secret rm"], Meaning::Writes("remove secret @")),
    (&["config rm"], Meaning::Writes("remove config @")),
    (
        &["stack config", "stack diff", "diff"],
        Meaning::Advice("`pinnace deploy STACK -c FILE --dry-run` shows what a stack file would change"),
    ),
    (
        &["secret", "config create"],
        Meaning::Advice(
            "`docker secret create` and `docker config create` make a new one; `pinnace rotate` replaces the content of one",
        ),
    ),
    (&["service inspect"], Meaning::Runs("show service")),
    (
        &["upgrade", "install"],
        Meaning::Advice(
            "`pinnace deploy STACK -c FILE` deploys a stack file; `pinnace update SERVICE --image IMAGE:TAG` changes the image",
        ),
    ),
    (&["pin"], Meaning::Advice("`pinnace update SERVICE --image IMAGE:TAG` changes the image")),
    (&["unpin"], Meaning::Advice("`pinnace apply STACK --unpin SERVICE` clears a pin")),
    (&["context"], Meaning::Advice("use `docker context`; `pinnace --context NAME` selects a context")),
    (&["login", "logout"], Meaning::Advice("pinnace uses the credentials of `docker login`")),
    (&["network", "volume", "swarm", "system", "container", "image", "build", "pull", "push"], Meaning::LeftToDocker),
    (
        &["service", "stack"],
        Meaning::Advice(
            "commands take the name of a service or a stack, as in `pinnace status NAME`; `pinnace --help` lists them",
        ),
    ),
];

/// Docker flags that pinnace ignores, because they only affect formatting or whether Docker waits.
pub(super) const IGNORED: [&str; 11] = [
    "--no-trunc",
    "--no-resolve",
    "--no-task-ids",
    "--raw",
    "--pretty",
    "--timestamps",
    "-t",
    "-a",
    "--detach",
    "-d",
    "--detach=false",
];

/// Docker flags that select what is printed. pinnace rejects them, because a script would misread the output if they
/// were ignored.
pub(super) const UNSUPPORTED: [&str; 4] = ["--filter", "--format", "--quiet", "-q"];
