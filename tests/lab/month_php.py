#!/usr/bin/env python3
"""Plays a month of releases of a Laravel shop under noisy traffic, with one command line. PINNACE is the program.

A good release must exit with 0, whatever it logs. One that breaks the checkout must exit with 5, and quote the error.
"""
import collections
import os
import pathlib
import subprocess
import sys
import tempfile
import time

sys.dont_write_bytecode = True

import images
from bookshop import builds
from bookshop.crowd import CHECKOUT, VISITS, Crowd
from customer import Customer
from patroni import docker, wait_for

STACK, PORT = f"bookshop{os.getpid()}", 8082
PROGRAM = os.path.abspath(os.environ["PINNACE"])
ERROR = "no column named coupon"
# So many checkouts take 30 s.
BASELINE = 12
NOISE = {"orders", "deprecations", "handled", "views", "summary", "slow-queries", "retries", "long-access-log", "debug"}


class Month:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder, self.customer, self.releases = folder, Customer(PORT), 0
        self.crowd = Crowd(self.customer.url)
        self.nginx, self.probe = builds.nginx(), f"{os.environ['PINNACE_LAB_REGISTRY']}/month/busybox:1"
        self.serving = ""
        self.features: set[str] = set()
        self.misjudged: list[str] = []
        images.push(self.probe)

    def release(self, what: str, features: set[str], code: int, says: str = "") -> None:
        """Runs a pipeline on a fresh machine. The month goes on after a wrong verdict, so that one run shows them all."""
        self.releases += 1
        image = builds.app(f"{self.releases}: {what}", features)
        home = self.folder / str(self.releases)
        (home / "pinnace").mkdir(parents=True)
        (home / "pinnace/config.toml").write_text(f"probe_image = '{self.probe}'\n")
        (home / "stack.yml").write_text((builds.HERE / "stack.yml").read_text())
        variables = {"IMAGE": image, "NGINX": self.nginx, "PORT": str(PORT)}
        environment = {**os.environ, **variables, "XDG_STATE_HOME": str(home), "XDG_CONFIG_HOME": str(home), "no_proxy": "*"}
        command = [PROGRAM, "deploy", STACK, "--stack-file", "stack.yml"]
        began = time.monotonic()
        done = subprocess.run(command, cwd=home, env=environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        print(f"== {what}: exit code {done.returncode} after {time.monotonic() - began:.0f} s\n{done.stdout}", flush=True)
        assert done.returncode in (0, 5), what
        if done.returncode != code:
            self.misjudged.append(f"{what}: exit code {done.returncode} instead of {code}")
        elif says not in done.stdout:
            self.misjudged.append(f"{what}: does not quote '{says}'")
        assert docker("service", "inspect", f"{STACK}_app", "--format", "{{.Spec.TaskTemplate.ContainerSpec.Image}}").startswith(image), what
        self.serving = image.rpartition(":")[2]
        self.customer.wait_for_tag(self.serving)

    def good(self, what: str, features: set[str]) -> None:
        self.release(what, features, 0)
        self.features = features
        wait_for("a checkout", lambda: self.crowd.checkouts(self.serving) or self.crowd.surprises(self.serving))
        assert not self.crowd.surprises(self.serving), f"{what}: {self.crowd.surprises(self.serving)}"

    def add(self, what: str, *features: str) -> None:
        self.good(what, self.features | set(features))

    def broken(self, what: str) -> None:
        self.release(what, self.features | {"broken-checkout"}, 5, ERROR)
        wait_for("a checkout", lambda: self.crowd.checkouts(self.serving) or self.crowd.surprises(self.serving))
        assert self.crowd.surprises(self.serving) == {(CHECKOUT, 500)}, f"{what}: {self.crowd.surprises(self.serving)}"

    def serve(self) -> None:
        """Gives the next release a log to be compared with."""
        enough = self.crowd.checkouts(self.serving) + BASELINE
        wait_for(f"{BASELINE} further checkouts", lambda: self.crowd.checkouts(self.serving) >= enough)


def play(month: Month) -> None:
    add = month.add
    add("the first deploy")
    month.serve()

    # Twelve good releases: five that follow a broken one, and seven more.
    fixes: dict[str, list[str]] = {
        "the fix alone": [],
        "a fix that logs 'order placed' at INFO": ["orders"],
        "a fix that logs '0 failed, no errors' at INFO": ["summary"],
        "a fix with paths and times in the access log": ["long-access-log"],
        "a fix that warns of slow queries": ["slow-queries"],
    }
    for number, (what, features) in enumerate(fixes.items(), 1):
        month.broken(f"a broken checkout, {number} of 5")
        add(what, *features)
        month.serve()
    quiet = month.features
    add("deprecation warnings on every book's page", "deprecations")
    add("a handled exception at ERROR, with status 200", "handled")
    add("a line at INFO for every page view", "views")
    add("JSON through Monolog", "json")
    month.good("a revert to plain lines", quiet)
    add("a payment that is retried, at WARNING", "retries")
    month.good("a release that logs less", set())

    for number in range(1, 6):
        month.good(f"all the noise at once, {number} of 5", NOISE)

    answers = list(month.crowd.answers)
    print(f"{month.releases} pipelines; answers by status: {dict(collections.Counter(answer.status for answer in answers))}")
    assert {answer.visit for answer in answers if answer.status == answer.visit.status} == set(VISITS), "a kind of noise is missing"
    assert not month.misjudged, "\n".join(["wrong verdicts:", *month.misjudged])


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        month = Month(pathlib.Path(folder))
        month.customer.start()
        month.crowd.start()
        try:
            play(month)
        finally:
            month.crowd.stop()
            docker("stack", "rm", STACK)


if __name__ == "__main__":
    main()
