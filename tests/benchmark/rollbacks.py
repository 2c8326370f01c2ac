"""The time of a rollback beside that of `docker service rollback`, on the lab."""
import json
import os
import statistics
import subprocess
import time
from collections.abc import Callable

from benchmark.figures import OPTIONS, ROOT, by_turns, duration, ratio_of, row
from benchmark.programs import environment

REPLICAS = 6
DELAY = "20s"


def docker(*command: str) -> str:
    return subprocess.run(["docker", *command], check=True, capture_output=True, text=True).stdout


def wait_until_all_run(service: str, image: str) -> None:
    tasks = json.dumps({"service": [service], "desired-state": ["running"]})
    ask = ["curl", "-sG", "--unix-socket", os.environ["DOCKER_HOST"].removeprefix("unix://"), "http://docker/tasks", "--data-urlencode", f"filters={tasks}"]
    until = time.monotonic() + 300
    while time.monotonic() < until:
        listed = json.loads(subprocess.check_output(ask))
        if [(task["Status"]["State"], task["Spec"]["ContainerSpec"]["Image"].partition("@")[0]) for task in listed] == [("running", image)] * REPLICAS:
            return
        time.sleep(0.2)
    raise TimeoutError(f"{service} does not run {image}")


def timed(good: str, bad: str, command: Callable[[str], list[str]]) -> float:
    """Deploys a bad image that keeps running, and returns the seconds from the start of a command until all tasks run the good one."""
    service = f"bench-{os.getpid()}-{time.monotonic_ns()}"
    docker("service", "create", "-q", "--name", service, "--replicas", str(REPLICAS), "--update-delay", DELAY, good)
    try:
        # A task proves its image after ten seconds.
        time.sleep(11)
        docker("service", "update", "-d", "--image", bad, service)
        wait_until_all_run(service, bad)
        begun = time.monotonic()
        with subprocess.Popen(command(service), env=environment(os.environ["DOCKER_HOST"].removeprefix("unix://")), stdout=subprocess.DEVNULL) as child:
            wait_until_all_run(service, good)
            took = time.monotonic() - begun
        assert child.returncode == 0, f"{command(service)}: exit code {child.returncode}"
        return took
    finally:
        docker("service", "rm", service)


def rollbacks() -> list[object]:
    """Rollbacks of six replicas with an update delay, until all run the good image."""
    good, bad = (f"{os.environ['PINNACE_LAB_REGISTRY']}/bench/rollback:{tag}" for tag in "12")
    for image in (good, bad):
        subprocess.run([os.path.join(ROOT, "tests/lab/images.py"), "push", image, "--behaviour", "sleep"], check=True, stdout=subprocess.DEVNULL)
    verb = [OPTIONS.program, "rollback", "--settle", "0"]
    times = by_turns({
        "docker": lambda: timed(good, bad, lambda service: ["docker", "service", "rollback", "-d", service]),
        "": lambda: timed(good, bad, lambda service: [*verb, service]),
        ", `--all-at-once`": lambda: timed(good, bad, lambda service: [*verb, "--all-at-once", service]),
    }, turns=min(OPTIONS.turns, 2))
    rival = times.pop("docker")
    return [row(f"Rollback of {REPLICAS} replicas with an update delay of {DELAY}{option}, until all run", duration(statistics.median(ours)),
                f"`docker service rollback` {duration(statistics.median(rival))}", ratio_of(ours, rival)) for option, ours in times.items()]
