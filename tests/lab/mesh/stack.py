"""The stack under test: a start-first `web` with a health check, and the two routes to it."""
import itertools
import json
from pathlib import Path
from typing import Any

from . import builds
from .commands import run, wait_for
from .guest import ADDRESS, FOLDER, api
from .traffic import is_served

FIRST_VERSION = "1.0"
NETWORK = "back"
NUMBERS = itertools.count(1)
ENDED = {"complete", "shutdown", "failed", "rejected"}


def version_of(task_spec: dict[str, Any]) -> str:
    return str(task_spec["ContainerSpec"]["Image"].partition("@")[0].rpartition(":")[2])


def create_network() -> None:
    run("docker", "network", "create", "--driver", "overlay", "--attachable", NETWORK)


class Stack:
    """With one replica, `web` also has a writable volume, and a `worker` beside it."""

    def __init__(self, replicas: int, rollback_order: str | None = None) -> None:
        number = next(NUMBERS)
        self.name = f"site{number}"
        self.web = f"{self.name}_web"
        self.worker = f"{self.name}_worker"
        self.replicas = replicas
        self.rollback_order = rollback_order
        self.mesh_port = 8000 + number
        self.proxy_port = 9000 + number
        self.routes = {"mesh": f"http://{ADDRESS}:{self.mesh_port}/", "VIP": f"http://{ADDRESS}:{self.proxy_port}/"}

    def file(self, web: str, worker: str = FIRST_VERSION) -> Path:
        """Writes the stack file with these versions."""
        deploy = {"replicas": self.replicas, "update_config": {"order": "start-first"}}
        if self.rollback_order:
            deploy["rollback_config"] = {"order": self.rollback_order}
        services: dict[str, Any] = {"web": {"image": builds.web(web), "ports": [f"{self.mesh_port}:80"], "deploy": deploy}}
        if self.replicas == 1:
            services["web"]["volumes"] = ["uploads:/uploads"]
            # So the new `web` has replaced the old one by the time that the worker can fail.
            services["worker"] = {"image": builds.worker(worker), "depends_on": ["web"]}

        path = FOLDER / f"{self.name}.yml"
        networks = {"default": {"name": NETWORK, "external": True}}
        path.write_text(json.dumps({"version": "3.8", "services": services, "networks": networks, "volumes": {"uploads": {}}}))
        return path

    def open_routes(self) -> None:
        """Starts a proxy to the virtual address. It is a plain container, so its own port is not part of the mesh."""
        network = api(f"networks/{NETWORK}")["Id"]
        addresses = api(f"services/{self.web}")["Endpoint"]["VirtualIPs"]
        vip = next(address["Addr"].partition("/")[0] for address in addresses if address["NetworkID"] == network)
        run("docker", "run", "--detach", "--network", NETWORK, "--publish", f"{self.proxy_port}:80", builds.proxy(vip))
        wait_for("an answer on each route", lambda: all(is_served(url) for url in self.routes.values()))

    def remove(self) -> None:
        """Ends the health checks, which would slow down the next stack. The proxy stays, and keeps the network on the node."""
        run("docker", "stack", "rm", self.name)


def tasks(service: str) -> list[dict[str, Any]]:
    return list(api(f'tasks?filters={{"service":["{service}"]}}'))


def expect_image(service: str, version: str) -> None:
    found = version_of(api(f"services/{service}")["Spec"]["TaskTemplate"])
    assert found == version, f"{service} has version {found} instead of {version}"


def wait_for_tasks(service: str, versions: list[str]) -> None:
    """Waits until one task runs for each of these versions, and all others have ended."""
    def holds() -> bool:
        live = [task for task in tasks(service) if task["Status"]["State"] not in ENDED]
        are_running = all(task["Status"]["State"] == task["DesiredState"] == "running" for task in live)
        return are_running and sorted(version_of(task["Spec"]) for task in live) == sorted(versions)

    wait_for(f"{service} to run {versions}", holds)


def has_failed(service: str, version: str) -> bool:
    return any(task["Status"]["State"] == "failed" and version_of(task["Spec"]) == version for task in tasks(service))
