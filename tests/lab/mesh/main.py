"""The commands `check` and `compare` of `run`, as the first process in its namespaces."""
import dataclasses
import json
import signal
import sys
from collections.abc import Callable
from pathlib import Path

from . import guest, usage
from .commands import run
from .operators import Docker, Operator, Pinnace
from .plays import Plays, Result
from .stack import Stack, create_network


def on_new_stack(operator: Operator, *steps: Callable[[Plays], None]) -> list[Result]:
    plays = Plays(operator)
    try:
        plays.first_deploy()
        for step in steps:
            step(plays)
    except AssertionError:
        run("docker", "stack", "ps", "--no-trunc", operator.stack.name)
        raise
    operator.stack.remove()
    return plays.results


def all_plays(operator: type[Operator]) -> list[Result]:
    results = on_new_stack(operator(Stack(replicas=1)), Plays.update_and_rollback, Plays.failed_deploys)
    return results + on_new_stack(operator(Stack(replicas=2)), Plays.canaries)


def docker_rollback(order: str) -> Result:
    return on_new_stack(Docker(Stack(replicas=1, rollback_order=order)), Plays.update_and_rollback)[-1]


def check() -> None:
    results = all_plays(Pinnace)
    control = docker_rollback("stop-first")
    for result in [*results, control]:
        for route, counts in result.routes.items():
            print(f"{result.operator:8} {result.play:30} {route:5} answered {counts.answered}, failed {counts.failed or 0}", flush=True)

    if not all(counts.failed for counts in control.routes.values()):
        sys.exit("a client did not notice the outage of Docker's stop-first rollback")
    lossy = [result.play for result in results if any(counts.failed for counts in result.routes.values())]
    if lossy:
        sys.exit(f"pinnace lost requests in: {'; '.join(lossy)}")
    usage.check()


def compare() -> None:
    results = {"pinnace": all_plays(Pinnace), "docker": all_plays(Docker), "start_first_rollback": docker_rollback("start-first")}
    print(json.dumps(results, default=dataclasses.asdict))


def main() -> None:
    command, engine, kernel = sys.argv[1:]
    # The first process of a namespace gets only the signals that it handles.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit(130))
    try:
        guest.start(Path(engine), Path(kernel))
        create_network()
        {"check": check, "compare": compare, "usage": usage.check}[command]()
    except Exception:
        for log in guest.FOLDER.glob("*.log"):
            print(f"{log.name} ends with:", *log.read_text(errors="replace").splitlines()[-15:], sep="\n", file=sys.stderr)
        raise


if __name__ == "__main__":
    main()
