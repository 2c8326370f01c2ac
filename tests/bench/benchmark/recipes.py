"""What an update of etcd and of Redis with Sentinel costs their clients, beside `docker service update`, on the lab."""
import json
import os
import statistics
import subprocess
import time
from typing import Any

from benchmark.figures import OPTIONS, ROOT, duration, ratio_of, row, verdict
from benchmark.programs import environment

STACK = f"bench-cluster-{os.getpid()}"
MEMBERS = (1, 2, 3)


def tool(verb: str, kind: str) -> Any:
    return json.loads(subprocess.check_output([os.path.join(ROOT, "tests/lab/clusters.py"), verb, f"{STACK}-{kind}", kind]))


def measure(kind: str, commands: list[list[str]]) -> dict[str, float]:
    env = environment(os.environ["DOCKER_HOST"].removeprefix("unix://"))
    tool("write", kind)
    begun = time.monotonic()
    for command in commands:
        subprocess.run(command, env=env, check=True, stdout=subprocess.DEVNULL)
    return {"seconds": time.monotonic() - begun, **tool("count", kind)}


def rows(kind: str, title: str, limit: float | None) -> list[object]:
    stack = f"{STACK}-{kind}"
    try:
        images = tool("up", kind)
        docker = [["docker", "service", "update", "-q", "--image", images["v2"], f"{stack}_{kind}-{member}"] for member in MEMBERS]
        pinnace = [[OPTIONS.program, "apply", stack, "--ack", *(f"--pin={kind}-{member}={images['v1']}" for member in MEMBERS)]]
        turns = [(measure(kind, docker), measure(kind, pinnace)) for _ in range(OPTIONS.turns)]
    finally:
        tool("down", kind)

    def both(key: str) -> tuple[list[float], list[float]]:
        return [ours[key] for _, ours in turns], [rival[key] for rival, _ in turns]

    (failed, failed_rival), (lost, lost_rival), (seconds, seconds_rival) = both("failed"), both("lost"), both("seconds")
    ratio, median = sum(failed) / max(sum(failed_rival), 1), statistics.median
    return [row(f"Update of {title}: failed writes in {len(turns)} turns", f"{sum(failed):.0f}", f"`docker service update` {sum(failed_rival):.0f}",
                ratio, "" if limit is None else verdict(f"at most {limit} ×", ratio <= limit)),
            row(f"Update of {title}: lost writes", f"{sum(lost):.0f}", f"`docker service update` {sum(lost_rival):.0f}", None, verdict("none", not sum(lost))),
            row(f"Update of {title}: time", duration(median(seconds)), f"`docker service update` {duration(median(seconds_rival))}",
                ratio_of(seconds, seconds_rival))]


def recipes() -> list[object]:
    """Updates of three members under ten writes a second, with the manual's labels; Docker takes them one after another."""
    return rows("etcd", "etcd", None) + rows("redis", "Redis with Sentinel", 1)
