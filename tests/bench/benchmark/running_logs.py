"""What it costs to read the logs of a whole swarm. The lab is one of its own, without seeds."""
import contextlib
import os
import shlex
import statistics
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from benchmark.deploys import build
from benchmark.figures import (
    OPTIONS,
    ROOT,
    count_of,
    duration,
    number,
    row,
    verdict,
    volume,
)
from benchmark.programs import COMPLETE, Console, environment, run
from benchmark.rollbacks import docker
from benchmark.swarms import Proxy, simulated, world

SERVICES = 60
LIMIT = 5
# More lines than are read of a log, and then one each second.
SCRIPT = r"""printf '10.0.0.1 - - "GET /orders/%s HTTP/1.1" 200 30\n' $(seq 500); while sleep 1; do echo 'INFO job done'; done"""
BUSY_SERVICES = 10
BUSY_LINE = '10.0.0.1 - - [02/Jan/2027:03:00:00 +0000] "GET /products/%s HTTP/1.1" 200 3012 "-" "Mozilla/5.0 (X11; Linux x86_64) Firefox/128.0"'
BUSY_SCRIPT = f"numbers=$(seq 200); while sleep 1; do printf '{BUSY_LINE}\\n' $numbers; done"
# Of a minute in which ten services log 200 lines a second, which is 30 MB.
MOST_BYTES = 5 << 20


def lab(command: str) -> str:
    env = {**os.environ, "PINNACE_LAB_SPARE": "1"}
    return subprocess.check_output([os.path.join(ROOT, "tests/lab", command), "--name", "bench-logs"], env=env, text=True)


def create_services(busy: int) -> None:
    image = build(0)
    for nth in range(SERVICES):
        docker("service", "create", "-d", "--name", f"s{nth // 10}_{nth}", "--label", f"com.docker.stack.namespace=s{nth // 10}",
               "--no-healthcheck", "--entrypoint", "sh", image, "-c", BUSY_SCRIPT if nth >= SERVICES - busy else SCRIPT)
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


@contextlib.contextmanager
def empty_swarm() -> Iterator[str]:
    """Yields the socket of a lab without services."""
    try:
        exports = dict(shlex.split(line)[1].split("=", 1) for line in lab("up").splitlines())
        with mock.patch.dict(os.environ, exports):
            yield os.environ["DOCKER_HOST"].removeprefix("unix://")
    finally:
        lab("down")


@contextlib.contextmanager
def swarm(busy: int) -> Iterator[str]:
    """Yields the socket of a lab with the services."""
    with empty_swarm() as path:
        create_services(busy)
        yield path


def running_logs() -> list[object]:
    """The console's first round, and `status`."""
    rows: list[object] = []
    with swarm(0) as path:
        for name, measure in (("the console", by_console), ("`status`", by_status)):
            median = statistics.median(measure(path) for _ in range(OPTIONS.turns))
            rows.append(row(f"{SERVICES} logs are read by {name}", duration(median), limit=verdict(f"at most {LIMIT} s", median <= LIMIT)))
    return rows


def idle_minute(path: str) -> tuple[int, int, float]:
    """Returns the calls, the bytes of their answers and the CPU seconds of a minute: the mean of the fourth and fifth without a key."""
    proxy = Proxy.of_engine(path)
    with Console(proxy.path) as console:
        console.wait(COMPLETE)
        console.rest(180)
        calls, received, cpu = len(proxy.requests), proxy.bytes, console.work()[0]
        console.rest(120)
        return (len(proxy.requests) - calls) // 2, (proxy.bytes - received) // 2, (console.work()[0] - cpu) / 2


def simulated_calls(services: int) -> int:
    stack = 'stack = "s0"\nenv = ["SIM_LOGS_EVERY=5 GET /products 200"]\n'
    with simulated(world(services).replace('stack = "s0"\n', stack)) as (path, _):
        return idle_minute(path)[0]


def busy_logs() -> list[object]:
    """An idle console, while ten services log 200 lines a second: on the lab, and then on simulated swarms of two sizes."""
    with swarm(BUSY_SERVICES) as path:
        calls, received, cpu = idle_minute(path)
        watch = 30 * statistics.median(run("docker", "service", "ls", path=path)[1] for _ in range(9))
    with ThreadPoolExecutor(2) as pool:
        small, large = pool.map(simulated_calls, (100, 5000))
    name = f"An idle minute, {SERVICES} services, {BUSY_SERVICES} of them busy"
    return [
        row(name, f"{number(cpu)} s CPU", f"`watch docker service ls` {number(watch)} s CPU", cpu / watch, verdict("at most a fifth", 5 * cpu <= watch)),
        row("What it reads", f"{volume(received)} in {count_of(calls, 'call')}", limit=verdict(f"at most {volume(MOST_BYTES)}", received <= MOST_BYTES)),
        row("Its calls with 5,000 services", count_of(large, "call"), f"{count_of(small, 'call')} with 100", large / small,
            verdict("at most a tenth more", large <= 1.1 * small)),
    ]
