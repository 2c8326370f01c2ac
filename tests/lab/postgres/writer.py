"""Inserts ten rows a second until SIGTERM; then prints how many writes were acknowledged, failed, and were lost."""
import json
import signal
import sys
import threading
import time

import psycopg2

stopped = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopped.set())


def connect():
    connection = psycopg2.connect(host=sys.argv[1], user="postgres", sslmode="disable", connect_timeout=2,
                                  target_session_attrs="read-write", tcp_user_timeout=2000)
    connection.autocommit = True
    return connection.cursor()


def promotions(cursor) -> int:
    """Each promotion begins a timeline."""
    cursor.execute("select pg_walfile_name(pg_current_wal_lsn())")
    return int(cursor.fetchone()[0][:8], 16)


cursor = connect()
cursor.execute("create table if not exists written (n bigint primary key)")
first, acknowledged, failed = promotions(cursor), set(), 0
print("writing", flush=True)
while not stopped.is_set():
    began = time.time()
    try:
        cursor = cursor or connect()
        cursor.execute("insert into written values (%s)", [int(began * 1000)])
        acknowledged.add(int(began * 1000))
    except psycopg2.Error:
        # A write that hangs also keeps those from being made that were due meanwhile.
        cursor, failed = None, failed + max(1, round((time.time() - began) * 10))
    stopped.wait(began + 0.1 - time.time())
cursor = connect()
cursor.execute("select n from written")
lost = len(acknowledged - {row[0] for row in cursor})
print(json.dumps({"acknowledged": len(acknowledged), "failed": failed, "lost": lost, "leader_changes": promotions(cursor) - first}))
