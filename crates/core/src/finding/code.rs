//! The list of all findings: the meaning, an example, the remedy and the public source of each.

macro_rules! codes {
    ($($variant:ident = $name:literal, $severity:literal: $meaning:literal; $example:literal; $do:literal; $source:literal;)*) => {
        /// The stable codes of all findings; the documentation of a variant is its meaning.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
        #[display("{}", self.name())]
        pub enum Code { $(#[doc = $meaning] $variant,)* }

        impl Code {
            /// All codes, in the order of this list.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// Returns the stable name that `--json` uses.
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// Returns the meaning, in one or two sentences.
            pub fn meaning(self) -> &'static str {
                match self { $(Self::$variant => $meaning,)* }
            }

            /// Returns the severity, and the conditions under which it is another one.
            pub fn weight(self) -> &'static str {
                match self { $(Self::$variant => $severity,)* }
            }

            /// Returns an example of its message.
            pub fn example(self) -> &'static str {
                match self { $(Self::$variant => $example,)* }
            }

            /// Returns the remedy, an instruction for the operator.
            pub fn remedy(self) -> &'static str {
                match self { $(Self::$variant => $do,)* }
            }

            /// Returns the public source of the rule.
            pub fn source(self) -> &'static str {
                match self { $(Self::$variant => $source,)* }
            }
        }
    };
}

codes! {
    // The pin document.
    PinSyntax = "pin-syntax", "error":
        "The pin document is not valid TOML at this place; everything else in it still counts.";
        "a key without a value: `=` is missing";
        "Fix the line; the rest of the text is kept.";
        "TOML 1.0, toml.io";
    PinUnknown = "pin-unknown", "error if a pin or a setting may be lost because of it, otherwise warning or info":
        "A key or a section of the pin document is unknown here.";
        "database/storefront has no db node `n4`";
        "Correct the name; the hint has the nearest one, or lists them.";
        "pinnace's pin document";
    PinShadowed = "pin-shadowed", "error if two names of one service get different images, otherwise warning or info":
        "A pin has no effect, because another pin decides the image of all its services.";
        "it is pinned twice, as `[service.shop_api]` and as `[service.api]`, with different images";
        "Keep one pin for a service, or clear the more specific pin.";
        "pinnace's pin document";
    ReferenceSyntax = "reference-syntax", "error":
        "The image reference is malformed; the finding points at the mistake.";
        "a repository name is lower case";
        "Write `[registry[:port]/]repository[:tag][@sha256:…]`.";
        "distribution/reference, the grammar the Docker Engine uses";
    NoTag = "no-tag", "error":
        "The reference has neither tag nor digest. Docker would use `latest`, whatever that names when a node pulls it.";
        "image \"ghcr.io/acme/api\" names neither a tag nor a digest";
        "Add a tag.";
        "Docker's documentation of image names: an absent tag means `latest`";

    // The registry.
    NotFound = "image-not-found", "error":
        "The registry has no such image: a node that lacks it cannot start it.";
        "image \"ghcr.io/acme/api:2.9\" could not be verified: ghcr.io has no `2.9` of `acme/api`";
        "Check the spelling, and that the build was pushed.";
        "OCI distribution-spec, MANIFEST_UNKNOWN; the words are those of pgEdge control-plane pull request 401";
    Broken = "image-broken", "error; warning for a rollback that some nodes can pull":
        "The registry lists the image, but lacks a part of it: a node that does not have it yet cannot start it.";
        "image \"ghcr.io/acme/api:2.9\" cannot be pulled: ghcr.io lists it, but its manifest for linux/amd64 is missing";
        "Push it again, or choose another image. Keep the registry's clean-up from deleting the untagged manifests below an index.";
        "OCI distribution-spec: a manifest may be deleted although an index lists it";
    Denied = "image-denied", "error":
        "The registry refuses the credentials used here.";
        "image \"ghcr.io/acme/api:2.8\" could not be verified: ghcr.io refuses the credentials used here";
        "Log in again: run `docker login`, or log in from the console.";
        "OCI distribution-spec, DENIED and UNAUTHORIZED";
    NoCredentials = "no-credentials", "error; warning for an image that ran here":
        "The registry requires a login, and pinnace has none. The services have credentials of their own.";
        "image \"ghcr.io/acme/api:2.8\" could not be verified: ghcr.io requires a login, and pinnace has none";
        "Run `docker login` as the user that runs pinnace, or log in from the console.";
        "OCI distribution-spec, authentication";
    Unreachable = "registry-unreachable", "error":
        "The registry could not be reached, or did not answer in time.";
        "image \"ghcr.io/acme/api:2.8\" could not be verified: ghcr.io cannot be reached: connection refused";
        "Check its name, the network and its certificate. Restarts work only where the image is cached.";
        "observed on Docker Engine 20.10: a pull that fails is a rejected task";
    RateLimited = "registry-rate-limit", "error; warning for an image that ran here":
        "The registry is rate-limiting requests from this machine. The nodes' pulls may reach the same limit.";
        "image \"nginx:1.29\" could not be verified: docker.io is rate-limiting requests";
        "Wait, or log in: most registries allow logged-in users more requests.";
        "HTTP 429; Docker Hub's limits, docs.docker.com/docker-hub/usage/pulls";
    RegistryFailed = "registry-failed", "error":
        "The registry answered with an error.";
        "image \"ghcr.io/acme/api:2.8\" could not be verified: ghcr.io is temporarily unavailable (HTTP 503)";
        "Try again, or check the registry's status page.";
        "HTTP 5xx, and answers that break the OCI distribution-spec";
    Disagree = "registry-engine-disagree", "warning":
        "The registry gives pinnace one answer, and the engine, which pulls as the nodes do, another.";
        "ghcr.io has @1f2e3d4c here, but the engine sees @9a8b7c6d";
        "Check the engine's mirrors, proxy, insecure registries and credentials.";
        "Docker Engine API, /distribution/{name}/json";

    // Platforms.
    PlatformMissing = "platform-missing", "error if none of its nodes can run it (global: if it loses one); warning if a task may land on a node that cannot, or on an older variant of 32-bit ARM; otherwise info":
        "The image has no variant for the platform of a node that may run it.";
        "image \"acme/api:2.8\" is built for linux/arm64, not for mgr-1 (linux/amd64)";
        "Push the missing platform, or choose a tag that has it.";
        "swarmkit's platform filter: the task stays pending";
    PlatformsUnknown = "platforms-unknown", "info":
        "The platforms of the image are not known; the plan removes the platform filter.";
        "the platforms of image \"ghcr.io/acme/api:2.8\" are not known";
        "Make sure that the image runs on these nodes.";
        "OCI image-spec: a manifest need not name a platform";
    ChildManifest = "child-manifest", "warning":
        "The digest is that of one platform's image, not of the index that the tag names: nodes of other platforms cannot run it.";
        "@5e6f7a8b is the linux/amd64 part of `17.9-spock5.0.6-standard-2`, not the whole image";
        "Pin the index: the hint has its digest.";
        "OCI image-spec, image index";

    // Versions.
    VersionMismatch = "version-mismatch", "error":
        "The versions in the image's tag are not the requested ones.";
        "image tag postgres version 18.3 does not match spec version 17.9";
        "Pin an image of the version, or change `postgres_version` and `spock_version`.";
        "pgEdge control-plane, version check of custom images (pull request 431)";
    VersionUnknown = "version-unknown", "error if the pin requests the manifest's image, otherwise info":
        "The version manifest has no image for the version, or the tag does not show its versions.";
        "unsupported postgres version 17.99";
        "Request a version that the manifest has, or pin an image by its reference.";
        "pgEdge control-plane, version manifest";
    VersionUnstable = "version-unstable", "warning":
        "The version manifest marks this image as under development.";
        "the version manifest marks 17.11-spock5.0.10-standard-1 as under development";
        "Pin a stable image of the same version.";
        "pgEdge control-plane, `stability` of the version manifest";
    MajorJump = "major-jump", "error; warning for an upgrade in place, a rollback, a tag that moved, or an unknown version":
        "The product's version differs from the last one that ran here in a way that changes its data. The version comes from the image's variables, such as `PG_MAJOR`, or else from its tag.";
        "it last ran healthy on 16; 17 requires a data migration";
        "Follow the product's advice in the hint, or stay on the version that runs.";
        "the upgrade notes of each product, such as PostgreSQL's \"Upgrading a PostgreSQL Cluster\"";
    OneWayUpdate = "one-way-update", "warning":
        "The older server refuses the data once the newer one has started, so the update cannot be undone.";
        "Elasticsearch 8.17.0 refuses the data once 8.17.4 has started";
        "Back up first. If the service's failure action is `rollback`, set it to `pause`, also in its stack file.";
        "pinnace's databases";
    OldImageGone = "old-image-gone", "warning":
        "The registry no longer has the image that the service runs, and some of its nodes have no copy, so the update cannot be rolled back.";
        "no rollback: the registry no longer has 1.5.0, and not all of its nodes have a copy";
        "Push the image again from a node that runs it, or accept that you cannot go back.";
        "pinnace's rollbacks";
    SpockSetting = "spock-setting", "warning":
        "From PostgreSQL 15.19, 16.15, 17.11 and 18.5 on, Spock replicates only if `output_plugin_libraries` lists `spock_output`. An older server does not start with that setting. A new image alone changes no setting.";
        "on PostgreSQL 17.11, Spock replicates only if `output_plugin_libraries` lists `spock_output`";
        "Make the change with `--via control-plane`, which needs 0.10.1 or later. Without a control plane, edit the setting together with the image.";
        "pgEdge's control plane, version 0.10.1; Spock's README";
    Downgrade = "downgrade", "warning; info for a rollback that does not affect the data":
        "The version, prerelease or build is older than the last one that ran healthy here. A date and a version are compared by year.";
        "17.9 is older than 17.10, which ran healthy here";
        "Pin the newer version, or acknowledge it.";
        "PostgreSQL release notes: minor releases may need steps that an older one does not know";
    FamilyChange = "family-change", "warning":
        "The base system under PostgreSQL differs from that of the last image that ran healthy here, or only one of the tags names it: sorting and extensions may differ.";
        "from alpine to another base: the C library may sort text differently, and indexes on text may be corrupt";
        "Choose a tag on the same base, or reindex.";
        "PostgreSQL wiki, \"Locale data changes\"";
    DiffersFromManifest = "differs-from-manifest", "info":
        "The image is not the one that the version manifest has for this version.";
        "not the manifest image for 17.9_5, which is 17.9-spock5.0.6-standard-2";
        "Do nothing if this is intended.";
        "pgEdge control-plane pull request 401";
    EqualsManifest = "equals-manifest", "info":
        "The image is the one in the version manifest: the pin changes nothing now, and keeps it when the manifest changes.";
        "it is the manifest image for 17.9_5; this pin keeps it fixed";
        "Set `image = \"manifest\"` to follow the manifest instead.";
        "pgEdge control-plane pull request 401";
    NewerBuild = "newer-build", "info":
        "The version manifest has a newer build for the same version.";
        "the manifest has a newer build for 17.10_5: 17.10-spock5.0.10-standard-1";
        "Pin it when convenient.";
        "pgEdge control-plane, version manifest";
    NewerVersion = "newer-version", "info":
        "The version manifest has a newer version within the same major versions.";
        "published upstream: version 17.10_5 as 17.10-spock5.0.10-standard-1";
        "Pin it when convenient.";
        "pgEdge control-plane, available upgrades";
    ManifestOld = "manifest-old", "info":
        "The version manifest could not be loaded again: pinnace uses an older copy.";
        "https://…/version-manifest.json: connection refused; using an older copy (2026-11-19T21:00:00Z)";
        "Check its address in the configuration.";
        "pgEdge control-plane: a failed refresh keeps the current manifest";

    // Tags and digests.
    FloatingTag = "floating-tag", "warning":
        "The pin keeps the tag floating: each node runs what the tag names when it pulls, and nodes may differ.";
        "`16` names a major version only, and the pin keeps it floating";
        "Remove `floating = true`: the plan then fixes the digest.";
        "Docker's documentation of `docker service update --image`";
    TagDigest = "tag-digest-disagree", "info if the tag is one that moves or the image ran here; a warning otherwise, and if a fixed tag is new beside the running digest":
        "The tag now points to a different digest than the pinned one. The engine uses the digest and ignores the tag.";
        "`17.9-spock5.0.6-standard-2` names @1f2e3d4c now; the pinned @9a8b7c6d will run";
        "Write the tag that belongs to the digest, or the digest that belongs to the tag.";
        "observed on Docker Engine 20.10: with tag and digest the tag is ignored";
    TagMoved = "tag-moved", "info":
        "The tag of the running image now points to a different image than when it was deployed.";
        "`16` names @1f2e3d4c now; @9a8b7c6d runs";
        "Pin the tag again to run what it names now.";
        "OCI distribution-spec: a tag may be moved";
    DigestGone = "digest-gone", "warning":
        "The registry no longer has the running image, lacks a part of it, or blocks it: it restarts only on nodes that have it cached.";
        "@9a8b7c6d runs, but ghcr.io no longer has it";
        "Push it again, or change to an image that exists.";
        "OCI distribution-spec: manifests may be deleted";
    BuildUnknown = "build-unknown", "warning; info if the build of one task is kept":
        "A redeploy of a tag without a digest may start another build. Only a task's own node knows which one it runs.";
        "the build that runs is not known; `latest` names @1f2e3d4c now, which may be another";
        "Connect to a manager that runs one of its tasks, pin the build that you want, or take the tag's with `--newest`.";
        "observed on Docker Engine 20.10: each node resolves a bare tag on its own";
    RunsByTag = "runs-by-tag", "info":
        "The service's image has no digest; the next restart may pull another image.";
        "acme/api:2.8 has no digest; the next restart may pull another image";
        "Pin it with its digest, so that restarts use the same image.";
        "observed on Docker Engine 20.10: each node resolves a bare tag on its own";

    // What is in the image.
    BaseOutdated = "base-outdated", "info":
        "The image was built on an older build of its base image.";
        "2.8 is built on an older debian:12, which is now @9a8b7c6d (built 2026-11-07)";
        "Rebuild the image, then pin the new tag.";
        "OCI image-spec annotations, org.opencontainers.image.base.name and .base.digest";
    NoCommand = "no-command", "error":
        "The image has no command, and the service sets none: it cannot start. Extension-only images have no command.";
        "image \"acme/x-ext:1.0\" has neither entry point nor command: an extension-only image cannot run as a service";
        "Pin the server's image.";
        "OCI image-spec, config: Entrypoint and Cmd";
    ContractBroken = "contract-broken", "error; warning if the contract could not be checked":
        "The image breaks the contract that the pins set for it.";
        "contract service: the label org.opencontainers.image.source is missing";
        "Fix the image, or remove `contract`.";
        "the contract's file; `pinnace inspect REF --contract NAME` checks all of its rules";

    // Its place.
    NoNodeFits = "no-node-fits", "error":
        "No node satisfies the service's placement constraints. The engine compares them as text.";
        "no node satisfies node.platform.arch==amd64";
        "Fix the constraint or the nodes' labels first; the finding names the spelling that fits, if there is one.";
        "swarmkit's scheduler: the task stays pending";
    NoRoom = "no-room", "error; warning if only some of the tasks fit":
        "The nodes have no room for the new tasks: too few resources for what they reserve, a host port or plugin that is missing, or `max_replicas_per_node`. With start-first the new task needs room beside the old one.";
        "start-first needs room for one more task, and no node has it: node-1 (port 5432/tcp in use)";
        "Make room first, or update stop-first, so that the old task frees its place.";
        "swarmkit's scheduler, confirmed on Docker Engine 28.5.2: the task stays pending";
    NodeRejects = "node-rejects", "warning; info in a rollback":
        "A node has rejected tasks of the service, and nothing shows that the cause is gone: it could not pull the image, or lacks a bind source, for example. Docker still prefers that node for new tasks, because it has the fewest.";
        "new tasks may be rejected, as earlier ones were: wrk-1, wrk-2 could not pull the image";
        "Fix the cause first, for example with `pinnace set SERVICE --send-credentials`. If you have already fixed it on the node, acknowledge the warning: it ends once a task has run there.";
        "observed on Docker Engine 28.5.2: a missing image and a missing bind source are no filters of the scheduler";
    NodeNotReady = "node-not-ready", "error if no other node is left, warning for global services":
        "A node that would run the service is down, paused or drained: the old task would stop, and the new one stay pending.";
        "mgr-3 (ready, pause) accepts no new tasks: the old task would stop and the new one stay pending";
        "Make the node available first: `pinnace node activate NODE`.";
        "observed on Docker Engine 20.10";
    SecretMissing = "secret-missing", "error":
        "The service's spec names a secret or a config that was removed. The engine refuses every update of this spec.";
        "its spec names the secret db-password-1, which was removed";
        "Replace the reference with `docker service update --secret-rm` and `--secret-add`, or `--config-rm` and `--config-add`.";
        "moby/swarmkit issue 2509; confirmed on Docker Engine 28.5.2";
    RolloutActive = "rollout-active", "warning; info for a rollback; error for a new replica count":
        "The service's rollout is running or paused; any edit resumes it. A one-shot that has completed has none, although Docker says `paused`.";
        "the rollout of its last update is paused; this plan replaces it";
        "Wait for it to end, or roll back; otherwise the engine compares all its tasks with the new spec.";
        "observed on Docker Engine 20.10";
    WillRunAgain = "will-run-again", "warning; info for a rollback, unless that stops a run":
        "The service is a job or a one-shot that the change would run again.";
        "it never restarts: the change runs it again";
        "Leave it out if running it twice does harm.";
        "observed on Docker Engine 20.10";
    KeepsExiting = "keeps-exiting", "warning; info for a rollback":
        "The service's tasks end with exit code 0 again and again, although its restart condition is `any`. A change counts such an end as a failure.";
        "its tasks end with exit code 0 again and again: if the new ones do too, the change counts them as failed";
        "If that is how the service works, apply with `--on-failure continue`: it then keeps the new tasks.";
        "Docker Engine API, RestartPolicy: `any` also restarts tasks that succeeded";
    DangerousPolicy = "update-policy", "warning; info for a rollback":
        "The update policy in force can stop more tasks than expected. Or it rolls a one-shot back when its task ends.";
        "its update policy replaces all tasks at once (parallelism 0)";
        "Run `docker service update --update-parallelism 1 --update-failure-action pause SERVICE` first.";
        "Docker Engine API, UpdateConfig";
    WillBeOverwritten = "will-be-overwritten", "info; warning if a database instance is stopped or started":
        "Another tool owns this service and will replace its image or its number of replicas.";
        "the next `docker stack deploy` replaces this image with the one in the stack file, unless it runs with `--resolve-image changed` or `never` and the file's image is unchanged";
        "Make the same change there: `pinnace pins GROUP --permanent` prints what to write.";
        "pgEdge control-plane documentation; docker stack deploy, --resolve-image";
    NoBackup = "no-backup", "info":
        "A service has the label `pinnace.backup`, but is updated without a backup: it is failing, has no running task, or you passed `--allow no-backup`.";
        "the `pinnace.backup` command does not run: the service is failing";
        "If the update may change the data, make a backup yourself first.";
        "the service's labels and tasks";
    OtherUpdater = "other-updater", "info":
        "Shepherd or Gantry runs in the swarm. It gives services the build that their tag names, and so may undo a rollback.";
        "Shepherd (ops_shepherd) may undo a rollback to the earlier build of `latest`";
        "Stop it, or take the service out of its list, until the tag names a build that works.";
        "the documentation of Shepherd and of Gantry";
    NotScalable = "not-scalable", "error":
        "The service has no replica count: it is global, or a job.";
        "it runs one task on each of its nodes: it has no replica count";
        "Change its placement constraints, or which nodes take tasks.";
        "Docker Engine API: only a replicated service has `Replicas`";
    DatabaseReplicas = "database-replicas", "error":
        "More than one task would write to the same database. A volume for each slot (`{{.Task.Slot}}`) is not shared. `--allow` overrides this, except for pgEdge instances.";
        "it is a PostgreSQL instance of db node n1: two database servers on one data directory destroy it";
        "Keep it at 1; for more servers add replicas that have their own data.";
        "PostgreSQL documentation, \"Creating a Database Cluster\"; pgEdge control plane: one task for each instance";
    DatabaseStartFirst = "database-start-first", "error; warning if only Docker's automatic rollback has that order":
        "The update order of a database is start-first: the new server would start on the data directory of the old one. That holds for a volume for each slot too, because the new task has the same slot. `--allow` overrides this, except for pgEdge instances.";
        "it keeps a database in /var/lib/postgresql/data (`pgdata`), and its update order is start-first: two servers would run on one data directory";
        "Add `--stop-first`, and set `order: stop-first` in the stack file.";
        "Dokploy/dokploy issue 4560; confirmed on Docker Engine 28.5.2";
    DatabaseSlowStop = "database-slow-stop", "warning":
        "The stop grace period of a database is a minute or more. Even stop-first, Docker waits only a minute for the old task: if the server needs longer, the new one starts on the same data directory.";
        "it keeps a database in /var/lib/postgresql/data (`pgdata`), and may take 120 s to stop: after 60 s Docker starts the new server beside it";
        "If it can take that long, scale it to 0, make the change, and scale it back. Otherwise acknowledge it.";
        "SwarmKit's restart supervisor; confirmed on Docker Engine 28.5.2";
    SharedStorage = "shared-storage", "warning; in the deploy of a file, info":
        "The tasks write to bind mounts or named volumes: a new task shares them with the current ones, or finds those of its own node.";
        "its tasks write to `/srv/uploads`: new ones write to the same data, or to that of another node";
        "Make sure that the program allows both.";
        "Docker documentation: volumes of the `local` driver, and bind mounts, belong to their node";
    FallsBack = "falls-back", "info":
        "A pin in force is cleared; the finding names the image that the service falls back to, and its source.";
        "its pin is cleared: falls back to pgedge-postgres:17.9-spock5.0.6-standard-2, the manifest image for 17.9_5 (built in)";
        "Roll back instead, or pin another image.";
        "pgEdge control-plane: a database without an image of its own uses the manifest's";
    PinsCleared = "pins-cleared", "warning":
        "The plan clears pins in force, and no `--unpin` names them.";
        "the plan clears 2 pins: `image`, `[node.n1]`";
        "Add them to the pins to keep them, or acknowledge it; `--unpin` clears a pin without this warning.";
        "pinnace's pins: a pin file replaces all pins of its group";
    Drifted = "drifted", "info":
        "The service does not run the image of its pin in force: another tool, or the engine, changed it. In a plan that accepts drift, also what a service has again after a rollback took it out.";
        "pinned to 17.9-spock5.0.6-standard-2, runs my-custom-image: changed by another tool, maybe the pgEdge control plane";
        "Plan the pin again with `--drift`, or pin what runs with `--drift=accept`; pinnace plans neither automatically.";
        "pinnace's pins: a plan contains only what you edited";

    // The plan.
    NothingToDo = "nothing-to-do", "info":
        "The plan changes nothing.";
        "nothing to do: no pin differs from the pins in force";
        "Edit the pins first.";
        "pinnace's plans";
    NoWayBack = "no-way-back", "info; warning if the plan tries the previous spec anyway; error if you name a target, or if the copy of the revision that worked is gone":
        "No earlier image is proven to have run well here, or every revision that the engine still has failed.";
        "nothing to do: no earlier image is known to have run well in shop_api";
        "Choose one of the images that the service had (`--to`), or pin the image it should run.";
        "pinnace's rollbacks: without a named target, a rollback uses only images that ran well here";
    OtherEdit = "other-edit", "warning; info if the edit came after the image that is rolled back":
        "The service's task template differs in more than the image from the last one that ran well, and no task has run well with it; or from the one with which the target of a rollback ran. The plan does not undo that edit, so new tasks would have it too, and its write makes the engine drop the previous spec.";
        "environment (DB_URL) changed, and no task is known to have run well since; this plan does not undo that, and may take down the only running task";
        "Roll back the whole revision first (`pinnace rollback`), as long as the engine has a copy of it.";
        "observed on Docker Engine 28.5.2: each update overwrites the previous spec";
    PartMissing = "part-missing", "warning; error if nothing is left to restore, if a release lacks it, or if you name a part that does not differ":
        "A part of the earlier revision names a secret, a config or a network that was removed. The plan restores the rest.";
        "secret.db_pw cannot be restored: the secret db_pw_v2 was removed";
        "Create it again and deploy it: a new one with the same name does not take its place by itself.";
        "the engine refuses a spec that names a removed id";
    NewCombination = "new-combination", "warning":
        "You took some parts of an earlier revision and left others out, and the service is not known to have run that way.";
        "this combination is not known to have run, and the engine may drop its copy of the earlier revision";
        "Take every part (`--with all`), or make sure that they work together.";
        "the engine's tasks";
    DatabaseMounts = "database-mounts", "warning":
        "A change gives a database another mount, or another data directory through a setting such as `PGDATA`. Its server may then start on older data, or on none.";
        "it is a database, and this restores the mount /data (pg_new → pg_old): it may start on other data";
        "Check where the newest data is. In a rollback, `--without mounts` keeps the current mounts.";
        "pinnace's rollbacks";
    SameDeploy = "same-deploy", "info":
        "Healthy services of the stack changed within two minutes of the failing ones, or in the same change. The plan leaves them alone unless you add them.";
        "likely the same deploy also changed api, web; they run, and stay";
        "Add them with `--whole-deploy`, or with the key that the plan names, if they need the version of the others.";
        "the times of the engine's last updates";
    NotTheImage = "not-the-image", "warning":
        "A rollback would replace tasks that run well with the same image and template as those that fail or are missing; or undo an edit after which the service ran well.";
        "1.1.0 runs well in 1 task, so that may not be the cause; this plan replaces it too";
        "Find the cause first: a node, or something that the service needs at its start.";
        "the engine's tasks";
    LikelyCause = "likely-cause", "warning":
        "The rollback takes a service because others that use it began to fail after its deploy. It is an info if that service fails too, or if you named it.";
        "it looks healthy, but its last deploy likely breaks shop_api, shop_worker";
        "Read the reasons in `pinnace why`, and acknowledge.";
        "the diagnosis";
    OtherCause = "other-cause", "warning; info if the service runs, and only logs errors":
        "The trouble of this service did not begin with its deploy, or another service or a node is a better suspect.";
        "its own rollback will likely not help; likely cause: shop_redis was scaled to 0";
        "Fix that first.";
        "the diagnosis";
    MayNotHelp = "may-not-help", "info":
        "Something speaks against the last deploy of this service as the cause of its trouble.";
        "the rollback may not help: the first known failure came 5 min after its last deploy, too late to blame that";
        "Read `pinnace why SERVICE` first.";
        "the diagnosis";
    AlreadyFailing = "already-failing", "info":
        "A service is already failing. If it is one of several in an edit of pins and fails with the new image too, all of them are rolled back. A deploy keeps the others.";
        "it is already failing, so it will likely fail with the new image too, which undoes the other updates";
        "Update it alone first, or apply with `--on-failure continue`.";
        "the engine's tasks";
    LeftoverHold = "leftover-hold", "info; warning if a rollout waits behind it":
        "The service has the endless update delay of a canary's hold, and no change holds it. The plan removes that delay.";
        "its update policy has the endless delay of an earlier hold; it gets the policy from before that hold";
        "If tasks wait behind it, they get the image of the spec. Use `--to` if they should get another one.";
        "the service's spec, and the journal";
    FailedHere = "failed-here", "warning":
        "This image failed here before, or was rolled back.";
        "2.9 failed here before";
        "Find the reason first, in the history and the logs.";
        "pinnace's history, and the engine's task history";
    FailsElsewhere = "fails-elsewhere", "warning":
        "This image fails now in another service of the cluster, or has failed or was rolled back in one.";
        "17.10-spock5.0.10-debug-1 fails now in n2 of database/storefront";
        "Find the reason in the logs of that service first, or pin another image.";
        "the engine's tasks, and pinnace's history";
    NotKnownToRun = "not-known-to-run", "warning":
        "A rollback goes to an image that the service had, and nothing proves that it ran: no change, no console and no task that lived long enough.";
        "1.6 is not known to have run well here";
        "Choose an image that ran with `--to`, or check this one in the history and the logs.";
        "observed on Docker Engine 28.5.2: a task that was replaced before it started looks like one that ran and was stopped";
    NoEarlierImage = "no-earlier-image", "warning":
        "A healthy service has no earlier image, or a stack's newest deploy changed none. The rollback undoes that deploy's variables, ports or labels.";
        "the last deploy changed no image, so this undoes its other edits";
        "Add `--last-deploy`, or name the parts with `--with`.";
        "the engine's previous spec";
    NewerEdit = "newer-edit", "info":
        "A rollback restores the previous image, and leaves ports or labels that changed after it.";
        "a newer edit stays, and Docker can no longer undo it after this rollback: labels (proxy.port)";
        "Add `--last-deploy` to undo the deploy that changed them instead.";
        "the engine keeps one previous spec";
    SkipsDeploy = "skips-deploy", "warning; info for a release, for a deploy that failed, and if you name the change to undo":
        "A rollback goes back past a deploy that is not known to have failed: the previous spec, an image that ran, or a rollout that Docker completed.";
        "this goes back past 1.1, which may have worked";
        "Choose that deploy with `--to`, or acknowledge the older target. Run `pinnace wait` after other tools' deploys, so that they are kept.";
        "the engine's events and previous spec, and pinnace's history";
    OldPassword = "old-password", "warning":
        "A rollback or a restore brings back a password or a secret that a working deploy had replaced.";
        "this brings back a password or secret that a working deploy replaced: DB_PASSWORD";
        "Keep the current one with `--without`.";
        "the names of variables, and passwords in addresses";
    OnlyInJournal = "only-in-journal", "warning":
        "A rollback leads to an image of which only the journal says that the service had it. Whoever may create configs in the swarm can write that.";
        "only the journal says that r.io/web:1.6 was here: change shop#3 by root";
        "Check the image and who wrote the entry: `pinnace inspect` shows the image, `pinnace history` the change.";
        "pinnace's journal: the engine keeps few old tasks, and this machine's log only what was done or seen from here";
    OtherRepository = "other-repository", "warning":
        "A rollback leads to a different repository than the one the service runs from.";
        "goes back to another repository: ghcr.io/acme/web instead of ghcr.io/acme/web-next (known from change shop#3 by root)";
        "Check that this is the right repository: `pinnace inspect` shows the image.";
        "pinnace's rollbacks: another repository may be anybody's";
    RolesUnknown = "roles-unknown", "warning in a stack; info for a pgEdge database":
        "Several members of a database restart one after another. pinnace does not know which one is the primary, or whether a replica has caught up.";
        "the primary instance is not known";
        "Put the primary last in the plan (`--order`) and pause after each step (`--step`), or label its service `pinnace.role=primary` once, the others `replica`. With the label `pinnace.ready`, pinnace checks each member itself.";
        "the Docker Engine does not know the roles of a database's instances";
    MemberOrder = "member-order", "info":
        "The rule for members of a Patroni cluster, or of one with the labels `pinnace.ready` and `pinnace.step-down`. The members are asked again before each step, so the order may change.";
        "each must stream before the next, the primary last; one that does not is rolled back, and the change ends. Patroni is asked by exec or a helper service";
        "Nothing. `--stuck` sets how long a member may take.";
        "CloudNativePG's rolling update";
    ClusterNotWhole = "cluster-not-whole", "error that can be allowed; info where only the member's own command can decide":
        "A Patroni cluster has no primary, a replica does not stream, or a member with the label `pinnace.ready` is down. Stopping a member that works would weaken it further.";
        "the cluster is not whole (pg-3: replica, does not stream, lag 6.5 MB)";
        "Fix it first, or roll back. `--partial` updates only the broken members; `--allow cluster-not-whole` updates them first, and then the others.";
        "observed with Patroni 3.0.2: members that were stopped while another one was down lost acknowledged rows";
    NoReplicaStreams = "no-replica-streams", "error that can be allowed":
        "A primary that works would stop, and no replica that streams can take over. Patroni may then promote a stale one.";
        "no replica streams: if the primary stops, a stale member may be promoted, and rows are lost";
        "Fix a replica first. Only `--allow no-replica-streams` stops the primary anyway.";
        "observed with Patroni 3.0.2 and 4.1.5: a replica that is less than `maximum_lag_on_failover` behind is promoted";
    PatroniPaused = "patroni-paused", "error":
        "Patroni is in maintenance mode, in which it does not start PostgreSQL after a restart.";
        "Patroni is paused, and would leave PostgreSQL stopped after the restart";
        "Run `patronictl resume` in a member, then plan again.";
        "Patroni's documentation, Pause/Resume mode for the cluster";
    WritesStop = "writes-stop", "warning; info for a db node of pgEdge without a replica, and without Patroni in a rollback":
        "No other member can take writes while this one restarts: it is the only one, the others are `nofailover`, strict synchronous mode needs both, or it is a primary whose role nothing hands over.";
        "it is the only member: writes stop until it is back";
        "Choose a quiet time.";
        "Patroni's documentation, Replication modes";
    PatroniUnreachable = "patroni-unreachable", "warning; error if the swarm does not answer":
        "Members run, but Patroni's REST API does not answer. Roles come from the logs, replication is not checked, and the change pauses after each member.";
        "Patroni cannot be reached (connection refused): replication cannot be checked, so the change pauses after each member";
        "Name port and TLS in the label `pinnace.patroni`, or look at `patronictl list` before you continue.";
        "Patroni's documentation, REST API";
    PatroniLabel = "patroni-label", "warning":
        "The label `pinnace.patroni` has a mistake, so the defaults are used.";
        "`pinnace.patroni`: `80080` is not a port";
        "Write `off`, or any of `port=N,tls,user=NAME,secret=NAME`.";
        "pinnace's databases";
    EtcdMajority = "etcd-majority", "warning":
        "A plan stops or restarts so many members of an etcd that the rest has no majority. Patroni then demotes its primary, unless it is in failsafe mode.";
        "1 of 3 members of this etcd would run: no majority, and Patroni demotes a primary without it";
        "Bring its other members back first, or stop fewer of them.";
        "etcd's documentation, Failure modes";
    MajorityLost = "majority-lost", "warning":
        "The same as `etcd-majority` for a MongoDB replica set or Redis Sentinel, which pinnace knows by the options in their commands.";
        "1 of 3 members of this replica set would run: no majority, and it accepts no writes without one";
        "Bring its other members back first, or stop fewer of them.";
        "MongoDB's manual, Replica Set Elections; Redis's documentation, High availability with Redis Sentinel";
    DcsDown = "dcs-down", "error that can be allowed":
        "Patroni is in failsafe mode, because it cannot reach its DCS. The primary then takes writes only while every member answers it.";
        "Patroni cannot reach its DCS, and is in failsafe mode: if any member stops, all writes end";
        "Fix the DCS first. `--allow dcs-down` stops the member anyway.";
        "Patroni's documentation, DCS Failsafe Mode";
    StaleStart = "stale-start", "warning":
        "A member of a Patroni cluster without a primary starts or restarts, and may not be the one that led last. Patroni promotes the first member that starts, and the rows that it lacks are lost.";
        "pg-2 led last, and does not start: pg-1 may be promoted without the newest rows";
        "Start the member that led last with it, or before it. If that is not known, `pg_controldata` on each member's data shows the latest checkpoint.";
        "observed with Patroni 3.0.2: a replica that started first was promoted, and acknowledged rows were lost";
    SpockReplication = "spock-replication", "warning; info in a rollback, in a repair, and if it is only not checked":
        "Writes of a db node of pgEdge do not reach another one, or that cannot be checked. A change waits only for the subscriptions that worked before it.";
        "replication from n1 to n2 is down already, and the change does not wait for it";
        "Repair it first: while a db node restarts, the others lack its writes.";
        "pgEdge's control plane, its API";
    ControlPlaneBusy = "control-plane-busy", "warning; error if the change goes through it":
        "pgEdge's control plane is at work on this database. It replaces the specs of its services, and takes no other update meanwhile. A rollback cancels its update.";
        "the control plane is modifying the database (task: update)";
        "Wait for its task to finish: `pinnace status` shows it.";
        "pgEdge's control plane, its API";
    PinStays = "pin-stays", "info":
        "The database spec names the image of the version manifest, because the control plane would otherwise deploy the build that it first chose for that version.";
        "the spec has to name 17.10-spock5.0.10-standard-1: without a pin, the control plane would deploy 17.10-spock5.0.8-standard-1";
        "Clear the pin when you move to the next version of PostgreSQL.";
        "pgEdge's control plane, its source";
    UpdateWay = "update-way", "info":
        "In the console, a plan for the pins of a pgEdge database says whether the control plane or pinnace updates the services.";
        "the control plane makes this change, and keeps it in the database spec";
        "The note names the key for the other way, if that would work too.";
        "pgEdge's control plane, its API";
    ControlPlaneRefuses = "control-plane-refuses", "error":
        "The change cannot go through pgEdge's control plane: it does not answer, cannot reach a host, is too old, lacks the version, or the request would lose a secret or write a failing image into the spec.";
        "an update replaces the whole spec, and the control plane does not return the secrets of service mcp";
        "Follow the hint, or update the services themselves with `--via direct`.";
        "pgEdge's control plane, its API";
    ControlPlaneRestarts = "control-plane-restarts", "warning":
        "Each update by the control plane brings all services of the database to its spec, also those that the plan is not about. After a failed update, it may first deploy that image once more.";
        "it may restart these too: their services have a digest, platforms or a force counter that its spec lacks";
        "Choose a quiet time, or update directly.";
        "pgEdge's control plane, its API";
    SpecFromFile = "spec-from-file", "info; warning if the file has no secret for a service":
        "What the control plane drops or rounds on reading is taken from your complete spec. Nothing else of that file is sent.";
        "takes from the file: `jwt_secret` of service api";
        "Make sure that the file has every secret: one that it lacks is lost.";
        "pgEdge's control plane, its API";
    NoCanary = "no-canary", "error; warning if another service of the plan has one":
        "A canary needs a service with more tasks than go first. Jobs, databases and rollbacks have none.";
        "it replaces 1 task, so none would wait";
        "Plan without a canary. The probe still runs, after the update.";
        "Docker Engine 28.5, measured";
    LabelIgnored = "label-ignored", "warning; info for a rollback, a stop or a drain, and in a deploy if only a refresh is affected":
        "A label is meant for pinnace, but is unknown, contradicts another, or has a value that cannot be used. A refresh holds a service with an unknown label. The commands of a member also need a service with one task.";
        "the label `pinnace.prob` is not understood, so a refresh holds the service";
        "Correct the label. In a stack file, it belongs under `deploy.labels`.";
        "pinnace's rollouts";
    NoProbe = "no-probe", "error; warning for a label":
        "The probe cannot be read, or no way leads to the tasks: that needs a network, or a port in host mode.";
        "`pinnace.probe`: `80a` is not a port";
        "Fix the label, or plan with another `--probe`, or `--probe off`.";
        "Docker Engine 28.5, measured";
    NotVerified = "not-verified", "warning with a separate acknowledgement; info if the only node that can run the image has built it":
        "No registry verifies the image. It is that of the previous spec or a digest that ran here, so nodes that ran it may have it cached; or it is treated as an image that was built on the nodes, because it ran in the service, the engine has it, or the service's current image is in no registry either.";
        "ghcr.io cannot be reached: connection refused; starts on host-2, which had the image: likely still cached";
        "Add `--unverified` to continue without the registry; `--ack` does not accept it.";
        "observed on Docker Engine 20.10: a node starts a digest it has cached without asking the registry";
    NotSigned = "not-signed", "error":
        "A rule of `[[trust]]` covers the repository, and the digest has no signature that the rule accepts, or none could be read. An attestation is not a signature. A rollback to what the service had needs none.";
        "image \"ghcr.io/acme/api:2.9\" has no trusted signature: it has none";
        "Sign the digest with `cosign sign`, or correct the rule.";
        "Sigstore, cosign's signature and bundle specifications";
    NotUpdated = "not-updated", "info; error if the registry fails":
        "`--update` left something out, or could not tell what is newer.";
        "8.4.6 is left out: it changes the data";
        "Pin it yourself if you want it; `pinnace outdated` shows all levels.";
        "the form of the tags, their build times, and the journal";
    SimilarStack = "similar-stack", "error":
        "A stack file is checked for a stack that does not exist, and a stack of nearly that name has its services.";
        "there is no such stack, and `shop` has services of this file";
        "Correct the name. For the first deploy of a second stack, add `--allow similar-stack`.";
        "the names of stacks and services";
    UndoesPin = "undoes-pin", "error; warning in a deploy":
        "The stack file names a different image than the pin that a service runs, so a deploy would replace it. A version that is newer than both the pin and the last deploy passes.";
        "line 4 has app:1.0, and the pin is app:1.1";
        "Write the pin into the file with `pinnace pins STACK --write FILE`, or clear it with `--unpin`.";
        "observed with `docker stack deploy` 28";
    BringsBack = "brings-back", "error; warning in a deploy, or if Docker rolled back more than the image":
        "The stack file names an image or another part that was rolled back in this service.";
        "line 4 has app:1.2, which was rolled back";
        "Name a build that works; `pinnace pins STACK --write FILE` writes what was restored.";
        "the journal, and the engine's previous spec";
    UndoesHotfix = "undoes-hotfix", "warning":
        "The stack file changes a variable or a limit that `pinnace set` gave the service.";
        "the file replaces the hotfix of memory";
        "Copy the lines of `pinnace pins SERVICE --permanent` into the file.";
        "the journal";
    ReplicasReset = "replicas-reset", "warning":
        "The stack file sets no replica count, so a deploy sets it to 1.";
        "it goes from 4 replicas to 1, because the file sets no replica count";
        "Write the number under `deploy.replicas`.";
        "observed with `docker stack deploy` 28";
    ServiceRemoval = "service-removal", "warning":
        "`--prune` removes a service that the stack file does not have. Its volumes stay.";
        "the file does not have it, so it is removed with its logs";
        "Deploy without `--prune` to keep it.";
        "observed with `docker stack deploy` 28";
    EngineRefuses = "engine-refuses", "error":
        "The swarm cannot take what a stack file or a hotfix asks for, such as the restart condition `always`, another mode, or new content under a config's old name.";
        "the engine does not change the mode of a service";
        "Follow the hint, which says what to write instead.";
        "observed on Docker Engine 28.5";
    PortUnprobed = "port-unprobed", "warning":
        "A published port led to the port that the probe asks, and gets another target. The probe would pass although clients reach nothing.";
        "its published port 8080:8000 no longer leads to port 80, which its probe asks";
        "Correct the port, or let the probe ask the new target.";
        "Docker Engine 28.5, measured through the routing mesh";
    NameShared = "name-shared", "info":
        "A service joins a network in which one of another stack answers to the same name, and a client uses that name. Docker then resolves it to either.";
        "shop_db answers to the same name in a shared network, so shop_api may reach either";
        "Let the clients use whole names, such as `shop_db`, or keep the services out of the shared network.";
        "moby issues 40129 and 41532";
    UnsetVariable = "unset-variable", "warning if it empties a value of the running service, or if a `$` cuts a value short; else info":
        "The stack file uses a variable that is not set, or is empty, so that a value or a part of it is missing.";
        "DB_PASSWORD is not set, and would be missing from its environment DB_URL";
        "Set it, or name its file with `--env-file`. Write `${NAME:-}` if it may be empty.";
        "observed with `docker stack deploy` 28";
    NotResolved = "not-resolved", "info":
        "Docker got no digest for an image of the stack file. If its line is unchanged, the service keeps the digest that it has.";
        "ghcr.io did not let Docker look up api:2.8, so a new build under that tag is not noticed";
        "For a private image, add `--with-registry-auth`.";
        "the engine's answer";
    LeftOut = "left-out", "info":
        "A deploy leaves a service as it is: `--skip` names it, or it is a job whose proposed spec completed before a newer one ran. The rollback of a stack leaves all jobs.";
        "left out: this job has completed before, and a newer one has run since";
        "To run such a job again, change anything in its task, such as a variable.";
        "the engine's tasks and the journal";
    WorkloadUnknown = "workload-unknown", "warning":
        "A new service is never restarted, and has no port and no health check. It is treated as a server, so nothing waits for it to finish.";
        "it may be a job, but is treated as a server: nothing waits for it to finish";
        "Add `pinnace.workload: job` or `pinnace.workload: server` to its `deploy.labels`.";
        "its spec";
    SecretUnread = "secret-unread", "info":
        "A secret of the stack file exists, and only the engine can tell whether its content is the same.";
        "a secret cannot be read, so the engine compares shop_db_pw first";
        "If the content is new, deploy with `--rotate`.";
        "observed with `docker stack deploy` 28";
    Rotation = "rotation", "info":
        "How a deploy tells whether a secret needs a new version, which old configs it may remove, and which other services keep an old version.";
        "a secret cannot be read, so its content is sent to shop_db_pw, and gets a new version if the engine refuses it";
        "Nothing to do.";
        "the engine never changes the content of a secret or a config";
    MigratedSince = "migrated-since", "info":
        "Jobs have run since the release that is restored. A rollback does not undo them.";
        "jobs have run since this release, and are not undone: shop_migrate 2.9.0";
        "Make sure that the release works with the current schema.";
        "an old migration fails on a newer schema";
    ReleaseSkipped = "release-skipped", "info":
        "A release is damaged, forged, too large or without its key. The plan does without it.";
        "release 4 is skipped: it is damaged or forged";
        "Remove it with `pinnace releases drop`.";
        "whoever may write configs can replace a release";
    LoginSent = "login-sent", "warning if the service is in trouble or a database may restart, else info":
        "`--with-registry-auth` also writes unchanged services, if you have a login for their registry. That overwrites their previous spec, and continues a paused rollout. A job gets it only when it runs anyway.";
        "its rollout is paused, and the login would continue it";
        "Roll the service back first, unless it fails for lack of a login.";
        "observed with `docker stack deploy` 28";
    NotChecked = "not-checked", "warning about what runs, else info":
        "A check could not be made, because the registry did not answer pinnace or did not describe the image, or because a trust rule narrowly misses it.";
        "ghcr.io/acme/api:2.8 was not checked: ghcr.io is rate-limiting requests";
        "Follow the hint about the registry, and check again.";
        "the engine's `/distribution` gives only digest and platforms";
    StoredLogin = "stored-login", "warning; info in a rollback":
        "A service keeps the credentials that it was given, also after they expire. Its newest pull failed for an image that needs a login and that your login can pull.";
        "its stored credentials for ghcr.io seem to be refused: a node could not pull api:2.9, which your login can pull";
        "Choose `use my login` in the plan, or use `--send-credentials`; `--keep-credentials` leaves them without this warning.";
        "Amazon ECR, private registry authentication: a token is valid for 12 hours";
    TaskLost = "task-lost", "warning":
        "A drain stops a task that the engine does not replace, also not when the node is active again: its restart condition is `none`, or its restarts are used up. The engine reports no error.";
        "restart condition `none`: the engine does not replace it";
        "Start it again afterwards: `pinnace redeploy SERVICE`.";
        "observed on Docker Engine 28.5.2; swarmkit's restart supervisor, which starts to count again when another leader is elected";
    TaskStranded = "task-stranded", "warning":
        "A drain stops a task, and no other node accepts its replacement, or not together with those of the other tasks. It stays pending until a node accepts it. A node that has rejected the service's tasks before does not count as a place for them.";
        "no other node accepts it: mgr-1, mgr-2 (does not satisfy node.hostname==mgr-3)";
        "Make room on another node first, or accept that it is down until the node is active again. Of a database, fail over first if the task is the primary.";
        "swarmkit's scheduler, confirmed on Docker Engine 28.5.2";
    ReturnsChanged = "returns-changed", "warning":
        "The replacement for a stopped task runs the service's current spec, not that of the task: during a paused or failed rollout this is the image that failed.";
        "its replacement runs 2.9 instead of 2.8: its rollout is paused";
        "Roll the service back first, or wait for its rollout to finish.";
        "observed on Docker Engine 28.5.2: drains spread the image of a paused rollout";
    DataEnds = "data-ends", "warning; info for a new service":
        "No bind mount or named volume covers the directory where a program keeps its data, so the data ends with its task. For example, the mount has a mistyped path, or is a parent of a volume that the image declares. The other members of a cluster may copy the empty one. A lone Redis, Valkey or KeyDB without a mount counts as a cache, and is spared.";
        "no persistent mount covers its data directory /var/lib/mysql: the data ends with its task";
        "Save the data, and mount a volume at that directory. If a configuration file moves the data to a mount, set the same directory with the server's option or variable too, such as `--datadir`. If the data is disposable, set the service label `pinnace.data=disposable`.";
        "observed with PostgreSQL 15, and with Redis 7.0 under Sentinel";
    DataStays = "data-stays", "warning; info for a new service, a stop, and a rollback that risks no running database":
        "A task that may restart or start on another node writes to binds or local volumes. They stay on the node, and its replacement starts with what the other node has, such as an empty volume.";
        "writes to pgdata, which stays on mgr-3";
        "Make sure that the data is shared storage or replicated, or keep the service on its node with a constraint. If the data is disposable, set the service label `pinnace.data=disposable`.";
        "observed on Docker Engine 28.5.2: a local volume is created empty on the other node, without a warning";
    ManagerMajority = "manager-majority", "error if the majority would be lost, otherwise warning or info":
        "A majority of the managers has to be reachable, or the swarm accepts no changes.";
        "2 managers remain, and neither may be lost";
        "Promote another node first; three or five managers tolerate the loss of one or two.";
        "Docker's documentation, \"Administer and maintain a swarm of Docker Engines\"";
    NodeRemoval = "node-removal", "warning":
        "The swarm forgets a removed node: its labels, and the tasks that it counts there. This cannot be undone.";
        "the removal cannot be undone";
        "Acknowledge it if the machine never comes back. To use the machine again, let it leave the swarm and join: it becomes a new node.";
        "observed on Docker Engine 28.5.2: a removed node that starts again is not listed any more";
    NodeUnusable = "node-unusable", "error":
        "The action on the node is not possible, or not from here.";
        "this console is connected through mgr-2, which would no longer answer for the swarm";
        "Follow the hint of the finding.";
        "observed on Docker Engine 28.5.2";
    PlanTooLarge = "plan-too-large", "error":
        "The record of the change would exceed what the swarm stores.";
        "its record would exceed the swarm's limit of 1,023,999 bytes";
        "Change fewer services at once.";
        "Docker Engine API: the data of a config is less than 1,024,000 bytes";
    RecordUnreadable = "record-unreadable", "error for edited pins, otherwise warning":
        "The record with the pins in force exists and cannot be read: another program wrote or damaged it.";
        "the pins in force are not known: the record of change 0199aa02 cannot be read (config pinnace.r.0199aa02: expected value at line 1)";
        "Look at the config, and remove it with `docker config rm`: the group then starts without pins. Rollbacks need only an acknowledgement.";
        "pinnace's journal";
    JournalUnreadable = "journal-unreadable", "error":
        "The journal cannot be read, so that earlier changes and the pins in force are not known.";
        "changes and pins are not known: reading the journal's configs: GET /configs is refused (status 403)";
        "Allow the call in the proxy or authorization plugin in front of the engine, or use `--journal disk`.";
        "pinnace's journal";
    ChangeUnfinished = "change-unfinished", "error; info if the plan ends that change":
        "An earlier change of this group is unfinished. The dry run of a deploy that would wait for it, or take it over, only names it.";
        "change shop#3 by root is not finished (running)";
        "Watch it, or finish it first: `pinnace resume CHANGE`.";
        "pinnace's journal";
    ConcurrentChange = "concurrent-change", "warning":
        "An unfinished change of another group touches the same tasks: one of the two drains their node, the other updates or scales their service.";
        "change shop#3 by root is not finished (running), and touches the same tasks";
        "Wait for it to finish, or end it first: `pinnace resume CHANGE`. A change that begins after the plan was made stops yours, which then asks.";
        "observed on Docker Engine 28.5.2: whatever replaces a task uses the service's current spec";
}

impl Code {
    /// Returns the code with this stable name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|code| code.name() == name)
    }

    /// Formats all information about the code, as `pinnace check --explain` prints it.
    pub fn explained(self) -> String {
        format!(
            "{}\n  {}\n  severity: {}\n  example:  {}\n  remedy:   {}\n  source:   {}\n",
            self.name(),
            self.meaning(),
            self.weight(),
            self.example(),
            self.remedy(),
            self.source()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_is_told_in_full() {
        for code in Code::ALL {
            let name = code.name();
            assert!(name.chars().all(|c| c.is_ascii_lowercase() || c == '-'), "{name}");
            assert_eq!(Code::named(name), Some(*code), "names are unique");
            assert!(code.meaning().ends_with('.') && code.remedy().ends_with('.'), "{name}");
            assert!(!code.example().is_empty() && !code.source().is_empty(), "{name}");
            assert!(["error", "warning", "info"].iter().any(|word| code.weight().starts_with(word)), "{name}");
            assert!(code.explained().starts_with(name));
        }
        assert_eq!(Code::named("fly"), None);
    }
}
