"""Images with real PostgreSQL, Patroni and etcd, from this machine's Debian mirror."""
import fcntl
import json
import os
import pathlib
import shutil
import sys

sys.dont_write_bytecode = True

import debian_images
from debian_images import layer_of, pack, put_image, run, unpack
from registry import registry

HERE = pathlib.Path(__file__).resolve().parent
PACKAGES = ["postgresql", "patroni", "python3-etcd", "etcd-server", "curl", "dash", "coreutils", "hostname", "libc-bin", "netbase"]
PATRONI_4 = "patroni==4.1.5"
POSTGRES = 999
# Without it a server starts, answers queries and passes its health check, and can never stream.
RECEIVER = "usr/lib/postgresql/*/lib/libpqwalreceiver.so"
BUILDS = ["v1", "v2", "no-stream", "no-start", "slow-start", "dies-promoted"]


def make_system(work: pathlib.Path, into: pathlib.Path) -> None:
    root = work / "root"
    unpack(root, work / "debs", PACKAGES)
    (root / "etc/passwd").write_text(f"root:x:0:0::/root:/bin/sh\npostgres:x:{POSTGRES}:{POSTGRES}::/tmp:/bin/sh\n")
    (root / "etc/group").write_text(f"root:x:0:\npostgres:x:{POSTGRES}:\n")
    (root / "var/lib/postgresql/data").mkdir(parents=True)
    os.chown(root / "var/lib/postgresql/data", POSTGRES, POSTGRES)
    receiver = next(root.glob(RECEIVER))
    (into / "receiver.json").write_text(json.dumps(str(receiver.relative_to(root))))
    shutil.move(receiver, into / "receiver.so")
    pack(root, into / "layer.tar")


def make_patroni_4(work: pathlib.Path, into: pathlib.Path) -> None:
    run(sys.executable, "-m", "pip", "install", "--no-deps", "--target", work / "opt/patroni", PATRONI_4)
    work.chmod(0o755)
    pack(work, into / "layer.tar")


def cached(name: str) -> pathlib.Path:
    """Returns the folder of a layer, which is made at its first use."""
    return debian_images.cached(name, {"postgres": make_system, "patroni-4": make_patroni_4}[name])


def top_layer(build: str) -> bytes:
    system = cached("postgres")
    files = {"build": build.encode(), "member.sh": (HERE / "postgres/member.sh").read_bytes(), "writer.py": (HERE / "postgres/writer.py").read_bytes()}
    if build != "no-stream":
        files[json.loads((system / "receiver.json").read_text())] = (system / "receiver.so").read_bytes()
    if build == "no-start":
        # Patroni runs, and its server does not.
        files[str(pathlib.PurePath(json.loads((system / "receiver.json").read_text())).parents[1] / "bin/postgres")] = b"#!/bin/sh\nexit 1\n"
    if build == "slow-start":
        files["slow/postgres"] = (HERE / "postgres/slow.sh").read_bytes()
    return layer_of(files)


def push(repository: str, build: str, patroni_4: bool = False) -> str:
    """Pushes a build unless it is there; returns its reference."""
    to = registry(os.environ["PINNACE_LAB_REGISTRY"])
    with open(pathlib.Path(os.environ["PINNACE_LAB"], "postgres.lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not to.digest(repository, build):
            folders = [cached("postgres")] + ([cached("patroni-4")] if patroni_4 else [])
            settings = {"Env": ["PATH=/usr/bin", "LANG=C.UTF-8", "PYTHONPATH=/opt/patroni"], "User": "postgres", "Cmd": ["/member.sh"]}
            put_image(to, repository, build, folders, top_layer(build), settings)
    return f"{to.host}/{repository}:{build}"
