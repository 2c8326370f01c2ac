"""A swarm of one node in User-Mode Linux, and its registry. Both run until the namespaces that `run` has made end."""
import json
import os
import shutil
import socket
import subprocess
import urllib.request
from pathlib import Path
from typing import Any

from .commands import TIMEOUT_SECONDS, run, say, wait_for

HOST_ADDRESS = "192.168.77.1"
ADDRESS = "192.168.77.2"
REGISTRY = f"{HOST_ADDRESS}:5000"
ENGINE = f"{ADDRESS}:2375"
FOLDER = Path("/run")


def api(path: str) -> Any:
    with urllib.request.urlopen(f"http://{ENGINE}/{path}", timeout=TIMEOUT_SECONDS) as response:
        return json.load(response)


def serve(name: str, address: str, *command: object) -> None:
    """Starts a server, and waits until it listens."""
    with (FOLDER / f"{name}.log").open("w") as log:
        # User-Mode Linux signals its whole process group when it ends.
        server = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
    host, port = address.split(":")

    def listens() -> bool:
        assert server.poll() is None, f"the {name} exited with {server.returncode}"
        with socket.socket() as connection:
            return connection.connect_ex((host, int(port))) == 0

    wait_for(f"the {name} to listen", listens)


def make_disk(engine: Path, kernel: Path) -> Path:
    root = FOLDER / "root"
    run("cp", "--archive", engine, root)
    shutil.copytree(kernel / "usr/lib/uml/modules", root / "usr/lib/modules", symlinks=True, dirs_exist_ok=True)
    shutil.copy("/bin/busybox", root / "usr/bin")
    shutil.copy(Path(__file__).with_name("init.sh"), root / "init")

    disk = FOLDER / "disk"
    run("mke2fs", "-q", "-t", "ext4", "-O", "^has_journal", "-d", root, disk, "2G")
    shutil.rmtree(root)
    return disk


def start_registry() -> None:
    config = FOLDER / "registry.yml"
    config.write_text(json.dumps({
        "version": "0.1",
        "log": {"level": "error", "accesslog": {"disabled": True}},
        "storage": {"filesystem": {"rootdirectory": str(FOLDER / "registry")}},
        "http": {"addr": REGISTRY},
    }))
    serve("registry", REGISTRY, "docker-registry", "serve", config)


def start(engine: Path, kernel: Path) -> None:
    """Boots the guest. From then on, commands talk to its engine, without the user's proxies, contexts and settings."""
    assert os.getpid() == 1, "start this with tests/lab/mesh/run"
    run("mount", "-t", "tmpfs", "tmpfs", FOLDER)
    path = os.environ["PATH"]
    os.environ.clear()
    os.environ.update(PATH=path, HOME=str(FOLDER), TMPDIR=str(FOLDER), DOCKER_HOST=f"tcp://{ENGINE}")

    run("ip", "tuntap", "add", "tap0", "mode", "tap")
    run("ip", "address", "add", f"{HOST_ADDRESS}/24", "dev", "tap0")
    for link in ("lo", "tap0"):
        run("ip", "link", "set", link, "up")
    start_registry()

    # Each system call in the guest is a switch between two processes here, so they share a core.
    core = max(os.sched_getaffinity(0))
    serve("guest", ENGINE, "taskset", "--cpu-list", core, kernel / "usr/bin/linux.uml", "mem=1536M", f"ubd0={make_disk(engine, kernel)}",
          "root=/dev/ubda", "rootflags=noinit_itable", "rw", "init=/init", "quiet", "eth0=tuntap,tap0", "con=null", "con0=null,fd:1",
          f"ADDRESS={ADDRESS}", f"REGISTRY={REGISTRY}")
    say(f"the guest runs Docker Engine {api('version')['Version']}")
    run("docker", "swarm", "init", "--advertise-addr", ADDRESS)
