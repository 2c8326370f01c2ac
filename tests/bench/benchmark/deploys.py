"""The time of a deploy beside that of `docker stack deploy`, on the lab, and the cost of its plan."""
import functools
import json
import os
import resource
import statistics
import subprocess
import time

from benchmark.figures import OPTIONS, ROOT, by_turns, duration, ratio_of, row, verdict
from benchmark.limits import NOISE
from benchmark.programs import environment
from benchmark.rollbacks import SETTLE, docker
from benchmark.swarms import simulated, world


def stack_file(count: int, image: str) -> str:
    # The engine removes a network from a node with its last task there, which can kill a task that starts on it.
    keeper = {"image": image.rpartition(":")[0] + ":0", "deploy": {"mode": "global"}}
    return json.dumps({"version": "3.8", "services": {"keeper": keeper, **{f"s{nth}": {"image": image} for nth in range(count)}}})


def by_docker(stack: str, count: int, image: str) -> None:
    subprocess.run(["docker", "stack", "deploy", "-c", "-", stack], input=stack_file(count, image), text=True, check=True, capture_output=True)
    ask = ["service", "inspect", "--format", "{{with .UpdateStatus}}{{.State}}{{end}}", *(f"{stack}_s{nth}" for nth in range(count))]
    until = time.monotonic() + 300
    while docker(*ask).split() != ["completed"] * count:
        assert time.monotonic() < until, f"the updates of {stack} do not complete"
        time.sleep(0.25)


def pinnace(*command: str, given: str = "", program: str | None = None, code: int = 0) -> None:
    env = {**environment(os.environ["DOCKER_HOST"].removeprefix("unix://")), "PATH": os.environ["PATH"]}
    done = subprocess.run([program or OPTIONS.program, *command, "--ack"], env=env, input=given, text=True, check=False, capture_output=True)
    assert done.returncode == code, done.stdout + done.stderr


def by_deploy(stack: str, count: int, image: str) -> None:
    pinnace("deploy", stack, "--stack-file", "-", given=stack_file(count, image))


def by_apply(stack: str, count: int, image: str) -> None:
    pinnace("apply", stack, "--parallel", *(f"--pin=s{nth}={image}" for nth in range(count)))


def build(tag: int) -> str:
    image = f"{os.environ['PINNACE_LAB_REGISTRY']}/bench/deploy:{tag}"
    subprocess.run([os.path.join(ROOT, "tests/lab/images.py"), "push", image], check=True, stdout=subprocess.DEVNULL)
    return image


def deploys() -> list[object]:
    """A new image for services of one replica, until the command has ended or Docker's updates are complete."""
    rows, tags = [], iter(range(1, 1000))
    for count, services in [(8, "8 services"), (1, "1 service")]:
        stack = f"bench-{os.getpid()}-{count}"
        sides = {"docker": by_docker, "`deploy`": by_deploy, "`apply --parallel`": by_apply}
        times: dict[str, list[float]] = {name: [] for name in sides}
        try:
            by_deploy(stack, count, build(0))
            for _ in range(min(OPTIONS.turns, 3)):
                for name, side in sides.items():
                    image = build(next(tags))
                    begun = time.monotonic()
                    side(stack, count, image)
                    times[name].append(time.monotonic() - begun)
        finally:
            docker("stack", "rm", stack)
        rival = times.pop("docker")
        for name, ours in times.items():
            own, other = statistics.median(ours), statistics.median(rival)
            rows.append(row(f"New image for {services}, by {name}", duration(own), f"`docker stack deploy` {duration(other)}",
                            ratio_of(ours, rival), verdict("at most the settle time longer", own <= other + SETTLE)))
    return [*rows, broken_release()]


def broken_release() -> object:
    """Three services get a command that lacks a module, until the deploy has rolled them back."""
    stack, good = f"bench-{os.getpid()}-broken", stack_file(3, build(0))

    def back(program: str) -> float:
        file = json.loads(good)
        for nth in range(3):
            file["services"][f"s{nth}"]["command"] = ["sh", "-c", f"echo ModuleNotFoundError: No module named m{time.monotonic_ns()}; exit 1"]
        begun = time.monotonic()
        pinnace("deploy", stack, "--stack-file", "-", given=json.dumps(file), program=program, code=1)
        return time.monotonic() - begun

    try:
        pinnace("deploy", stack, "--stack-file", "-", given=good)
        programs = filter(None, (OPTIONS.program, OPTIONS.baseline))
        ours, *baseline = by_turns({program: functools.partial(back, program) for program in programs}, min(OPTIONS.turns, 5)).values()
    finally:
        docker("stack", "rm", stack)
    what, own = "A broken release is back", duration(statistics.median(ours))
    if not baseline:
        return row(what, own)
    ratio = ratio_of(ours, baseline[0])
    return row(what, own, f"the baseline {duration(statistics.median(baseline[0]))}", ratio, verdict(f"at most {NOISE} ×", ratio <= NOISE))


def plan_cost(socket: str, count: int) -> float:
    """Returns the seconds of CPU of a dry run, with those of `docker`. Each service has a port, and uses the one before it."""
    services = {f"s{nth}": {"image": "127.0.0.1:1/app:1", "environment": {"URL": f"http://s{nth - 1}"}, "ports": [f"{10000 + nth}:80"]}
                for nth in range(count)}
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([OPTIONS.program, "deploy", "big", "--stack-file", "-", "--dry-run"], env={**environment(socket), "PATH": os.environ["PATH"]},
                   input=json.dumps({"version": "3.8", "services": services}), text=True, check=True, capture_output=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def plans() -> list[object]:
    """The CPU time of the plan for a stack file with 50 and with 500 new services."""
    with simulated(world(10, more='[[registry]]\nname = "127.0.0.1:1"\n[[image]]\nref = "127.0.0.1:1/app:1"\n')) as (socket, _):
        few, many = zip(*((plan_cost(socket, 50), plan_cost(socket, 500)) for _ in range(OPTIONS.turns)), strict=True)
    small, large = statistics.median(few), statistics.median(many)
    return [row("CPU for the plan of 500 new services", duration(large), f"50 services {duration(small)}", ratio_of(many, few),
                verdict("at most 15 times as much", large <= 15 * small))]
