"""Writes ten times a second to etcd or to Redis until SIGTERM; then prints how many writes were acknowledged, failed, and were lost.

Each failure is printed with its time, so that it can be compared with the members' logs.
"""
import base64
import contextlib
import http.client
import itertools
import json
import signal
import sys
import threading
import time
import urllib.request
from typing import Any

import redis.sentinel

NODES = (1, 2, 3)
FAULTS = (OSError, http.client.HTTPException, redis.RedisError)


class Etcd:
    """A client that takes the next member after a failure."""
    turns = itertools.cycle(NODES)

    def __init__(self, node: int = 0) -> None:
        self.node = node or next(Etcd.turns)

    def call(self, path: str, **body: object) -> Any:
        return json.load(urllib.request.urlopen(f"http://etcd-{self.node}:2379/v3/{path}", json.dumps(body).encode(), 2))

    def put(self, number: int) -> None:
        self.call("kv/put", key=base64.b64encode(b"w%d" % number).decode())

    def stored(self) -> set[int]:
        return {int(base64.b64decode(one["key"])[1:]) for one in self.call("kv/range", key="dw==", range_end="eA==", keys_only=True)["kvs"]}

    @staticmethod
    def members() -> int:
        """Counts those that answer, and that have entries of the cluster's log."""
        joined = 0
        for node in NODES:
            with contextlib.suppress(*FAULTS):
                joined += int(Etcd(node).call("maintenance/status").get("raftIndex", 0)) > len(NODES)
        return joined


class Redis:
    """A client that asks the Sentinels for the primary after a failure."""
    sentinels = redis.sentinel.Sentinel([(f"sentinel-{node}", 26379) for node in NODES], socket_timeout=2)

    def __init__(self) -> None:
        self.server = redis.Redis(*Redis.sentinels.discover_master("mymaster"), socket_timeout=2)

    def put(self, number: int) -> None:
        self.server.sadd("written", number)

    def stored(self) -> set[int]:
        return set(map(int, self.server.smembers("written")))

    @staticmethod
    def members() -> int:
        """Counts the primary, and the replicas that it and each Sentinel know."""
        try:
            known = [sum(not one["is_sdown"] for one in sentinel.sentinel_slaves("mymaster")) for sentinel in Redis.sentinels.sentinels]
            return 1 + int(min(Redis().server.info("replication").get("connected_slaves", 0), *known))
        except FAULTS:
            return 0


Client = Etcd if sys.argv[1] == "etcd" else Redis
stopped, seen = threading.Event(), [len(NODES)]
signal.signal(signal.SIGTERM, lambda *_: stopped.set())


def await_whole() -> None:
    while Client.members() < len(NODES):
        time.sleep(0.5)


def await_stored() -> set[int]:
    """Waits until a member returns the stored writes. A whole cluster may still be electing its leader."""
    while True:
        with contextlib.suppress(*FAULTS):
            return Client().stored()
        time.sleep(0.5)


def watch() -> None:
    while not stopped.wait(0.5):
        seen.append(Client.members())


await_whole()
threading.Thread(target=watch, daemon=True).start()
print("writing", flush=True)
client, acknowledged, failed = None, set(), 0
while not stopped.is_set():
    began = time.time()
    try:
        client = client or Client()
        client.put(int(began * 1000))
        acknowledged.add(int(began * 1000))
    except FAULTS as fault:
        print(f"{began:.1f} to {time.time():.1f}: {fault!r}", flush=True)
        # A write that hangs also keeps those from being made that were due meanwhile.
        client, failed = None, failed + max(1, round((time.time() - began) * 10))
    stopped.wait(began + 0.1 - time.time())
await_whole()
print(json.dumps({"acknowledged": len(acknowledged), "failed": failed, "lost": len(acknowledged - await_stored()), "fewest_members": min(seen)}))
