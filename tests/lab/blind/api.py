"""The program of the image `api`: serves a catalog, and ends when it loses Redis. Its builds differ in /build.json."""
import functools
import http.server
import importlib
import json
import os
import pathlib
import sys
import threading
import time
import traceback
from types import TracebackType

import redis


def log_as_json(kind: type[BaseException], error: BaseException, trace: TracebackType | None) -> None:
    print(json.dumps({"ts": time.time(), "level": "error", "msg": f"{kind.__name__}: {error}", "stack": traceback.format_tb(trace)}))
    print(json.dumps({"ts": time.time(), "level": "info", "msg": "shutting down"}))


if os.environ["LOG_FORMAT"] == "json":
    sys.excepthook = log_as_json
build = json.loads(pathlib.Path("/build.json").read_text())
for module in build.get("imports", []):
    importlib.import_module(module)
store = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=5, max_connections=int(os.environ["POOL_SIZE"]))
store.ping()
server = http.server.HTTPServer(("", 8000), functools.partial(http.server.SimpleHTTPRequestHandler, directory="/data"))
threading.Thread(target=server.serve_forever, daemon=True).start()
print("listening on :8000")
sessions = []
while True:
    store.set("products", len(json.loads(pathlib.Path("/data/catalog.json").read_text())))
    sessions.append(b"x" * build.get("leak", 0))
    time.sleep(1)
