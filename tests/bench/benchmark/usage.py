"""The time in which the sampler measures all nodes of the lab."""
import json
import os
import pathlib
import statistics
import subprocess
import time

from benchmark.deploys import build
from benchmark.figures import OPTIONS, duration, row, verdict
from benchmark.programs import environment


def sampler() -> list[object]:
    """`top --all-nodes` on three nodes, from its start to its end. The first turn also pulls the image."""
    config = pathlib.Path(OPTIONS.folder, "sampler.toml")
    config.write_text(f"probe_image = '{build(0)}'\n")
    env = environment(os.environ["DOCKER_HOST"].removeprefix("unix://"))
    times = []
    for _ in range(OPTIONS.turns):
        begun = time.monotonic()
        done = subprocess.run([OPTIONS.program, "top", "--all-nodes", "--json", "--config", config], env=env, check=True, capture_output=True)
        times.append(time.monotonic() - begun)
        assert all(node["usage"] for node in json.loads(done.stdout)["nodes"]), done.stdout
    median = statistics.median(times)
    return [row("All nodes are measured", duration(median), limit=verdict("at most 5 s", median <= 5))]
