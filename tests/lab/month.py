#!/usr/bin/env python3
"""Plays a month of releases of docs/examples/shop.yml on the lab, under requests, with the command in docs/deploy.md. PINNACE is the program."""
import collections
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True

from customer import Customer
from patroni import docker, wait_for
from shop import builds

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
MANUAL = (DOCS / "deploy.md").read_text()
STACK_FILE = (DOCS / "examples/shop.yml").read_text()
STACK = f"month{os.getpid()}"
COMMAND = next(shlex.split(line) for line in MANUAL.splitlines() if line.startswith("pinnace deploy -c stack.yml shop") and "--timeout" in line)
PROGRAM = os.path.abspath(os.environ["PINNACE"])


class Month:
    def __init__(self, folder):
        self.folder, self.customer, self.releases = folder, Customer(8080), 0
        self.database, self.proxy = builds.postgres("15.1"), builds.nginx()

    def start(self, tag, variables="DB_PASSWORD='pa$w0rd'"):
        """Starts a pipeline on a fresh machine."""
        self.releases += 1
        home = self.folder / str(self.releases)
        home.mkdir()
        stack = STACK_FILE.replace("postgres:17.5", self.database)
        stack = stack.replace("ghcr.io/acme/proxy:1.0", self.proxy).replace("ghcr.io/acme", self.proxy.rpartition("/")[0])
        # The lab has no virtual addresses, and the name of a stopped task would go to the machine's resolver.
        (home / "stack.yml").write_text(stack.replace("    deploy:\n", "    dns: [127.0.0.1]\n    deploy:\n      endpoint_mode: dnsrr\n"))
        (home / "prod.env").write_text(variables)
        environment = {**os.environ, "TAG": tag, "XDG_STATE_HOME": str(home), "XDG_CONFIG_HOME": str(home)}
        return subprocess.Popen([PROGRAM, *COMMAND[1:4], STACK, *COMMAND[5:]], cwd=home, env=environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def expect(self, what, pipeline, code, serves, schema, says=""):
        output = pipeline.communicate()[0]
        print(f"== {what}: exit code {pipeline.returncode}\n{output}", flush=True)
        assert pipeline.returncode == code and says in output and "w0rd" not in output, what
        assert (tags := self.customer.next_tags()) == {serves}, tags
        assert sql("select version_num from alembic_version") == [str(schema)]
        assert tag_of("worker") == tag_of("report") == serves
        for name in docker("stack", "services", STACK, "--format", "{{.Name}}").split() if code == 0 else []:
            why = subprocess.run([PROGRAM, "why", name, "--json", "--read-only"], capture_output=True, text=True, check=False).stdout
            assert all(need["state"] != "unmet" for need in json.loads(why)["services"][0]["needs"]), why

    def release(self, tag, schema, **build):
        builds.app(tag, schema, **build)
        return self.start(tag)


def sql(text):
    container = docker("ps", "-q", "-f", f"name={STACK}_db").split()[0]
    return docker("exec", container, "sh", "-c", '/usr/lib/postgresql/*/bin/psql -h /tmp -Atc "$0"', text).split()


def tag_of(service):
    return docker("service", "inspect", f"{STACK}_{service}", "--format", "{{.Spec.TaskTemplate.ContainerSpec.Image}}").split("@")[0].rpartition(":")[2]


def play(month):
    expect, release = month.expect, month.release
    expect("the first deploy", release("1.0", 1), 0, "1.0", 1)
    expect("the same commit", month.start("1.0"), 0, "1.0", 1, "nothing to do")
    expect("a migration", release("1.1", 2), 0, "1.1", 2)
    expect("a migration that fails", release("1.2", 3, sql="alter table orders add total int not null"), 1, "1.1", 2, "contains null values")
    expect("its retry", month.start("1.2"), 1, "1.1", 2, "runs again")
    expect("its fix", release("1.3", 3), 0, "1.3", 3)
    expect("an API that cannot start", release("1.4", 4, fault="import"), 1, "1.3", 4, "has completed, and its effects are not rolled back")
    expect("its fix", release("1.5", 4), 0, "1.5", 4)
    expect("a worker that crashes", release("1.6", 4, fault="late"), 1, "1.5", 4, "KeyError")
    expect("a migration", release("1.7", 5), 0, "1.7", 5)
    expect("its revert", month.start("1.5"), 0, "1.5", 5, "left out")
    builds.app("1.8", 5)
    expect("a lost password", month.start("1.8", variables=""), 3, "1.5", 5, "DB_PASSWORD is not set")
    expect("a tag that was never pushed", month.start("1.80"), 1, "1.5", 5)

    cancelled = release("2.0", 6, sql="select pg_sleep(40)")
    wait_for("the slow migration", lambda: sql("select pid from pg_stat_activity where wait_event = 'PgSleep'"))
    cancelled.terminate()
    next(line for line in cancelled.stdout if "stopping" in line)
    cancelled.kill()
    cancelled.wait()
    expect("the commit after a cancelled pipeline", release("2.1", 7), 0, "2.1", 7, "continues from the state it left")
    assert "shop:2.0 Complete" in docker("service", "ps", f"{STACK}_migrate", "--format", "{{.Image}} {{.CurrentState}}")

    builds.app("2.3", 9)
    earlier = release("2.2", 8)
    wait_for("the earlier pipeline", lambda: tag_of("migrate") == "2.2")
    expect("the later of two pipelines", month.start("2.3"), 0, "2.3", 9, "waiting for change")
    assert earlier.wait() == 0, earlier.stdout.read()

    expect("an API that never answers", release("2.4", 9, fault="hang"), 1, "2.3", 9, "health check")
    month.database = builds.postgres("15.2")
    expect("a new database with a migration", release("2.5", 10), 0, "2.5", 10)
    month.database = builds.postgres("15.3")
    expect("a new database alone", month.start("2.5"), 0, "2.5", 10, "worker: no new failures seen")

    answers = list(month.customer.answers)
    statuses = collections.Counter(answer["status"] for answer in answers)
    print(f"{month.releases} pipelines; answers by status: {dict(statuses)}")
    assert statuses[500] == 0, "a server ran without its schema"
    assert {str(answer["order"]) for answer in answers if "order" in answer} <= set(sql("select id from orders")), "an order is lost"


def main():
    with tempfile.TemporaryDirectory() as folder:
        month = Month(pathlib.Path(folder))
        month.customer.start()
        try:
            play(month)
        finally:
            docker("stack", "rm", STACK)


if __name__ == "__main__":
    main()
