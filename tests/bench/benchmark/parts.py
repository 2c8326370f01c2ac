"""The parts that compare pinnace with other programs, and those of many services."""
import contextlib
import json
import os
import re
import select
import shutil
import signal
import socket
import statistics
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from urllib.parse import quote

from benchmark.figures import OPTIONS, ROOT, by_turns, count_of, duration, number, percentile, ratio_of, row, say, verdict, volume
from benchmark.programs import COMPLETE, SCREEN, Console, Echo, OtherConsole, environment, run
from benchmark.swarms import Engine, Proxy, simulated, world

SIZES = [10, 100, 1000, 5000]
KEYS = 200
FIRST_SCREEN = 0.5  # of the time of `docker service ls`
SETTLE = "2"  # seconds that both programs watch an updated service: Docker's command line does so for the monitor period


def first_screen(path):
    with Console(path) as console:
        return console.wait(COMPLETE) - console.begun


def measure_start(name, path, is_judged=False):
    """The first screen, beside the list of Docker's command line, and the bare list."""
    times = by_turns({
        "pinnace": lambda: first_screen(path),
        "docker": lambda: run("docker", "service", "ls", path=path)[0],
        "curl": lambda: run("curl", "-sf", "--unix-socket", path, "http://docker/services?status=true")[0],
    })
    medians = {side: duration(statistics.median(taken)) for side, taken in times.items()}
    limits = [f"`curl` of the list {medians['curl']}: {number(ratio_of(times['pinnace'], times['curl']))} ×"]
    if is_judged:
        limits.append(verdict(f"at most {FIRST_SCREEN} ×", ratio_of(times["pinnace"], times["docker"]) <= FIRST_SCREEN))
    return row(f"Start to first screen, {name}", medians["pinnace"], f"`docker service ls` {medians['docker']}",
               ratio_of(times["pinnace"], times["docker"]), "; ".join(limits))


def measure_traffic(name, path):
    """The calls and bytes that the first screen takes, beside Docker's command line. The event stream is no call, and the first
    screen does not wait for tasks."""
    def traffic():
        calls = [request for request in proxy.requests if "/events" not in request and "/tasks" not in request]
        tasks = sum("/tasks" in request for request in proxy.requests)
        return f"{count_of(len(calls), 'call')}{f' and {tasks} for tasks' if tasks else ''}, {volume(proxy.bytes)}"

    proxy = Proxy.of_engine(path)
    first_screen(proxy.path)
    ours, our_bytes = traffic(), proxy.bytes
    proxy.requests, proxy.bytes = [], 0
    run("docker", "service", "ls", path=proxy.path)
    os.unlink(proxy.path)
    return row(f"Read for it, {name}", ours, f"`docker service ls` {traffic()}", our_bytes / proxy.bytes)


def median_and_p99(values, form):
    return f"median {form(statistics.median(values))}, p99 {form(percentile(values, 0.99))}"


def measure_keys(name, path):
    """Keys that move the selection, beside the echo of `cat`, and the memory after them."""
    with Console(path) as console, Echo() as echo:
        console.wait(COMPLETE)
        console.rest(3)
        moves, echoes = [], []
        for _ in range(KEYS):
            moves.append(console.move())
            console.rest(0.01)
            echoes.append(echo.press())
        memory = console.memory()
    times, sizes = zip(*moves)
    _, _, docker = run("docker", "service", "ls", path=path)
    return [
        row(f"Key to painted frame, {name}", median_and_p99(times, duration),
            limit=f"echo of `cat` {median_and_p99(echoes, duration)}"),
        row(f"Bytes to the terminal for it, {name}", median_and_p99(sizes, volume)),
        row(f"Memory, {name}", volume(memory), f"`docker service ls` {volume(docker)}", memory / docker),
    ]


def worlds():
    """Simulated swarms of several sizes, in which all services run, a third fail, or all fail."""
    groups = [[], [], [], [], []]
    for services in SIZES:
        for failing, kind in ((0, "healthy services"), (1, "services, a third failing"), (3, "failing services")):
            name = f"{services:,} {kind}"
            with simulated(world(services, failing)) as (path, _):
                rows = [measure_start(name, path), measure_traffic(name, path), *measure_keys(name, path)]
            for group, one in zip(groups, rows):
                group.append(one)
    return [one for group in groups for one in group]


def idle():
    """The third minute after the last key."""
    rows = []
    with contextlib.ExitStack() as stack:
        consoles = []
        for services in SIZES:
            path, _ = stack.enter_context(simulated(world(services)))
            proxy = Proxy.of_engine(path)
            console = stack.enter_context(Console(proxy.path))
            console.wait(COMPLETE)
            console.press("j")
            docker = run("docker", "service", "ls", path=path)[1]
            consoles.append((services, console, proxy, docker))
        rest_all(consoles, 120)
        before = [(len(proxy.requests), console.bytes, *console.work()) for _, console, proxy, _ in consoles]
        rest_all(consoles, 60)
        for (services, console, proxy, docker), (calls, written, cpu, woken) in zip(consoles, before):
            cpu_now, woken_now = console.work()
            calls, cpu = len(proxy.requests) - calls, cpu_now - cpu
            rows.append(row(
                f"An idle minute, {services:,} services",
                f"{count_of(calls, 'call')}, {number(cpu)} s CPU, {volume(console.bytes - written)}, {woken_now - woken:,} wake-ups",
                f"`watch docker service ls` {number(30 * docker)} s CPU", cpu / (30 * docker)))
    return rows


def rest_all(consoles, seconds):
    with ThreadPoolExecutor(len(consoles)) as pool:
        list(pool.map(lambda one: one[1].rest(seconds), consoles))


def changes():
    """A change by another operator, until its row shows it; `docker events` prints it as soon as it can be known."""
    alone = '[[service]]\nname = "aaa"\nimage = "r.example:5000/app:1.0.0"\nreplicas = 1\n'
    ours, rivals = [], []
    with simulated(world(1000, more=alone)) as (path, _), Console(path) as console:
        console.wait(COMPLETE)
        events = subprocess.Popen(["docker", "events", "--filter", "type=service"], env=environment(path), stdout=subprocess.PIPE)
        console.rest(3)
        engine = Engine(path)
        for turn in range(OPTIONS.turns):
            tag = ("QQQQQ", "1.0.0")[turn % 2]
            begun = time.monotonic()
            with ThreadPoolExecutor(1) as pool:
                printed = pool.submit(lambda: events.stdout.readline() and time.monotonic())
                engine.change("aaa", image=f"r.example:5000/app:{tag}")
                ours.append(console.wait(re.escape(tag.encode()), 20) - begun)
                rivals.append(printed.result() - begun)
            console.rest(10)  # until the update has ended
            while select.select([events.stdout], [], [], 0)[0]:
                os.read(events.stdout.fileno(), 1 << 16)
        events.kill()
        events.wait()
        ends = [task_end(engine, console) for _ in range(3)]
    return [row("A change made elsewhere until its row shows it, 1,000 services", duration(statistics.median(ours)),
                limit=f"`docker events` {duration(statistics.median(rivals))}"),
            row("The end of a task, which sends no event, until a row shows it, 1,000 services",
                f"median {duration(statistics.median(ends))}, longest {duration(max(ends))}")]


def task_end(engine, console):
    """Creates a service whose task fails after some seconds; returns the seconds from then until the console shows its error."""
    template = {"ContainerSpec": {"Image": "r.example:5000/app:late"}, "RestartPolicy": {"Condition": "any", "Delay": 3600 * 10**9}}
    service = engine.call("POST", "/services/create", {"Name": "zzz", "TaskTemplate": template, "Mode": {"Replicated": {"Replicas": 1}}})["ID"]
    console.move()
    console.wait(rb"exit")
    shown = time.time()
    tasks = engine.call("GET", "/tasks?filters=" + quote(json.dumps({"service": [service]})))
    engine.call("DELETE", f"/services/{service}")
    console.rest(3)
    return shown - next(datetime.fromisoformat(task["Status"]["Timestamp"]).timestamp() for task in tasks if task["Status"]["State"] == "failed")


def program():
    """The size of the program, and its start."""
    times = by_turns({name: lambda name=name: run(name, "--version")[0] for name in (OPTIONS.program, "docker")})
    ours, rival = times.values()
    size, docker = os.path.getsize(OPTIONS.program), os.path.getsize(shutil.which("docker"))
    return [row("The program", f"{size / 1e6:.2f} MB", f"`docker` {volume(docker)}", size / docker),
            row("`--version`", duration(statistics.median(ours)), f"`docker` {duration(statistics.median(rival))}", ratio_of(ours, rival))]


def first_build():
    """The build for the first command of the README, from nothing but the downloaded crates."""
    with tempfile.TemporaryDirectory() as target:
        took, cpu, _ = run("cargo", "build", "--locked", "--manifest-path", os.path.join(ROOT, "Cargo.toml"), CARGO_TARGET_DIR=target)
    return [row("First build for `cargo run -- demo`", duration(took), limit=f"{duration(cpu)} of CPU")]


def storms():
    """The longest time from a key to its frame while much else happens."""
    def updates():
        engine, begun = Engine(path), time.monotonic()
        for at in range(1000):
            engine.change(f"s{at // 10}_x{at}", image="r.example:5000/app:QQQQQ")
            time.sleep(max(0, begun + at / 100 - time.monotonic()))

    def resizes():
        # In a narrower window the list begins further left, where the selected row would not be found.
        for at in range(500):
            console.resize(40 + at % 21, 180 + at * 7 % 21)
            time.sleep(0.02)
        console.resize(*SCREEN)

    rows = []
    with simulated(world(1000)) as (path, _), Console(path) as console:
        console.wait(COMPLETE)
        for what, storm in (("500 resizes in 10 s", resizes), ("1,000 service updates in 10 s", updates)):
            console.rest(3)
            thread, times = threading.Thread(target=storm), []
            thread.start()
            while thread.is_alive():
                times.append(console.move()[0])
                console.rest(0.05)
            rows.append(row(f"Key to painted frame during {what}, 1,000 services",
                            f"{median_and_p99(times, duration)}, longest {duration(max(times))}"))
    return rows


def free_port():
    with socket.socket() as one:
        one.bind(("127.0.0.1", 0))
        return one.getsockname()[1]


def curl_requests(host, requests):
    """Returns what runs curl with these requests, eight at a time over kept connections, and returns the seconds."""
    kinds = ("oci.image.index.v1", "oci.image.manifest.v1", "docker.distribution.manifest.list.v2", "docker.distribution.manifest.v2")
    accept = ", ".join(f"application/vnd.{kind}+json" for kind in kinds)

    def section(request):
        method, path = request.split(" ")
        head = "head\n" if method == "HEAD" else ""
        return f'url = "http://{host}{path}"\n{head}header = "Accept: {accept}"\noutput = "/dev/null"\nfail\n'

    with tempfile.NamedTemporaryFile("w", suffix=".curl", dir=OPTIONS.folder, delete=False) as file:
        file.write("next\n".join(map(section, requests)))
    return lambda: run("curl", "--no-progress-meter", "--parallel", "--parallel-max", "8", "--config", file.name)[0]


def images():
    """The check of a stack that runs 200 images, beside the same requests alone."""
    count = 200
    port = free_port()
    host = f"127.0.0.1:{port}"
    scenario = f'[[node]]\nname = "node-1"\nmanager = true\n[[registry]]\nname = "{host}"\ninsecure = true\n' + "".join(
        f'[[image]]\nref = "{host}/many:{at}"\nbehaviour = "sleep"\nlabels = {{ at = "{at}" }}\n'
        + ('platforms = ["linux/amd64", "linux/arm64/v8"]\n' if at % 2 else "")
        + f'[[service]]\nname = "many_x{at}"\nstack = "many"\nimage = "{host}/many:{at}"\n' for at in range(count))

    def first_check():
        shutil.rmtree(os.path.join(OPTIONS.folder, "pinnace/image-cache"), ignore_errors=True)
        return check()

    def check():
        return run(OPTIONS.program, "check", "stack/many", path=path)[0]

    def skopeo():
        begun = time.monotonic()
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda at: run("skopeo", "inspect", "--tls-verify=false", f"docker://{host}/many:{at}"), range(count)))
        return time.monotonic() - begun

    # The requests are recorded first, so that nothing stands between the programs and the registry when time counts.
    behind, checks = free_port(), {"First": first_check, "Second": check}
    with simulated(scenario, "--registry", f"127.0.0.1:{behind}") as (path, _), socket.socket() as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind(("127.0.0.1", port))
        proxy = Proxy(listener, socket.AF_INET, ("127.0.0.1", behind))
        requests = {}
        for name, measure in checks.items():
            requests[name] = proxy.requests = []
            measure()
        listener.shutdown(socket.SHUT_RDWR)
    with simulated(scenario, "--registry", host) as (path, _):
        times = by_turns(checks | {"skopeo": skopeo} | {f"curl {name}": curl_requests(host, requests[name]) for name in checks})
    medians, rows = {side: duration(statistics.median(taken)) for side, taken in times.items()}, []
    for name in checks:
        heads = sum(request.startswith("HEAD") for request in requests[name])
        rows.append(row(f"{name} check of {count} images: {heads} HEAD, {len(requests[name]) - heads} GET", medians[name],
                        f"`skopeo inspect`, 8 at a time {medians['skopeo']}", ratio_of(times[name], times["skopeo"]),
                        f"`curl` of the same {medians[f'curl {name}']}: {number(ratio_of(times[name], times[f'curl {name}']))} ×"))
    return rows


def logs():
    """The logs of 100 tasks with 100,000 lines."""
    chatty = ('[[image]]\nref = "r.example:5000/chatty:1"\nbehaviour = "chatty:0.02"\n'
              '[[service]]\nname = "aaa"\nimage = "r.example:5000/chatty:1"\nreplicas = 100\n')
    with simulated(world(0, more=chatty)) as (path, sim), Console(path) as console:
        console.wait(COMPLETE)
        console.rest(2)
        before, begun = console.memory(), time.monotonic()
        console.press("l")
        # A frame has only what changed: ctrl-l draws all of it.
        while not re.search(rb"100,?000", console.frame(begun + 120) or b""):
            console.press("\x0c")
            assert time.monotonic() < begun + 120, "100,000 lines have not arrived"
        took = time.monotonic() - begun
        sim.send_signal(signal.SIGSTOP)  # from now on, only keys change the screen
        console.rest(3)
        after, times = console.memory(), []
        console.press("/")
        for char in "line 12":
            console.rest(0.5)
            times.append(-time.monotonic())
            console.press(char)
            console.frame(time.monotonic() + 10)
            times[-1] += time.monotonic()
    return [flowing_logs(chatty.replace("replicas = 100", "replicas = 40")),
            row("100,000 lines of logs", f"{volume(after - before)} after {duration(took)}"),
            row("Key of a search in them to painted frame", f"median {duration(statistics.median(times))}, longest {duration(max(times))}")]


def flowing_logs(chatty):
    """Keys while the logs of a service arrive: the help is opened over them."""
    with simulated(world(0, more=chatty)) as (path, _), Console(path) as console:
        console.wait(COMPLETE)
        console.press("l")
        console.rest(3)
        times = []
        for _ in range(100):
            begun = time.monotonic()
            console.press("?")
            times.append(console.wait("╭|┌".encode()) - begun)
            console.press("\x1b")
            console.rest(0.15)
    return row("Key to painted frame during 2,000 lines of logs a second", median_and_p99(times, duration))


def commands():
    """Commands beside those of Docker: on the lab, or without root on a simulated swarm."""
    registry, path = os.environ.get("PINNACE_LAB_REGISTRY"), os.environ.get("DOCKER_HOST", "").removeprefix("unix://")
    if registry:
        refs = [f"{registry}/bench/app:{tag}" for tag in "12"]
        for ref in refs:
            subprocess.run([os.path.join(ROOT, "tests/lab/images.py"), "push", ref, "--behaviour", "sleep"], check=True, stdout=subprocess.DEVNULL)
        return measure_commands("real swarm", path, refs)
    with simulated(world(10)) as (path, _):
        return measure_commands("simulated swarm", path, [f"r.example:5000/app:{tag}" for tag in ("1.0.0", "QQQQQ")])


def measure_commands(name, path, refs):
    """Updates and rolls back two stacks of two services, by turns with each program, and reads them."""
    stacks, parts = {side: f"bench-{os.getpid()}-{side}" for side in ("docker", "pinnace")}, "ab"
    services = {side: [f"{stack}_{part}" for part in parts] for side, stack in stacks.items()}

    def docker(*command):
        return run("docker", *command, path=path)[0]

    def pinnace(*command):
        # Services of the lab are in trouble.
        return run(OPTIONS.program, *command, path=path, ok=(0, 1) if command[0] == "status" else (0,))[0]

    def update(side):
        ref = refs[len(updated[side]) % 2 - 1]
        if side == "docker":
            updated[side].append(sum(docker("service", "update", "-q", "--image", ref, one) for one in services[side]))
            rolled[side].append(sum(docker("service", "rollback", "-q", one) for one in services[side]))
        else:
            pins = [arg for part in parts for arg in ("--pin", f"{part}={ref}")]
            updated[side].append(pinnace("apply", stacks[side], "--settle", SETTLE, "--ack", *pins))
            rolled[side].append(pinnace("rollback", f"stack/{stacks[side]}", "--settle", SETTLE, "--ack"))

    def compare(what, ours, rival, rival_name, limit=""):
        return row(f"{what}, {name}", duration(statistics.median(ours)), f"`{rival_name}` {duration(statistics.median(rival))}",
                   ratio_of(ours, rival), limit)

    updated, rolled = ({side: [] for side in stacks} for _ in range(2))
    try:
        for side, stack in stacks.items():
            for one in services[side]:
                docker("service", "create", "-q", "--name", one, "--label", f"com.docker.stack.namespace={stack}",
                       "--update-monitor", f"{SETTLE}s", "--rollback-monitor", f"{SETTLE}s", "--no-resolve-image", refs[0])
        by_turns({side: lambda side=side: update(side) for side in stacks}, turns=2)
        rows = [compare("Update of two services", updated["pinnace"], updated["docker"], "docker service update"),
                compare("Rollback of two services", rolled["pinnace"], rolled["docker"], "docker service rollback")]
        stack, service = stacks["docker"], services["docker"][0]
        for what, ours, rival in (
            ("Nodes and services", ["status"], ["node", "ls"]),
            ("Tasks of a stack", ["status", f"stack/{stack}"], ["stack", "ps", stack]),
            ("Tasks of a service", ["status", f"stack/{stack}"], ["service", "ps", service]),
            ("Logs of a service", ["logs", service], ["service", "logs", service]),
        ):
            times = by_turns({"pinnace": lambda: pinnace(*ours), "docker": lambda: docker(*rival)})
            rows.append(compare(what, times["pinnace"], times["docker"], "docker " + " ".join(rival[:2])))
        return rows
    finally:
        for one in services["docker"] + services["pinnace"]:
            subprocess.run(["docker", "service", "rm", one], env=environment(path), capture_output=True)


def consoles():
    """Consoles for the containers of one engine, on a manager of the lab: `cargo install --locked oxker ducker`."""
    path = os.environ.get("DOCKER_HOST", "").removeprefix("unix://")
    if not os.path.exists(path):
        say("left out: consoles needs a lab: eval \"$(tests/lab/up)\"")
        return []
    listed = subprocess.run(["docker", "ps", "--format", "{{.Names}}"], env=environment(path), stdout=subprocess.PIPE, text=True, check=True)
    container = "|".join(re.escape(name[:8]) for name in listed.stdout.split()).encode()
    programs = {
        "pinnace": ([OPTIONS.program], rb"\d+ services"),
        "oxker": (["oxker", "--host", f"unix://{path}"], container),
        "ducker": (["ducker", "--docker-host", f"unix://{path}"], container),
    }
    programs = {name: given for name, given in programs.items() if name == "pinnace" or shutil.which(name)}
    others = [name for name in programs if name != "pinnace"]

    def start(command, text):
        with OtherConsole(command, path) as console:
            return console.wait(text) - console.begun

    times = by_turns({name: lambda given=given: start(*given) for name, given in programs.items()})
    at_rest = {}
    for name, (command, text) in programs.items():
        proxy = Proxy.of_engine(path)
        with OtherConsole([word.replace(path, proxy.path) for word in command], proxy.path) as console:
            console.wait(text)
            console.rest(130 if name == "pinnace" else 10)  # pinnace rests two minutes after the last key
            calls, written, (cpu, _) = len(proxy.requests), console.bytes, console.work()
            console.rest(60)
            at_rest[name] = len(proxy.requests) - calls, console.work()[0] - cpu, console.bytes - written
        proxy.listener.close()
        os.unlink(proxy.path)
    ours, rows = at_rest["pinnace"], []
    for name in others:
        rows.append(row("Start to first screen, a manager of the lab", duration(statistics.median(times["pinnace"])),
                        f"`{name}` {duration(statistics.median(times[name]))}", ratio_of(times["pinnace"], times[name])))
    for name in others:
        calls, cpu, written = at_rest[name]
        rows.append(row("An idle minute there, with services in trouble", f"{count_of(ours[0], 'call')}, {number(ours[1])} s CPU, {volume(ours[2])}",
                        f"`{name}` {count_of(calls, 'call')}, {number(cpu)} s CPU, {volume(written)}", ours[1] / max(cpu, 0.01)))
    return rows
