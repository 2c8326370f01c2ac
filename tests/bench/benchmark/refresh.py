"""What is outdated in a swarm of 200 services, beside skopeo, and the plan of its refresh, on the simulator."""
import socket
import statistics
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from benchmark.figures import OPTIONS, by_turns, duration, ratio_of, row, verdict
from benchmark.parts import free_port
from benchmark.programs import run
from benchmark.swarms import Proxy, simulated

REPOSITORIES = 50
RUNNING = 4
TAGS = 12
# Of so many services, one has a patch.
SHARES = (10, 1)
PLAN_LIMIT = 2


def plan(share: int) -> list[object]:
    """Times the plan with the cache of a machine that has run it before, as a timer has it, and once without."""
    listener = socket.create_server(("127.0.0.1", 0))
    host, inner = f"127.0.0.1:{listener.getsockname()[1]}", free_port()
    running = [f"{host}/app{at}:1.{minor}" for at in range(REPOSITORIES) for minor in range(RUNNING)]
    scenario = f'settled = "1h"\n[[node]]\nname = "node-1"\nmanager = true\n[[registry]]\nname = "{host}"\ninsecure = true\n'
    images = [f"{line}.0" for line in running] + [f"{line}.1" for line in running[::share]]
    scenario += "".join(f'[[image]]\nref = "{image}"\nsalt = "{image}"\n' for image in images)
    scenario += "".join(f'[[service]]\nname = "s{at}"\nimage = "{line}.0"\npinned = true\n' for at, line in enumerate(running))

    with simulated(scenario, "--registry", f"127.0.0.1:{inner}") as (path, _), listener, tempfile.TemporaryDirectory() as state:
        registry = Proxy(listener, socket.AF_INET, ("127.0.0.1", inner))

        def timed(*words: str) -> float:
            return float(run(OPTIONS.program, *words, "--json", path=path, XDG_STATE_HOME=state)[0])

        first = timed("refresh", "--dry-run")
        registry.requests.clear()
        times = by_turns({"plan": lambda: timed("refresh", "--dry-run"), "outdated": lambda: timed("outdated")})
        manifests = sum(request.startswith("GET") and "/manifests/" in request for request in registry.requests)

    ours, outdated = (statistics.median(times[side]) for side in ("plan", "outdated"))
    return [row(f"`refresh --dry-run` of those, with {len(running[::share])} updates", f"{duration(ours)}; the first {duration(first)}",
                f"`outdated` {duration(outdated)}", ratio_of(times["plan"], times["outdated"]),
                verdict(f"at most {PLAN_LIMIT} ×", ours <= PLAN_LIMIT * outdated)),
            row("manifests that its later runs read", str(manifests), limit=verdict("none", manifests == 0))]


def refresh() -> list[object]:
    """Each service runs a tag of its own, so that no request is shared."""
    host = f"127.0.0.1:{free_port()}"
    names = [f"app{at}" for at in range(REPOSITORIES)]
    running = [(name, f"1.{minor}.0") for name in names for minor in range(RUNNING)]
    scenario = f'[[node]]\nname = "node-1"\nmanager = true\n[[registry]]\nname = "{host}"\ninsecure = true\n'
    scenario += "".join(f'[[image]]\nref = "{host}/{name}:1.{minor}.0"\n' for name in names for minor in range(TAGS))
    scenario += "".join(f'[[service]]\nname = "s{at}"\nimage = "{host}/{name}:{tag}"\npinned = true\n' for at, (name, tag) in enumerate(running))
    asked = [("list-tags", f"docker://{host}/{name}") for name in names]
    asked += [("inspect", "--no-tags", f"docker://{host}/{name}:{tag}") for name, tag in running]

    def skopeo() -> float:
        begun = time.monotonic()
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda words: run("skopeo", *words, "--tls-verify=false"), asked))
        return time.monotonic() - begun

    with simulated(scenario, "--registry", host) as (path, _):
        times = by_turns({"ours": lambda: run(OPTIONS.program, "outdated", "--json", path=path)[0], "skopeo": skopeo})
    return [row(f"`outdated` of {len(running)} services in {REPOSITORIES} repositories", duration(statistics.median(times["ours"])),
                f"`skopeo list-tags` and `inspect`, 8 at a time {duration(statistics.median(times['skopeo']))}", ratio_of(times["ours"], times["skopeo"])),
            *(line for share in SHARES for line in plan(share))]
