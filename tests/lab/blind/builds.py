"""The images of the stacks. They share one layer with all programs, so that a node unpacks it once."""
import json
import os
import pathlib

from debian_images import cached, layer_of, pack, put_image, unpack
from registry import Registry

HERE = pathlib.Path(__file__).resolve().parent
PACKAGES = ["redis-server", "python3-redis", "nginx-light", "curl", "dash", "coreutils", "libc-bin", "netbase"]
COMMANDS = {
    "redis": ["redis-server", "/redis.conf"],
    "api": ["python3", "-u", "/api.py"],
    "checkout": ["python3", "-u", "/checkout.py"],
    "web": ["/web.sh"],
    "worker": ["sh", "-c", 'exec redis-cli -e -h "$QUEUE_HOST" -r -1 -i 1 lpop jobs'],
    "sync": ["sh", "-ec", 'while :; do curl -fsS -m 5 "$FEED_URL"; echo; sleep 2; done'],
    "agent": ["sleep", "infinity"],
}


def make_system(work: pathlib.Path, into: pathlib.Path) -> None:
    root = work / "root"
    unpack(root, work / "debs", PACKAGES)
    (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\n")
    (root / "etc/group").write_text("root:x:0:\n")
    (root / "data").mkdir()
    pack(root, into / "layer.tar")


def push(program: str, tag: str, host: str = "", redis_conf: str = "", **build: object) -> str:
    """Returns the reference of a new image. Each tag has a digest of its own."""
    to = Registry(host or os.environ["PINNACE_LAB_REGISTRY"])
    files = {name: (HERE / name).read_bytes() for name in ("api.py", "checkout.py", "web.sh")}
    files["build.json"] = json.dumps({"version": tag, **build}).encode()
    files["redis.conf"] = f'protected-mode no\nsave ""\ndir /data\n{redis_conf}\n'.encode()
    settings = {"Env": ["PATH=/usr/bin:/usr/sbin"], "Cmd": COMMANDS[program]}
    put_image(to, f"acme/{program}", tag, [cached("blind", make_system)], layer_of(files), settings)
    return f"{to.host}/acme/{program}:{tag}"
