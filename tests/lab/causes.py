#!/usr/bin/env python3
"""Breaks stacks of real programs on the lab, and scores the advice, the cause and the facts of `$PINNACE why` apart.

The seed draws the order, the variants, the harmless deploys, and whether the question comes early, or late: after the engine forgot
the first failure. An incident has the same draws with --only. The exit code is 1 if any advice touches something innocent, a
wrong cause is certain, fewer than four causes in five are named, or an incident did not arise.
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
from blind.stack import HANG, Json, Stack, engine, failures, tasks
from swarm import ApiError, say, wait_for


@dataclasses.dataclass
class Result:
    incident: str
    asked: str
    decoys: list[str]
    truth: Truth
    diagnosis: Json
    text: str

    @property
    def suspect(self) -> Json:
        suspects: list[Json] = self.diagnosis.get("suspects") or [{"kind": "(none)"}]
        return suspects[0]

    def is_named(self) -> bool:
        has_subject = not self.truth.subject or self.suspect.get("subject") in (self.truth.subject, *self.truth.aliases)
        return self.suspect["kind"] == self.truth.kind and has_subject

    def is_certain(self) -> bool:
        return bool(self.suspect.get("is_certain"))

    def has_wrong_advice(self) -> bool:
        """Returns whether the next step changes a service or a node that is not at fault."""
        touched = re.match(r"pinnace (?:rollback|scale|node pause|node drain) ([^ =]+)", (self.diagnosis.get("next") or {}).get("command", ""))
        at_fault = self.truth.subject or (self.truth.victim if self.truth.is_by_deploy else "")
        return touched is not None and touched[1] != at_fault

    def shows_facts(self) -> bool:
        """Returns whether the error, and the service or node at fault, are in the text. Exit code 137 is worded as a kill."""
        has_error = re.search(self.truth.sign.replace(r"\(137\)", "137|memory"), self.text) is not None
        return has_error and any(name in self.text for name in (self.truth.subject, *self.truth.aliases))

    def cells(self) -> list[str]:
        return [self.incident, self.asked, ", ".join(self.decoys), f"{self.truth.kind} {self.truth.subject}".strip(),
                f"{self.suspect['kind']} {self.suspect.get('subject') or ''}".strip(), "yes" if self.is_certain() else "no",
                "YES" if self.has_wrong_advice() else "no", "yes" if self.is_named() else "NO", "yes" if self.shows_facts() else "NO"]


def why(stack: Stack, *words: str) -> subprocess.CompletedProcess[str]:
    """Asks as on a manager where the program has never run."""
    with tempfile.TemporaryDirectory() as home:
        variables = {name: value for name, value in stack.variables.items() if not name.startswith(("PINNACE_", "XDG_"))}
        return subprocess.run([os.environ["PINNACE"], "why", *words], env=variables | {"HOME": home}, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=HANG, check=False)


def diagnosis_of(answer: str, victim: str) -> Json:
    services = json.loads(answer or "{}").get("services", [])
    service: Json = next((service for service in services if service["name"] == victim), {})
    return service.get("diagnosis") or advice_as_diagnosis(service)


def advice_as_diagnosis(service: Json) -> Json:
    """A service whose tasks run has no suspects. Its next step says whom it blames."""
    step = service.get("next")
    if not step:
        return {}
    blamed = re.match(r"pinnace (?:rollback|why) (\S+)", step["command"])
    if not blamed:
        return {"next": step, "suspects": [{"kind": "unknown"}]}
    return {"next": step, "suspects": [{"kind": "deploy" if blamed[1] == service["name"] else "service", "subject": blamed[1]}]}


def evidence(stack: Stack, service: str) -> str:
    # The log of a whole service may wait for a task that has not started.
    logs = [stack.docker("service", "logs", "--raw", "--tail", "40", task, check=False) for task in failures(service)[-1:]]
    return "\n".join([stack.docker("service", "ps", "--no-trunc", service), *logs])


def await_errors(stack: Stack, truth: Truth) -> None:
    def has_erred_long() -> bool:
        logs = [stack.docker("service", "logs", "--raw", task["ID"], check=False) for task in tasks(truth.victim, "running")]
        return any(log.count('" 500 ') >= 20 and re.search(truth.sign, log) for log in logs)

    wait_for(f"'{truth.sign}' from {truth.victim}", has_erred_long, HANG, 2)


def await_crashes(stack: Stack, truth: Truth) -> bool:
    """Returns whether it has waited until the engine forgot the first failure."""
    first = stack.await_failures(truth.victim, 2)
    wait_for(f"'{truth.sign}' from {truth.victim}", lambda: re.search(truth.sign, evidence(stack, truth.victim)), HANG, 2)
    is_late = truth.keeps_failing and stack.draw.random() < 0.5
    if is_late:
        wait_for("the engine to forget the first failure", lambda: first not in failures(truth.victim), HANG, 1)
    return is_late


def ask(name: str, stack: Stack, folder: pathlib.Path) -> Result:
    stack.begin()
    truth = INCIDENTS[name](stack)
    is_late = False
    if truth.keeps_running:
        await_errors(stack, truth)
    else:
        is_late = await_crashes(stack, truth)
    answer, text = why(stack, truth.victim, "--json"), why(stack, truth.victim)
    services = [service for service in engine()("GET", "/services") if service["Spec"]["Name"] in stack.services]
    ids = [service["ID"] for service in services]
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "why.json").write_text(answer.stdout)
    (folder / "why.txt").write_text(f"{text.stdout}{text.stderr}exit code {text.returncode}\n")
    (folder / "ps.txt").write_text(stack.docker("service", "ps", "--no-trunc", *ids))
    (folder / "engine.json").write_text(json.dumps({"services": services, "tasks": engine()("GET", "/tasks", filters={"service": ids})}, indent=1))
    (folder / "victim.txt").write_text(f"{truth}\n{len(stack.earlier_failures)} failures before the fault\n{evidence(stack, truth.victim)}")
    return Result(name, "late" if is_late else "early", stack.decoys, truth, diagnosis_of(answer.stdout, truth.victim), text.stdout)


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
    wrong = sum(result.has_wrong_advice() for result in results)
    named = sum(result.is_named() for result in results)
    shown = sum(result.shows_facts() for result in results)
    misleading = sum(result.is_certain() and not result.is_named() for result in results)
    missing = len(names) - len(results)
    head = ["incident", "asked", "decoy deploys", "truth", "first suspect", "certain", "wrong advice", "cause named", "facts shown"]
    table = "".join(f"| {' | '.join(cells)} |\n" for cells in [head, ["---"] * len(head), *map(Result.cells, results)])
    table += f"\nSeed {options.seed}: of {len(results)}, {wrong} with wrong advice, {named} causes named, {shown} with their facts shown, "
    table += f"{misleading} wrong and certain; {missing} did not arise.\n"
    (folder / "table.md").write_text(table)
    print(table, end="")
    if wrong or 5 * named < 4 * len(results) or misleading or missing:
        sys.exit(1)


if __name__ == "__main__":
    main()
