"""The time of a rollback beside that of `docker service rollback`, on the lab."""
import json
import os
import statistics
import subprocess
import time

from benchmark.figures import OPTIONS, ROOT, duration, ratio_of, row
from benchmark.programs import environment

REPLICAS = 6
DELAY = "20s"
SETTLE = 10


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


def turn(good: str, bad: str, commands: dict[str, list[str]]) -> dict[str, float]:
    """Deploys a bad image that keeps running to a service for each command; returns the seconds that each takes until all tasks run the good one."""
    services = {name: f"bench-{os.getpid()}-{time.monotonic_ns()}" for name in commands}
    env = environment(os.environ["DOCKER_HOST"].removeprefix("unix://"))
    times = {}
    try:
        for service in services.values():
            docker("service", "create", "-q", "--name", service, "--replicas", str(REPLICAS), "--update-delay", DELAY, good)
        # A record proves an image that has run for the settle time.
        time.sleep(SETTLE)
        for service in services.values():
            subprocess.run([OPTIONS.program, "record", service], env=env, check=True, stdout=subprocess.DEVNULL)
            docker("service", "update", "-d", "--image", bad, service)
        for service in services.values():
            wait_until_all_run(service, bad)
        for name, service in services.items():
            begun = time.monotonic()
            with subprocess.Popen([*commands[name], service], env=env, stdout=subprocess.DEVNULL) as child:
                wait_until_all_run(service, good)
                times[name] = time.monotonic() - begun
            assert child.returncode == 0, f"{commands[name]}: exit code {child.returncode}"
        return times
    finally:
        docker("service", "rm", *services.values())


def rollbacks() -> list[object]:
    """Rollbacks of six replicas with an update delay, until all run the good image."""
    good, bad = (f"{os.environ['PINNACE_LAB_REGISTRY']}/bench/rollback:{tag}" for tag in "12")
    for image in (good, bad):
        subprocess.run([os.path.join(ROOT, "tests/lab/images.py"), "push", image, "--behaviour", "sleep"], check=True, stdout=subprocess.DEVNULL)
    verb = [OPTIONS.program, "rollback", "--settle", "0"]
    commands = {"docker": ["docker", "service", "rollback", "-d"], "": verb, ", `--all-at-once`": [*verb, "--all-at-once"]}
    turns = [turn(good, bad, commands) for _ in range(min(OPTIONS.turns, 3))]
    times = {name: [one[name] for one in turns] for name in commands}
    rival = times.pop("docker")
    return [row(f"Rollback of {REPLICAS} replicas with an update delay of {DELAY}{option}, until all run", duration(statistics.median(ours)),
                f"`docker service rollback` {duration(statistics.median(rival))}", ratio_of(ours, rival)) for option, ours in times.items()]
