"""The picker over 1,100 commit tags of a distant registry, beside skopeo, on the simulator."""
import contextlib
import hashlib
import socket
import statistics
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from benchmark.figures import OPTIONS, by_turns, duration, percentile, ratio_of, row, verdict
from benchmark.parts import free_port
from benchmark.programs import COMPLETE, Console, run
from benchmark.swarms import Proxy, simulated

TAGS = [hashlib.sha1(str(build).encode(), usedforsecurity=False).hexdigest() for build in range(1100)]
# So many are read without being asked for.
DATES = 1000
LISTED = rb"1,?100"
LATENCY = 0.05
KEYS = 200
KEY_LIMIT = 0.008
UP, DOWN, ESCAPE = "\x1b[A", "\x1b[B", "\x1b"


class DistantRegistry(Proxy):
    def note(self, data: bytes) -> None:
        super().note(data)
        time.sleep(LATENCY)

    def take_pulls(self) -> int:
        """Counts the manifests that were read since the last call."""
        requests, self.requests = self.requests, []
        return sum(request.startswith("GET") and "/manifests/" in request for request in requests)


@contextlib.contextmanager
def swarm(more: str = "") -> Iterator[tuple[str, str, DistantRegistry]]:
    """Yields the socket of a swarm with one service, its repository, and the way to that."""
    port, behind = free_port(), free_port()
    host = f"127.0.0.1:{port}"
    scenario = f'[[node]]\nname = "node-1"\nmanager = true\n[[registry]]\nname = "{host}"\ninsecure = true\n{more}\n'
    scenario += "".join(f'[[image]]\nref = "{host}/api:{tag}"\ncreated = "{len(TAGS) - at}h ago"\n' for at, tag in enumerate(TAGS))
    scenario += f'[[service]]\nname = "api"\nimage = "{host}/api:{TAGS[-2]}"\npinned = true\n'
    with simulated(scenario, "--registry", f"127.0.0.1:{behind}") as (path, _), socket.socket() as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind(("127.0.0.1", port))
        yield path, f"{host}/api", DistantRegistry(listener, socket.AF_INET, ("127.0.0.1", behind))


def open_picker(console: Console) -> float:
    """Returns the time of the key."""
    console.wait(COMPLETE)
    console.rest(1)
    begun = time.monotonic()
    console.press("GI")
    return begun


def wait_for_dates(console: Console) -> float:
    """The picker offers the other dates once it reads no more."""
    return console.wait(rb"ctrl-r")


def measure_dates(path: str, repository: str, registry: DistantRegistry) -> list[list[str]]:
    lists: list[float] = []
    again: list[int] = []

    def ours() -> float:
        with Console(path) as console:
            begun = open_picker(console)
            lists.append(console.wait(LISTED) - begun)
            took = wait_for_dates(console) - begun
            assert registry.take_pulls() >= DATES
            console.press(ESCAPE)
            console.rest(1)
            console.press("I")
            wait_for_dates(console)
            console.rest(1)
            again.append(registry.take_pulls())
        return took

    def inspect(tag: str) -> None:
        run("skopeo", "inspect", "--no-tags", "--tls-verify=false", f"docker://{repository}:{tag}")

    def skopeo() -> float:
        begun = time.monotonic()
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(inspect, TAGS[:DATES]))
        registry.take_pulls()
        return time.monotonic() - begun

    times = by_turns({"ours": ours, "skopeo": skopeo})
    ratio = ratio_of(times["ours"], times["skopeo"])
    rival = f"`skopeo inspect`, 8 at a time {duration(statistics.median(times['skopeo']))}"
    return [
        row(f"Key to the list of {len(TAGS):,} commit tags", duration(statistics.median(lists))),
        row(f"{DATES:,} dates in it", duration(statistics.median(times["ours"])), rival, ratio, verdict("at most 0.5 ×", ratio <= 0.5)),
        row("Manifests read by a second opening", str(max(again)), limit=verdict("none", not any(again))),
    ]


def measure_keys(path: str) -> list[str]:
    times = []
    for _ in range(OPTIONS.turns):
        with Console(path) as console:
            open_picker(console)
            console.list_column = 0
            console.wait(LISTED)
            for _ in range(KEYS):
                times.append(console.move(DOWN, UP)[0])
                console.rest(0.01)
    slowest = percentile(times, 0.99)
    ours = f"median {duration(statistics.median(times))}, p99 {duration(slowest)}"
    return row("Key to painted frame while dates arrive", ours, limit=verdict(f"p99 at most {duration(KEY_LIMIT)}", slowest <= KEY_LIMIT))


def measure_limited() -> list[str]:
    def pulls(program: str) -> int:
        with swarm('allowance = "1000;w=21600"') as (path, _, registry), Console(path, program=program) as console:
            open_picker(console)
            console.rest(10)
            return registry.take_pulls()

    what, ours = "Manifests read where they count as pulls", pulls(OPTIONS.program)
    if not OPTIONS.baseline:
        return row(what, str(ours))
    before = pulls(OPTIONS.baseline)
    return row(what, str(ours), f"the baseline {before}", limit=verdict("no more", ours <= before))


def builds() -> list[list[str]]:
    """The picker over commit tags; each request to their registry takes 50 ms more."""
    with swarm() as (path, repository, registry):
        rows = [*measure_dates(path, repository, registry), measure_keys(path)]
    return [*rows, measure_limited()]
