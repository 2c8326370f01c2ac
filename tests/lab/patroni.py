#!/usr/bin/env python3
"""A stack with three members of a real Patroni cluster (pg-1 to pg-3, one on each node) and its etcd, on the lab."""
import argparse
import contextlib
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

sys.dont_write_bytecode = True

from patroni_images import BUILDS, push

MEMBERS = (1, 2, 3)


def docker(*command: str, node: int = 1, given: str | None = None) -> str:
    socket = os.environ["PINNACE_LAB_SOCKETS"].split(":")[node - 1]
    return subprocess.run(["docker", "-H", f"unix://{socket}", *command], input=given, capture_output=True, text=True, check=True).stdout


def wait_for(what: str, holds: Callable[[], object]) -> None:
    until = time.monotonic() + 600
    while not holds():
        if time.monotonic() > until:
            sys.exit(f"waited in vain for {what}")
        time.sleep(1)


def rest(stack: str, member: int, *request: str) -> str:
    """Asks a member from within its container; empty if it does not answer."""
    for node in (member, *MEMBERS):
        for container in docker("ps", "-q", "--filter", f"label=com.docker.swarm.service.name={stack}_pg-{member}", node=node).split():
            with contextlib.suppress(subprocess.CalledProcessError):
                return docker("exec", container, "curl", "-sm", "40", "-u", "patroni:rest-password", *request[1:], f"localhost:8008{request[0]}", node=node)
    return ""


def state(stack: str) -> dict[str, Any]:
    for member in MEMBERS:
        told = json.loads(rest(stack, member, "/patroni") or "{}")
        if told.get("role") in ("master", "primary") and told["state"] == "running":
            streaming = sorted(one["application_name"] for one in told.get("replication", []) if one["state"] == "streaming")
            return {"primary": member, "streaming": [name for name in streaming if name.startswith("pg-")]}
    return {"primary": None, "streaming": []}


def whole(stack: str) -> None:
    wait_for(f"two streaming replicas of {stack}", lambda: len(state(stack)["streaming"]) == 2)


def lead(stack: str, member: int) -> None:
    """Makes a member the primary."""
    def leads() -> bool:
        whole(stack)
        primary = state(stack)["primary"]
        if primary != member:
            rest(stack, member, "/switchover", "-d", json.dumps({"leader": f"pg-{primary}", "candidate": f"pg-{member}"}))
        return bool(primary == member)
    wait_for(f"pg-{member} as the primary", leads)


def up(stack: str, options: argparse.Namespace) -> dict[str, str]:
    """Deploys build v1; returns the references of all builds, and the stack file."""
    images = {build: push("patroni4-postgres" if options.patroni_4 else "patroni-postgres", build, options.patroni_4) for build in BUILDS}

    def service(name: str, node: int) -> dict[str, Any]:
        # Without `dns`, the name of a stopped task goes to the machine's resolver, and a promotion waits for that.
        return {"image": images["v1"], "hostname": name, "dns": ["127.0.0.1"], "networks": ["net"],
                "deploy": {"endpoint_mode": "dnsrr", "placement": {"constraints": [f"node.hostname == node-{node}"]}}}

    etcds = [f"etcd-{node}" for node in MEMBERS[:options.etcd]]
    peers = ",".join(f"{name}=http://{name}:2380" for name in etcds)
    services = {name: {**service(name, node), "command": f"etcd --name {name} --data-dir /tmp/etcd --initial-cluster {peers} --heartbeat-interval 500 "
                       f"--election-timeout 5000 --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://{name}:2380 "
                       f"--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{name}:2379"} for node, name in enumerate(etcds, 1)}
    for node in MEMBERS[:1 if options.single else 3]:
        member = services[f"pg-{node}"] = service(f"pg-{node}", max(node, 2) if options.away else node)
        member["environment"] = [f"NAME=pg-{node}", f"SCOPE={stack}", "ETCD=" + ",".join(f"{name}:2379" for name in etcds), *options.env]
        member["volumes"] = [f"data-{node}:/var/lib/postgresql/data"]
        # As process 1, Patroni 3 reaps the children that it waits for, and logs in that signal handler, where it can deadlock.
        member["init"] = True
        if options.port:
            member["ports"] = [{"target": 8008, "published": options.port, "mode": "host"}]
        if not options.no_health:
            member["healthcheck"] = {"test": "curl -sf localhost:8008/health", "interval": "5s", "timeout": "30s", "retries": 6, "start_period": "60s"}
        if options.pgedge:
            # pgEdge's check passes as long as Patroni lives.
            member["healthcheck"] = {"test": "curl -Ssf http://localhost:8008/liveness", "interval": "5s", "timeout": "3s", "retries": 10}
            member["deploy"]["labels"] = {"pgedge.component": "postgres", "pgedge.database.id": f"{stack}-db", "pgedge.node.name": "n1"}
        if options.password:
            member["secrets"] = ["rest"]
            member["deploy"]["labels"] = {"pinnace.patroni": f"secret={stack}_rest"}
    file = {"version": "3.8", "services": services, "networks": {"net": {"attachable": True}}, "volumes": {f"data-{node}": {} for node in MEMBERS}}
    if options.password:
        docker("secret", "create", "--label", f"com.docker.stack.namespace={stack}", f"{stack}_rest", "-", given="rest-password")
        file["secrets"] = {"rest": {"external": True, "name": f"{stack}_rest"}}
    docker("stack", "deploy", "-c", "-", stack, given=json.dumps(file))
    if options.single:
        wait_for(f"the primary of {stack}", lambda: state(stack)["primary"])
    else:
        whole(stack)
    wait_for("running tasks", lambda: set(docker("stack", "services", "--format", "{{.Replicas}}", stack).split()) == {"1/1"})
    return {**images, "file": json.dumps(file)}


def write(stack: str) -> None:
    hosts = ",".join(f"pg-{member}" for member in MEMBERS)
    docker("run", "-d", "--name", f"{stack}-writer", "--network", f"{stack}_net", "--dns", "127.0.0.1", push("patroni-postgres", "v1"), "python3", "/writer.py", hosts)
    wait_for("the writer", lambda: "writing" in docker("logs", f"{stack}-writer"))


def count(stack: str) -> dict[str, int]:
    docker("stop", "-t", "60", f"{stack}-writer")
    counted: dict[str, int] = json.loads(docker("logs", f"{stack}-writer").splitlines()[-1])
    docker("rm", f"{stack}-writer")
    return counted


def logs(stack: str) -> None:
    """Prints the tasks, and the state, the health checks and the log of each container, also of those that have ended."""
    print(docker("stack", "ps", "--no-trunc", stack), file=sys.stderr, flush=True)
    for node, socket in enumerate(os.environ["PINNACE_LAB_SOCKETS"].split(":"), 1):
        for container in docker("ps", "-aq", "--filter", f"label=com.docker.stack.namespace={stack}", node=node).split():
            for command in (["inspect", "--format", "==> {{.Name}} {{json .State}}"], ["logs", "--timestamps"]):
                subprocess.run(["docker", "-H", f"unix://{socket}", *command, container], stdout=sys.stderr, check=False)


def down(stack: str) -> None:
    for writer in docker("ps", "-aq", "--filter", f"name=^{stack}-writer$").split():
        docker("rm", "-f", writer)
    docker("stack", "rm", stack)
    for node in MEMBERS:
        wait_for("the end of the containers", lambda node=node: not docker("ps", "-aq", "--filter", f"label=com.docker.stack.namespace={stack}", node=node))  # type: ignore[misc]
        docker("volume", "rm", "-f", *(f"{stack}_data-{member}" for member in MEMBERS), node=node)


def parser() -> argparse.ArgumentParser:
    line = argparse.ArgumentParser(description=__doc__)
    line.add_argument("verb", choices=["up", "state", "whole", "lead", "write", "count", "logs", "down"],
                      help="state: who leads and streams; whole: wait until both replicas stream; write: start a writer; count: stop it")
    line.add_argument("stack")
    line.add_argument("member", type=int, nargs="?", default=1, help="for lead: the new primary")
    line.add_argument("--port", type=int, help="publish the REST API on each node")
    line.add_argument("--away", action="store_true", help="no member on node-1, so that only a job reaches them from there")
    line.add_argument("--single", action="store_true", help="only pg-1")
    line.add_argument("--no-health", action="store_true", help="no health check")
    line.add_argument("--password", action="store_true", help="protect the REST API with a password from a secret")
    line.add_argument("--pgedge", action="store_true", help="the db node n1 of the database STACK-db, with the health check of pgEdge")
    line.add_argument("--patroni-4", action="store_true")
    line.add_argument("--etcd", type=int, choices=[1, 3], default=1, help="the number of its members")
    line.add_argument("--env", action="append", default=[], help="LOOP_WAIT=SECONDS, SYNCHRONOUS=true or NOFAILOVER=true")
    return line


if __name__ == "__main__":
    given = parser().parse_args()
    verbs: dict[str, Callable[[str], object]] = {"up": lambda stack: up(stack, given), "lead": lambda stack: lead(stack, given.member),
                                                 "state": state, "whole": whole, "write": write, "count": count, "logs": logs, "down": down}
    try:
        print(json.dumps(verbs[given.verb](given.stack)))
    except subprocess.CalledProcessError as error:
        sys.exit(f"{error} {error.stderr}")
