#!/usr/bin/env python3
"""Stages ten repairs that work and five that do not, while orders arrive, and checks how `$PINNACE` ends each of them.

Every stack has a proxy that sends orders to an api, which asks a store. The proxy's log is the truth: a repair has worked if the
orders succeed afterwards. The exit code is 1 if an ending is wrong, or if a repair did not turn out as staged.
"""
import argparse
import dataclasses
import json
import os
import pathlib
import secrets
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

sys.dont_write_bytecode = True

import images
from swarm import say, wait_for

HANG = 400  # seconds
Json = dict[str, Any]

# Static busybox cannot resolve names, except with nslookup.
ADDRESS = """address() { nslookup -type=a $1. | awk '/^Address: / { print $2; exit }' | grep . || echo 127.0.0.2; }"""
API = """
trap 'exit 0' TERM
mkdir -p /www/cgi-bin
cat >/www/cgi-bin/orders <<'END'
#!/bin/sh
ADDRESS
echo >>/count; n=$(wc -l </count); code=201; error=
[ $TAX = on ] || { code=500; error="KeyError: TAX_RATE"; }
[ -e /wedged ] && { code=500; error="the connection pool is exhausted"; }
timeout 1 nc $(address store) 9090 </dev/null 2>/dev/null || { code=503; error="could not connect to store:9090"; }
BUG
[ -z "$error" ] || echo "ERROR $error" >/proc/1/fd/1
echo "10.0.0.9 - - [$(date '+%d/%b/%Y:%T +0000')] \\"POST /orders HTTP/1.1\\" $code 12" >/proc/1/fd/1
echo "Status: $code Said"; echo
END
chmod +x /www/cgi-bin/orders; sleep $WARM_UP; httpd -p 8080 -h /www
while :; do sleep 1; done
"""
PROXY = """
trap 'exit 0' TERM
ADDRESS
while sleep $EVERY; do
    code=$(timeout 2 wget -S -O /dev/null http://$(address api):8080/cgi-bin/orders 2>&1 | awk '/^ *HTTP/ { print $2; exit }')
    [ -n "$code" ] || echo "$(date '+%Y/%m/%d %T') [error] 1#1: connect() failed (111: Connection refused) while connecting to upstream"
    echo "10.0.0.8 - - [$(date '+%d/%b/%Y:%T +0000')] \\"POST /orders HTTP/1.1\\" ${code:-502} 12"
done
"""
BUGS = {
    "1.0": "",
    "1.1": "",
    "2.0": 'code=500; error="TypeError: price is null"',
    "2.1": 'code=500; error="AttributeError: no such column total"',
    "2.2": '[ $((n % 3)) = 0 ] && { code=500; error="TypeError: price is null"; }',
    "2.3": "code=404",
}
CRASHING = "2.9"


@dataclasses.dataclass
class Repair:
    name: str
    works: bool
    fault: str  # a tag of api, `variable`, `wedged` or `store`
    command: str  # the stack's name is {0}, the repository is {1}, and the stack file is {2}
    every: int = 2  # seconds between orders
    warm_up: int = 0
    replicas: int = 1


REPAIRS = [
    Repair("rollback with a slow start", True, "2.0", "rollback {0}_api", every=5, warm_up=9),
    Repair("rollback of two replicas", True, "2.0", "rollback {0}_api", every=1, replicas=2),
    Repair("rollback of a crash loop", True, CRASHING, "rollback {0}_api"),
    Repair("rollback of a partial failure", True, "2.2", "rollback {0}_api", every=1, warm_up=3),
    Repair("rollback of refusals", True, "2.3", "rollback {0}_api", every=1),
    Repair("update to a fixed image", True, "2.0", "update {0}_api --image {1}:1.1", every=3, warm_up=5),
    Repair("deploy of a fixed image", True, "2.0", "deploy -c {2} {0}", every=5, warm_up=3),
    Repair("correct variable", True, "variable", "set {0}_api --env-add TAX=on", every=8),
    Repair("restart of a stuck task", True, "wedged", "restart {0}_api", warm_up=9),
    Repair("start of the store", True, "store", "scale {0}_store=1"),
    Repair("restart of a bad image", False, "2.0", "restart {0}_api", every=5),
    Repair("wrong variable", False, "variable", "set {0}_api --env-add VAT=on"),
    Repair("update to another bad image", False, "2.0", "update {0}_api --image {1}:2.1", warm_up=9),
    Repair("update that fixes two orders in three", False, "2.0", "update {0}_api --image {1}:2.2", every=3),
    Repair("restart while the store is down", False, "store", "restart {0}_api"),
]


def docker(*words: str) -> str:
    return subprocess.run(["docker", *words], text=True, capture_output=True, timeout=HANG, check=True).stdout


def push_images(registry: str) -> None:
    def push(ref: str, script: str) -> None:
        images.push(f"{registry}/{ref}", cmd=["sh", "-c", script.replace("ADDRESS", ADDRESS)], stop_signal="SIGTERM")

    for tag, bug in BUGS.items():
        push(f"api:{tag}", API.replace("BUG", bug))
    push(f"api:{CRASHING}", "echo 'ImportError: no module named tax' >&2; exit 1")
    push("store:1.0", "trap 'exit 0' TERM; httpd -p 9090 -h /tmp; while :; do sleep 1; done")
    push("nginx:1.22.1", PROXY)


class Stack:
    def __init__(self, repair: Repair, registry: str, folder: pathlib.Path) -> None:
        self.repair, self.registry, self.folder = repair, registry, folder
        self.name = f"orders{secrets.token_hex(3)}"
        self.file = folder / "stack.json"

    def write(self, tag: str, tax: str = "on") -> None:
        def service(image: str, replicas: int = 1, **environment: object) -> Json:
            deploy = {"endpoint_mode": "dnsrr", "replicas": replicas, "restart_policy": {"delay": "2s"},
                      "placement": {"constraints": ["node.hostname==node-1"]}}
            return {"image": f"{self.registry}/{image}", "healthcheck": {"disable": True}, "stop_grace_period": "2s",
                    "environment": {name: str(value) for name, value in environment.items()}, "deploy": deploy}

        api = service(f"api:{tag}", self.repair.replicas, TAX=tax, WARM_UP=self.repair.warm_up, STORE_URL="http://store:9090")
        services = {"api": api, "store": service("store:1.0"), "proxy": service("nginx:1.22.1", EVERY=self.repair.every)}
        self.file.write_text(json.dumps({"services": services}))

    def deploy(self, tag: str, tax: str = "on") -> None:
        self.write(tag, tax)
        docker("stack", "deploy", "-q", "-d", "-c", str(self.file), self.name)

    def container(self, service: str) -> str:
        return docker("ps", "-q", "-f", f"name={self.name}_{service}.").strip()

    def answers(self) -> list[int]:
        """Returns the status of each order so far."""
        proxy = self.container("proxy")
        return [int(line.split()[-2]) for line in (docker("logs", proxy) if proxy else "").splitlines() if "POST" in line]

    def next_answers(self, seconds: int) -> list[int]:
        known = len(self.answers())
        wanted = max(6, seconds // self.repair.every)
        wait_for("orders", lambda: len(self.answers()) >= known + wanted, HANG, 2)
        return self.answers()[known:]

    def break_api(self) -> None:
        match self.repair.fault:
            case "variable":
                self.deploy("1.0", tax="off")
            case "wedged":
                docker("exec", self.container("api"), "sh", "-c", ": >/wedged")
            case "store":
                docker("service", "scale", "-d", f"{self.name}_store=0")
            case tag:
                self.deploy(tag)

    def run_repair(self) -> subprocess.CompletedProcess[str]:
        self.write("1.1")
        words = self.repair.command.format(self.name, f"{self.registry}/api", self.file).split()
        variables = os.environ | {name: str(self.folder / name) for name in ("XDG_STATE_HOME", "XDG_CONFIG_HOME", "DOCKER_CONFIG")}
        return subprocess.run([os.environ["PINNACE"], *words, "--ack"], env=variables, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=HANG, check=False)


def says_it_worked(ending: subprocess.CompletedProcess[str]) -> bool:
    lines = ending.stdout.splitlines()
    has_good_news = any("✓" in line and ("have stopped" in line or "again" in line) for line in lines)
    return ending.returncode == 0 and has_good_news and "still failing" not in ending.stdout and "too early" not in ending.stdout


def stage(repair: Repair, registry: str) -> bool:
    """Returns whether the ending agrees with the orders."""
    with tempfile.TemporaryDirectory() as folder:
        stack = Stack(repair, registry, pathlib.Path(folder))
        try:
            stack.deploy("1.0")
            wait_for("the first order", lambda: 201 in stack.answers(), HANG, 2)
            stack.next_answers(50)
            stack.break_api()
            has_failed = set(stack.next_answers(50)[-6:]) != {201}
            began = time.monotonic()
            ending = stack.run_repair()
            took = time.monotonic() - began
            works = set(stack.next_answers(10)) == {201}
        finally:
            docker("stack", "rm", stack.name)
    is_staged = has_failed and works == repair.works
    is_right = says_it_worked(ending) if works else "✓" not in ending.stdout and ending.returncode != 0
    verdict = "NOT AS STAGED" if not is_staged else "right" if is_right else "WRONG"
    say(f"{verdict}: {repair.name} ({'works' if works else 'fails'}), exit {ending.returncode} after {took:.0f} s\n{ending.stdout}")
    return is_staged and is_right


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="stage only the repairs whose names contain this text")
    only = parser.parse_args().only
    registry = f"{os.environ['PINNACE_LAB_REGISTRY']}/repairs"
    push_images(registry)
    with ThreadPoolExecutor(8) as pool:
        results = list(pool.map(lambda repair: stage(repair, registry), [repair for repair in REPAIRS if only in repair.name]))
    say(f"{sum(results)} of {len(results)} endings are right")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
