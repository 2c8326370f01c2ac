"""The time that a single replica is down while its node pulls slowly, beside `docker service update`, on the lab."""
import contextlib
import os
import statistics
import subprocess
import time
from collections.abc import Iterator

from benchmark.figures import OPTIONS, ROOT, duration, ratio_of, row
from benchmark.programs import environment
from benchmark.rollbacks import docker

PORT = "15055"
BYTES = 3_000_000
SECONDS = 30


@contextlib.contextmanager
def slow_registry() -> Iterator[None]:
    """Throttles the lab's registry at a loopback port of this machine and of each node."""
    throttle = [os.path.join(ROOT, "tests/lab/throttle.py"), PORT, os.environ["PINNACE_LAB_REGISTRY"], str(BYTES / SECONDS)]
    lab = os.environ["PINNACE_LAB"].rpartition("-")[2]
    with contextlib.ExitStack() as stack:
        for enter in [], *(["nsenter", f"--net=/run/netns/pinnace-{lab}-{node}"] for node in (1, 2, 3)):
            child = stack.enter_context(subprocess.Popen([*enter, *throttle], stdout=subprocess.PIPE))
            stack.callback(child.terminate)
            assert child.stdout and child.stdout.readline()
        yield


def push(size: int) -> str:
    """Pushes an image that no node has."""
    name = f"bench/pull:{time.monotonic_ns()}"
    subprocess.run([os.path.join(ROOT, "tests/lab/images.py"), "push", f"{os.environ['PINNACE_LAB_REGISTRY']}/{name}", "--size", str(size), "--seed", name],
                   check=True, stdout=subprocess.DEVNULL)
    return f"127.0.0.1:{PORT}/{name}"


def downtime(service: str, command: list[str]) -> float:
    """Returns the seconds in which no task runs that is meant to, while a command runs."""
    seconds, last = 0.0, time.monotonic()
    with subprocess.Popen(command, env=environment(os.environ["DOCKER_HOST"].removeprefix("unix://")), stdout=subprocess.DEVNULL) as child:
        while child.poll() is None:
            is_up = "Running" in docker("service", "ps", "--filter", "desired-state=running", "--format", "{{.CurrentState}}", service)
            now = time.monotonic()
            seconds, last = seconds + (0 if is_up else now - last), now
            time.sleep(0.1)
    assert child.returncode == 0, f"{command}: exit code {child.returncode}"
    return seconds


def pulls() -> list[object]:
    """Updates of one replica to an image whose pull takes 30 s."""
    service, ours, rival = f"bench-pull-{os.getpid()}", [], []
    with slow_registry():
        docker("service", "create", "-q", "--name", service, push(1))
        try:
            for _ in range(min(OPTIONS.turns, 3)):
                rival.append(downtime(service, ["docker", "service", "update", "-q", "--image", push(BYTES), service]))
                ours.append(downtime(service, [OPTIONS.program, "apply", service, "--pin", push(BYTES), "--pull-first", "--ack", "--settle", "0"]))
        finally:
            docker("service", "rm", service)
    return [row(f"Update of one replica with a pull of {SECONDS} s, `--pull-first`: time down", duration(statistics.median(ours)),
                f"`docker service update` {duration(statistics.median(rival))}", ratio_of(ours, rival))]
