#!/usr/bin/env python3
"""Three nightly refreshes of real databases under moving tags, an undo and a prune. It stops the registry, so give it a lab of its own.

The nightly script and the backup commands are the files that users copy. Nodes 1 and 2 have the classic image store, and node 3 containerd's.
"""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
from typing import Any

sys.dont_write_bytecode = True

from debian_images import cached, layer_of, pack, put_image, unpack
from patroni import docker, wait_for
from registry import registry

HERE = pathlib.Path(__file__).resolve().parent
SCRIPT = HERE.parents[1] / "dist/systemd/pinnace-refresh"
BACKUPS = HERE.parents[1] / "docs/examples/backups.yml"
LAB = pathlib.Path(os.environ["PINNACE_LAB"])
HOST = os.environ["PINNACE_LAB_REGISTRY"]
PINNACE = pathlib.Path(os.environ["PINNACE"]).resolve()
PACKAGES = ["postgresql", "mariadb-server", "redis-server", "python3-minimal", "dash", "coreutils", "grep", "sed", "hostname", "libc-bin", "netbase"]
# The path that systemd gives a service.
UNIT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"
START = {
    "postgres": """PATH=$(echo /usr/lib/postgresql/*/bin):$PATH
[ -e $DATA/PG_VERSION ] || { initdb -D $DATA -U postgres --pwfile /run/secrets/db_password; echo 'host all all all scram-sha-256' >>$DATA/pg_hba.conf; }
exec postgres -D $DATA -h '*' -k /tmp""",
    "mariadb": """[ -e $DATA/mysql ] || mariadb-install-db --no-defaults --datadir=$DATA --force --skip-name-resolve
echo "CREATE USER IF NOT EXISTS root@'%' IDENTIFIED BY '$(cat /run/secrets/db_password)';
GRANT ALL ON *.* TO root@'%';" >/tmp/init.sql
exec mariadbd --no-defaults --datadir=$DATA --socket=/tmp/maria.sock --init-file=/tmp/init.sql --skip-name-resolve --innodb-use-native-aio=0""",
    "redis": "exec redis-server --dir $DATA --appendonly yes",
}
DATA = {"postgres": "/var/lib/postgresql/data", "mariadb": "/var/lib/mysql", "redis": "/data"}
# Each stack with the product of its only service, its moving tag and its node.
SERVICES = {"postgres": ("postgres", "15", 2), "mariadb": ("mariadb", "10", 1), "cache": ("redis", "latest", 1), "queue": ("redis", "latest", 3)}


def make_system(work: pathlib.Path, into: pathlib.Path) -> None:
    root = work / "root"
    unpack(root, work / "debs", PACKAGES)
    (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\ndb:x:999:999::/tmp:/bin/sh\n")
    (root / "etc/group").write_text("root:x:0:\ndb:x:999:\n")
    # Debian's wrapper for these programs needs Perl.
    for program in ("pg_dumpall", "psql"):
        (root / "usr/bin" / program).unlink()
        (root / "usr/bin" / program).symlink_to("/" / next(root.glob(f"usr/lib/postgresql/*/bin/{program}")).relative_to(root))
    for folder in [*DATA.values(), "/backups"]:
        (root / folder[1:]).mkdir(mode=0o700, parents=True, exist_ok=True)
        os.chown(root / folder[1:], 999, 999)
    pack(root, into / "layer.tar")


def publish(product: str, version: str, moving: str | None, start: str | None = None, age: int = 0) -> str:
    """Pushes a version that was built `age` days ago, and moves a tag to it; returns its reference by digest."""
    files = {"version": version.encode(), "start": f"#!/bin/sh\nset -e\nDATA={DATA[product]}\n{start or START[product]}\n".encode()}
    settings: dict[str, object] = {"Env": ["PATH=/usr/bin:/usr/sbin", "LANG=C.UTF-8"], "User": "db", "Cmd": ["/start"]}
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - age * 86400))
    for tag in filter(None, (version, moving)):
        put_image(registry(HOST), f"nights/{product}", tag, [cached("nights", make_system)], layer_of(files), settings, created)
    return f"{HOST}/nights/{product}@{registry(HOST).digest(f'nights/{product}', version)}"


def backup_label(product: str) -> str:
    found = re.search(rf"\n  {product}:\n.*?pinnace.backup: >-\n(.*?)\n(?:  \S|\n)", BACKUPS.read_text(), re.DOTALL)
    assert found, f"{BACKUPS} has no backup command for {product}"
    return " ".join(found[1].split())


def deploy(home: pathlib.Path) -> None:
    (home / "password").write_text("night-password")
    for name, (product, tag, node) in SERVICES.items():
        service = {
            "image": f"{HOST}/nights/{product}:{tag}", "secrets": ["db_password"], "dns": ["127.0.0.1"],
            "volumes": [f"data:{DATA[product]}", "backups:/backups"],
            "deploy": {"endpoint_mode": "dnsrr", "placement": {"constraints": [f"node.hostname == node-{node}"]},
                       "restart_policy": {"delay": "1s"}, "labels": {} if product == "redis" else {"pinnace.backup": backup_label(product)}}}
        file: dict[str, Any] = {"version": "3.8", "services": {"db": service}, "volumes": {"data": {}, "backups": {}},
                                "secrets": {"db_password": {"file": str(home / "password")}}}
        docker("stack", "deploy", "-d", "-c", "-", name, given=json.dumps(file))


def inside(service: str, command: str) -> str:
    """Returns the output of a command in a service's task, or nothing if it fails."""
    node = SERVICES[service][2]
    try:
        container = docker("ps", "-q", "--filter", f"label=com.docker.swarm.service.name={service}_db", node=node).strip()
        return docker("exec", container, "sh", "-c", command, node=node).strip()
    except subprocess.CalledProcessError:
        return ""


def query(service: str, sql: str, redis: str) -> str:
    clients = {"postgres": f'psql -h /tmp -U postgres -qAtc "{sql}"', "mariadb": f'mariadb -h 127.0.0.1 -u root -pnight-password -N mysql -e "{sql}"'}
    return inside(service, clients.get(service, f"redis-cli {redis}"))


def expect(versions: str) -> None:
    """Checks the version that each service runs, and that the service still has its data."""
    for service, version in zip(SERVICES, versions.split(), strict=True):
        wait_for(f"the data of {service}", lambda service=service: query(service, "SELECT word FROM kept", "get word") == "precious")  # type: ignore[misc]
        assert inside(service, "cat /version") == version, f"{service} does not run {version}"


def run(home: pathlib.Path, *command: str, code: int = 0) -> str:
    variables = {"HOME": str(home), "PATH": UNIT_PATH, "DOCKER_HOST": os.environ["DOCKER_HOST"]}
    done = subprocess.run(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    print(f"$ {' '.join(command)}\n{done.stdout}", flush=True)
    assert done.returncode == code, f"exit code {done.returncode} instead of {code}"
    return done.stdout


def night(home: pathlib.Path, *expected: str, code: int = 0) -> None:
    report = run(home, str(SCRIPT), code=code)
    assert all(words in report for words in expected) and bool(report) == bool(expected), f"expected {expected}"


def set_backup(home: pathlib.Path, command: str, timeout: str) -> None:
    labels = ["--label-add", f"pinnace.backup={command}", "--label-add", f"pinnace.backup-timeout={timeout}"]
    docker("service", "update", "-d", *labels, "postgres_db")
    # The Docker CLI fills in defaults, which may restart the task.
    run(home, str(PINNACE), "wait", "postgres")


def has_image(node: int, image: str) -> bool:
    try:
        return bool(docker("image", "inspect", image, node=node))
    except subprocess.CalledProcessError:
        return False


def three_nights(home: pathlib.Path, builds: dict[str, str]) -> None:
    def release(product: str, version: str, start: str | None = None) -> None:
        builds[version] = publish(product, version, next(tag for own, tag, _ in SERVICES.values() if own == product), start)

    for product, version in (("postgres", "15.1"), ("mariadb", "10.11.1"), ("redis", "7.0.1")):
        release(product, version)
    deploy(home)
    for service in SERVICES:
        sql = "CREATE TABLE kept (word text); INSERT INTO kept VALUES ('precious'); SELECT 1"
        wait_for(f"{service} to take a row", lambda service=service, sql=sql: query(service, sql, "set word precious"))  # type: ignore[misc]
        run(home, str(PINNACE), "wait", service)
    night(home)

    for product, version in (("postgres", "15.2"), ("mariadb", "10.11.2"), ("redis", "7.0.2")):
        release(product, version)
    night(home, "4 updated", "15: 15.1 → 15.2, after its backup command", "latest: 7.0.1 → 7.0.2")
    expect("15.2 10.11.2 7.0.2 7.0.2")
    for service in ("postgres", "mariadb"):
        assert inside(service, "grep -l precious /backups/*.sql"), f"the backup of {service} lacks its row"

    release("redis", "7.0.3", "echo 'FATAL: broken build' >&2; exit 1")
    release("postgres", "15.3")
    set_backup(home, "sleep 60", "8s")
    night(home, "1 rolled back", "7.0.2 → 7.0.3", "did not end within 8 s", code=1)
    expect("15.2 10.11.2 7.0.2 7.0.2")

    set_backup(home, backup_label("postgres").replace("$$", "$"), "1m")
    release("redis", "7.0.4")
    release("mariadb", "10.11.3")
    night(home, "4 updated")
    expect("15.3 10.11.3 7.0.4 7.0.4")
    run(home, str(PINNACE), "refresh", "--undo")
    expect("15.2 10.11.2 7.0.2 7.0.2")
    release("redis", "8.0.0")
    night(home, "7.0.2 to 8.0.0, a new major version")
    night(home)


def prune(home: pathlib.Path, builds: dict[str, str]) -> None:
    old, foreign = publish("redis", "6.0.0", None, age=400), f"{HOST}/nights/foreign:1"
    put_image(registry(HOST), "nights/foreign", "1", [], layer_of({"file": b"foreign"}), {"Cmd": ["/file"]})
    (home / "built.tar").write_bytes(layer_of({"file": b"built here"}))
    for node in (1, 3):
        for image in (old, foreign, builds["7.0.3"]):
            docker("pull", image, node=node)
        docker("import", str(home / "built.tar"), f"{HOST}/nights/redis:built", node=node)
    for node in (1, 2, 3):
        docker("container", "prune", "-f", node=node)

    assert "cannot reach node-2, node-3:" in run(home, str(PINNACE), "prune", "--dry-run")
    with open(home / ".config/pinnace/config.toml", "a") as config:
        config.write(f'node_host = "unix://{LAB}/{{hostname}}/docker.sock"\n')
    run(home, str(PINNACE), "prune")
    for node in (1, 3):
        assert not has_image(node, old) and not has_image(node, builds["7.0.3"]), f"node {node} still has an old image"
        assert has_image(node, foreign) and has_image(node, f"{HOST}/nights/redis:built"), f"node {node} has lost an image"


def roll_back_without_registry(home: pathlib.Path, builds: dict[str, str]) -> None:
    os.kill(int((LAB / "registry-plain/pid").read_text()), signal.SIGTERM)
    assert "nothing was removed" in run(home, str(PINNACE), "prune", code=1)
    for versions in ("15.3 10.11.3 7.0.4 7.0.4", "15.1 10.11.1 7.0.1 7.0.1"):
        for service, version in zip(SERVICES, versions.split(), strict=True):
            run(home, str(PINNACE), "rollback", f"{service}_db", "--to", builds[version].split("@")[1], "--ack", "--unverified")
        expect(versions)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        home = pathlib.Path(folder)
        (home / ".cargo/bin").mkdir(parents=True)
        (home / ".cargo/bin/pinnace").symlink_to(PINNACE)
        (home / ".config/pinnace").mkdir(parents=True)
        (home / ".config/pinnace/config.toml").write_text("settle_seconds = 4\n")
        seeds = docker("service", "ls", "-q").split()
        if seeds:
            docker("service", "rm", *seeds)
        builds: dict[str, str] = {}
        three_nights(home, builds)
        prune(home, builds)
        roll_back_without_registry(home, builds)


if __name__ == "__main__":
    main()
