#!/usr/bin/env python3
"""Offers a registry at a loopback port, slowly: `throttle.py PORT HOST:PORT BYTES_A_SECOND`. Engines trust loopback without TLS."""
import contextlib
import socket
import sys
import threading
import time


def carry(source: socket.socket, sink: socket.socket, rate: float) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(8192):
            sink.sendall(data)
            time.sleep(len(data) / rate)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_WR)


if __name__ == "__main__":
    host, _, port = sys.argv[2].rpartition(":")
    server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
    print("listening", flush=True)
    while True:
        client, registry = server.accept()[0], socket.create_connection((host, int(port)))
        for way in (client, registry, float("inf")), (registry, client, float(sys.argv[3])):
            threading.Thread(target=carry, args=way, daemon=True).start()
