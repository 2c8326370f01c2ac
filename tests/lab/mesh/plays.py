"""The plays. Each checks which versions run and answer, and records its requests; the caller judges those that failed."""
import contextlib
from collections.abc import Iterator
from dataclasses import dataclass

from . import builds
from .commands import run, say, wait_for
from .operators import Operator
from .stack import FIRST_VERSION, expect_image, has_failed, wait_for_tasks
from .traffic import Client, Counts

# How many answers show who serves a route.
SAMPLE_SIZE = 6


@dataclass
class Result:
    play: str
    operator: str
    routes: dict[str, Counts]


class Plays:
    def __init__(self, operator: Operator) -> None:
        self.operator = operator
        self.stack = operator.stack
        self.clients: dict[str, Client] = {}
        self.results: list[Result] = []

    def expect_served_by(self, versions: list[str]) -> None:
        """Waits for these tasks, which must then answer the next requests on each route."""
        wait_for_tasks(self.stack.web, versions)
        first = {client: len(client.requests) for client in self.clients.values()}
        wait_for("answers on each route", lambda: all(len(client.answers(first[client])) >= SAMPLE_SIZE for client in first))
        for route, client in self.clients.items():
            answers = client.answers(first[client])
            assert set(answers) == set(versions), f"{route}: {answers} answered instead of {versions}"

    @contextlib.contextmanager
    def under_requests(self, play: str, versions: list[str]) -> Iterator[None]:
        """Exactly these versions must answer: the first before the play, and the last after it."""
        say(f"== {self.operator.name}: {play}")
        self.clients = {route: Client(url) for route, url in self.stack.routes.items()}
        try:
            self.expect_served_by([versions[0]] * self.stack.replicas)
            yield
            expect_image(self.stack.web, versions[-1])
            self.expect_served_by([versions[-1]] * self.stack.replicas)
        finally:
            routes = {route: client.finish() for route, client in self.clients.items()}
            say(str(routes))
        run("docker", "service", "ps", self.stack.web)
        for route, counts in routes.items():
            assert set(counts.answered) == set(versions), f"{route}: {counts.answered} answered instead of {versions}"
        self.results.append(Result(play, self.operator.name, routes))

    def first_deploy(self) -> None:
        self.operator.deploy(FIRST_VERSION)
        wait_for_tasks(self.stack.web, [FIRST_VERSION] * self.stack.replicas)
        self.stack.open_routes()

    def update_and_rollback(self) -> None:
        with self.under_requests("Update", [FIRST_VERSION, "1.1"]):
            self.operator.deploy("1.1")
        with self.under_requests("Rollback", ["1.1", FIRST_VERSION]):
            self.operator.roll_back()

    def failed_deploys(self) -> None:
        with self.under_requests("Deploy of an unhealthy server", [FIRST_VERSION]):
            self.operator.deploy_unhealthy_web()
            assert has_failed(self.stack.web, builds.UNHEALTHY), "the deploy failed for another reason"
        with self.under_requests("Deploy whose worker crashes", [FIRST_VERSION, "1.2", FIRST_VERSION]):
            self.operator.deploy_crashing_worker("1.2")
            expect_image(self.stack.worker, FIRST_VERSION)
            wait_for_tasks(self.stack.worker, [FIRST_VERSION])

    def canaries(self) -> None:
        with self.under_requests("Canary, rolled back", [FIRST_VERSION, "1.3", FIRST_VERSION]):
            self.operator.start_canary("1.3")
            self.expect_served_by([FIRST_VERSION, "1.3"])
            self.operator.roll_back_canary()
        with self.under_requests("Canary, continued", [FIRST_VERSION, "1.4"]):
            self.operator.start_canary("1.4")
            self.expect_served_by([FIRST_VERSION, "1.4"])
            self.operator.continue_canary()
