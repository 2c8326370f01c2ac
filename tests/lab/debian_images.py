"""Images of real programs, from this machine's Debian mirror."""
import fcntl
import gzip
import io
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Callable

from registry import TYPES, Registry, sha256, to_json

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "pinnace-lab")
UNNEEDED = ("libllvm", "libz3", "libperl", "perl", "locales", "libicu-dev", "dpkg", "debconf")


def run(*command: object, cwd: pathlib.Path | None = None) -> None:
    done = subprocess.run([str(word) for word in command], cwd=cwd, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{command[0]} ended with {done.returncode}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")


def unpack(root: pathlib.Path, debs: pathlib.Path, packages: list[str]) -> None:
    """Unpacks the packages with all that they need. Their scripts are not run, so this does the little that they would."""
    (debs / "partial").mkdir(parents=True)
    (debs / "status").touch()
    options = [f"Dir::State::status={debs}/status", f"Dir::Cache::archives={debs}", f"Dir::State::lists={debs}/lists",
               "Dir::Cache::pkgcache=", "Dir::Cache::srcpkgcache=", "Debug::NoLocking=1", "APT::Sandbox::User=root", "APT::Update::Post-Invoke="]
    (debs / "lists/partial").mkdir(parents=True)
    apt = ["apt-get", "-qy", *(word for option in options for word in ("-o", option))]
    run(*apt, "update")
    run(*apt, "install", "--download-only", "--no-install-recommends", *packages)
    for folder in ("bin", "sbin", "lib", "lib64"):
        (root / "usr" / folder).mkdir(parents=True)
        (root / folder).symlink_to(f"usr/{folder}")
    for deb in sorted(debs.glob("*.deb")):
        if not deb.name.startswith(UNNEEDED):
            run("sh", "-c", 'dpkg-deb --fsys-tarfile "$0" | tar -x -C "$1" --keep-directory-symlink --exclude ./usr/share/doc '
                '--exclude ./usr/share/man --exclude ./usr/share/locale --exclude bitcode --exclude "llvmjit*"', deb, root)
    (root / "tmp").mkdir(exist_ok=True)
    (root / "tmp").chmod(0o1777)
    run("chroot", root, "python3", "-m", "compileall", "-q", "--invalidation-mode", "unchecked-hash", "/usr/lib")


def pack(root: pathlib.Path, file: pathlib.Path) -> None:
    run("tar", "-cf", file, "--numeric-owner", "-C", root, ".")
    file.with_suffix(".id").write_text(sha256(file.read_bytes()))
    run("gzip", "-1", file)


def cached(name: str, make: Callable[[pathlib.Path, pathlib.Path], None]) -> pathlib.Path:
    """Returns a folder of the cache. What is there is whole, because the last step gives it its name."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (CACHE / name).is_dir():
            with tempfile.TemporaryDirectory(dir=CACHE) as work:
                made, source = pathlib.Path(work, "made"), pathlib.Path(work, "source")
                made.mkdir()
                source.mkdir()
                make(source, made)
                made.rename(CACHE / name)
    return CACHE / name


def layer_of(files: dict[str, bytes]) -> bytes:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(data), 0o755
            tar.addfile(entry, io.BytesIO(data))
    return packed.getvalue()


def put_image(to: Registry, repository: str, tag: str, folders: list[pathlib.Path], top: bytes, settings: dict[str, object],
              created: str | None = None) -> None:
    """Pushes the layers in these folders of the cache, with one more on top."""
    types = TYPES["docker"]
    layers = [(folder / "layer.tar.gz").read_bytes() for folder in folders] + [gzip.compress(top, mtime=0)]
    ids = [(folder / "layer.id").read_text() for folder in folders] + [sha256(top)]
    config = {"os": "linux", "architecture": "amd64", "config": settings, "rootfs": {"type": "layers", "diff_ids": ids}}
    if created:
        config["created"] = created
    to.put_manifest(repository, tag, {
        "schemaVersion": 2, "mediaType": types["manifest"], "config": to.put_blob(repository, to_json(config), types["config"]),
        "layers": [to.put_blob(repository, layer, types["layer"]) for layer in layers]})
