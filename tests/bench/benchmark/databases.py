"""What an update of a Patroni cluster costs its clients, beside `docker service update`, on the lab."""
import json
import os
import statistics
import subprocess
import time
from typing import Any

from benchmark.figures import OPTIONS, ROOT, duration, ratio_of, row
from benchmark.programs import environment

STACK = f"bench-pg-{os.getpid()}"


def tool(verb: str, *options: str) -> Any:
    return json.loads(subprocess.check_output([os.path.join(ROOT, "tests/lab/patroni.py"), verb, STACK, *options]))


def measure(commands: list[list[str]]) -> tuple[float, int]:
    """Runs the commands with pg-1 as the primary; returns their seconds, and the writes that failed."""
    env = environment(os.environ["DOCKER_HOST"].removeprefix("unix://"))
    tool("lead", "1")
    tool("write")
    begun = time.monotonic()
    for command in commands:
        subprocess.run(command, env=env, check=True, stdout=subprocess.DEVNULL)
    seconds = time.monotonic() - begun
    tool("whole")
    counted = tool("count")
    assert counted["lost"] == 0, f"{commands[0][0]}: {counted}"
    return seconds, counted["failed"]


def databases() -> list[object]:
    """Updates of three members under ten writes a second; Docker takes them one after another, the primary first."""
    try:
        images = tool("up")
        docker = [["docker", "service", "update", "-q", "--image", images["v2"], f"{STACK}_pg-{member}"] for member in (1, 2, 3)]
        pinnace = [[OPTIONS.program, "apply", STACK, "--ack", *(f"--pin=pg-{member}={images['v1']}" for member in (1, 2, 3))]]
        turns = [(*measure(pinnace), *rival) for rival in (measure(docker) for _ in range(min(OPTIONS.turns, 3)))]
    finally:
        tool("down")
    time_ours, failed_ours, time_docker, failed_docker = zip(*turns)
    median = statistics.median
    return [row("Update of a Patroni cluster: failed writes", f"{median(failed_ours):.0f}", f"`docker service update` {median(failed_docker):.0f}",
                ratio_of(failed_ours, failed_docker)),
            row("Update of a Patroni cluster: time", duration(median(time_ours)), f"`docker service update` {duration(median(time_docker))}",
                ratio_of(time_ours, time_docker))]
