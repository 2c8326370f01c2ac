#!/usr/bin/env python3
"""Deploys with `--verify` behind a real Traefik, at ten points of its polling period. PINNACE is the program.

Each site has one replica that stops first, so Traefik sometimes sees no task, and answers 404 until it looks again.
"""
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any

sys.dont_write_bytecode = True

import images
from patroni import docker, wait_for

PROGRAM = os.path.abspath(os.environ["PINNACE"])
TOOL = pathlib.Path(__file__).resolve().parents[1] / "tools/tool"
NAME = f"proxy{os.getpid()}"
PERIOD = 15
SITES = range(10)
# It is ready some seconds after its start. Below `/cgi-bin`, `page` answers with the status in a variable.
SERVER = r"""
mkdir -p /tmp/cgi-bin
printf '#!/bin/sh\nprintf "Status: %s Status\\r\\n\\r\\n"\n' "$STATUS" >/tmp/cgi-bin/page
chmod +x /tmp/cgi-bin/page
sleep 4
httpd -p 8080 -h /tmp
touch /tmp/ready
exec sleep 1d
"""


class Site:
    def __init__(self, number: int, port: int, folder: str) -> None:
        self.number = number
        self.stack = f"{NAME}-{number}"
        self.url = f"http://127.0.0.1:{port}/{number}/page"
        self.folder = folder

    def file(self, tag: str, status: int, redirect: str) -> str:
        node = docker("node", "inspect", "node-1", "--format", "{{.Status.Addr}}").strip()
        name, port = self.stack, 18080 + self.number
        middlewares = f"{name}-away,{name}-path" if redirect else f"{name}-path"
        # Traefik runs outside the overlay network, so it takes the port that the task's node publishes.
        return f"""
services:
  web:
    image: {image(tag)}
    environment: {{STATUS: "{status}"}}
    healthcheck: {{test: [CMD, test, -e, /tmp/ready], interval: 1s, retries: 60}}
    ports: [{{target: 8080, published: {port}, mode: host}}]
    networks: [shared]
    deploy:
      endpoint_mode: dnsrr
      placement: {{constraints: [node.hostname == node-1]}}
      labels:
        traefik.enable: "true"
        traefik.http.routers.{name}.rule: PathPrefix(`/{self.number}/`)
        traefik.http.routers.{name}.middlewares: {middlewares}
        traefik.http.middlewares.{name}-path.replacepath.path: /cgi-bin/page
        traefik.http.middlewares.{name}-away.redirectregex.regex: /page$$
        traefik.http.middlewares.{name}-away.redirectregex.replacement: {redirect or "/unused"}
        traefik.http.services.{name}.loadbalancer.server.url: http://{node}:{port}
networks:
  shared: {{external: true, name: {NAME}}}
"""

    def deploy(self, tag: str, status: int = 200, redirect: str = "") -> "subprocess.CompletedProcess[str]":
        command = [PROGRAM, "deploy", self.stack, "--stack-file", "-", "--settle", "2", "--allow", "similar-stack", "--ack", "--verify", self.url]
        environment = {**os.environ, "XDG_STATE_HOME": self.folder, "XDG_CONFIG_HOME": self.folder}
        return subprocess.run(command, input=self.file(tag, status, redirect), env=environment, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def open(self) -> Any:
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self.url, timeout=5)

    def status(self) -> int:
        try:
            return int(self.open().status)
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            return 0

    def tag(self) -> str:
        reference = docker("service", "inspect", f"{self.stack}_web", "--format", "{{.Spec.TaskTemplate.ContainerSpec.Image}}")
        return reference.split("@")[0].rpartition(":")[2]


def image(tag: str) -> str:
    return f"{os.environ['PINNACE_LAB_REGISTRY']}/{NAME}/web:{tag}"


def expect(what: str, site: Site, done: "subprocess.CompletedProcess[str]", code: int, tag: str, says: str) -> None:
    print(f"== {what}, site {site.number}: exit code {done.returncode}\n{done.stdout}", flush=True)
    assert (done.returncode, site.tag()) == (code, tag) and says in done.stdout, what


def play(sites: list[Site]) -> None:
    with ThreadPoolExecutor(len(sites)) as pool:
        for site, done in zip(sites, pool.map(lambda site: site.deploy("1"), sites), strict=True):
            expect("a new route", site, done, 0, "1", "answered 3 times")

        unrouted: set[int] = set()
        is_over = threading.Event()

        def watch() -> None:
            while not is_over.wait(0.5):
                unrouted.update(site.number for site in sites if site.status() == 404)

        def at_its_point(site: Site) -> "subprocess.CompletedProcess[str]":
            time.sleep(site.number * PERIOD / len(sites))
            return site.deploy("2")

        watcher = threading.Thread(target=watch)
        watcher.start()
        try:
            results = list(pool.map(at_its_point, sites))
        finally:
            is_over.set()
            watcher.join()
        for site, done in zip(sites, results, strict=True):
            expect("a good release", site, done, 0, "2", "answered 3 times")
        print(f"== Traefik had no route for the sites {sorted(unrouted)}")
        assert unrouted, "no poll fell between two tasks, so nothing was shown"

        for site, done in zip(sites, pool.map(lambda site: site.deploy("3", 500), sites), strict=True):
            expect("a page that answers 500", site, done, 1, "2", "status 500")

    site = sites[0]
    wait_for("the site", lambda: site.status() == 200)
    expect("a redirect", site, site.deploy("2", redirect="/elsewhere"), 0, "2", "answered 3 times")
    wait_for("the redirect", lambda: site.open().url.endswith("/elsewhere"))
    expect("a 500 behind it", site, site.deploy("4", 500, "/elsewhere"), 1, "2", "status 500 at")


def main() -> None:
    traefik = subprocess.check_output([TOOL, "--path", "traefik"], text=True).strip()
    for tag in "1234":
        images.push(image(tag), cmd=["sh", "-c", SERVER], label=[f"tag={tag}"])
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    options = [f"--entrypoints.web.address=127.0.0.1:{port}", f"--providers.swarm.endpoint={os.environ['DOCKER_HOST']}",
               "--providers.swarm.exposedbydefault=false", "--global.checknewversion=false", "--global.sendanonymoususage=false"]

    docker("network", "create", "--driver", "overlay", NAME)
    # An engine removes an overlay network with its last task there.
    docker("service", "create", "-q", "--name", NAME, "--network", NAME, "--endpoint-mode", "dnsrr", "--constraint", "node.hostname==node-1",
           "--no-healthcheck", image("1"))
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen([traefik, *options], cwd=folder) as proxy:
        sites = [Site(number, port, folder) for number in SITES]
        try:
            wait_for("Traefik", lambda: sites[0].status() == 404)
            play(sites)
        finally:
            proxy.terminate()
            docker("stack", "rm", *(site.stack for site in sites))
            docker("service", "rm", NAME)


if __name__ == "__main__":
    main()
