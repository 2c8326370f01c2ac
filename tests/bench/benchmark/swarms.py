"""Simulated swarms, and what stands between them and the programs."""
import contextlib
import http.client
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import threading

from benchmark.figures import OPTIONS

TASKS = 10  # of each service
# The part of a service that makes it fail. Its tasks are restarted twice, so that they are at rest.
FAILS = 'image = "r.example:5000/app:broken"\nspec = { TaskTemplate = { RestartPolicy = { Condition = "any", MaxAttempts = 2 } } }\n'


def world(services, failing=0, more="", nodes=10):
    """A scenario of stacks with ten services each. `failing` is how many of each three services fail."""
    hosts = "".join(f'[[node]]\nname = "node-{at}"\nmanager = {str(at < 4).lower()}\n' for at in range(1, nodes + 1))
    images = "".join(f'[[image]]\nref = "r.example:5000/app:{tag}"\nbehaviour = "{does}"\n'
                     for tag, does in (("1.0.0", "sleep"), ("QQQQQ", "sleep"), ("broken", "exit:1"), ("late", "exit-after:6:1")))
    stacks = "".join(f'[[service]]\nname = "s{at // 10}_x{at}"\nstack = "s{at // 10}"\nreplicas = {TASKS}\n'
                     + (FAILS if at % 3 < failing else 'image = "r.example:5000/app:1.0.0"\n') for at in range(services))
    return f'{hosts}[[registry]]\nname = "r.example:5000"\n{images}{stacks}{more}'


@contextlib.contextmanager
def simulated(scenario, *options):
    """Serves a simulated swarm; yields the path of its socket, and its process."""
    with tempfile.TemporaryDirectory() as folder:
        file, path = os.path.join(folder, "world.toml"), os.path.join(folder, "engine.sock")
        with open(file, "w") as out:
            out.write(scenario)
        command = [OPTIONS.program, "sim", "--socket", path, "--scenario", file, *options]
        sim = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        try:
            while not (line := sim.stdout.readline()).startswith("ready"):
                if not line:
                    sys.exit("the simulator did not start")
            yield path, sim
        finally:
            sim.kill()
            sim.wait()


class Engine(http.client.HTTPConnection):
    """A kept connection to an engine."""

    def __init__(self, path):
        super().__init__("docker")
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.connect(self.path)

    def call(self, method, path, body=None):
        self.request(method, path, None if body is None else json.dumps(body))
        answer = self.getresponse()
        text = answer.read()
        assert answer.status < 300, text
        return json.loads(text or "null")

    def change(self, service, **what):
        """Changes a service of a simulated swarm, as another operator would."""
        self.call("POST", "/sim/fault", {"kind": "meddle", "service": service, **what})


class Proxy:
    """Passes connections on to a server; keeps the lines of the requests, and counts the bytes of the answers."""

    def __init__(self, listener, family, server):
        self.listener, self.family, self.server = listener, family, server
        self.requests, self.bytes = [], 0
        listener.listen(64)
        self.start(self.accept)

    @classmethod
    def of_engine(cls, path):
        listener = socket.socket(socket.AF_UNIX)
        listener.bind(path + ".proxy")
        proxy = cls(listener, socket.AF_UNIX, path)
        proxy.path = path + ".proxy"
        return proxy

    @staticmethod
    def start(work, *given):
        threading.Thread(target=work, args=given, daemon=True).start()

    def accept(self):
        # Ends with its listener, or with the server.
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                server = socket.socket(self.family)
                server.connect(self.server)
                self.start(self.forward, client, server, self.note)
                self.start(self.forward, server, client, self.count)

    @staticmethod
    def forward(source, target, seen):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                seen(data)
                target.sendall(data)
        for end in (source, target):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def note(self, data):
        # A client sends each request in one piece.
        if found := re.match(rb"([A-Z]+ /\S*) HTTP/1\.1\r\n", data):
            self.requests.append(found[1].decode())

    def count(self, data):
        self.bytes += len(data)
