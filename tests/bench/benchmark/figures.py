"""Figures, rows and turns, and what the parts share."""
import argparse
import os
import statistics
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
OPTIONS = argparse.Namespace(program="", baseline=None, turns=7)
MISSED = "MISSED"


def say(text):
    print(text, file=sys.stderr, flush=True)


def number(value):
    """Formats a number with three significant digits."""
    digits = 0 if value >= 100 or value == int(value) else 1 if value >= 10 else 2
    return f"{value:,.{digits}f}"


def duration(seconds):
    return f"{number(seconds)} s" if seconds >= 1 else f"{number(seconds * 1000)} ms"


def volume(count):
    return f"{number(count / 1e6)} MB" if count >= 1e6 else f"{number(count / 1e3)} kB" if count >= 1e3 else f"{count:.0f} B"


def count_of(count, noun):
    return f"{count:,} {noun}" + ("" if count == 1 else "s")


def percentile(values, share):
    return sorted(values)[min(len(values) - 1, int(len(values) * share))]


def row(what, ours, rival="", ratio=None, limit=""):
    """Makes a row of the table, and prints it at once; a ratio below 1 means that pinnace is ahead."""
    cells = [what, ours, rival, "" if ratio is None else f"{number(ratio)} ×", limit]
    say("  " + " | ".join(filter(None, cells)))
    return cells


def verdict(limit, is_kept):
    """Words a limit for the last cell of a row; one that is missed fails the run."""
    return f"{limit}: {'kept' if is_kept else MISSED}"


def by_turns(sides, turns=None):
    """Runs functions by turns; returns the results of each."""
    results = {name: [] for name in sides}
    for _ in range(turns or OPTIONS.turns):
        for name, measure in sides.items():
            results[name].append(measure())
    return results


def ratio_of(ours, rivals):
    return statistics.median(one / other for one, other in zip(ours, rivals))
