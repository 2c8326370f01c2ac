"""Every command, on a small and a large swarm, nearby and far away, beside Docker's command for the same job."""
import contextlib
import os
import re
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import NamedTuple

from benchmark.figures import OPTIONS, count_of, duration, row, verdict, volume
from benchmark.swarms import Proxy, simulated

FAR = 0.08
STACK = 30  # services
SIZES = (30, 300, 3000)
TURNS = 3
# Each command's arguments, and Docker's for the same job. Those that change the swarm are only planned, so that the turns are alike.
COMMANDS = {
    "status": ("status", ""),  # a diagnosis, which also reads logs
    "why": ("why s0", ""),
    "logs": ("logs s0_x1 --tail 10", "service logs --tail 10 s0_x1"),
    "show": ("show service s0_x1", "service inspect --pretty s0_x1"),
    "top": ("top", ""),
    "rollback": ("rollback s0_x1 --to 1.0.1 --dry-run", ""),
    "restart": ("restart s0 --dry-run", ""),
    "set": ("set s0_x1 --env-add A=1 --dry-run", ""),
    "scale": ("scale s0_x1=3 --dry-run", ""),
    "rotate": ("rotate config s0_site stack.yml --dry-run", ""),
    "remove": ("remove stack s0 --dry-run", ""),
    "node": ("node ls", "node ls"),
    "deploy": ("deploy -c stack.yml s0", "stack deploy --detach -c stack.yml s0"),
    "update": ("update s0_x1 --image 1.0.1 --dry-run", ""),
    "refresh": ("refresh --dry-run", ""),
    "check": ("check s0", ""),
    "plan": ("plan s0", ""),
    "apply": ("apply s0 --pin x1={registry}/app1:1.0.1 --dry-run", ""),
    "pins": ("pins", ""),
    "history": ("history", ""),
    "report": ("report", ""),
    "releases": ("releases", ""),
    "outdated": ("outdated", ""),
    "where": ("where {registry}/app1", ""),
    "inspect": ("inspect {registry}/app1:1.0.0", ""),
    "keep": ("keep", ""),
    "prune": ("prune --dry-run", ""),
    "journal": ("journal check", ""),
}
# These wait on purpose, run until they are ended, need an interrupted change, or need no swarm. Other parts time the console.
NOT_TIMED = {"console", "resume", "connections", "wait", "events", "record", "replay", "demo", "sim", "config", "keys", "completions", "man", "help"}


class Cost(NamedTuple):
    seconds: float
    cpu: float
    memory: float
    requests: float
    received: float


class Line(Proxy):
    """A proxy that delays each request."""

    delay = 0.0

    def note(self, data: bytes) -> None:
        before = len(self.requests)
        super().note(data)
        time.sleep(self.delay if len(self.requests) > before else 0)


def scenario(size: int, registry: str) -> str:
    nodes = "".join(f'[[node]]\nname = "node-{at}"\nmanager = true\n' for at in range(3))
    images = "".join(f'[[image]]\nref = "{registry}/app{at}:1.0.{patch}"\nsalt = "{at}.{patch}"\n' for at in range(STACK) for patch in range(2))
    services = "".join(
        f'[[service]]\nname = "s{at // STACK}_x{at}"\nstack = "s{at // STACK}"\nimage = "{registry}/app{at % STACK}:1.0.0"\npinned = true\n'
        for at in range(STACK, size)
    )
    return f'settled = "1h"\n{nodes}[[registry]]\nname = "{registry}"\ninsecure = true\n{images}{services}'


@contextlib.contextmanager
def swarm(size: int) -> Iterator[tuple[Line, str, str]]:
    """Serves a swarm whose first stack was deployed from a file; yields the line to it, the file's folder and the registry."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        registry = f"127.0.0.1:{free.getsockname()[1]}"
    with simulated(scenario(size, registry), "--registry", registry) as (path, _), tempfile.TemporaryDirectory() as folder:
        services = "".join(f"  x{at}: {{image: '{registry}/app{at}:1.0.0', configs: [site]}}\n" for at in range(STACK))
        for name, text in (("site", "a"), ("stack.yml", f"version: '3.8'\nconfigs: {{site: {{file: site}}}}\nservices:\n{services}")):
            with open(os.path.join(folder, name), "w") as file:
                file.write(text)
        line = Line.of_engine(path)
        once(["docker", *COMMANDS["deploy"][1].split()], line, folder)
        time.sleep(15)
        yield line, folder, registry


def once(command: list[str], line: Line, folder: str) -> Cost:
    own = dict.fromkeys(("XDG_STATE_HOME", "XDG_CONFIG_HOME", "XDG_CACHE_HOME", "DOCKER_CONFIG"), folder)
    line.requests, line.bytes, began = [], 0, time.monotonic()
    with tempfile.TemporaryFile("w+") as errors:
        environment = os.environ | own | {"DOCKER_HOST": f"unix://{line.path}"}
        # A child of this process would begin with Python's memory as its peak.
        measured = ["time", "--format=%M", "--output=peak", *command]
        process = subprocess.Popen(measured, cwd=folder, env=environment, stdout=subprocess.DEVNULL, stderr=errors)
        _, status, used = os.wait4(process.pid, 0)
        if status:
            errors.seek(0)
            raise RuntimeError(f"{command}: {errors.read()}")
    seconds = time.monotonic() - began
    with open(os.path.join(folder, "peak")) as peak:
        memory = int(peak.read()) * 1024
    return Cost(seconds, used.ru_utime + used.ru_stime, memory, len(line.requests), line.bytes)


def medians(commands: list[list[str]], line: Line, folder: str) -> list[Cost]:
    turns = [[once(command, line, folder) for command in commands] for _ in range(min(TURNS, OPTIONS.turns))]
    return [Cost(*map(statistics.median, zip(*costs))) for costs in zip(*turns)]


def every_command() -> list[list[str]]:
    """Times every command that the program lists."""
    text = subprocess.run([OPTIONS.program, "--help"], capture_output=True, text=True, check=True).stdout
    listed = set(re.findall(r"^  ([a-z]+)  +[A-Z]", text, re.MULTILINE))
    if not listed or listed - COMMANDS.keys() - NOT_TIMED:
        raise RuntimeError(f"the benchmark lacks these commands: {listed - COMMANDS.keys() - NOT_TIMED}")
    rows: list[list[str]] = []
    smaller: dict[str, Cost] = {}
    for size in SIZES:
        with swarm(size) as (line, folder, registry):
            for name, (ours, theirs) in COMMANDS.items():
                commands = [[OPTIONS.program, *ours.format(registry=registry).split()]] + [["docker", *theirs.split()]] * bool(theirs)
                line.delay = 0
                near, *_ = medians(commands[:1], line, folder)
                line.delay = FAR
                far, *docker = medians(commands, line, folder)
                what = f"`{name}`, {size:,} services"
                cost = f"{duration(near.seconds)}, {duration(near.cpu)} CPU, {volume(near.memory)}; {count_of(int(near.requests), 'request')}, {volume(near.received)}"
                growth = max(near.cpu / smaller[name].cpu, near.memory / smaller[name].memory) if name in smaller else None
                rows.append(row(what, cost, "a tenth of them" if growth else "", growth, verdict("12 ×", growth <= 12) if growth else ""))
                smaller[name] = near
                waits = f"{duration(far.seconds)}, about {count_of(round((far.seconds - near.seconds) / FAR), 'round trip')}"
                if docker:
                    ratio, limit = far.seconds / docker[0].seconds, 0.5 if name == "deploy" else 1
                    rows.append(row(f"{what}, 80 ms away", waits, f"Docker: {duration(docker[0].seconds)}", ratio, verdict(f"{limit} ×", ratio <= limit)))
                else:
                    rows.append(row(f"{what}, 80 ms away", waits))
    return rows
