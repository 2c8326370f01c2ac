#!/usr/bin/env python3
"""Images with real PostgreSQL, Patroni and etcd, from this machine's Debian mirror. As a program, it only fills the cache."""
import fcntl
import gzip
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile

sys.dont_write_bytecode = True

from registry import TYPES, registry, sha256, to_json

HERE = pathlib.Path(__file__).resolve().parent
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "pinnace-lab")
PACKAGES = ["postgresql", "patroni", "python3-etcd", "etcd-server", "curl", "dash", "coreutils", "hostname", "libc-bin", "netbase"]
UNNEEDED = ("libllvm", "libz3", "libperl", "perl", "locales", "libicu-dev", "dpkg", "debconf")
PATRONI_4 = "patroni==4.1.5"
POSTGRES = 999
# Without it a server starts, answers queries and passes its health check, and can never stream.
RECEIVER = "usr/lib/postgresql/*/lib/libpqwalreceiver.so"
BUILDS = ["v1", "v2", "no-stream", "no-start"]


def run(*command: object, cwd: pathlib.Path | None = None) -> None:
    done = subprocess.run([str(word) for word in command], cwd=cwd, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{command[0]} ended with {done.returncode}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")


def unpack(root: pathlib.Path, debs: pathlib.Path) -> None:
    """Unpacks the packages with all that they need. Their scripts are not run, so this does the little that they would."""
    (debs / "partial").mkdir(parents=True)
    (debs / "status").touch()
    options = [f"Dir::State::status={debs}/status", f"Dir::Cache::archives={debs}", f"Dir::State::lists={debs}/lists",
               "Dir::Cache::pkgcache=", "Dir::Cache::srcpkgcache=", "Debug::NoLocking=1", "APT::Sandbox::User=root", "APT::Update::Post-Invoke="]
    (debs / "lists/partial").mkdir(parents=True)
    apt = ["apt-get", "-qy", *(word for option in options for word in ("-o", option))]
    run(*apt, "update")
    run(*apt, "install", "--download-only", "--no-install-recommends", *PACKAGES)
    for folder in ("bin", "sbin", "lib", "lib64"):
        (root / "usr" / folder).mkdir(parents=True)
        (root / folder).symlink_to(f"usr/{folder}")
    for deb in sorted(debs.glob("*.deb")):
        if not deb.name.startswith(UNNEEDED):
            run("sh", "-c", 'dpkg-deb --fsys-tarfile "$0" | tar -x -C "$1" --keep-directory-symlink --exclude ./usr/share/doc '
                '--exclude ./usr/share/man --exclude ./usr/share/locale --exclude bitcode --exclude "llvmjit*"', deb, root)
    (root / "etc/passwd").write_text(f"root:x:0:0::/root:/bin/sh\npostgres:x:{POSTGRES}:{POSTGRES}::/tmp:/bin/sh\n")
    (root / "etc/group").write_text(f"root:x:0:\npostgres:x:{POSTGRES}:\n")
    (root / "tmp").mkdir(exist_ok=True)
    (root / "tmp").chmod(0o1777)
    (root / "var/lib/postgresql/data").mkdir(parents=True)
    os.chown(root / "var/lib/postgresql/data", POSTGRES, POSTGRES)
    run("chroot", root, "python3", "-m", "compileall", "-q", "--invalidation-mode", "unchecked-hash", "/usr/lib")


def pack(root: pathlib.Path, file: pathlib.Path) -> None:
    run("tar", "-cf", file, "--numeric-owner", "-C", root, ".")
    file.with_suffix(".id").write_text(sha256(file.read_bytes()))
    run("gzip", "-1", file)


def make_system(work: pathlib.Path, into: pathlib.Path) -> None:
    unpack(work / "root", work / "debs")
    receiver = next((work / "root").glob(RECEIVER))
    (into / "receiver.json").write_text(json.dumps(str(receiver.relative_to(work / "root"))))
    shutil.move(receiver, into / "receiver.so")
    pack(work / "root", into / "layer.tar")


def make_patroni_4(work: pathlib.Path, into: pathlib.Path) -> None:
    run(sys.executable, "-m", "pip", "install", "--no-deps", "--target", work / "opt/patroni", PATRONI_4)
    work.chmod(0o755)
    pack(work, into / "layer.tar")


def cached(name: str) -> pathlib.Path:
    """Returns a folder of the cache. What is there is whole, because the last step gives it its name."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (CACHE / name).is_dir():
            with tempfile.TemporaryDirectory(dir=CACHE) as work:
                made, source = pathlib.Path(work, "made"), pathlib.Path(work, "source")
                made.mkdir()
                source.mkdir()
                {"postgres": make_system, "patroni-4": make_patroni_4}[name](source, made)
                made.rename(CACHE / name)
    return CACHE / name


def top_layer(build: str) -> bytes:
    system = cached("postgres")
    files = {"build": build.encode(), "member.sh": (HERE / "postgres/member.sh").read_bytes(), "writer.py": (HERE / "postgres/writer.py").read_bytes()}
    if build != "no-stream":
        files[json.loads((system / "receiver.json").read_text())] = (system / "receiver.so").read_bytes()
    if build == "no-start":
        # Patroni runs, and its server does not.
        files[str(pathlib.PurePath(json.loads((system / "receiver.json").read_text())).parents[1] / "bin/postgres")] = b"#!/bin/sh\nexit 1\n"
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(data), 0o755
            tar.addfile(entry, io.BytesIO(data))
    return packed.getvalue()


def push(repository: str, build: str, patroni_4: bool = False) -> str:
    """Pushes a build unless it is there; returns its reference."""
    to, types = registry(os.environ["PINNACE_LAB_REGISTRY"]), TYPES["docker"]
    with open(pathlib.Path(os.environ["PINNACE_LAB"], "postgres.lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not to.digest(repository, build):
            folders = [cached("postgres")] + ([cached("patroni-4")] if patroni_4 else [])
            top = top_layer(build)
            layers = [(folder / "layer.tar.gz").read_bytes() for folder in folders] + [gzip.compress(top, mtime=0)]
            settings = {"Env": ["PATH=/usr/bin", "LANG=C.UTF-8", "PYTHONPATH=/opt/patroni"], "User": "postgres", "Cmd": ["/member.sh"]}
            ids = [(folder / "layer.id").read_text() for folder in folders] + [sha256(top)]
            config = {"os": "linux", "architecture": "amd64", "config": settings, "rootfs": {"type": "layers", "diff_ids": ids}}
            to.put_manifest(repository, build, {
                "schemaVersion": 2, "mediaType": types["manifest"], "config": to.put_blob(repository, to_json(config), types["config"]),
                "layers": [to.put_blob(repository, layer, types["layer"]) for layer in layers]})
    return f"{to.host}/{repository}:{build}"


if __name__ == "__main__":
    cached("postgres")
