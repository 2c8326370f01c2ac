#!/usr/bin/env python3
"""Plays a month of releases of a Django site that migrates in its entrypoint, under requests, with one command line. PINNACE is the program."""
import collections
import os
import pathlib
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True

import images
from customer import Customer
from gallery import builds
from patroni import docker
from shop.builds import postgres

STACK, EDGE, PORT = f"gallery{os.getpid()}", f"edge{os.getpid()}", 8081
PROGRAM = os.path.abspath(os.environ["PINNACE"])
PROXY = """services:
  proxy:
    image: {image}
    dns: [127.0.0.1]
    ports: [{{target: 80, published: {port}, mode: host}}]
    deploy: {{endpoint_mode: dnsrr, placement: {{constraints: [node.hostname == node-1]}}}}
"""
BACKUP = """  backup:
    image: ${DATABASE}
    command: sh -c 'while /usr/lib/postgresql/*/bin/pg_dump -h db >/tmp/dump; do sleep 3600; done'
    stop_signal: SIGKILL
    environment: {PGPASSWORD: "${DB_PASSWORD}"}
    deploy: {endpoint_mode: dnsrr}
"""


class Month:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder, self.customer, self.releases = folder, Customer(PORT), 0
        self.stack = (builds.HERE / "stack.yml").read_text()
        self.database, self.probe = postgres("15.0"), f"{os.environ['PINNACE_LAB_REGISTRY']}/month/busybox:1"
        self.serving = ""
        images.push(self.probe)

    def edited(self, old: str, new: str) -> str:
        assert old in self.stack, old
        return self.stack.replace(old, new)

    def release(self, what: str, image: str, code: int, says: str = "", stack: str | None = None) -> None:
        """Runs a pipeline on a fresh machine. The stack file of a good release stays."""
        self.releases += 1
        home = self.folder / str(self.releases)
        (home / "pinnace").mkdir(parents=True)
        (home / "pinnace/config.toml").write_text(f"probe_image = '{self.probe}'\n")
        (home / "stack.yml").write_text(stack or self.stack)
        variables = {"IMAGE": image, "DATABASE": self.database, "EDGE": EDGE, "DB_PASSWORD": "pa$w0rd"}
        environment = {**os.environ, **variables, "XDG_STATE_HOME": str(home), "XDG_CONFIG_HOME": str(home), "no_proxy": "*"}
        command = [PROGRAM, "deploy", STACK, "--stack-file", "stack.yml", "--verify", self.customer.url]
        done = subprocess.run(command, cwd=home, env=environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        print(f"== {what}: exit code {done.returncode}\n{done.stdout}", flush=True)
        assert done.returncode == code and says in done.stdout and "w0rd" not in done.stdout, what
        if code == 0:
            self.serving, self.stack = image, stack or self.stack
        for service in ("web", "worker", "scheduler"):
            assert docker("service", "inspect", f"{STACK}_{service}", "--format", "{{.Spec.TaskTemplate.ContainerSpec.Image}}").startswith(self.serving)
        self.customer.wait_for_tag(self.serving.rpartition(":")[2])


def inside(service: str, *command: str) -> list[str]:
    return docker("exec", docker("ps", "-q", "-f", f"name={STACK}_{service}").split()[0], *command).split()


def has_migrated(number: int) -> bool:
    query = "select name from django_migrations"
    return f"{number:04}_step" in inside("db", "sh", "-c", '/usr/lib/postgresql/*/bin/psql -h /tmp -Atc "$0"', query)


def play(month: Month) -> None:
    release, app, slow = month.release, builds.app, "select pg_sleep(30)"
    release("the first deploy", app("Start", 1), 0)
    release("the same commit", month.serving, 0, "nothing to do")
    release("a new page", app("Add a page", 1), 0, "answered 3 times in a row")
    earlier = month.serving
    release("a slow migration", app("Add captions", 2, sql=slow), 0, "scheduler: a task has failed")
    release("its revert", earlier, 0)

    mail = app("Send mail", 2, fault="variable")
    release("a variable that is missing", mail, 1, "MAIL_HOST")
    release("the same image with it", mail, 0, stack=month.edited("    SECRET_KEY:", "    MAIL_HOST: mail.example\n    SECRET_KEY:"))

    release("a page that answers 500", app("Restyle", 2, fault="page"), 1, "no template")
    tidy = app("Tidy the stack file", 2)
    release("a lost network", tidy, 1, f"{EDGE}_default", stack=month.edited("    networks: [default, edge]\n", ""))
    release("its fix", tidy, 0)

    release("a worker out of memory", app("Cache thumbnails", 3, fault="memory", sql=slow), 1, "may be migrating")
    assert has_migrated(3), "the migration was killed"
    release("its fix, with a backup loop", app("Back up", 3), 0, stack=month.edited("\nnetworks:\n", f"{BACKUP}\nnetworks:\n"))
    unchecked = month.edited("    healthcheck:", "    # healthcheck:")
    release("a slow migration without a health check", app("Add albums", 4, sql=slow), 0, "health check", stack=unchecked)

    answers = list(month.customer.answers)
    print(f"{month.releases} pipelines; answers by status: {dict(collections.Counter(answer['status'] for answer in answers))}")
    assert {str(answer["photo"]) for answer in answers if "photo" in answer} <= set(inside("worker", "ls", "/media")), "a photo is lost"


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        month = Month(pathlib.Path(folder))
        month.customer.start()
        try:
            docker("stack", "deploy", "--detach", "-c", "-", EDGE, given=PROXY.format(image=builds.proxy(f"{STACK}_web"), port=PORT))
            play(month)
        finally:
            docker("stack", "rm", STACK)
            docker("service", "rm", f"{EDGE}_proxy")


if __name__ == "__main__":
    main()
