//! The catalog of finding codes. Each entry gives a code's name, severity, meaning, example message, remedy and source.

macro_rules! codes {
    ($($variant:ident = $name:literal, $severity:literal: $meaning:literal; $example:literal; $do:literal; $source:literal;)*) => {
        /// The stable code that identifies a kind of finding.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
        #[display("{}", self.name())]
        pub enum Code { $(#[doc = $meaning] $variant,)* }

        impl Code {
            /// All codes, in declaration order.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// Returns the stable name that `--json` uses.
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// Explains the code in a few sentences.
            pub fn meaning(self) -> &'static str {
                match self { $(Self::$variant => $meaning,)* }
            }

            /// Describes the code's severity, including the conditions under which the severity differs.
            pub fn weight(self) -> &'static str {
                match self { $(Self::$variant => $severity,)* }
            }

            /// Returns a typical message of a finding with this code.
            pub fn example(self) -> &'static str {
                match self { $(Self::$variant => $example,)* }
            }

            /// Describes what the operator should do about a finding with this code.
            pub fn remedy(self) -> &'static str {
                match self { $(Self::$variant => $do,)* }
            }

            /// Returns where the rule comes from, such as a specification or an observation of Docker Engine.
            pub fn source(self) -> &'static str {
                match self { $(Self::$variant => $source,)* }
            }
        }
    };
}

codes! {
    // The pin document.
    PinSyntax = "pin-syntax", "error":
        "The pin document has a TOML syntax error at this position. pinnace still reads the rest of the document.";
        "a key has no value: `=` is missing";
        "Fix the line.";
        "TOML 1.0, toml.io";
    PinUnknown = "pin-unknown", "error if a pin or a setting could be lost as a result; otherwise warning or info":
        "The pin document contains an unknown key or section, such as a misspelled service name.";
        "database/storefront has no db node `n4`";
        "Correct the name. The hint suggests the closest match, or lists the valid names.";
        "pinnace's pin document";
    PinShadowed = "pin-shadowed", "error if one service is pinned to different images under two names; otherwise \
         warning or info":
        "A pin has no effect, because another pin overrides it for every service that it covers.";
        "the service is pinned twice, as `[service.shop_api]` and as `[service.api]`, with different images";
        "Keep one pin per service, or clear the more specific pin.";
        "pinnace's pin document";
    ReferenceSyntax = "reference-syntax", "error":
        "The image reference is malformed. The finding shows where the mistake is.";
        "a repository name must be lower case";
        "Use the form `[registry[:port]/]repository[:tag][@sha256:…]`.";
        "distribution/reference, the grammar the Docker Engine uses";
    NoTag = "no-tag", "error":
        "The image reference has neither a tag nor a digest. Docker would use `latest`, so each node would run \
         whichever build is `latest` when that node pulls.";
        "image \"ghcr.io/acme/api\" has neither a tag nor a digest";
        "Add a tag.";
        "Docker's documentation of image names: an absent tag means `latest`";

    // The registry.
    NotFound = "image-not-found", "error":
        "The image does not exist in the registry. Tasks cannot start on any node that has no cached copy.";
        "image \"ghcr.io/acme/api:2.9\" could not be verified: ghcr.io has no `2.9` of `acme/api`";
        "Check the tag, and that the image was pushed.";
        "OCI distribution-spec, MANIFEST_UNKNOWN; the words are those of pgEdge control-plane pull request 401";
    Broken = "image-broken", "error; warning for a rollback if some nodes can pull the image":
        "The registry lists the image, but part of the image is missing, such as the manifest for one platform. Tasks \
         cannot start on a node that needs that part and has no cached copy.";
        "image \"ghcr.io/acme/api:2.9\" cannot be pulled: ghcr.io lists the image, but the manifest for linux/amd64 is \
         missing";
        "Push the image again, or choose another one. Make sure that the registry's cleanup does not delete the \
         untagged manifests of multi-platform images.";
        "OCI distribution-spec: a manifest may be deleted although an index lists it";
    Denied = "image-denied", "error":
        "The registry refuses the credentials that pinnace uses.";
        "image \"ghcr.io/acme/api:2.8\" could not be verified: ghcr.io refuses the credentials used here";
        "Log in again with `docker login`, or from the console.";
        "OCI distribution-spec, DENIED and UNAUTHORIZED";
    NoCredentials = "no-credentials", "error; warning if the image has already run in the service":
        "The registry requires credentials, and pinnace has none. Services store their own registry credentials, so \
         the nodes may still be able to pull.";
        "image \"ghcr.io/acme/api:2.8\" could not be verified: ghcr.io requires a login, and pinnace has no \
         credentials for it";
        "Run `docker login` as the user that runs pinnace, or log in from the console.";
        "OCI distribution-spec, authentication";
    Unreachable = "registry-unreachable", "error":
        "The registry could not be reached, or did not answer in time.";
        "image \"ghcr.io/acme/api:2.8\" could not be verified: ghcr.io cannot be reached: connection refused";
        "Check the registry's host name, its certificate and the network. Until the registry is back, tasks can \
         restart only on nodes that have the image cached.";
        "observed on Docker Engine 20.10: a pull that fails is a rejected task";
    RateLimited = "registry-rate-limit", "error; warning if the image has already run in the service":
        "The registry is rate-limiting requests from this machine. The nodes may hit the same limit when they pull.";
        "image \"nginx:1.29\" could not be verified: docker.io is rate-limiting requests";
        "Wait, or log in. Most registries have higher limits for authenticated users.";
        "HTTP 429; Docker Hub's limits, docs.docker.com/docker-hub/usage/pulls";
    RegistryFailed = "registry-failed", "error":
        "The registry returned an error.";
        "image \"ghcr.io/acme/api:2.8\" could not be verified: ghcr.io is temporarily unavailable (HTTP 503)";
        "Try again, or check the registry's status page.";
        "HTTP 5xx, and answers that break the OCI distribution-spec";
    Disagree = "registry-engine-disagree", "warning":
        "pinnace and the Docker daemon get different answers from the registry. Nodes pull the same way as the daemon, \
         so they may get a different image, or none.";
        "pinnace gets @1f2e3d4c from ghcr.io, but Docker gets @9a8b7c6d";
        "Check the Docker daemon's registry mirrors, proxy, insecure registries and credentials.";
        "Docker Engine API, /distribution/{name}/json";

    // Platforms.
    PlatformMissing = "platform-missing", "error if no eligible node can run the image, or if a global service would \
         lose a node; warning if a task may be placed on a node that cannot run the image, or that has an older \
         variant of 32-bit ARM; otherwise info":
        "The image is not built for the platform of a node that the service can be placed on.";
        "image \"acme/api:2.8\" is built for linux/arm64, not for mgr-1 (linux/amd64)";
        "Push a build for the missing platform, or choose a tag that includes it.";
        "swarmkit's platform filter: the task stays pending";
    PlatformsUnknown = "platforms-unknown", "info":
        "pinnace cannot tell which platforms the image supports, so the plan removes the service's platform filter.";
        "the platforms of image \"ghcr.io/acme/api:2.8\" are not known";
        "Make sure that the image runs on all of the service's nodes.";
        "OCI image-spec: a manifest need not name a platform";
    ChildManifest = "child-manifest", "warning":
        "The digest belongs to the image for a single platform, not to the multi-platform index that the tag points \
         to. Nodes with other platforms cannot run that image.";
        "@5e6f7a8b is only the linux/amd64 image of `17.9-spock5.0.6-standard-2`, not the multi-platform index";
        "Pin the digest of the index, which the hint shows.";
        "OCI image-spec, image index";

    // Versions.
    VersionMismatch = "version-mismatch", "error":
        "The PostgreSQL or Spock version in the image's tag differs from the version that the pins request.";
        "image tag postgres version 18.3 does not match spec version 17.9";
        "Pin an image of the requested version, or change `postgres_version` and `spock_version`.";
        "pgEdge control-plane, version check of custom images (pull request 431)";
    VersionUnknown = "version-unknown", "error if the pin takes its image from the manifest; otherwise info":
        "pgEdge's version manifest has no image for the requested version, or the image's tag does not include its \
         versions.";
        "unsupported postgres version 17.99";
        "Request a version that the manifest lists, or pin an image by its reference.";
        "pgEdge control-plane, version manifest";
    VersionUnstable = "version-unstable", "warning":
        "pgEdge's version manifest marks this image as under development.";
        "the version manifest marks 17.11-spock5.0.10-standard-1 as under development";
        "Pin a stable image of the same version.";
        "pgEdge control-plane, `stability` of the version manifest";
    MajorJump = "major-jump", "error; warning for an in-place upgrade, a rollback, a new digest for the same tag, or \
         an unknown version":
        "The new version uses a different data format than the version that last ran in the service, for example \
         PostgreSQL 17 after 16. pinnace reads the version from the image's environment variables, such as `PG_MAJOR`, \
         and otherwise from the tag.";
        "the service last ran healthy on 16; 17 requires a data migration";
        "Follow the upgrade advice in the hint, or stay on the current version.";
        "the upgrade notes of each product, such as PostgreSQL's \"Upgrading a PostgreSQL Cluster\"";
    OneWayUpdate = "one-way-update", "warning":
        "The update cannot be rolled back. Once the newer server has started, the older version refuses the data.";
        "Elasticsearch 8.17.0 cannot read the data once 8.17.4 has started";
        "Make a backup first. If the service's failure action is `rollback`, change it to `pause`, both in the service \
         and in the stack file.";
        "pinnace's databases";
    OldImageGone = "old-image-gone", "warning":
        "The update cannot be rolled back. The registry no longer has the service's current image, and some of the \
         service's nodes have no cached copy.";
        "cannot be rolled back: the registry no longer has 1.5.0, and some nodes have no copy";
        "Push the current image again from a node that runs it, or accept that you cannot roll back.";
        "pinnace's rollbacks";
    SpockSetting = "spock-setting", "warning":
        "Starting with PostgreSQL 15.19, 16.15, 17.11 and 18.5, Spock replicates only if `output_plugin_libraries` \
         lists `spock_output`. Older versions do not start with that setting. Changing the image does not add or \
         remove the setting.";
        "on PostgreSQL 17.11, Spock replicates only if `output_plugin_libraries` lists `spock_output`";
        "Make the change with `--via control-plane`, which needs control plane 0.10.1 or later. Without a control \
         plane, change the setting together with the image.";
        "pgEdge's control plane, version 0.10.1; Spock's README";
    Downgrade = "downgrade", "warning; info for a rollback that does not affect the data":
        "The version, prerelease or build is older than the last one that ran healthy in the service. If one tag is a \
         date and the other a version number, pinnace compares the years of the two builds.";
        "17.9 is older than 17.10, which has run here";
        "Pin the newer version, or acknowledge the warning.";
        "PostgreSQL release notes: minor releases may need steps that an older one does not know";
    FamilyChange = "family-change", "warning":
        "The PostgreSQL image has a different base system than the last image that ran healthy, such as Debian instead \
         of Alpine, or only one of the two tags specifies a base. Text may sort differently, which can corrupt \
         indexes, and extensions may differ.";
        "the image changes from alpine to another base: text may sort differently, which can corrupt indexes";
        "Choose a tag with the same base, or reindex after the update.";
        "PostgreSQL wiki, \"Locale data changes\"";
    DiffersFromManifest = "differs-from-manifest", "info":
        "pgEdge's version manifest lists a different image for this version.";
        "the version manifest lists another image for 17.9_5: 17.9-spock5.0.6-standard-2";
        "No action is needed if you chose this image on purpose.";
        "pgEdge control-plane pull request 401";
    EqualsManifest = "equals-manifest", "info":
        "The pinned image is the one that pgEdge's version manifest lists. The pin makes no difference now, but keeps \
         the service on this image when the manifest changes.";
        "this is the manifest image for 17.9_5; the pin keeps it even if the manifest changes";
        "Set `image = \"manifest\"` to follow the manifest instead.";
        "pgEdge control-plane pull request 401";
    NewerBuild = "newer-build", "info":
        "pgEdge's version manifest lists a newer build of the same version.";
        "the manifest has a newer build for 17.10_5: 17.10-spock5.0.10-standard-1";
        "Pin the newer build when convenient.";
        "pgEdge control-plane, version manifest";
    NewerVersion = "newer-version", "info":
        "pgEdge's version manifest lists a newer version with the same PostgreSQL and Spock major versions.";
        "published upstream: version 17.10_5 as 17.10-spock5.0.10-standard-1";
        "Pin the newer version when convenient.";
        "pgEdge control-plane, available upgrades";
    ManifestOld = "manifest-old", "info":
        "pgEdge's version manifest could not be reloaded, so pinnace uses an older copy.";
        "https://…/version-manifest.json: connection refused; using an older copy (2026-11-19T21:00:00Z)";
        "Check the manifest's address in the configuration.";
        "pgEdge control-plane: a failed refresh keeps the current manifest";

    // Tags and digests.
    FloatingTag = "floating-tag", "warning":
        "The pin uses a tag without a digest. Each node runs whichever build the tag points to when that node pulls, \
         so nodes may run different builds.";
        "`16` has only a major version, and the pin does not lock it to a digest";
        "Remove `floating = true` to pin the digest.";
        "Docker's documentation of `docker service update --image`";
    TagDigest = "tag-digest-disagree", "warning; info if the tag is expected to change, such as `latest`, or if the \
         image has already run in the service and you are not only changing the tag beside the running digest":
        "The reference has both a tag and a digest, and the tag now points to a different digest. Docker uses the \
         digest and ignores the tag.";
        "`17.9-spock5.0.6-standard-2` now points to @1f2e3d4c, but the pinned digest @9a8b7c6d will run";
        "Correct the tag or the digest so that they match.";
        "observed on Docker Engine 20.10: with tag and digest the tag is ignored";
    TagMoved = "tag-moved", "info":
        "The registry has a new digest for the tag that the service runs.";
        "`16` now points to @1f2e3d4c; the service runs @9a8b7c6d";
        "Pin the tag again to run the new build.";
        "OCI distribution-spec: a tag may be moved";
    DigestGone = "digest-gone", "warning":
        "The running image can no longer be pulled, because the registry has deleted it, has lost part of it, or \
         blocks it. Tasks can restart only on nodes that have the image cached.";
        "the service runs @9a8b7c6d, but ghcr.io no longer has it";
        "Push the image again, or update the service to an image that exists.";
        "OCI distribution-spec: manifests may be deleted";
    BuildUnknown = "build-unknown", "warning; info if pinnace keeps the build that one of the tasks runs":
        "The service's image has no digest, so a restart may start a different build. Only the node that runs a task \
         knows which build that task uses.";
        "the running build is unknown; `latest` now points to @1f2e3d4c, which may be a different one";
        "Connect to a manager that runs one of the service's tasks, or pin the build that you want. To use the tag's \
         current build, add `--newest`.";
        "observed on Docker Engine 20.10: each node resolves a bare tag on its own";
    RunsByTag = "runs-by-tag", "info":
        "The service's image has no digest, so the next restart may pull a different build.";
        "acme/api:2.8 has no digest; the next restart may pull another image";
        "Pin the image by digest, so that restarts use the same build.";
        "observed on Docker Engine 20.10: each node resolves a bare tag on its own";

    // Image contents.
    BaseOutdated = "base-outdated", "info":
        "The image's base image has been updated since the image was built.";
        "2.8 is based on an older build of debian:12; the latest is @9a8b7c6d (built 2026-11-07)";
        "Rebuild the image, then pin the new tag.";
        "OCI image-spec annotations, org.opencontainers.image.base.name and .base.digest";
    NoCommand = "no-command", "error":
        "The image has no entrypoint or command, and the service does not set one, so tasks cannot start. This is \
         typical of images that contain only a PostgreSQL extension.";
        "image \"acme/x-ext:1.0\" has no entrypoint or command: an extension-only image cannot run as a service";
        "Pin an image that contains the server.";
        "OCI image-spec, config: Entrypoint and Cmd";
    ContractBroken = "contract-broken", "error; warning if the contract could not be checked":
        "The image breaks a rule of the contract that the pins specify with `contract`.";
        "contract service: the label org.opencontainers.image.source is missing";
        "Fix the image, or remove `contract` from the pins.";
        "the contract's file; `pinnace inspect REF --contract NAME` checks all of its rules";

    // Placement, rollouts and ownership.
    NoNodeFits = "no-node-fits", "error":
        "No node satisfies the service's placement constraints. Docker compares constraints as text, so `amd64` does \
         not match `x86_64`.";
        "no node satisfies node.platform.arch==amd64";
        "Fix the constraint or the node labels first. If another spelling would match a node, the hint shows it.";
        "swarmkit's scheduler: the task stays pending";
    NoRoom = "no-room", "error; warning if there is room for some of the tasks":
        "The new tasks cannot be scheduled. The nodes have too few resources for the service's reservations, a host \
         port is in use, a plugin is missing, or `max_replicas_per_node` is reached. A start-first update also needs \
         room for the new task while the old one still runs.";
        "start-first needs room for one more task, and no node has it: node-1 (port 5432/tcp in use)";
        "Make room on a node, or update stop-first so that the old task frees its resources.";
        "swarmkit's scheduler, confirmed on Docker Engine 28.5.2: the task stays pending";
    NodeRejects = "node-rejects", "warning; info in a rollback":
        "A node has rejected tasks of this service, and there is no sign that the cause was fixed. For example, the \
         node could not pull the image, or the source of a bind mount is missing. Docker still prefers that node for \
         new tasks, because it runs the fewest.";
        "earlier tasks were rejected, and new ones may be too: wrk-1, wrk-2 could not pull the image";
        "Fix the cause first, for example with `pinnace set SERVICE --send-credentials`. If you have already fixed the \
         node, acknowledge the warning. The warning disappears once a task has run on that node.";
        "observed on Docker Engine 28.5.2: a missing image and a missing bind source are no filters of the scheduler";
    NodeNotReady = "node-not-ready", "error if no other node is available; otherwise warning for a global service":
        "A node that should run the service is down, paused or drained. The old task would stop, and the new task \
         would stay pending.";
        "mgr-3 (ready, pause) accepts no new tasks: the old task would stop and the new one stay pending";
        "Make the node available first, with `pinnace node activate NODE`.";
        "observed on Docker Engine 20.10";
    SecretMissing = "secret-missing", "error":
        "The service refers to a secret or config that was removed. Docker refuses every update while the reference \
         remains.";
        "the service uses the secret db-password-1, which was removed, so Docker refuses every update";
        "Replace the reference with `docker service update --secret-rm` and `--secret-add`, or `--config-rm` and \
         `--config-add`.";
        "moby/swarmkit issue 2509; confirmed on Docker Engine 28.5.2";
    RolloutActive = "rollout-active", "warning; info for a rollback; error when scaling":
        "The service has a rollout that is in progress or paused, and any change to the service resumes it. This does \
         not apply to a completed one-off service, even if Docker reports `paused`.";
        "the service's last rollout is paused; this plan replaces it";
        "Wait for the rollout to end, or roll back. If you continue, Docker replaces every task that differs from the \
         new spec.";
        "observed on Docker Engine 20.10";
    WillRunAgain = "will-run-again", "warning; info for a rollback, unless the rollback interrupts a run":
        "The service is a job or a one-off service, and the change would run it again.";
        "the service has restart condition `none`: this change runs it again";
        "Leave the service out of the change if it is not safe to run twice.";
        "observed on Docker Engine 20.10";
    KeepsExiting = "keeps-exiting", "warning; info for a rollback":
        "The service's tasks keep exiting with code 0, and are restarted because the restart condition is `any`. \
         During a change, pinnace counts such an exit as a failure.";
        "the tasks keep exiting with code 0: if the new tasks do too, they count as failed";
        "If these exits are normal for the service, add `--on-failure continue` to keep the new tasks.";
        "Docker Engine API, RestartPolicy: `any` also restarts tasks that succeeded";
    DangerousPolicy = "update-policy", "warning; info for a rollback":
        "The service's update policy can take down more tasks than you expect, because it replaces all tasks at once \
         or continues after failures. For a one-off service, the policy would roll the update back when the task \
         exits.";
        "the update policy replaces all tasks at once (parallelism 0)";
        "Run `docker service update --update-parallelism 1 --update-failure-action pause SERVICE` first.";
        "Docker Engine API, UpdateConfig";
    WillBeOverwritten = "will-be-overwritten", "info; warning if a database instance is stopped or started":
        "Another tool manages this service, such as `docker stack deploy` or the pgEdge control plane, and will \
         overwrite the image or replica count.";
        "the next `docker stack deploy` may restore the stack file's image";
        "Make the same change in that tool's configuration. `pinnace pins GROUP --permanent` prints the lines to add.";
        "pgEdge control-plane documentation; docker stack deploy, --resolve-image";
    NoBackup = "no-backup", "info":
        "The service has a `pinnace.backup` label, but is updated without a backup. This happens if the service is \
         failing, if it has no running task, or if you passed `--allow no-backup`.";
        "the `pinnace.backup` command is skipped: the service is failing";
        "If the update may change the data, make a backup yourself first.";
        "the service's labels and tasks";
    OtherUpdater = "other-updater", "info":
        "Shepherd or Gantry runs in the swarm. These tools update services to the current build of their tag, so they \
         may undo a rollback.";
        "Shepherd (ops_shepherd) may undo a rollback to the earlier build of `latest`";
        "Stop the updater, or exclude the service from it, until the tag points to a working build.";
        "the documentation of Shepherd and of Gantry";
    NotScalable = "not-scalable", "error":
        "The service cannot be scaled, because global services and jobs have no replica count.";
        "a global service runs one task per node, and has no replica count";
        "Change the service's placement constraints, or the availability of nodes.";
        "Docker Engine API: only a replicated service has `Replicas`";
    DatabaseReplicas = "database-replicas", "error":
        "More than one task would write to the same database files. Per-task volumes, named with `{{.Task.Slot}}`, do \
         not count as shared. You can override this error with `--allow`, except for pgEdge instances.";
        "it is a PostgreSQL instance of db node n1: two database servers on one data directory corrupt the data";
        "Keep the service at 1 replica. For more servers, set up database replication with separate data for each.";
        "PostgreSQL documentation, \"Creating a Database Cluster\"; pgEdge control plane: one task for each instance";
    DatabaseStartFirst = "database-start-first", "error; warning if only Docker's automatic rollback is start-first":
        "The database's update order is start-first, so the new server would start on a data directory that the old \
         server still uses. Per-task volumes do not help, because the new task has the same slot. You can override \
         this error with `--allow`, except for pgEdge instances.";
        "it keeps a database in /var/lib/postgresql/data (`pgdata`), and its update order is start-first: two servers \
         would run on one data directory";
        "Add `--stop-first`, and set `order: stop-first` in the stack file.";
        "Dokploy/dokploy issue 4560; confirmed on Docker Engine 28.5.2";
    DatabaseSlowStop = "database-slow-stop", "warning":
        "The database has a stop grace period of a minute or more. Docker waits only one minute for the old task, even \
         in a stop-first update. If the old server takes longer to stop, the new server starts on the same data \
         directory.";
        "it keeps a database in /var/lib/postgresql/data (`pgdata`), and may take 120 s to stop: Docker starts the new \
         server after 60 s anyway";
        "If stopping can take that long, scale the service to 0, make the change, and scale it up again. Otherwise, \
         acknowledge the warning.";
        "SwarmKit's restart supervisor; confirmed on Docker Engine 28.5.2";
    SharedStorage = "shared-storage", "warning; info when deploying a stack file":
        "The service writes to bind mounts or named volumes. A new task on the same node shares that data with the \
         existing tasks, while a task on another node sees different data.";
        "the tasks write to `/srv/uploads`: new tasks share that data, or see other data on another node";
        "Make sure that the application can handle both cases.";
        "Docker documentation: volumes of the `local` driver, and bind mounts, belong to their node";
    FallsBack = "falls-back", "info":
        "The plan clears a pin. The finding shows which image the service uses instead, and where that image comes \
         from.";
        "the pin is cleared: the service falls back to pgedge-postgres:17.9-spock5.0.6-standard-2, the manifest image \
         for 17.9_5 (built in)";
        "If you do not want that image, roll back instead, or pin another image.";
        "pgEdge control-plane: a database without an image of its own uses the manifest's";
    PinsCleared = "pins-cleared", "warning":
        "The plan clears existing pins that you did not list with `--unpin`. A pin file replaces all existing pins, so \
         any pin that the file omits is cleared.";
        "the plan clears 2 pins: `image`, `[node.n1]`";
        "To keep the pins, add them to the new ones. To clear them, acknowledge the warning, or use `--unpin`.";
        "pinnace's pins: a pin file replaces all pins of its group";
    Drifted = "drifted", "info":
        "The service does not run its pinned image, because another tool or Docker itself changed the image. A plan \
         that accepts drift also uses this finding for anything that was rolled back and has since returned.";
        "pinned to 17.9-spock5.0.6-standard-2, but runs my-custom-image: changed by another tool, possibly the pgEdge \
         control plane";
        "Restore the pinned image with `--drift`, or pin the running image with `--drift=accept`. pinnace does neither \
         automatically.";
        "pinnace's pins: a plan contains only what you edited";

    // The plan.
    NothingToDo = "nothing-to-do", "info":
        "The plan changes nothing.";
        "nothing to do: the pins are unchanged";
        "Edit the pins first.";
        "pinnace's plans";
    NoWayBack = "no-way-back", "info; warning if the plan tries the previous spec anyway; error if you specify a \
         target, or if Docker no longer has the revision that worked":
        "pinnace found nothing to roll back to. Either no earlier image is known to have run well in the service, or \
         every revision that Docker still has failed.";
        "nothing to do: no earlier image of shop_api is known to have worked";
        "Choose one of the service's earlier images with `--to`, or pin the image that the service should run.";
        "pinnace's rollbacks: without a named target, a rollback uses only images that ran well here";
    OtherEdit = "other-edit", "warning; info if the edit was made after the deploy of the image that is rolled back":
        "Something other than the image has changed, such as an environment variable, and the plan keeps that edit. \
         Either no task has run well since the edit, or the rollback's target image ran without it. New tasks get the \
         edit too, and applying the plan overwrites the previous spec that Docker keeps.";
        "environment (DB_URL) changed, and no task is known to have run well since; this plan keeps that edit, and may \
         take down the only running task";
        "Roll back the whole revision first with `pinnace rollback`, while Docker still has a copy of it.";
        "observed on Docker Engine 28.5.2: each update overwrites the previous spec";
    PartMissing = "part-missing", "warning; error if nothing else is left to restore, if a release cannot be restored \
         without the part, or if you select a part that has not changed":
        "Part of the earlier revision cannot be restored, because it refers to a secret, config or network that was \
         removed. The plan restores the other parts.";
        "secret.db_pw cannot be restored: the secret db_pw_v2 was removed";
        "Create the secret, config or network again, then deploy the service. Docker refers to these by ID, so a new \
         one with the same name is not used automatically.";
        "Docker refuses a spec that names a removed id";
    NewCombination = "new-combination", "warning":
        "You chose to restore only some parts of an earlier revision, and the service is not known to have run with \
         that combination.";
        "this combination of settings is not known to have run, and Docker may discard the earlier revision";
        "Restore all parts with `--with all`, or make sure that the combination works.";
        "Docker's tasks";
    DatabaseMounts = "database-mounts", "warning, accepted only by name; info for a return to the mounts that last \
         worked":
        "The change drops, renames or covers a mount that holds data, or moves the data directory through a setting such as \
         `PGDATA`. The service may then start with older data, or with an empty directory. This applies to any service, \
         not only to databases.";
        "/data gets wiki_pages instead of wiki_data, and the data stays in wiki_data";
        "Keep the mount, or copy the data first. In a rollback, add `--without mounts` to keep the current mounts.";
        "observed on Docker Engine 28.5.2: a renamed volume is created empty, without a warning";
    SameDeploy = "same-deploy", "info":
        "Healthy services in the stack were probably deployed together with the failing ones: in the same change, or \
         within two minutes. The plan does not roll back the healthy services unless you add them.";
        "the same deploy likely also changed api, web, which this plan does not roll back";
        "If the services need matching versions, add `--whole-deploy`. In the console, press the key that the plan \
         shows.";
        "the times of Docker's last updates";
    NotTheImage = "not-the-image", "warning":
        "A rollback may not fix the problem. Either some tasks run well with the same image and settings as the \
         failing or missing ones, or the service ran well after the edit that would be undone. The rollback replaces \
         healthy tasks too.";
        "1.1.0 runs well in 1 task, so it may not be the cause; this plan replaces that task too";
        "Find the cause first. Check the nodes, and anything that the service needs at startup.";
        "Docker's tasks";
    LikelyCause = "likely-cause", "warning; info if the service is failing too, or if you named it in the command":
        "The rollback includes this service because other services that depend on it started to fail after its last \
         deploy.";
        "the service looks healthy, but its last deploy likely breaks shop_api, shop_worker";
        "Check the evidence with `pinnace why`, then acknowledge the warning.";
        "the diagnosis";
    OtherCause = "other-cause", "warning; info if the service is running and only logs errors":
        "Rolling back this service will probably not help. The problem did not start with the service's last deploy, \
         or another service or a node is the more likely cause.";
        "rolling back this service is unlikely to help; likely cause: shop_redis was scaled to 0";
        "Fix the cause that the finding describes first.";
        "the diagnosis";
    MayNotHelp = "may-not-help", "info":
        "There is evidence that the service's last deploy did not cause the problem, so the rollback may not help.";
        "the rollback may not help: the first known failure came 5 min after the last deploy, so the two may be \
         unrelated";
        "Run `pinnace why SERVICE` first.";
        "the diagnosis";
    AlreadyFailing = "already-failing", "info":
        "The service was failing before this change. When you change the pins of several services and this one still \
         fails with its new image, all of them are rolled back. In the deploy of a stack file, the other services keep \
         their updates.";
        "the service is already failing; if the new image fails too, the other updates are rolled back";
        "Update this service alone first, or add `--on-failure continue`.";
        "Docker's tasks";
    LeftoverHold = "leftover-hold", "info; warning if the delay is stalling a rollout":
        "To hold a canary, pinnace gives the service an endless update delay. The service still has that delay, \
         although no change is holding a canary. The plan removes the delay.";
        "an earlier canary left an endless delay in the update policy; the service gets the policy from before that \
         canary";
        "Any waiting tasks get the image in the service's current spec. To give them another image, use `--to`.";
        "the service's spec, and the journal";
    FailedHere = "failed-here", "warning":
        "This image has failed in this service before, or was rolled back.";
        "2.9 failed here before";
        "Find out why first, in the history and the logs.";
        "pinnace's history, and Docker's task history";
    FailsElsewhere = "fails-elsewhere", "warning":
        "This image is failing in another service in the swarm, or has failed there before.";
        "17.10-spock5.0.10-debug-1 is failing in n2 of database/storefront";
        "Check the other service's logs first, or pin another image.";
        "Docker's tasks, and pinnace's history";
    NotKnownToRun = "not-known-to-run", "warning":
        "The service had the rollback's target image before, but there is no proof that the image worked. No pinnace \
         change or console saw it running, and no task ran long enough.";
        "1.6 is not known to have worked here";
        "Use `--to` to choose an image that is known to have worked, or check this image in the history and the logs.";
        "observed on Docker Engine 28.5.2: a task that was replaced before it started looks like one that ran and was \
         stopped";
    NoEarlierImage = "no-earlier-image", "warning":
        "There is no image to roll back: a healthy service has no earlier image, or the stack's latest deploy changed \
         no image. The rollback would undo that deploy's changes to environment variables, ports or labels instead.";
        "the last deploy did not change the image, so this rollback undoes its other changes";
        "Confirm with `--last-deploy`, or select the parts to restore with `--with`.";
        "Docker's previous spec";
    NewerEdit = "newer-edit", "info":
        "The rollback restores the previous image, but keeps ports or labels that were changed later.";
        "a newer change is kept, and Docker can no longer undo it after this rollback: labels (proxy.port)";
        "To undo the deploy that changed the ports or labels instead, add `--last-deploy`.";
        "Docker keeps one previous spec";
    SkipsDeploy = "skips-deploy", "warning; info if a release or a failed deploy is skipped, or if you specify the \
         change to undo":
        "The rollback skips a more recent deploy that may have worked. That deploy can be the previous spec, an image \
         that ran, or a rollout that Docker completed.";
        "the rollback skips 1.1, which may have worked";
        "Choose the skipped deploy with `--to`, or acknowledge the older target. Run `pinnace wait` after you deploy \
         with other tools, so that pinnace records those deploys.";
        "Docker's events and previous spec, and pinnace's history";
    OldPassword = "old-password", "warning":
        "The rollback or restore would bring back an old password or secret that a successful deploy replaced. The old \
         value may have leaked, or may no longer work.";
        "this plan restores an old password or secret that a successful deploy replaced: DB_PASSWORD";
        "Keep the current value with `--without`.";
        "the names of variables, and passwords in addresses";
    OnlyInJournal = "only-in-journal", "warning":
        "The journal is the only evidence that the service ever had the rollback's target image. Anyone who can create \
         configs in the swarm can write journal entries.";
        "the only evidence that r.io/web:1.6 ran here is a journal entry: change shop#3 by root";
        "Check the image with `pinnace inspect`, and check who made the change with `pinnace history`.";
        "pinnace's journal: Docker keeps few old tasks, and this machine's log only what was done or seen from here";
    OtherRepository = "other-repository", "warning":
        "The rollback's target image comes from a different repository than the current image.";
        "rolls back to a different repository: ghcr.io/acme/web instead of ghcr.io/acme/web-next (known from change \
         shop#3 by root)";
        "Check that you trust the repository. `pinnace inspect` shows the image's details.";
        "pinnace's rollbacks: another repository may be anybody's";
    RolesUnknown = "roles-unknown", "warning in a stack; info for a pgEdge database":
        "The plan restarts several members of a database cluster in turn, but pinnace cannot tell which member is the \
         primary, or whether a replica has caught up.";
        "pinnace does not know which instance is the primary";
        "Put the primary last with `--order`, and pause after each step with `--step`. Alternatively, label the \
         primary `pinnace.role=primary` and the others `pinnace.role=replica`. If you add the label `pinnace.ready`, \
         pinnace checks each member for you.";
        "the Docker Engine does not know the roles of a database's instances";
    MemberOrder = "member-order", "info":
        "Describes how pinnace restarts the members of a Patroni cluster, or of a cluster with the labels \
         `pinnace.ready` and `pinnace.step-down`. pinnace checks the members again before each step, so the order may \
         change.";
        "each member must catch up before the next restarts (the primary last), or it is rolled back and the update \
         stops";
        "No action is needed. Use `--stuck` to set how long each member may take.";
        "CloudNativePG's rolling update";
    ClusterNotWhole = "cluster-not-whole", "error, which `--allow` overrides; info if only the member's \
         `pinnace.ready` command can decide":
        "The database cluster is already degraded: a Patroni cluster has no primary, a replica is not streaming, or a \
         member with the label `pinnace.ready` is down. Stopping a healthy member would make this worse.";
        "the cluster is degraded (pg-3: replica, not streaming, lag 6.5 MB)";
        "Repair the cluster first, or roll back. To update only the broken members, add `--partial`. To update the \
         broken members first and then the others, add `--allow cluster-not-whole`.";
        "observed with Patroni 3.0.2: members that were stopped while another one was down lost acknowledged rows";
    NoReplicaStreams = "no-replica-streams", "error, which `--allow` overrides":
        "The plan would stop a healthy primary while no streaming replica can take over. Patroni may then promote a \
         replica with outdated data.";
        "no streaming replica can take over: if the primary stops, a stale member may be promoted, which loses rows";
        "Repair a replica first. To stop the primary anyway, you must add `--allow no-replica-streams`.";
        "observed with Patroni 3.0.2 and 4.1.5: a replica that is less than `maximum_lag_on_failover` behind is \
         promoted";
    PatroniPaused = "patroni-paused", "error":
        "Patroni is in maintenance mode, so it would not start PostgreSQL after a restart.";
        "Patroni is paused, and would leave PostgreSQL stopped after the restart";
        "Run `patronictl resume` on one of the members, then try again.";
        "Patroni's documentation, Pause/Resume mode for the cluster";
    WritesStop = "writes-stop", "warning; info for a pgEdge db node that has no replica, and for the rollback of a \
         database without Patroni":
        "Writes stop while this member restarts. This happens if it is the only member, if the other members are \
         tagged `nofailover`, if strict synchronous mode needs both members, or if the primary stops without a \
         switchover.";
        "this is the only member: writes stop until it is back";
        "Make the change at a quiet time.";
        "Patroni's documentation, Replication modes";
    PatroniUnreachable = "patroni-unreachable", "warning; error if the swarm does not respond":
        "The members are running, but Patroni's REST API does not respond. pinnace reads the roles from the logs \
         instead, cannot check replication, and pauses after each member.";
        "Patroni cannot be reached (connection refused): its replicas cannot be checked, so the change pauses after \
         each member";
        "Set the API's port and TLS in the label `pinnace.patroni`, or check `patronictl list` each time before you \
         continue.";
        "Patroni's documentation, REST API";
    PatroniLabel = "patroni-label", "warning":
        "The label `pinnace.patroni` is invalid, so pinnace uses the defaults.";
        "`pinnace.patroni`: `80080` is not a port";
        "Set the label to `off`, or to any combination of `port=N,tls,user=NAME,secret=NAME`.";
        "pinnace's databases";
    EtcdMajority = "etcd-majority", "warning":
        "The plan stops or restarts so many etcd members that the rest lose their quorum. Patroni then demotes its \
         primary, unless failsafe mode is on.";
        "1 of 3 members of this etcd cluster would run: no majority, so Patroni would demote its primary";
        "Start the other members first, or stop fewer of them.";
        "etcd's documentation, Failure modes";
    MajorityLost = "majority-lost", "warning":
        "The plan stops or restarts so many members of a MongoDB replica set or of Redis Sentinel that the rest lose \
         their majority. pinnace recognizes these services by their command-line options.";
        "1 of 3 members of this replica set would run: no majority, so writes would stop";
        "Start the other members first, or stop fewer of them.";
        "MongoDB's manual, Replica Set Elections; Redis's documentation, High availability with Redis Sentinel";
    DcsDown = "dcs-down", "error, which `--allow` overrides":
        "Patroni cannot reach its configuration store (DCS), such as etcd, and is in failsafe mode. In this mode, the \
         primary accepts writes only while it can reach every member.";
        "Patroni cannot reach its DCS, and is in failsafe mode: if any member stops, all writes stop";
        "Repair the DCS first. To stop the member anyway, add `--allow dcs-down`.";
        "Patroni's documentation, DCS Failsafe Mode";
    StaleStart = "stale-start", "warning":
        "The Patroni cluster has no primary, and the plan starts or restarts a member that may not have been the last \
         primary. Patroni promotes the first member that starts, so any rows that this member is missing are lost.";
        "pg-2 was the last primary, but this plan does not start it: the first member to start becomes the primary, \
         and any rows that it is missing are lost";
        "Start the last primary first, or at the same time. If you do not know which member that was, run \
         `pg_controldata` on each data directory and compare the latest checkpoints.";
        "observed with Patroni 3.0.2: a replica that started first was promoted, and acknowledged rows were lost";
    SpockReplication = "spock-replication", "warning; info for a rollback or a repair, or if replication could not be \
         checked":
        "Spock replication between two pgEdge db nodes is down, or cannot be checked. The change waits only for \
         subscriptions that were working before it started.";
        "replication from n1 to n2 is down already, and the change does not wait for it to recover";
        "Repair replication first. Otherwise, while a db node restarts, the other db nodes are missing its writes.";
        "pgEdge's control plane, its API";
    ControlPlaneBusy = "control-plane-busy", "warning; error if the change goes through the control plane":
        "The pgEdge control plane is running a task on this database. The task replaces the specs of the database's \
         services, and the control plane accepts no other update until it ends. A rollback cancels the control plane's \
         update.";
        "the control plane is modifying the database (task: update)";
        "Wait for the task to finish. `pinnace status` shows the task.";
        "pgEdge's control plane, its API";
    PinStays = "pin-stays", "info":
        "The database spec keeps an explicit image, even though that image is the one in the version manifest. Without \
         it, the control plane would deploy the build that it originally chose for this version.";
        "the spec must pin 17.10-spock5.0.10-standard-1: without a pin, the control plane would deploy \
         17.10-spock5.0.8-standard-1";
        "Clear the pin when you upgrade to the next PostgreSQL version.";
        "pgEdge's control plane, its source";
    UpdateWay = "update-way", "info":
        "Shows whether the control plane or pinnace will update the services of a pgEdge database. This finding \
         appears only in the console, when you change pins.";
        "the control plane applies this change, and stores it in the database spec";
        "If the other method would also work, the hint shows the key that switches to it.";
        "pgEdge's control plane, its API";
    ControlPlaneRefuses = "control-plane-refuses", "error":
        "The change cannot be made through the pgEdge control plane. The control plane does not respond, cannot reach \
         a host, is too old, or does not have the version; or the request would lose a secret, or write a failing \
         image to the database spec.";
        "an update replaces the whole spec, and the control plane does not return the secrets of service mcp";
        "Follow the hint, or update the services directly with `--via direct`.";
        "pgEdge's control plane, its API";
    ControlPlaneRestarts = "control-plane-restarts", "warning":
        "Every control plane update resets all of the database's services to the database spec, so services outside \
         the plan may restart too. After a failed update, the control plane may first deploy the failed image once \
         more.";
        "the control plane may restart these too, because their services differ from its spec (digest, platforms or \
         force counter)";
        "Make the change at a quiet time, or update the services directly with `--via direct`.";
        "pgEdge's control plane, its API";
    SpecFromFile = "spec-from-file", "info; warning if the file has no secret for a service":
        "The control plane omits or rounds some values, such as secrets, when it returns a database spec. pinnace \
         takes those values from your spec file, and sends nothing else from the file.";
        "taken from the spec file: `jwt_secret` of service api";
        "Make sure that the file contains every secret. Any secret that is missing from the file is lost.";
        "pgEdge's control plane, its API";
    NoCanary = "no-canary", "error; warning if another service in the plan has a canary":
        "This service cannot have a canary. A canary needs a service with more tasks than the canary replaces, and is \
         not available for jobs, databases or rollbacks.";
        "the update replaces only 1 task, so a canary would be the whole update";
        "Make the change without a canary. The probe still runs after the update.";
        "Docker Engine 28.5, measured";
    LabelIgnored = "label-ignored", "warning; info for a rollback, a stop or a drain, and in a deploy if the label \
         only affects refreshes":
        "A pinnace label is unknown, conflicts with another label, or has an invalid value. A refresh skips any \
         service that has an unknown label. Labels with commands for a cluster member, such as `pinnace.ready`, also \
         require a service with a single task.";
        "the label `pinnace.prob` is not recognized, so a refresh skips the service";
        "Correct the label. In a stack file, put it under `deploy.labels`.";
        "pinnace's rollouts";
    NoProbe = "no-probe", "error; warning if the probe comes from a label":
        "The probe is invalid, or cannot reach the tasks. To be probed, a service needs a network, or a port published \
         in host mode.";
        "`pinnace.probe`: `80a` is not a port";
        "Fix the label, specify another probe with `--probe`, or turn the probe off with `--probe off`.";
        "Docker Engine 28.5, measured";
    NotVerified = "not-verified", "warning, which needs `--unverified`; info if the image was built on the only node \
         that can run it":
        "The image could not be verified in a registry, but the nodes may have it. If the image is from the previous \
         spec, or is a digest that ran in the service, nodes may still have it cached. Otherwise, pinnace treats the \
         image as built on the nodes, because it ran in the service, the Docker daemon has it, or the service's \
         current image is not in a registry either.";
        "ghcr.io cannot be reached: connection refused; starts on host-2, which had the image: likely still cached";
        "Add `--unverified` to continue without the registry. `--ack` does not cover this warning.";
        "observed on Docker Engine 20.10: a node starts a digest it has cached without asking the registry";
    NotSigned = "not-signed", "error":
        "A `[[trust]]` rule covers the repository, but the digest has no signature that the rule accepts, or the \
         signatures could not be read. Attestations do not count as signatures. A rollback to an image that the \
         service already had needs no signature.";
        "image \"ghcr.io/acme/api:2.9\" is not trusted: @1f2e3d4c has no signature";
        "Sign the digest with `cosign sign`, or correct the rule.";
        "Sigstore, cosign's signature and bundle specifications";
    NotUpdated = "not-updated", "info; error if the registry fails":
        "`--update` skipped a newer version, or could not determine whether there is one. A deploy \
         reports this for a service whose label `pinnace.update=hold` keeps it on its build.";
        "8.4.6 was skipped: it changes the data format";
        "If you want the skipped version, pin it explicitly. `pinnace outdated` lists the updates at every level.";
        "the form of the tags, their build times, and the journal";
    SimilarStack = "similar-stack", "error":
        "The stack does not exist, but a stack with a very similar name has the services in this file. The name is \
         probably misspelled.";
        "there is no such stack, but `shop` has services from this file";
        "Correct the stack name. If you are deploying a second stack for the first time, add `--allow similar-stack`.";
        "the names of stacks and services";
    UndoesPin = "undoes-pin", "error; warning in a deploy":
        "The service runs a pinned image, and deploying the stack file would replace it with a different one. This is \
         not reported if the file's version is newer than both the pin and the last deploy.";
        "line 4 has app:1.0, but the service is pinned to app:1.1";
        "Write the pin to the file with `pinnace pins STACK --write FILE`, or clear the pin with `--unpin`.";
        "observed with `docker stack deploy` 28";
    BringsBack = "brings-back", "error; warning in a deploy, or if Docker rolled back more than the image":
        "The stack file contains an image or a setting that was rolled back in this service.";
        "line 4 has app:1.2, which was rolled back";
        "Use a working build. `pinnace pins STACK --write FILE` writes the restored image to the file.";
        "the journal, and Docker's previous spec";
    CallsCut = "calls-cut", "warning":
        "The deploy takes a service off the last network that it shares with a service that it calls, or that calls it.";
        "leaves the network of shop_db, which its spec names";
        "Keep both on one network. A service with `networks` is on `default` only if it lists that too.";
        "the host names in the services' environment variables and arguments";
    FilesHidden = "files-hidden", "warning":
        "An existing volume covers files that the new image changes, so the new tasks would see the old files.";
        "the volume shop_code hides 1 file that the new image changed: /srv/site/index.html";
        "Mount the volume on a folder that holds only data. If the program copies the files at each start, acknowledge \
         the warning.";
        "the layers in which the two images differ, up to 50 MB of each";
    UndoesHotfix = "undoes-hotfix", "warning":
        "Deploying the stack file would overwrite an environment variable or a limit that was changed with \
         `pinnace set`, or a config or secret that was changed with `pinnace rotate`.";
        "the file overwrites the hotfix for memory";
        "To keep the hotfix, copy the output of `pinnace pins SERVICE --permanent` into the file. After a \
         rotation, put the new content in the config's or secret's source file.";
        "the journal";
    ReplicasReset = "replicas-reset", "warning":
        "The stack file sets no replica count, so the deploy scales the service to 1. Or the deploy starts a service \
         that was stopped with pinnace.";
        "the service is scaled from 4 replicas to 1, because the file sets no replica count";
        "Set `deploy.replicas` in the stack file, or leave a stopped service out with `--skip`.";
        "observed with `docker stack deploy` 28";
    ServiceRemoval = "service-removal", "warning":
        "The plan removes a service, because you asked for that, or because `--prune` does not find it in the stack file. The \
         service's volumes are kept.";
        "not in the file, so the service and its logs are removed; no rollback can restore it";
        "To keep the service, deploy without `--prune`.";
        "observed with `docker stack deploy` 28";
    NoUndo = "no-undo", "warning":
        "A removal takes something that no rollback can bring back: a secret, a job, or a service that no release has.";
        "these secrets are removed, and cannot be restored: shop_key";
        "Make sure that you have the stack file, and the files of its secrets.";
        "the stored releases, and the state of each service";
    NotInFile = "not-in-file", "info":
        "The stack has services that the file does not have. They keep running. With `--dry-run --exit-code`, they count \
         as a difference.";
        "services that are not in the file keep running: shop_search";
        "Add `--prune` to remove them.";
        "observed with `docker stack deploy` 28";
    NetworkDiffers = "network-differs", "warning":
        "A network of the stack has other options than the file states. Docker cannot change a network, and \
         `docker stack deploy` ignores the difference.";
        "differs from the file in internal, and Docker cannot change a network";
        "Give the network a new name in the file, so that the deploy creates it and moves the services there.";
        "observed with `docker stack deploy` 28";
    NotApplied = "not-applied", "warning":
        "Docker accepts something in the stack file, but does not apply it. An existing volume, secret or config keeps \
         its driver and options, and an older engine drops the keys that it does not know.";
        "the volume shop_data differs from the file in driver_opts, and Docker cannot change a volume";
        "Give the volume, secret or config a new name in the file. A new volume is empty, so copy any data into it.";
        "observed with `docker stack deploy` 28";
    EngineRefuses = "engine-refuses", "error":
        "Docker Swarm does not support something in the stack file or hotfix. Examples are the restart condition \
         `always`, changing a service's mode, and changing a config's content without renaming it.";
        "Docker cannot change the mode of an existing service";
        "Follow the hint, which shows what to write instead.";
        "observed on Docker Engine 28.5";
    PortUnprobed = "port-unprobed", "warning":
        "A published port used to target the port that the probe checks, and now targets a different one. The probe \
         could pass even though clients cannot connect.";
        "published port 8080:8000 no longer targets port 80, which the probe checks";
        "Correct the port mapping, or point the probe to the new target port.";
        "Docker Engine 28.5, measured through the routing mesh";
    NameShared = "name-shared", "warning, accepted only by name, if the other service has data; otherwise info":
        "The service joins a network where a service from another stack has the same DNS name. Docker may resolve the \
         name to either service. If the other service has no data, this is reported only if a client uses the name.";
        "shop_db has the same DNS name on a shared network, so shop_api may reach either service";
        "Use full service names in the clients, such as `shop_db`, or keep the services off the shared network.";
        "moby issues 40129 and 41532";
    UnsetVariable = "unset-variable", "warning if a value in the running service would be emptied, if a new service would get an \
         empty password or key, or if a `$` cuts a value short; otherwise info":
        "The stack file uses a variable that is unset or empty, so all or part of a value would be missing.";
        "DB_PASSWORD is not set, and would be missing from the service's environment DB_URL";
        "Set the variable, or load it from a file with `--env-file`. If an empty value is fine, write `${NAME:-}`.";
        "observed with `docker stack deploy` 28";
    NotResolved = "not-resolved", "error if the tag has a new build; warning if a moving tag may have one; otherwise info":
        "Docker could not resolve an image in the stack file to a digest. If the service's `image` line is unchanged, \
         the service keeps its current digest.";
        "ghcr.io did not let Docker look up api:latest: the tag has a new build, which the service would not get";
        "For a private image, run `docker login`. For an image that no registry has, add `--resolve-image changed`.";
        "Docker's answer";
    LeftOut = "left-out", "info":
        "The plan does not change this service. In a deploy, either you passed `--skip`, or the service is a job that \
         has already completed with this spec and has run with a newer one since. Rolling back a stack leaves out all \
         jobs.";
        "left out: this version of the job has already completed, and a newer one has run since";
        "To run such a job again, change anything in its task template, such as an environment variable.";
        "Docker's tasks and the journal";
    WorkloadUnknown = "workload-unknown", "warning":
        "A new service looks like a job, because it is never restarted and has no port or health check. pinnace treats \
         it as a long-running service, so the deploy does not wait for it to finish.";
        "this may be a job, but is treated as a long-running service: the deploy does not wait for it to finish";
        "Add `pinnace.workload: job` or `pinnace.workload: server` to the service's `deploy.labels`.";
        "its spec";
    SecretUnread = "secret-unread", "info":
        "A secret in the stack file already exists. Secrets cannot be read back, so only Docker can tell whether the \
         content has changed.";
        "secrets cannot be read, so Docker compares shop_db_pw with your content first; a difference stops the deploy";
        "If the content has changed, deploy with `--rotate`.";
        "observed with `docker stack deploy` 28";
    Rotation = "rotation", "info":
        "Describes how the deploy rotates secrets and configs: how it detects that a secret needs a new version, which \
         old configs it may remove, and which other services keep an old version.";
        "secrets cannot be read, so Docker compares shop_db_pw with your content; a secret whose content differs gets \
         a new version";
        "No action is needed.";
        "Docker never changes the content of a secret or a config";
    MigratedSince = "migrated-since", "info; warning if a working service would return to an older major version":
        "Jobs, such as database migrations, have run since the version that you are restoring. A rollback does not \
         undo their effects.";
        "jobs have run since this release, and are not undone: shop_migrate 2.9.0";
        "Make sure that the release works with the current database schema.";
        "an old migration fails on a newer schema";
    ReleasesOn = "releases-on", "info":
        "This is the first change that pinnace makes to the swarm, and it turns releases on. Releases are encrypted \
         copies of the specs that worked, including the values of environment variables.";
        "turns on releases: encrypted copies of working specs, for rollbacks";
        "If you do not want releases, run `pinnace releases disable` first.";
        "Docker keeps only one previous spec";
    ReleaseSkipped = "release-skipped", "info":
        "The plan ignores a release that is damaged, forged or too large, or whose key is missing. A rollback also \
         ignores the releases from before a stack was removed.";
        "release 4 is skipped: it is damaged or forged";
        "Remove the release with `pinnace releases drop`. To use a removed stack's release, pass `--release`.";
        "whoever may write configs can replace a release";
    LoginSent = "login-sent", "warning if the service is failing or a database may restart; otherwise info":
        "`--with-registry-auth` also updates unchanged services if you have credentials for their registry. That \
         update overwrites the service's previous spec, and resumes a paused rollout. A job gets the credentials only \
         if it would run anyway.";
        "the service's update is paused, and sending registry credentials would resume it";
        "Roll the service back first, unless it is failing because it has no valid registry credentials.";
        "observed with `docker stack deploy` 28";
    NotChecked = "not-checked", "warning for a running image; otherwise info":
        "A check was skipped. The registry did not respond to pinnace or did not return the image's metadata, or a \
         trust rule covers the parent path but not this repository.";
        "ghcr.io/acme/api:2.8 was not checked: ghcr.io is rate-limiting requests";
        "Follow the hint, then run the check again.";
        "Docker's `/distribution` gives only digest and platforms";
    StoredLogin = "stored-login", "warning; info in a rollback":
        "The registry seems to refuse the service's stored credentials. The latest pull of a private image \
         failed, although your own credentials can pull that image. Docker does not renew expired credentials.";
        "ghcr.io seems to refuse the service's stored credentials: a node could not pull api:2.9, but you can; the \
         journal has no record of when credentials were last sent";
        "Add `--send-credentials`, or choose `use my login` in the console's plan. To keep the stored credentials \
         without this warning, add `--keep-credentials`.";
        "Amazon ECR, private registry authentication: a token is valid for 12 hours";
    TaskLost = "task-lost", "warning":
        "The drain stops a task that Docker will not replace, even after the node is active again. The service's \
         restart condition is `none`, or it has used up its restart attempts. Docker reports no error for this.";
        "its restart condition is `none`, so Docker does not replace the task";
        "Start the service again afterwards, with `pinnace restart SERVICE`.";
        "observed on Docker Engine 28.5.2; swarmkit's restart supervisor, which starts to count again when another \
         leader is elected";
    TaskStranded = "task-stranded", "warning":
        "The drain stops a task whose replacement cannot run on any other node, or does not fit beside the other tasks \
         that move. The replacement stays pending until a node can run it. Nodes that have rejected the service's \
         tasks before are not counted.";
        "no other node can run it: mgr-1, mgr-2 (does not satisfy node.hostname==mgr-3)";
        "Make room on another node first, or accept that the task is down until the node is active again. If the task \
         is a database primary, fail over first.";
        "swarmkit's scheduler, confirmed on Docker Engine 28.5.2";
    ReturnsChanged = "returns-changed", "warning":
        "A replacement task always uses the service's current spec, not the spec of the task that it replaces. During \
         a paused or failed rollout, the replacement therefore runs the image that failed.";
        "the replacement task runs the service's current spec, with 2.9";
        "Roll the service back first, or wait for the rollout to finish.";
        "observed on Docker Engine 28.5.2: drains spread the image of a paused rollout";
    DataEnds = "data-ends", "warning, accepted only by name; info if the service only perhaps has data":
        "The service's data is inside its task, so the data is lost when the task is replaced. For example, the mount \
         path has a typo, the mount is a parent of a volume that the image declares, or RabbitMQ has no fixed host \
         name. In a cluster, the other members may then replicate the empty data. The finding is informational if the \
         only evidence is a volume that the image declares, as with a plain Redis. A refresh skips the service in both \
         cases.";
        "no persistent mount covers the data directory /var/lib/mysql: the data is lost when the task is replaced";
        "Save the data, then mount a volume at the data directory. If a configuration file already moves the data to a \
         mount, also set that directory with a server option or environment variable, such as `--datadir`. If the data \
         is disposable, add the service label `pinnace.data=disposable`.";
        "observed with PostgreSQL 15, and with Redis 7.0 under Sentinel";
    DataStays = "data-stays", "warning, accepted only by name; info for a new service, a stop, or a deploy or rollback of \
         replicas that already run on several nodes":
        "The service writes to bind mounts or local volumes, and a task may start on a different node. The data stays \
         on the old node, so the new task starts with whatever its own node has, such as an empty volume. \
         pinnace keeps a single replica on its node during a change, and warns only if the task cannot stay.";
        "the task moves, but the data in pgdata stays on mgr-3";
        "Make sure that the data is on shared storage or is replicated, or keep the service on its node with a \
         placement constraint. If the data is disposable, add the service label `pinnace.data=disposable`.";
        "observed on Docker Engine 28.5.2: a local volume is created empty on the other node, without a warning";
    ManagerMajority = "manager-majority", "error if the quorum would be lost; otherwise warning or info":
        "The change affects the managers' quorum. The swarm accepts changes only while a majority of its managers is \
         reachable.";
        "2 managers remain: the swarm loses its quorum if either one fails";
        "Promote another node first. Three managers tolerate one failure, and five tolerate two.";
        "Docker's documentation, \"Administer and maintain a swarm of Docker Engines\"";
    NodeRemoval = "node-removal", "warning":
        "Removing a node cannot be undone. The swarm forgets the node's labels, and the tasks that were assigned to \
         it.";
        "the removal cannot be undone";
        "Acknowledge the warning if the machine is gone for good. To use the machine again, make it leave the swarm \
         and join as a new node.";
        "observed on Docker Engine 28.5.2: a removed node that starts again is not listed any more";
    NodeUnusable = "node-unusable", "error":
        "The action is not possible on this node, or not through the manager that pinnace is connected to.";
        "pinnace is connected through this node, and would lose access to the swarm";
        "Follow the hint.";
        "observed on Docker Engine 28.5.2";
    PlanTooLarge = "plan-too-large", "error":
        "The change's journal record would exceed Docker's size limit for a config.";
        "the journal record of this change would exceed Docker's config size limit of 1,023,999 bytes";
        "Change fewer services at once.";
        "Docker Engine API: the data of a config is less than 1,024,000 bytes";
    RecordUnreadable = "record-unreadable", "error when changing pins; otherwise warning":
        "The journal record that contains the current pins exists, but cannot be read. Another program wrote or \
         damaged the record.";
        "the current pins are unknown: the record of change 0199aa02 cannot be read (config pinnace.r.0199aa02: \
         expected value at line 1)";
        "Inspect the config, then remove it with `docker config rm`. The stack, database or service then has no pins. \
         To roll back, you only need to acknowledge the warning.";
        "pinnace's journal";
    JournalUnreadable = "journal-unreadable", "error":
        "The journal cannot be read, so pinnace does not know the earlier changes or the current pins.";
        "the journal of changes and pins cannot be read: reading the journal's configs: GET /configs is refused \
         (status 403)";
        "Allow the request in the proxy or authorization plugin in front of the Docker daemon, or use \
         `--journal disk`.";
        "pinnace's journal";
    ChangeUnfinished = "change-unfinished", "error; info if the plan ends that change":
        "An earlier change to this stack, database or service has not finished. A deploy would wait for that change or \
         take it over, so the dry run of a deploy only mentions it.";
        "change shop#3 by root is not finished (running)";
        "Watch the earlier change, or finish it first, with `pinnace resume CHANGE`.";
        "pinnace's journal";
    ConcurrentChange = "concurrent-change", "warning":
        "Another unfinished change affects the same tasks. One change drains their node, while the other updates or \
         scales their service.";
        "change shop#3 by root is not finished (running), and touches the same tasks";
        "Wait for the other change to finish, or end it first with `pinnace resume CHANGE`. If such a change starts \
         after your plan was made, your change stops and asks what to do.";
        "observed on Docker Engine 28.5.2: whatever replaces a task uses the service's current spec";
}

impl Code {
    /// Looks up a code by its stable name, such as `no-tag`.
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
