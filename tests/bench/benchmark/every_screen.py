"""Every screen of the console, on a small and a large swarm: the time to open it, its keys, and its load while untouched."""
import contextlib
import time
import tomllib
from collections.abc import Iterator
from typing import NamedTuple

from benchmark.every_command import FAR, Line, swarm
from benchmark.figures import ROOT, count_of, duration, number, percentile, row, verdict, volume
from benchmark.parts import KEYS, median_and_p99
from benchmark.programs import COMPLETE, Console

SIZES = (30, 3000)
KEY_LIMIT = 0.005  # seconds, at the 99th percentile
LOAD_LIMIT = 0.02  # of a core
UNTOUCHED = 10  # seconds, which is one round of the fastest polls
ARROWS, BACKSPACE, ESCAPE = ("\x1b[B", "\x1b[A"), "\x7f", "\x1b"
REDRAW = ("\x0c", "\x0c")  # for screens without a cursor or anything to scroll


class Screen(NamedTuple):
    keys: list[str]  # lead there from a service in the list
    shows: bytes  # appears once the screen has its data
    pair: tuple[str, str] = ARROWS  # each changes the screen
    loading: float = 0.5  # the seconds to wait before the last key


# By the names of the keymap's sections.
SCREENS = {
    "fleet": Screen([], b""),
    "prompt": Screen(["/"], b"", ("x", BACKSPACE)),
    "palette": Screen([":"], b"", ("r", BACKSPACE)),
    "help": Screen(["?"], b"", REDRAW),
    "service": Screen(["\r"], b"SLOT", ("\t", "\x1b[Z")),
    "node": Screen(["\t", "\r"], b"running"),
    "pins": Screen(["p"], rb"1\.0\.1"),
    "editor": Screen(["p", "t", "e"], b"", ("x", BACKSPACE)),
    "candidates": Screen(["I"], b"platform"),
    "pin-cell": Screen(["I", "1"], b"", (".", BACKSPACE)),
    "image": Screen(["i"], b"layer", REDRAW),
    "outdated": Screen(["u"], b"platform"),
    "plan": Screen(["u", "\r"], b"apply", loading=15),
    "history": Screen(["h"], b"unwatched", REDRAW),
    "activity": Screen(["W"], b"MINUTE", REDRAW),
    "usage": Screen(["C"], b"MiB"),
    "browse": Screen([":", *"network", "\r"], b"ingress"),
    "logs": Screen(["l"], b"ready", REDRAW),
    "variables": Screen(["e"], b"limit"),
    "messages": Screen(["m"], b"", REDRAW),
}
# `complete` is the list of `pin-cell`, and `ask` is a few lines over another screen. The part `changes` times a running change.
NOT_TIMED = {"global", "complete", "ask", "change"}


@contextlib.contextmanager
def opened(screen: Screen, line: Line, delay: float) -> Iterator[tuple[Console, float]]:
    """Starts a console and opens a screen; yields the console, and the seconds since the last of the screen's keys."""
    line.delay = 0
    with Console(line.path) as console:
        console.wait(COMPLETE)
        *first, last = ["/s0_x0\r", ESCAPE, *screen.keys]
        for key in first:
            console.rest(0.5)
            console.press(key)
        console.rest(screen.loading)
        line.delay, line.requests, line.bytes, begun = delay, [], 0, time.monotonic()
        console.press(last)
        yield console, console.wait(screen.shows) - begun


def key_times(console: Console, pair: tuple[str, str]) -> list[float]:
    times = []
    for key in pair * (KEYS // 2):
        console.rest(0.01)
        begun = time.monotonic()
        console.press(key)
        if console.frame(begun + 30) is None:
            raise RuntimeError(f"the key {key!r} changed nothing")
        times.append(console.arrived - begun)
    return times


def measure(what: str, screen: Screen, line: Line) -> list[list[str]]:
    with opened(screen, line, FAR) as (_, far):
        pass
    with opened(screen, line, 0) as (console, near):
        traffic = f"{count_of(len(line.requests), 'request')}, {volume(line.bytes)}"
        console.rest(2)
        times = key_times(console, screen.pair)
        before = console.work()[0]
        console.rest(UNTOUCHED)
        load, memory = (console.work()[0] - before) / UNTOUCHED, console.memory()
    return [
        row(f"{what}: open", f"{duration(near)}, or {duration(far)} from 80 ms away; {traffic}"),
        row(f"{what}: a key", median_and_p99(times, duration), limit=verdict(f"p99 at most {duration(KEY_LIMIT)}", percentile(times, 0.99) <= KEY_LIMIT)),
        row(f"{what}: untouched", f"{number(load * 100)} % of a core, {volume(memory)}", limit=verdict(f"{LOAD_LIMIT:.0%}", load <= LOAD_LIMIT)),
    ]


def every_screen() -> list[list[str]]:
    """Times every screen that the keymap has keys for."""
    with open(f"{ROOT}/keymaps/default.toml", "rb") as file:
        listed = {name for name, keys in tomllib.load(file).items() if isinstance(keys, dict)}
    if missing := listed - SCREENS.keys() - NOT_TIMED:
        raise RuntimeError(f"the benchmark lacks these screens: {missing}")
    rows = []
    for size in SIZES:
        with swarm(size) as (line, _, _):
            for name, screen in SCREENS.items():
                rows += measure(f"`{name}`, {size:,} services", screen, line)
    return rows
