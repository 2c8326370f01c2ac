"""What is outdated in a swarm of 200 services, beside skopeo, on the simulator."""
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

from benchmark.figures import OPTIONS, by_turns, duration, ratio_of, row
from benchmark.parts import free_port
from benchmark.programs import run
from benchmark.swarms import simulated

REPOSITORIES = 50
RUNNING = 4
TAGS = 12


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
                f"`skopeo list-tags` and `inspect`, 8 at a time {duration(statistics.median(times['skopeo']))}", ratio_of(times["ours"], times["skopeo"]))]
