"""The stack of one incident, which is deployed and changed with Docker's command line alone."""
import contextlib
import itertools
import json
import os
import pathlib
import random
import secrets
import subprocess
import tempfile
import time
from typing import Any

from blind import builds
from swarm import Engine, wait_for

NODES = ["node-1", "node-2", "node-3"]
HANG = 240  # seconds
Json = dict[str, Any]


def engine(node: str = NODES[0]) -> Engine:
    return Engine(os.environ["PINNACE_LAB_SOCKETS"].split(":")[NODES.index(node)])


def tasks(service: str, *states: str) -> list[Json]:
    """Returns the tasks in these states, the oldest first."""
    listed = engine()("GET", "/tasks", filters={"service": [service]})
    return sorted((task for task in listed if task["Status"]["State"] in states), key=lambda task: task["CreatedAt"])


def failures(service: str) -> list[str]:
    return [task["ID"] for task in tasks(service, "failed", "rejected", "complete")]


def on(node: str) -> Json:
    return {"placement": {"constraints": [f"node.hostname=={node}"]}}


class Stack(contextlib.ExitStack):
    """Removes what it made when it is left. No name or tag says anything about the incident."""

    def __init__(self, draw: random.Random) -> None:
        super().__init__()
        self.draw = draw
        self.id = secrets.token_hex(3)
        self.name = f"store{self.id}"
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.catalog = self.folder / "catalog/catalog.json"
        self.variables = os.environ | {"DOCKER_HOST": f"unix://{engine().path}", "DOCKER_CONFIG": str(self.folder / "docker")}
        self.versions = itertools.count()
        self.services: list[str] = []
        self.decoys: list[str] = []
        self.earlier_failures: set[str] = set()
        self.callback(self.remove)

    def docker(self, *words: str, given: str = "", check: bool = True) -> str:
        done = subprocess.run(["docker", *words], env=self.variables, input=given, text=True, errors="replace",
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=HANG, check=False)
        if check and done.returncode:
            raise SystemExit(f"docker {' '.join(words)}: {done.stdout}")
        return done.stdout

    def remove(self) -> None:
        self.docker("service", "rm", *self.services, check=False)
        for node in NODES:
            wait_for("the containers to go", lambda node=node: not engine(node)("GET", "/containers/json", all=1, filters={"name": [self.id]}), HANG, 1)
            engine(node)("DELETE", f"/volumes/{self.name}_uploads", force=1)
        self.docker("network", "rm", f"{self.name}_net", check=False)

    def image(self, program: str, **build: Any) -> str:
        return builds.push(program, f"1.{next(self.versions)}.0-{self.id}", **build)

    def begin(self) -> None:
        """Makes the network, and an agent that nobody uses. It keeps the network on each node while other tasks come and go."""
        self.docker("network", "create", "--driver", "overlay", f"{self.name}_net")
        self.deploy("agent", {"mode": "global", "update_config": {"order": "start-first", "parallelism": 0}})

    def deploy(self, program: str, deploy: Json | None = None, stack: str = "", **fields: object) -> str:
        """Adds a service and waits until it runs; returns its name."""
        stack = stack or self.name
        deploy = {"endpoint_mode": "dnsrr", "restart_policy": {"delay": "2s"}, **(deploy or {})}
        service = {"image": self.image(program), "stop_grace_period": "1s", "deploy": deploy, **fields}
        file = {"version": "3.8", "services": {program: service}, "networks": {"default": {"external": True, "name": f"{self.name}_net"}}}
        name, count = f"{stack}_{program}", len(NODES) if deploy.get("mode") == "global" else 1
        self.services.append(name)
        self.docker("stack", "deploy", "-c", "-", stack, given=json.dumps(file))
        wait_for(f"{name} to run", lambda: len(tasks(name, "running")) == count, HANG, 1)
        return name

    def api(self, deploy: Json | None = None, redis: str = "redis") -> str:
        self.catalog.parent.mkdir()
        self.catalog.write_text("[]")
        variables = {"REDIS_URL": f"redis://{redis}:6379/0", "POOL_SIZE": "10", "LOG_FORMAT": self.draw.choice(["json", "text"])}
        return self.deploy("api", deploy, environment=variables, volumes=[f"{self.catalog.parent}:/data"])

    def clients(self, redis: str = "redis") -> str:
        """Deploys two clients of Redis; returns the one to ask about."""
        return self.draw.choice([self.api(redis=redis), self.deploy("worker", environment={"QUEUE_HOST": redis})])

    def update(self, service: str, *options: str) -> None:
        self.docker("service", "update", "--detach", *options, service)

    def in_container(self, service: str, verb: str, *words: str) -> None:
        task = wait_for(f"{service} to run", lambda: tasks(service, "running"), HANG, 1)[0]
        node = engine()("GET", f"/nodes/{task['NodeID']}")["Description"]["Hostname"]
        self.docker("--host", f"unix://{engine(node).path}", verb, task["Status"]["ContainerStatus"]["ContainerID"], *words)

    def decoy(self, service: str) -> None:
        """Deploys something harmless."""
        program = service.partition("_")[2]
        self.decoys.append(program)
        if self.draw.random() < 0.5:
            self.update(service, "--image", self.image(program))
        else:
            self.update(service, "--env-add", "LOG_LEVEL=debug")

    def run_well(self, innocent: str = "") -> None:
        """Lets the time before the fault pass. It may begin with a deploy of an innocent service, and end with one of the agent."""
        if innocent and self.draw.random() < 0.6:
            before = {task["ID"] for task in tasks(innocent, "running")}
            self.decoy(innocent)
            wait_for(f"the deploy of {innocent}", lambda: len({task["ID"] for task in tasks(innocent, "running")} - before) == len(before), HANG, 1)
        time.sleep(self.draw.uniform(30, 45))
        if self.draw.random() < 0.5:
            self.decoy(f"{self.name}_agent")
        self.earlier_failures = {task for service in self.services for task in failures(service)}

    def await_failures(self, service: str, count: int) -> str:
        """Waits until the fault has ended so many tasks; returns the first."""
        def enough() -> str:
            new = [task for task in failures(service) if task not in self.earlier_failures]
            return new[0] if len(new) >= count else ""

        return wait_for(f"{count} failures of {service}", enough, HANG, 1)
