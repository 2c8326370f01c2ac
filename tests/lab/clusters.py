#!/usr/bin/env python3
"""A stack of three etcd members, or of three Redis with three Sentinels, on the lab. Its labels are the recipes of the manual."""
import argparse
import json
import os
import pathlib
import subprocess
import sys
from collections.abc import Callable
from typing import Any

sys.dont_write_bytecode = True

from debian_images import cached, layer_of, pack, put_image, unpack
from patroni import MEMBERS, docker, wait_for
from registry import registry

HERE = pathlib.Path(__file__).resolve().parent
PACKAGES = ["etcd-server", "etcd-client", "redis-server", "python3-redis", "dash", "coreutils", "grep", "libc-bin", "netbase"]
# What the build `deaf` has instead of its server. It runs and answers, and cannot join the others.
DEAF = {
    "etcd": "exec /usr/bin/etcd --data-dir /tmp/lone --initial-cluster default=http://localhost:2380,absent=http://localhost:2381 "
            "--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://localhost:2379",
    "redis": 'cp "$1" /tmp/redis.conf; exec /usr/bin/redis-server /tmp/redis.conf --masterauth wrong',
}
REDIS = "dir /data\nprotected-mode no\nappendonly yes\nrepl-diskless-sync-delay 0\nreplica-announce-ip {name}\n"
SENTINEL = ("protected-mode no\nsentinel resolve-hostnames yes\nsentinel announce-hostnames yes\nsentinel announce-ip {name}\n"
            "sentinel monitor mymaster redis-1 6379 2\nsentinel down-after-milliseconds mymaster 5000\nsentinel failover-timeout mymaster 10000\n")
# The servers write their roles into the file, so it is made only once.
FROM_FILE = '[ -e /data/redis.conf ] || echo "$$CONF" >/data/redis.conf; exec redis-server /data/redis.conf'


def make_system(work: pathlib.Path, into: pathlib.Path) -> None:
    root = work / "root"
    unpack(root, work / "debs", PACKAGES)
    (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\n")
    (root / "etc/group").write_text("root:x:0:\n")
    pack(root, into / "layer.tar")


def push(kind: str, build: str) -> str:
    to, files = registry(os.environ["PINNACE_LAB_REGISTRY"]), {"build": build.encode(), "writer.py": (HERE / "cluster_writer.py").read_bytes()}
    if build == "deaf":
        files["usr/local/bin/" + {"etcd": "etcd", "redis": "redis-server"}[kind]] = f"#!/bin/sh\n{DEAF[kind]}\n".encode()
    if not to.digest(f"clusters/{kind}", build):
        put_image(to, f"clusters/{kind}", build, [cached("clusters", make_system)], layer_of(files), {"Env": ["PATH=/usr/local/bin:/usr/bin"]})
    return f"{to.host}/clusters/{kind}:{build}"


def recipe(kind: str) -> str:
    return (HERE.parents[1] / f"docs/examples/{kind}.yml").read_text()


def services(kind: str, image: str) -> dict[str, Any]:
    def service(name: str, node: int, command: object, **more: object) -> dict[str, Any]:
        # Without `dns`, the name of a stopped task goes to the machine's resolver, and its peers wait for that.
        labels = {"labels": "RECIPE"} if name.startswith(kind) else {}
        return {"image": image, "command": command, "dns": ["127.0.0.1"], "networks": ["net"], "volumes": [f"{name}:/data"], **more,
                "deploy": {"endpoint_mode": "dnsrr", "placement": {"constraints": [f"node.hostname == node-{node}"]}, **labels}}

    made, peers = {}, ",".join(f"etcd-{node}=http://etcd-{node}:2380" for node in MEMBERS)
    for node in MEMBERS:
        name, sentinel = f"{kind}-{node}", f"sentinel-{node}"
        if kind == "etcd":
            made[name] = service(name, node, f"etcd --name {name} --data-dir /data/etcd --initial-cluster {peers} --heartbeat-interval 300 "
                                 f"--election-timeout 3000 --pre-vote --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://{name}:2380 "
                                 f"--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{name}:2379")
        else:
            conf = REDIS.format(name=name) + ("replicaof redis-1 6379" if node > 1 else "")
            made[name] = service(name, node, ["sh", "-c", FROM_FILE], environment={"CONF": conf})
            made[sentinel] = service(sentinel, node, ["sh", "-c", FROM_FILE + " --sentinel"], environment={"CONF": SENTINEL.format(name=sentinel)})
    return made


def up(kind: str, stack: str) -> dict[str, str]:
    """Deploys build v1; returns the references of all builds."""
    images = {build: push(kind, build) for build in ("v1", "v2", "deaf")}
    made = services(kind, images["v1"])
    parts = {"version": "3.8", "services": made, "networks": {"net": {"attachable": True}}, "volumes": {name: {} for name in made}}
    text = "".join(f"{key}: {json.dumps(value)}\n" for key, value in parts.items()).replace('"RECIPE"', f"*{kind}")
    docker("stack", "deploy", "-c", "-", stack, given=recipe(kind) + text)
    wait_for("running tasks", lambda: set(docker("stack", "services", "--format", "{{.Replicas}}", stack).split()) == {"1/1"})
    return images


def write(kind: str, stack: str) -> None:
    docker("run", "-d", "--name", f"{stack}-writer", "--network", f"{stack}_net", "--dns", "127.0.0.1", push(kind, "v1"), "python3", "/writer.py", kind)
    wait_for("a whole cluster", lambda: "writing" in docker("logs", f"{stack}-writer"))


def count(_kind: str, stack: str) -> dict[str, Any]:
    docker("stop", "-t", "120", f"{stack}-writer")
    code = docker("wait", f"{stack}-writer").strip()
    if code != "0":
        raise SystemExit(f"the writer exited with {code}; 137 means that the cluster was not whole within 120 s")
    counted: dict[str, Any] = json.loads(docker("logs", f"{stack}-writer").splitlines()[-1])
    docker("rm", f"{stack}-writer")
    return counted


def down(kind: str, stack: str) -> None:
    for writer in docker("ps", "-aq", "--filter", f"name=^{stack}-writer$").split():
        docker("rm", "-f", writer)
    docker("stack", "rm", stack)
    for node in MEMBERS:
        wait_for("the end of the containers", lambda node=node: not docker("ps", "-aq", "--filter", f"label=com.docker.stack.namespace={stack}", node=node))  # type: ignore[misc]
        docker("volume", "rm", "-f", *(f"{stack}_{name}" for name in services(kind, "")), node=node)


if __name__ == "__main__":
    verbs: dict[str, Callable[[str, str], object]] = {"up": up, "write": write, "count": count, "down": down}
    line = argparse.ArgumentParser(description=__doc__)
    line.add_argument("verb", choices=list(verbs), help="write: start a writer, once the cluster is whole; count: stop it")
    line.add_argument("stack")
    line.add_argument("kind", choices=list(DEAF))
    given = line.parse_args()
    try:
        print(json.dumps(verbs[given.verb](given.kind, given.stack)))
    except subprocess.CalledProcessError as error:
        sys.exit(f"{' '.join(error.cmd)}: {error.stderr}")
