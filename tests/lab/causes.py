#!/usr/bin/env python3
"""Breaks stacks of real programs on the lab, and compares the first suspect of `$PINNACE why` with the truth.

The seed draws the order, the variants, the harmless deploys, and whether the question comes early, or late: after the engine forgot
the first failure. An incident has the same draws with --only. The exit code is 1 if fewer than nine in ten are right, a wrong
suspect is certain, or an incident did not arise.
"""
import argparse
import dataclasses
import functools
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True

from blind.incidents import ALONE, INCIDENTS, Truth
from blind.stack import HANG, Json, Stack, engine, failures
from swarm import ApiError, say, wait_for


@dataclasses.dataclass
class Result:
    incident: str
    asked: str
    decoys: list[str]
    truth: Truth
    suspect: Json

    def is_right(self) -> bool:
        is_named = not self.truth.subject or self.suspect.get("subject") in (self.truth.subject, *self.truth.aliases)
        return self.suspect["kind"] == self.truth.kind and is_named

    def is_certain(self) -> bool:
        return bool(self.suspect.get("is_certain"))

    def cells(self) -> list[str]:
        return [self.incident, self.asked, ", ".join(self.decoys), f"{self.truth.kind} {self.truth.subject}".strip(),
                f"{self.suspect['kind']} {self.suspect.get('subject') or ''}".strip(),
                "yes" if self.is_certain() else "no", "yes" if self.is_right() else "NO"]


def why(stack: Stack, *words: str) -> subprocess.CompletedProcess[str]:
    """Asks as on a manager where the program has never run."""
    with tempfile.TemporaryDirectory() as home:
        variables = {name: value for name, value in stack.variables.items() if not name.startswith(("PINNACE_", "XDG_"))}
        return subprocess.run([os.environ["PINNACE"], "why", *words], env=variables | {"HOME": home}, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=HANG, check=False)


def first_suspect(answer: str, victim: str) -> Json:
    for service in json.loads(answer or "{}").get("services", []):
        diagnosis = service.get("diagnosis")
        if diagnosis and service["name"] == victim and diagnosis["suspects"]:
            return diagnosis["suspects"][0]
    return {"kind": "(none)"}


def evidence(stack: Stack, service: str) -> str:
    # The log of a whole service may wait for a task that has not started.
    logs = [stack.docker("service", "logs", "--raw", "--tail", "40", task, check=False) for task in failures(service)[-1:]]
    return "\n".join([stack.docker("service", "ps", "--no-trunc", service), *logs])


def ask(name: str, stack: Stack, folder: pathlib.Path) -> Result:
    stack.begin()
    truth = INCIDENTS[name](stack)
    first = stack.await_failures(truth.victim, 2)
    wait_for(f"'{truth.sign}' from {truth.victim}", lambda: re.search(truth.sign, evidence(stack, truth.victim)), HANG, 2)
    is_late = truth.keeps_failing and stack.draw.random() < 0.5
    if is_late:
        wait_for("the engine to forget the first failure", lambda: first not in failures(truth.victim), HANG, 1)
    answer, text = why(stack, truth.victim, "--json"), why(stack, truth.victim)
    services = [service for service in engine()("GET", "/services") if service["Spec"]["Name"] in stack.services]
    ids = [service["ID"] for service in services]
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "why.json").write_text(answer.stdout)
    (folder / "why.txt").write_text(f"{text.stdout}{text.stderr}exit code {text.returncode}\n")
    (folder / "ps.txt").write_text(stack.docker("service", "ps", "--no-trunc", *ids))
    (folder / "engine.json").write_text(json.dumps({"services": services, "tasks": engine()("GET", "/tasks", filters={"service": ids})}, indent=1))
    (folder / "victim.txt").write_text(f"{truth}\n{len(stack.earlier_failures)} failures before the fault\n{evidence(stack, truth.victim)}")
    return Result(name, "late" if is_late else "early", stack.decoys, truth, first_suspect(answer.stdout, truth.victim))


def play(seed: int, folder: pathlib.Path, name: str) -> Result | None:
    try:
        with Stack(random.Random(f"{seed} {name}")) as stack:
            result = ask(name, stack, folder / name)
    except (SystemExit, ApiError, OSError, subprocess.SubprocessError) as error:
        say(f"{name} did not arise: {error}")
        return None
    say(" | ".join(result.cells()))
    return result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=os.environ.get("PINNACE_SEED", "1"))
    parser.add_argument("--only", nargs="+", choices=INCIDENTS, default=list(INCIDENTS), metavar="INCIDENT", help=", ".join(INCIDENTS))
    parser.add_argument("--jobs", type=int, default=5, help="stacks at a time")
    parser.add_argument("--folder", type=pathlib.Path, help="for the table, and what was seen of each incident")
    options = parser.parse_args()
    if not shutil.which(os.environ.get("PINNACE", "")) or "PINNACE_LAB" not in os.environ:
        parser.error("set PINNACE to the program, and the variables that tests/lab/up prints")
    folder = options.folder or pathlib.Path(tempfile.mkdtemp(prefix="pinnace-causes-"))
    folder.mkdir(parents=True, exist_ok=True)
    say(f"seed {options.seed}; the answers are in {folder}")

    names = random.Random(options.seed).sample(options.only, len(options.only))
    play_one = functools.partial(play, options.seed, folder)
    with ThreadPoolExecutor(options.jobs) as pool:
        played = list(pool.map(play_one, [name for name in names if INCIDENTS[name] not in ALONE]))
    played += [play_one(name) for name in names if INCIDENTS[name] in ALONE]

    results = [result for result in played if result]
    right = sum(result.is_right() for result in results)
    misleading = sum(result.is_certain() and not result.is_right() for result in results)
    missing = len(names) - len(results)
    head = ["incident", "asked", "decoy deploys", "truth", "first suspect", "certain", "right"]
    table = "".join(f"| {' | '.join(cells)} |\n" for cells in [head, ["---"] * len(head), *map(Result.cells, results)])
    table += f"\nSeed {options.seed}: {right} of {len(results)} right, {misleading} wrong and certain, {missing} did not arise.\n"
    (folder / "table.md").write_text(table)
    print(table, end="")
    if 10 * right < 9 * len(results) or misleading or missing:
        sys.exit(1)


if __name__ == "__main__":
    main()
