"""Compares the usage that pinnace measures with `docker stats`, on the guest's cgroup 2."""
import json
import os
import statistics
import sys

import images

from .commands import run, wait_for
from .guest import FOLDER, REGISTRY, api

PROGRAM = os.path.abspath(os.environ["PINNACE"])
READINGS = 5
SCRIPT = "head -c 20000000 /dev/zero >/dev/shm/held; touch /ready; while :; do :; done"


def by_docker(container: str) -> tuple[float, float]:
    cpu, memory, *_ = run("docker", "stats", "--no-stream", "--format", "{{.CPUPerc}} {{.MemUsage}}", container).split()
    return float(cpu.removesuffix("%")) / 100, float(memory.removesuffix("MiB")) * 2**20


def by_pinnace(*flags: str) -> tuple[float, float]:
    view = json.loads(run("sh", "-c", '"$@" 2>/dev/null', "-", PROGRAM, "top", "steady", "--json", "--config", FOLDER / "usage.toml", *flags))
    if flags and not view["nodes"][0]["usage"]:
        sys.exit(f"the sampler did not answer: {view}")
    usage = view["services"][0]["usage"]
    return usage["nano_cpus"] / 1e9, usage["memory_bytes"]


def mean(readings: list[tuple[float, float]]) -> list[float]:
    return [statistics.mean(amounts) for amounts in zip(*readings, strict=True)]


def check() -> None:
    if api("/info")["CgroupVersion"] != "2":
        sys.exit("the guest has no cgroup 2")
    image = f"{REGISTRY}/usage:1"
    images.push(image)
    (FOLDER / "usage.toml").write_text(f"probe_image = '{image}'\n")
    run("docker", "service", "create", "--quiet", "--name", "steady", "--no-healthcheck", "--limit-cpu", "0.25", "--entrypoint", "sh", image, "-c", SCRIPT)
    container = run("docker", "ps", "--quiet", "--filter", "name=steady").strip()
    wait_for("its memory", lambda: "/ready" in run("docker", "diff", container))

    expected = mean([by_docker(container) for _ in range(READINGS)])
    for way, flags in (("engine", ()), ("sampler", ("--all-nodes",))):
        measured = mean([by_pinnace(*flags) for _ in range(READINGS)])
        print(f"CPUs and bytes by the {way}: {measured}; by docker stats: {expected}", flush=True)
        if any(abs(ours / theirs - 1) > 0.1 for ours, theirs in zip(measured, expected, strict=True)):
            sys.exit("they differ by more than a tenth")
    run("docker", "service", "rm", "steady")
