"""Runs commands, waits for conditions, and logs both on the error stream."""
import shlex
import subprocess
import sys
import time
from collections.abc import Callable

# Only ends a hang.
TIMEOUT_SECONDS = 600
STARTED = time.monotonic()


def say(text: str) -> None:
    print(f"{time.monotonic() - STARTED:4.0f}s  {text}", file=sys.stderr, flush=True)


def run(*command: object, exit_code: int = 0) -> str:
    """Returns the output of a command, which must end with this exit code."""
    words = [str(word) for word in command]
    say(shlex.join(words))
    result = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, timeout=TIMEOUT_SECONDS, check=False)
    sys.stderr.write(result.stdout)
    assert result.returncode == exit_code, f"{shlex.join(words)} exited with {result.returncode} instead of {exit_code}"
    return result.stdout


def wait_for(what: str, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not holds():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.5)
