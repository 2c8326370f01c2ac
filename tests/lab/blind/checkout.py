"""The program of the image `checkout`: answers its own requests, and keeps running when they fail. Its builds differ in /build.json."""
import contextlib
import http.server
import json
import logging
import pathlib
import threading
import time
import urllib.request

import redis

build = json.loads(pathlib.Path("/build.json").read_text())
store = redis.Redis("redis", socket_timeout=1)


class Checkout(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        status = 200
        try:
            order = {"country": "PT", "items": json.loads(pathlib.Path("/data/catalog.json").read_text())}
            store.set("last-country", order[build.get("field", "country")])
        except (KeyError, ValueError, redis.RedisError):
            logging.getLogger("checkout").exception("the order failed")
            status = 500
        self.send_response(status)
        self.end_headers()


threading.Thread(target=http.server.HTTPServer(("", 8000), Checkout).serve_forever, daemon=True).start()
print("listening on :8000")
while True:
    time.sleep(1)
    with contextlib.suppress(OSError):
        urllib.request.urlopen(f"http://127.0.0.1:8000/orders/{time.time_ns() % 9973}", timeout=5).close()
