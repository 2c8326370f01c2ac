"""Short parts that hold the console to its limits in large swarms."""
import contextlib
import functools
import itertools
import re
import statistics

from benchmark import figures
from benchmark.figures import (
    OPTIONS,
    count_of,
    duration,
    percentile,
    row,
    verdict,
    volume,
)
from benchmark.parts import KEYS, measure_start, median_and_p99
from benchmark.programs import COMPLETE, SCREEN, Console, run
from benchmark.swarms import Proxy, simulated, world

REFRESH = 1 / 60  # seconds between two pictures of a display
NOISE = 1.1  # the ratio up to which two programs count as equally fast
WATCHED = 15  # seconds
IN_USE = 150  # seconds; enough to read 50,000 tasks at the pace of later polls


def paint_header(header: list[str], frame: bytes) -> None:
    """Applies what a frame, which has only the cells that changed, writes into the first two rows, one behind the other."""
    line, column = 0, 0
    for numbers, command, text in re.findall(r"\x1b\[([0-9;?]*)([A-Za-z])([^\x1b]*)", frame.decode(errors="replace")):
        if command == "H":
            down, _, right = numbers.partition(";")
            line = int(down or 1)
            column = (line - 1) * SCREEN[1] + int(right or 1) - 1
        elif command == "C":
            column += int(numbers or 1)
        elif command in "KX" and line in (1, 2):
            count = line * SCREEN[1] - column if command == "K" else int(numbers or 1)
            header[column:column + count] = " " * count
        if line in (1, 2):
            header[column:column + len(text)] = text
        column += len(text)


def checked_list(path: str) -> float:
    header = [" "] * 2 * SCREEN[1]
    with Console(path) as console:
        while "checking" in "".join(header) or not COMPLETE.search("".join(header).encode()):
            frame = console.frame(console.begun + 60)
            assert frame is not None, f"the header stays {''.join(header)}"
            paint_header(header, frame)
        return float(console.arrived - console.begun)


def measure_check(name: str, path: str, most: float) -> list[str]:
    tasks = ("curl", "-sf", "--unix-socket", path, "http://docker/tasks")
    times = figures.by_turns({
        "ours": lambda: checked_list(path),
        "docker": lambda: run("docker", "service", "ls", path=path)[0] + run(*tasks)[0],
    })
    ours, docker = (duration(statistics.median(times[side])) for side in ("ours", "docker"))
    ratio = figures.ratio_of(times["ours"], times["docker"])
    return row(f"Start to checked list, {name}", ours, f"`docker service ls` and `curl` of all tasks {docker}", ratio, verdict(f"at most {most} ×", ratio <= most))


def starts() -> list[list[str]]:
    """The first screen of swarms whose nodes are listed long before their services."""
    rows = []
    for services, nodes, failing, kind in ((1000, 10, 0, "healthy"), (1000, 100, 0, "healthy"), (1000, 100, 3, "failing"), (5000, 100, 0, "healthy")):
        with simulated(world(services, failing, nodes=nodes)) as (path, _):
            name = f"{services:,} {kind} services on {nodes} nodes"
            rows += [measure_start(name, path, is_judged=True), measure_check(name, path, most=1.5 if failing else 1)]
    return rows


def key_times(program: str, path: str) -> list[float]:
    times = []
    with Console(path, program=program) as console:
        console.wait(COMPLETE)
        console.rest(3)
        for _ in range(KEYS):
            times.append(console.move()[0])
            console.rest(0.01)
    return times


def measure_keys(name: str, path: str, most: float) -> list[str]:
    sides = {"ours": functools.partial(key_times, OPTIONS.program, path)}
    if OPTIONS.baseline:
        sides["baseline"] = functools.partial(key_times, OPTIONS.baseline, path)
    times = {side: list(itertools.chain(*turns)) for side, turns in figures.by_turns(sides).items()}
    limit, is_kept = f"p99 at most {duration(most)}", percentile(times["ours"], 0.99) <= most
    rival, ratio = "", None
    if OPTIONS.baseline:
        rival = f"the baseline {median_and_p99(times['baseline'], duration)}"
        ratio = statistics.median(times["ours"]) / statistics.median(times["baseline"])
        limit, is_kept = f"{limit}, median at most {NOISE} ×", is_kept and ratio <= NOISE
    return row(f"Key to painted frame in all turns, {name}", median_and_p99(times["ours"], duration), rival, ratio, verdict(limit, is_kept))


def keys() -> list[list[str]]:
    """Keys that move the selection, beside those of an older binary."""
    rows = []
    for services, failing, kind, most in ((1000, 0, "healthy", 0.008), (5000, 3, "failing", REFRESH)):
        with simulated(world(services, failing)) as (path, _):
            rows.append(measure_keys(f"{services:,} {kind} services", path, most))
    return rows


def own_memory(console: Console) -> int:
    with open(f"/proc/{console.pid}/status") as status:
        return next(int(line.split()[1]) * 1024 for line in status if line.startswith("RssAnon:"))


def memory() -> list[list[str]]:
    """The memory of a console in use, without the mapped program, beside that of an older binary on the same swarm."""
    rows = []
    for services, failing, kind in ((1000, 0, "healthy"), (5000, 0, "healthy"), (5000, 3, "failing")):
        with simulated(world(services, failing)) as (path, _), contextlib.ExitStack() as stack:
            programs = filter(None, (OPTIONS.program, OPTIONS.baseline))
            consoles = [stack.enter_context(Console(path, program=program)) for program in programs]
            for console in itertools.islice(itertools.cycle(consoles), IN_USE):
                console.press("j")
                console.rest(1)
            ours, *baseline = map(own_memory, consoles)
        what = f"Memory after {IN_USE} s of use, {services:,} {kind} services"
        if baseline:
            ratio = ours / baseline[0]
            rows.append(row(what, volume(ours), f"the baseline {volume(baseline[0])}", ratio, verdict(f"at most {NOISE} ×", ratio <= NOISE)))
        else:
            rows.append(row(what, volume(ours)))
    return rows


def count_calls(scenario: str, kind: str) -> int:
    with simulated(scenario) as (path, _):
        proxy = Proxy.of_engine(path)
        with Console(proxy.path) as console:
            console.wait(COMPLETE)
            console.rest(WATCHED)
        return sum(f"/{kind}" in request for request in proxy.requests)


def log_calls() -> list[list[str]]:
    """The calls for logs and usage, beside those in a swarm that just fills the screen. On one node, every task can be measured."""
    rows = []
    for kind, state, failing, nodes in (("logs", "failing", 3, 10), ("logs", "healthy", 0, 10), ("stats", "healthy", 0, 1)):
        few, many = (count_calls(world(services, failing, nodes=nodes), kind) for services in (100, 5000))
        rows.append(row(f"Calls for {kind} in the first {WATCHED} s, 5,000 {state} services", count_of(many, "call"),
                        f"100 services {count_of(few, 'call')}", limit=verdict("some, and no more", 0 < many <= few)))
    return rows
