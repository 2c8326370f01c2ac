"""Images of server.c. Each is pushed when it is first named."""
import functools
from pathlib import Path

from debian_images import layer_of, put_image
from registry import registry

from .commands import run
from .guest import FOLDER, REGISTRY

UNHEALTHY = "unhealthy"
CRASHING = "crashing"
SECOND = 1_000_000_000


@functools.cache
def layer() -> bytes:
    program = FOLDER / "server"
    run("cc", "-static", "-pthread", "-O", "-s", "-Wall", "-Wextra", "-o", program, Path(__file__).with_name("server.c"))
    return layer_of({"server": program.read_bytes()})


def push(repository: str, tag: str, settings: dict[str, object]) -> str:
    put_image(registry(REGISTRY), repository, tag, [], layer(), {"Entrypoint": ["/server"], **settings})
    return f"{REGISTRY}/{repository}:{tag}"


def web(version: str) -> str:
    """Answers with its version. So would UNHEALTHY, whose health check never passes."""
    if version == UNHEALTHY:
        health = {"Test": ["CMD", "/server", "crash"], "Interval": 2 * SECOND, "Retries": 2}
        # If it exited with 0, the engine could report it as running for a moment, and stop the old task itself.
        return push("web", version, {"Cmd": ["web", version], "Healthcheck": health, "StopSignal": "SIGKILL"})

    # Checks are costly in the guest, so they are frequent only until one has passed.
    health = {"Test": ["CMD", "/server", "health"], "StartInterval": SECOND, "StartPeriod": 60 * SECOND, "Interval": 30 * SECOND}
    return push("web", version, {"Cmd": ["web", version], "Healthcheck": health})


def worker(version: str) -> str:
    return push("worker", version, {"Cmd": ["crash"] if version == CRASHING else ["web", version]})


def proxy(address: str) -> str:
    return push("proxy", address, {"Cmd": ["proxy", address]})
