#!/usr/bin/python3
"""The application of month.py: `shop api`, `shop worker` or `shop report`. /release.json says what this build needs, and what is wrong with it."""
import contextlib
import http.server
import json
import os
import pathlib
import signal
import sys
import threading
import time

import psycopg2

RELEASE = json.loads(pathlib.Path("/release.json").read_text())
COLUMN = f"c{RELEASE['schema']}"


def query(text):
    with contextlib.closing(psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=2)) as connection, connection, connection.cursor() as cursor:
        cursor.execute(text)
        return cursor.fetchone()[0]


class Orders(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            status, order = 200, query("select 1" if self.path == "/health" else f"insert into orders ({COLUMN}) values (1) returning id")
        except psycopg2.OperationalError:
            status, order = 503, None
        except psycopg2.ProgrammingError:
            status, order = 500, None
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps({"tag": RELEASE["tag"], "order": order}).encode())

    def log_message(self, *_):
        pass


def api():
    if RELEASE["fault"] == "import":
        __import__("payments")
    # nginx remembers an address for a second.
    signal.signal(signal.SIGTERM, lambda *_: threading.Timer(2, os._exit, [0]).start())
    while RELEASE["fault"] == "hang":
        time.sleep(1)
    http.server.ThreadingHTTPServer(("", 8000), Orders).serve_forever()


def report():
    print(query(f"select count({COLUMN}) from orders"), "orders", flush=True)


def worker():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    for _ in range(5 if RELEASE["fault"] == "late" else sys.maxsize):
        report()
        time.sleep(1)
    raise KeyError("currency")


{"api": api, "worker": worker, "report": report}[sys.argv[1]]()
