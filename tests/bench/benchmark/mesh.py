"""The requests that deploys and rollbacks lose in the routing mesh and at a virtual address, beside plain Docker."""
import json
import os
import subprocess
from typing import Any

from benchmark.figures import OPTIONS, ROOT, row, verdict


def failures(result: dict[str, Any]) -> str:
    cells = []
    for route, counts in result["routes"].items():
        failed = sum(counts["failed"].values())
        cells.append(f"{route} {failed} of {failed + sum(counts['answered'].values())}")
    return ", ".join(cells)


def mesh() -> list[object]:
    """The plays of `tests/run mesh`, once with pinnace and once with Docker, in the same guest."""
    command = [os.path.join(ROOT, "tests/lab/mesh/run"), "compare"]
    results = json.loads(subprocess.check_output(command, env={**os.environ, "PINNACE": OPTIONS.program}))

    rows = []
    for ours, docker in zip(results["pinnace"], results["docker"], strict=True):
        is_kept = not any(counts["failed"] for counts in ours["routes"].values())
        rows.append(row(f"{ours['play']}: failed requests", failures(ours), f"Docker: {failures(docker)}", limit=verdict("none", is_kept)))
    rows.append(row("Rollback with a start-first `rollback_config`: failed requests", "", f"Docker: {failures(results['start_first_rollback'])}"))
    return rows
