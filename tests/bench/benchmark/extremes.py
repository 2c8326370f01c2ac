"""The parts with a slow line, with many clusters, and with one thing of unusual size."""
import base64
import contextlib
import hashlib
import itertools
import json
import os
import queue
import re
import socket
import statistics
import threading
import time
import uuid
from datetime import UTC, datetime

from benchmark.figures import OPTIONS, by_turns, count_of, duration, ratio_of, row, volume
from benchmark.parts import first_screen, median_and_p99
from benchmark.programs import COMPLETE, Console, run
from benchmark.swarms import FAILS, Engine, Proxy, simulated, world

ROUND_TRIP = 0.4  # seconds
RATE = 8000  # bytes in a second: 64 kbit/s
REPEAT = 1 / 30  # seconds between the repetitions of a held key
HELD = 30  # repetitions in one direction, which fit on the screen: a key is known by the row that it selects


class SlowLine:
    """A line between a program's terminal and the operator's, which shows all that arrives, and answers status queries."""

    QUERY, ANSWER = b"\x1b[5n", b"\x1b[0n"

    def __init__(self, program):
        self.program, (self.operator, self.end) = program, socket.socketpair()
        self.down, self.up = queue.SimpleQueue(), queue.SimpleQueue()
        for work in (self.take, self.show, self.type, self.send):
            threading.Thread(target=self.until_closed, args=(work,), daemon=True).start()

    @staticmethod
    def until_closed(work):
        with contextlib.suppress(OSError):
            work()

    def take(self):
        # sshd takes what the program writes at once, too, and keeps it for the line.
        free = 0
        while data := os.read(self.program, 1 << 16):
            for at in range(0, len(data), 64):
                piece = data[at:at + 64]
                free = max(free, time.monotonic()) + len(piece) / RATE
                self.down.put((free + ROUND_TRIP / 2, piece))

    def show(self):
        last = b""
        while True:
            arrives, piece = self.down.get()
            time.sleep(max(0, arrives - time.monotonic()))
            self.end.sendall(piece)
            seen = last + piece
            for _ in range(seen.count(self.QUERY)):
                self.up.put((time.monotonic() + ROUND_TRIP / 2, self.ANSWER))
            last = seen[-len(self.QUERY) + 1:]

    def type(self):
        while key := self.end.recv(1 << 10):
            self.up.put((time.monotonic() + ROUND_TRIP / 2, key))

    def send(self):
        while True:
            arrives, key = self.up.get()
            time.sleep(max(0, arrives - time.monotonic()))
            os.write(self.program, key)


class DistantConsole(Console):
    """A console whose terminal is at the other end of a slow line."""

    def __init__(self, path):
        super().__init__(path)
        self.line = SlowLine(self.terminal)
        self.near, self.terminal = self.terminal, os.dup(self.line.operator.fileno())

    def __exit__(self, *given):
        super().__exit__(*given)
        os.close(self.near)

    def hold(self):
        """Holds keys that move the selection down and up; returns for each repetition the seconds until a frame showed its row, or a
        later one."""
        keys = ("j" * HELD + "k" * HELD) * 3
        rows = list(itertools.accumulate((1 if key == "j" else -1 for key in keys), initial=self.row))[1:]
        begun, times = time.monotonic(), []

        def press():
            for at, key in enumerate(keys):
                time.sleep(max(0, begun + at * REPEAT - time.monotonic()))
                self.press(key)

        threading.Thread(target=press).start()
        while len(times) < len(keys):
            before = self.row
            assert self.frame(begun + 60) is not None, "the last row was not selected"
            if self.row != before:
                shown = rows.index(self.row, len(times)) + 1
                times += [time.monotonic() - begun - at * REPEAT for at in range(len(times), shown)]
        return times


def slow_line():
    """Keys over a line of 64 kbit/s with a round trip of 400 ms."""
    failing = "".join(
        f'[[service]]\nname = "broken_x{at}"\n{FAILS}' for at in range(10))
    held, last, single = [], [], []
    with simulated(world(990, more=failing)) as (path, _), DistantConsole(path) as console:
        console.wait(COMPLETE)
        console.rest(5)
        console.press("j" * 12)  # below the failing services, which have two rows each
        console.rest(3)
        for _ in range(OPTIONS.turns):
            times = console.hold()
            held += times
            last.append(times[-1])
            console.rest(3)
            for _ in range(2):
                single.append(console.move())
                console.rest(1)
    times, sizes = zip(*single)
    limit = ROUND_TRIP + statistics.median(sizes) / RATE
    name = "64 kbit/s and 400 ms, 1,000 services"
    limit = f"the line {duration(limit)}"
    return [row(f"Key to painted frame over {name}", median_and_longest(times), limit=limit),
            row(f"Held key to painted frame over {name}", f"{median_and_longest(held)}, last key {duration(statistics.median(last))}", limit=limit)]


def median_and_longest(times):
    return f"median {duration(statistics.median(times))}, longest {duration(max(times))}"


def press_keys(console, keys, pause=0.05):
    """Presses keys one after another; returns the seconds from each to the next frame, without keys that change nothing."""
    times = []
    for key in keys:
        begun = time.monotonic()
        console.press(key)
        if console.frame(begun + 3) is not None:
            times.append(time.monotonic() - begun)
        console.rest(pause)
    return times


def with_small(what, measured, small_name, form=median_and_p99):
    """Makes the row of a measurement, with the same measurement in a small world beside it."""
    small, large = (form(values, duration) for values in measured)
    return row(what, large, f"{small_name} {small}")


def median(values, form):
    return form(statistics.median(values))


def many_tasks():
    """A service with 5,000 failed tasks, beside one with ten."""
    starts, moves, opens, keys, memory = ([] for _ in range(5))
    for tasks in (10, 5000):
        more = (f'[[service]]\nname = "aaa"\nreplicas = {tasks}\n{FAILS}')
        with simulated(world(100, more=more)) as (path, _):
            starts.append(by_turns({"": lambda: first_screen(path)})[""])
            with Console(path) as console:
                console.wait(COMPLETE)
                console.rest(3)
                moves.append(press_keys(console, "jk" * 50))
                console.press("gg")
                console.rest(1)
                opens.append(press_keys(console, "\r", 3))
                keys.append(press_keys(console, "jk" * 50))
                memory.append(console.memory())
    name = "a service with 5,000 failed tasks"
    return [with_small(f"Start to first screen, {name}", starts, "10 tasks", median),
            with_small(f"Key to painted frame in the list, {name}", moves, "10 tasks"),
            with_small(f"Its own screen opens, {name}", opens, "10 tasks", median),
            with_small(f"Key to painted frame in its own screen, {name}", keys, "10 tasks"),
            row(f"Memory, {name}", volume(memory[1]), f"10 tasks {volume(memory[0])}", memory[1] / memory[0])]


def many_clusters():
    """Eight swarms that answer, three that hang and one that is down, beside one swarm."""
    with contextlib.ExitStack() as stack:
        paths = [stack.enter_context(simulated(f"seed = {seed}\n{world(100)}"))[0] for seed in range(1, 9)]
        proxies = [Proxy.of_engine(path) for path in paths]
        silent = [f"{paths[0]}.{at}" for at in range(4)]
        for path in silent[:3]:
            listener = stack.enter_context(socket.socket(socket.AF_UNIX))
            listener.bind(path)
            listener.listen()

        def console(first, *others):
            settings = os.path.join(OPTIONS.folder, "clusters.toml")
            with open(settings, "w") as file:
                file.write('theme = "night"\n')
                file.writelines(f'[[cluster]]\nname = "c{at}"\nhost = "unix://{path}"\n' for at, path in enumerate([first, *others]))
            return Console(first, options=["--config", settings])

        def start(engines):
            with console(*engines) as one:
                return one.wait(COMPLETE) - one.begun

        def first_seconds(engines):
            before = sum(len(proxy.requests) for proxy in proxies)
            with console(*engines) as one:
                one.wait(COMPLETE)
                one.rest(12)
                return sum(len(proxy.requests) for proxy in proxies) - before, one.memory(), one.hang_up()

        one, twelve = by_turns({1: lambda: start(paths[:1]), 12: lambda: start(paths + silent)}).values()
        watched = [proxy.path for proxy in proxies]
        few, many = first_seconds(watched[:1]), first_seconds(watched + silent)
    name = "12 clusters of 100 services, 4 without an answer"
    return [row(f"Start to first screen, {name}", median(twelve, duration), f"1 cluster {median(one, duration)}", ratio_of(twelve, one)),
            row(f"The first 12 s, {name}", count_of(many[0], "call"), f"1 cluster {count_of(few[0], 'call')}", many[0] / few[0]),
            row(f"Memory, {name}", volume(many[1]), f"1 cluster {volume(few[1])}", many[1] / few[1]),
            row(f"Hang-up to the end of the process, {name}", duration(many[2]), f"1 cluster {duration(few[2])}")]


def long_pins():
    """Typing in the middle of pins with 3,000 lines, beside 30."""
    measured = []
    for count in (10, 1000):
        services = "".join(f'[[service]]\nname = "big_x{at}"\nstack = "big"\nimage = "r.example:5000/app:1.0.0"\n' for at in range(count))
        text = "".join(f'[service.x{at}]\nimage = "r.example:5000/app:1.0.0"\n\n' for at in range(count))
        with simulated(world(0, more=services)) as (path, _), Console(path) as console:
            console.wait(COMPLETE)
            console.rest(2)
            console.press("pt")
            console.rest(2)
            console.press("\x1b[1;5H")  # ctrl-home
            console.press(f"\x1b[200~{text}\x1b[201~")
            console.rest(4)
            console.press("\x1b[A" * (count // 2 * 3 + 2))
            console.press("\x1b[F")
            console.rest(2)
            measured.append(press_keys(console, " # a comment that is typed at the end of a line, key by key" * 2, 0.1))
    return [with_small("Typed key to painted frame, pins of 3,000 lines", measured, "30 lines")]


def fill_journal(path, groups, changes):
    """Makes a change of the first group, and copies it as further changes of all groups, one an hour."""
    run(OPTIONS.program, "apply", "stack/j0", "--settle", "1", "--ack", "--pin", "x=r.example:5000/app:QQQQQ", path=path)
    engine = Engine(path)
    ids = {service["Spec"]["Name"]: service["ID"] for service in engine.call("GET", "/services")}
    made = [config["Spec"] for config in engine.call("GET", "/configs")]
    labels = next(config["Labels"] for config in made if config["Name"].startswith("pinnace.s."))
    for group, number in itertools.product(range(groups), range(1, changes + 1)):
        if (group, number) == (0, 1):
            continue
        at = time.time() - (changes - number) * 3600 - 60 * group - 60
        change = uuid.UUID(int=int(at * 1000) << 80 | 7 << 76 | 2 << 62 | group << 32 | number)
        texts = {
            labels["pinnace.change"]: str(change),
            labels["pinnace.group"]: hashlib.sha256(f"stack/j{group}".encode()).hexdigest()[:20],
            labels["pinnace.at"]: datetime.fromtimestamp(at, UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
            ids["j0_x"]: ids[f"j{group}_x"],
            "stack/j0": f"stack/j{group}",
            "j0_x": f"j{group}_x",
            '"parent":0': f'"parent":{number - 1}',
        }

        def copied(text):
            for old, new in texts.items():
                text = text.replace(old, new)
            return text

        for config in made:
            name = re.sub(r"^(pinnace\.s\..*\.)1$", rf"\g<1>{number}", copied(config["Name"]))
            data = copied(base64.b64decode(config["Data"]).decode()).encode()
            engine.call("POST", "/configs/create", {"Name": name, "Labels": json.loads(copied(json.dumps(config["Labels"]))),
                                                    "Data": base64.b64encode(data).decode()})


def long_journal():
    """A journal with 50 changes of each of 20 groups, beside one of each."""
    starts, opens, keys, commands = [], {"h": [], "v": []}, [], []
    services = "".join(f'[[service]]\nname = "j{at}_x"\nstack = "j{at}"\nimage = "r.example:5000/app:1.0.0"\n' for at in range(20))
    for changes in (1, 50):
        with simulated(world(100, more=services)) as (path, _):
            fill_journal(path, 20, changes)
            starts.append(by_turns({"": lambda: first_screen(path)})[""])
            commands.append(by_turns({"": lambda: run(OPTIONS.program, "history", path=path)[0]})[""])
            for key, times in opens.items():
                with Console(path) as console:
                    console.wait(COMPLETE)
                    console.rest(2)
                    begun = time.monotonic()
                    console.press(key)
                    times.append([console.wait(rb"QQQQQ") - begun])
                    console.rest(2)
                    if key == "h":
                        keys.append(press_keys(console, "jk" * 50))
    name = "1,000 changes of 20 groups"
    return [with_small(f"Start to first screen, {name}", starts, "20 changes", median),
            with_small(f"The history opens, {name}", opens["h"], "20 changes", median),
            with_small(f"The timeline opens, {name}", opens["v"], "20 changes", median),
            with_small(f"Key to painted frame in the history, {name}", keys, "20 changes"),
            with_small(f"`pinnace history`, {name}", commands, "20 changes", median)]
