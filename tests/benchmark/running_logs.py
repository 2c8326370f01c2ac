"""The time in which the logs of a whole swarm are read, on a lab of its own without seeds."""
import os
import shlex
import statistics
import subprocess
import time
from unittest import mock

from benchmark.deploys import build
from benchmark.figures import OPTIONS, ROOT, duration, row, verdict
from benchmark.programs import Console, environment
from benchmark.rollbacks import docker

SERVICES = 60
LIMIT = 5
# More lines than are read of a log, and then one each second.
SCRIPT = r"""printf '10.0.0.1 - - "GET /orders/%s HTTP/1.1" 200 30\n' $(seq 500); while sleep 1; do echo 'INFO job done'; done"""


def lab(command: str) -> str:
    env = {**os.environ, "PINNACE_LAB_SPARE": "1"}
    return subprocess.check_output([os.path.join(ROOT, "tests/lab", command), "--name", "bench-logs"], env=env, text=True)


def create_services() -> None:
    image = build(0)
    for nth in range(SERVICES):
        docker("service", "create", "-d", "--name", f"s{nth // 10}_{nth}", "--label", f"com.docker.stack.namespace=s{nth // 10}",
               "--no-healthcheck", "--entrypoint", "sh", image, "-c", SCRIPT)
    until = time.monotonic() + 300
    while docker("service", "ls", "--format", "{{.Replicas}}").split() != ["1/1"] * SERVICES:
        assert time.monotonic() < until, "the services do not start"
        time.sleep(1)
    assert "/orders/500" in docker("service", "logs", "s0_0")


def by_console(path: str) -> float:
    """A service counts as healthy once its log was read."""
    with Console(path) as console:
        return float(console.wait(b"%d services healthy" % SERVICES, 30) - console.begun)


def by_status(path: str) -> float:
    begun = time.monotonic()
    said = subprocess.check_output([OPTIONS.program, "status"], env=environment(path), text=True, stderr=subprocess.STDOUT)
    assert "not checked" not in said, said
    return time.monotonic() - begun


def running_logs() -> list[object]:
    """The console's first round, and `status`."""
    try:
        exports = dict(shlex.split(line)[1].split("=", 1) for line in lab("up").splitlines())
        with mock.patch.dict(os.environ, exports):
            create_services()
            path = os.environ["DOCKER_HOST"].removeprefix("unix://")
            rows: list[object] = []
            for name, measure in (("the console", by_console), ("`status`", by_status)):
                median = statistics.median(measure(path) for _ in range(OPTIONS.turns))
                rows.append(row(f"{SERVICES} logs are read by {name}", duration(median), limit=verdict(f"at most {LIMIT} s", median <= LIMIT)))
            return rows
    finally:
        lab("down")
