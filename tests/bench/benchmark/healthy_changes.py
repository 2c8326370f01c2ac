"""The time of changes that go well, beside that of an older binary. Most of it is the settle time, which also covers the watch."""
import json
import os
import statistics
import subprocess
import time

from benchmark.deploys import pinnace
from benchmark.figures import OPTIONS, ROOT, duration, ratio_of, row, verdict
from benchmark.rollbacks import docker

LIMIT = 1.05
NEIGHBOURS = 8
# Each task logs ten requests a second, so the watch has something to read.
PROGRAM = "while :; do echo 'GET /products 200'; sleep 0.1; done"


def push(repository: str, patch: int) -> str:
    image = f"{os.environ['PINNACE_LAB_REGISTRY']}/{repository}:1.0.{patch}"
    command = [os.path.join(ROOT, "tests/lab/images.py"), "push", image, "--cmd", json.dumps(["sh", "-c", f": {patch}; {PROGRAM}"])]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return image


def seconds(program: str, *command: str) -> float:
    begun = time.monotonic()
    pinnace(*command, program=program)
    return time.monotonic() - begun


def healthy_changes() -> list[object]:
    """One service of a stack gets a new image, returns to the old one, and is refreshed. The other services are its clients."""
    stack = f"bench-{os.getpid()}-healthy"
    server = f"{stack}_api"
    client = {"image": push(f"{stack}/client", 0), "environment": {"API": "http://api"}, "stop_grace_period": "0s"}
    services = {"api": {"image": push(f"{stack}/api", 0), "stop_grace_period": "0s"}, **{f"c{nth}": client for nth in range(NEIGHBOURS)}}
    programs = list(filter(None, (OPTIONS.program, OPTIONS.baseline)))
    times: dict[str, list[list[float]]] = {verb: [[] for _ in programs] for verb in ("apply", "rollback", "refresh")}
    patches = iter(range(1, 1000))
    try:
        pinnace("deploy", stack, "--stack-file", "-", given=json.dumps({"version": "3.8", "services": services}))
        for _ in range(min(OPTIONS.turns, 5)):
            for side, program in enumerate(programs):
                times["apply"][side].append(seconds(program, "apply", server, "--pin", push(f"{stack}/api", next(patches))))
                times["rollback"][side].append(seconds(program, "rollback", server))
                newest = push(f"{stack}/api", next(patches))
                times["refresh"][side].append(seconds(program, "refresh", server))
                assert newest in docker("service", "inspect", server), f"the refresh did not take {newest}"
    finally:
        docker("stack", "rm", stack)

    rows: list[object] = []
    for verb, (ours, *baseline) in times.items():
        what, own = f"A healthy `{verb}` beside {NEIGHBOURS} clients", duration(statistics.median(ours))
        if baseline:
            ratio, theirs = ratio_of(ours, baseline[0]), duration(statistics.median(baseline[0]))
            rows.append(row(what, own, f"the baseline {theirs}", ratio, verdict(f"at most {LIMIT} ×", ratio <= LIMIT)))
        else:
            rows.append(row(what, own))
    return rows
