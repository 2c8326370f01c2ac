"""What the activity chart of a busy stack costs. The lab is one of its own, without seeds."""
import json
import statistics
import subprocess
import time

from benchmark.deploys import build
from benchmark.figures import OPTIONS, duration, row, verdict, volume
from benchmark.programs import Console, environment
from benchmark.rollbacks import docker
from benchmark.running_logs import BUSY_LINE, empty_swarm
from benchmark.swarms import Proxy

# Lines a second, 200 in all.
RATES = {"proxy": 80, "api": 60, "web": 40, "worker": 15, "search": 4, "db": 1}
# After this time, the logs have more lines than a chart reads.
WARM_UP = 240
LIMIT = 2
# The chart's 8 MiB of text, and what Docker adds to each of its 40,000 lines.
MOST_BYTES = 18 << 20


def create_stack() -> None:
    image = build(0)
    for name, rate in RATES.items():
        script = f"numbers=$(seq {rate}); while sleep 1; do printf '{BUSY_LINE}\\n' $numbers; done"
        docker("service", "create", "-d", "--name", f"shop_{name}", "--label", "com.docker.stack.namespace=shop",
               "--no-healthcheck", "--entrypoint", "sh", image, "-c", script)
    time.sleep(WARM_UP)


def by_console(path: str) -> float:
    """Returns the time from the start of a console to the bars in its pane."""
    with Console(path) as console:
        return float(console.wait("▃|▄|▅".encode(), 30) - console.begun)


def by_why(path: str) -> float:
    begun = time.monotonic()
    said = subprocess.check_output([OPTIONS.program, "why", "shop", "--json"], env=environment(path), text=True)
    took = time.monotonic() - begun
    assert any(service["is_cut"] for service in json.loads(said)["chart"]["services"]), "the chart does not show that it was cut"
    return took


def bytes_of_chart(path: str) -> int:
    """`status` reads the same logs as `why`, except for those of the chart."""
    proxy = Proxy.of_engine(path)
    received = []
    for verb in ("status", "why"):
        before = proxy.bytes
        subprocess.run([OPTIONS.program, verb, "shop"], env=environment(proxy.path), check=True, capture_output=True)
        received.append(proxy.bytes - before)
    return int(received[1] - received[0])


def chart() -> list[object]:
    """The chart of six services that log 200 lines a second together."""
    with empty_swarm() as path:
        create_stack()
        shown = statistics.median(by_console(path) for _ in range(OPTIONS.turns))
        printed = statistics.median(by_why(path) for _ in range(OPTIONS.turns))
        received = bytes_of_chart(path)
    return [
        row("From the start of the console to the chart of a busy stack", duration(shown), limit=verdict(f"at most {LIMIT} s", shown <= LIMIT)),
        row("`why` on that stack, which also checks its logs for errors", duration(printed)),
        row("What Docker sends for the chart", volume(received), limit=verdict(f"at most {volume(MOST_BYTES)}", received <= MOST_BYTES)),
    ]
