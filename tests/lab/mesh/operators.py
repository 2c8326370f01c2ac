"""The same operations, with pinnace and with plain Docker."""
import os
import re

from . import builds
from .commands import TIMEOUT_SECONDS, run, wait_for
from .stack import Stack, has_failed, wait_for_tasks

PROGRAM = os.path.abspath(os.environ["PINNACE"])
EXIT_ROLLED_BACK = 1
EXIT_HELD = 5


class Pinnace:
    name = "pinnace"

    def __init__(self, stack: Stack) -> None:
        self.stack = stack
        self.held_change = ""

    def change(self, *arguments: object, exit_code: int = 0) -> str:
        return run(PROGRAM, *arguments, "--stuck", f"{TIMEOUT_SECONDS}s", exit_code=exit_code)

    def deploy(self, version: str) -> None:
        self.change("deploy", self.stack.name, "--stack-file", self.stack.file(version))

    def deploy_unhealthy_web(self) -> None:
        self.change("deploy", self.stack.name, "--stack-file", self.stack.file(builds.UNHEALTHY), exit_code=EXIT_ROLLED_BACK)

    def deploy_crashing_worker(self, version: str) -> None:
        self.change("deploy", self.stack.name, "--stack-file", self.stack.file(version, builds.CRASHING), exit_code=EXIT_ROLLED_BACK)

    def roll_back(self) -> None:
        self.change("rollback", self.stack.web)

    def start_canary(self, version: str) -> None:
        output = self.change("apply", self.stack.name, "--pin", f"web={builds.web(version)}", "--canary", 1, exit_code=EXIT_HELD)
        self.held_change = re.findall(rf"{self.stack.name}#\d+", output)[-1]

    def continue_canary(self) -> None:
        self.change("resume", self.held_change, "--continue")

    def roll_back_canary(self) -> None:
        self.change("resume", self.held_change, "--roll-back")


class Docker:
    """An operator who rolls back as soon as a task has failed. A canary is an update with a long delay."""
    name = "Docker"

    def __init__(self, stack: Stack) -> None:
        self.stack = stack

    def deploy(self, version: str) -> None:
        run("docker", "stack", "deploy", "--compose-file", self.stack.file(version), self.stack.name)

    def deploy_unhealthy_web(self) -> None:
        self.deploy(builds.UNHEALTHY)
        wait_for("web to fail", lambda: has_failed(self.stack.web, builds.UNHEALTHY))
        self.roll_back()

    def deploy_crashing_worker(self, version: str) -> None:
        run("docker", "stack", "deploy", "--compose-file", self.stack.file(version, builds.CRASHING), self.stack.name)
        wait_for_tasks(self.stack.web, [version])
        wait_for("the worker to fail", lambda: has_failed(self.stack.worker, builds.CRASHING))
        run("docker", "service", "rollback", "--detach", self.stack.worker)
        self.roll_back()

    def roll_back(self) -> None:
        run("docker", "service", "rollback", "--detach", self.stack.web)

    def start_canary(self, version: str) -> None:
        run("docker", "service", "update", "--detach", "--image", builds.web(version), "--update-delay", "24h", self.stack.web)

    def continue_canary(self) -> None:
        run("docker", "service", "update", "--detach", "--update-delay", "0s", self.stack.web)

    def roll_back_canary(self) -> None:
        self.roll_back()


Operator = Pinnace | Docker
