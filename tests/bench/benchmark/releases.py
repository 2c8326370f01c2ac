"""What the releases of a swarm cost those who do not need them."""
import functools
import os
import statistics
import time

from benchmark import figures
from benchmark.figures import OPTIONS, duration, row, verdict
from benchmark.parts import first_screen
from benchmark.programs import run
from benchmark.swarms import Engine, simulated, world

GROUPS = 100
KEPT = 10
LIMIT = 1.1


def deploy(path: str, number: int) -> None:
    """Gives one service of each stack another label."""
    engine = Engine(path)
    for group in range(GROUPS):
        engine.change(f"s{group}_x{group * 10}", label=f"release={number}")


def count(path: str) -> int:
    return sum(config["Spec"]["Name"].startswith("pinnace.release.") for config in Engine(path).call("GET", "/configs"))


def status(path: str) -> float:
    return float(run(OPTIONS.program, "status", path=path)[0])


def releases() -> list[list[str]]:
    """The first list and `status` with ten releases of each of 100 stacks, beside a twin of that swarm without any."""
    config = os.path.join(OPTIONS.folder, "releases.toml")
    with open(config, "w") as file:
        file.write("settle_seconds = 1\n")
    with simulated(world(GROUPS * 10)) as (ours, _), simulated(world(GROUPS * 10)) as (twin, _):
        for number in range(1, KEPT + 1):
            deploy(ours, number)
            deploy(twin, number)
            deadline = time.monotonic() + 120
            while count(ours) < GROUPS * number:
                assert time.monotonic() < deadline, f"release {number} is not stored"
                run(OPTIONS.program, "releases", "enable", "--config", config, path=ours)
        rows = []
        for what, measure in (("Start to first screen", first_screen), ("`status`", status)):
            times = figures.by_turns({"with": functools.partial(measure, ours), "without": functools.partial(measure, twin)})
            ratio = figures.ratio_of(times["with"], times["without"])
            rows.append(row(f"{what}, {GROUPS} stacks with {KEPT} releases each", duration(statistics.median(times["with"])),
                            f"without releases {duration(statistics.median(times['without']))}", ratio, verdict(f"at most {LIMIT} ×", ratio <= LIMIT)))
        return rows
