//! Cases about the target of a change, and about plans.

use super::super::{At, CASE, Case};

/// Cases about nodes and services first, then about plans.
pub(super) const ALL: &[Case] = &[
    // The target of the change.
    Case {
        code: "no-node-fits",
        group: "picky",
        world: "[[service]]\nname = 'picky'\nimage = 'r.example:5000/shop/web:1.31.0'\nconstraints = ['node.labels.disk==ssd']\n",
        pins: "image = 'r.example:5000/shop/web:1.32.0'\n",
        fine: "",
        ..CASE
    },
    Case {
        code: "no-node-fits",
        group: "picky",
        world: "[[service]]\nname = 'picky'\nimage = 'r.example:5000/shop/web:1.31.0'\nconstraints = ['node.platform.arch==amd64']\n",
        pins: "image = 'r.example:5000/shop/web:1.32.0'\n",
        fine: "",
        ..CASE
    },
    Case {
        code: "no-room",
        group: "wide",
        world: "[[service]]\nname = 'wide'\nimage = 'r.example:5000/shop/web:1.31.0'\nreplicas = 3\n[service.spec.TaskTemplate.Placement]\nMaxReplicas = 1\n[service.spec.UpdateConfig]\nParallelism = 1\nOrder = 'start-first'\n",
        pins: "image = 'r.example:5000/shop/web:1.32.0'\n",
        at: At::Plan,
        ..CASE
    },
    Case {
        code: "no-room",
        weight: "warning",
        group: "wide",
        world: "[[service]]\nname = 'wide'\nimage = 'r.example:5000/shop/web:1.31.0'\nreplicas = 4\n[service.spec.TaskTemplate.Resources.Reservations]\nMemoryBytes = 40000000000\n",
        pins: "image = 'r.example:5000/shop/web:1.32.0'\n",
        at: At::Plan,
        ..CASE
    },
    Case {
        code: "node-not-ready",
        world: "[[fault]]\nkind = 'node'\nname = 'node-2'\nto = 'drain'\n",
        pins: "[node.n2]\nimage = 'r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1'\n",
        fine: "[node.n1]\nimage = 'r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1'\n",
        at: At::Plan,
        ..CASE
    },
    Case {
        code: "rollout-active",
        weight: "warning",
        group: "shop",
        before: &["meddle shop_web r.example:5000/pgedge/pgedge-postgres:bad", "wait 60"],
        pins: "[service.web]\nimage = 'r.example:5000/shop/web:1.32.0'\n",
        fine: "[service.bare]\nimage = 'r.example:5000/shop/web:1.32.0'\n",
        at: At::Plan,
        ..CASE
    },
    Case {
        code: "not-verified",
        weight: "warning",
        group: "shop",
        before: &[
            "apply shop --pin web=r.example:5000/shop/web:1.32.0 --ack --settle 0",
            "apply shop --pin web=r.example:5000/shop/web:1.33.0 --ack --settle 0",
            "down r.example:5000",
        ],
        at: At::Back,
        fine: "",
        ..CASE
    },
    Case {
        code: "will-run-again",
        weight: "warning",
        group: "once",
        world: "[[image]]\nref = 'r.example:5000/job:1'\nbehaviour = 'oneshot'\n[[service]]\nname = 'once'\nimage = 'r.example:5000/job:1'\n[service.spec.TaskTemplate.RestartPolicy]\nCondition = 'none'\n",
        pins: "image = 'r.example:5000/shop/web:1.32.0'\n",
        at: At::Plan,
        ..CASE
    },
    Case {
        code: "keeps-exiting",
        weight: "warning",
        group: "cron",
        world: "[[image]]\nref = 'r.example:5000/job:1'\nbehaviour = 'exit-after:5:0'\n[[service]]\nname = 'cron'\nimage = 'r.example:5000/job:1'\n",
        before: &["wait 60"],
        pins: "image = 'r.example:5000/shop/web:1.32.0'\n",
        at: At::Plan,
        ..CASE
    },
    Case {
        code: "update-policy",
        weight: "warning",
        group: "wide",
        world: "[[service]]\nname = 'wide'\nimage = 'r.example:5000/shop/web:1.31.0'\nreplicas = 3\n[service.spec.UpdateConfig]\nParallelism = 0\n",
        pins: "image = 'r.example:5000/shop/web:1.32.0'\n",
        at: At::Plan,
        ..CASE
    },
    Case {
        code: "will-be-overwritten",
        weight: "info",
        group: "shop",
        pins: "[service.web]\nimage = 'r.example:5000/shop/web:1.32.0'\n",
        fine: "[service.bare]\nimage = 'r.example:5000/shop/web:1.32.0'\n",
        at: At::Plan,
        ..CASE
    },
    Case {
        code: "falls-back",
        weight: "info",
        before: &["apply storefront --pin r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1 --settle 0"],
        pins: "# cleared\n",
        fine: "image = 'r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1'\n",
        ..CASE
    },
    Case {
        code: "drifted",
        weight: "info",
        group: "lone",
        before: &[
            "apply lone --pin r.example:5000/ha/patroni-postgres:16-alpine-20260206 --settle 0 --ack",
            "meddle lone r.example:5000/ha/patroni-postgres:16",
            "wait 30",
        ],
        at: At::Images,
        fine: "",
        ..CASE
    },
    // The plan.
    Case {
        code: "nothing-to-do",
        weight: "info",
        pins: "# only words\n",
        fine: "image = 'r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1'\n",
        at: At::Plan,
        ..CASE
    },
    Case { code: "likely-cause", ..BROKEN_ROOT },
    Case {
        code: "other-cause",
        group: "kiosk",
        before: &["meddle kiosk r.example:5000/shop/web:1.32.0", "wait 600", "remove desk_store", "wait 10"],
        ..BROKEN_ROOT
    },
    Case {
        code: "other-updater",
        weight: "info",
        group: "site",
        world: "[[image]]\nref = 'r.example:5000/site:latest'\n\
            [[image]]\nref = 'r.example:5000/site:latest'\nsalt = 'new'\nlater = true\n\
            [[image]]\nref = 'r.example:5000/shepherd:1.8.1'\n\
            [[service]]\nname = 'site'\nimage = 'r.example:5000/site:latest'\npinned = true\n\
            [[service]]\nname = 'shepherd'\nimage = 'r.example:5000/shepherd:1.8.1'\nenv = ['DOCKER_HOST=tcp://proxy:2375']\n",
        before: &["restart site --newest --ack"],
        at: At::Back,
        fine: "",
        ..CASE
    },
    Case { code: "no-way-back", weight: "info", group: "lone", at: At::Back, fine: "", ..CASE },
    Case {
        code: "roles-unknown",
        weight: "info",
        world: "[[service]]\nname = 'postgres-n2-b'\nimage = 'r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-standard-2'\n\
            labels = { 'pgedge.component' = 'postgres', 'pgedge.database.id' = 'storefront', 'pgedge.node.name' = 'n2' }\n",
        pins: "image = 'r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1'\n",
        fine: "[node.n1]\nimage = 'r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1'\n",
        at: At::Plan,
        ..CASE
    },
    Case {
        code: "failed-here",
        weight: "warning",
        before: &["apply storefront --pin n1=r.example:5000/pgedge/pgedge-postgres:bad --settle 0"],
        pins: "[node.n1]\nimage = 'r.example:5000/pgedge/pgedge-postgres:bad'\n",
        fine: "[node.n2]\nimage = 'r.example:5000/pgedge/pgedge-postgres:bad'\n",
        ..CASE
    },
    Case {
        code: "fails-elsewhere",
        weight: "warning",
        before: &["meddle lone r.example:5000/pgedge/pgedge-postgres:bad", "wait 60"],
        pins: "image = 'r.example:5000/pgedge/pgedge-postgres:bad'\n",
        fine: "image = 'r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1'\n",
        ..CASE
    },
    Case {
        code: "change-unfinished",
        before: &[
            "apply storefront --pin r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1 --settle 0 --step",
        ],
        pins: "image = 'r.example:5000/pgedge/pgedge-postgres:17.10-spock5.0.10-standard-1'\n",
        fine: "",
        at: At::Plan,
        ..CASE
    },
    Case {
        code: "concurrent-change",
        weight: "warning",
        // The drain pauses a node as its first step, and then waits because of `--step`.
        before: &["node drain node-3 node-2 --ack --settle 0 --step"],
        pins: "[node.n2]\nimage = 'r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1'\n",
        fine: "[node.n1]\nimage = 'r.example:5000/pgedge/pgedge-postgres:17.9-spock5.0.6-custom-1'\n",
        at: At::Plan,
        ..CASE
    },
];

/// A client that had a harmless deploy crashes, because a service that it depends on has stopped serving.
const BROKEN_ROOT: Case = Case {
    weight: "warning",
    group: "desk",
    world: "[[image]]\nref = 'r.example:5000/store:1.0.0'\n\
            [[image]]\nref = 'r.example:5000/store:1.0.1'\nbehaviour = 'answers:0'\n\
            [[service]]\nname = 'desk_store'\nstack = 'desk'\nimage = 'r.example:5000/store:1.0.0'\n\
            pinned = true\nnetworks = ['desk']\n\
            [[service]]\nimage = 'r.example:5000/shop/web:1.31.0'\npinned = true\nnetworks = ['desk']\n\
            env = ['STORE=desk_store:80']\nuses.variable = 'STORE'\n\
            each = [{ name = 'desk_api', stack = 'desk' }, { name = 'kiosk' }]\n",
    before: &[
        "meddle kiosk r.example:5000/shop/web:1.32.0",
        "wait 600",
        "meddle desk_store r.example:5000/store:1.0.1",
        "wait 30",
    ],
    at: At::Back,
    fine: "",
    ..CASE
};
