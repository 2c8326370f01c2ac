"""The programs that are measured, and their terminals."""
import fcntl
import os
import pty
import re
import select
import signal
import struct
import subprocess
import tempfile
import termios
import time
import tomllib

from benchmark.figures import OPTIONS, ROOT

SCREEN = (60, 200)
LIST_COLUMN = 24  # the lists of clusters and nodes end before it
# The heading of the services, once the swarm has answered.
COMPLETE = re.compile(rb"checking \d|services? (?:healthy|up)|need attention|needs attention")
FRAME_END = b"\x1b[?25l"


def environment(path=None, **more):
    """The environment of a program that is measured: no configuration, no journal of others, and an engine."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("DOCKER_", "PINNACE_", "XDG_"))}
    engine = {"DOCKER_HOST": f"unix://{path}"} if path else {}
    # The selection is found by its colour.
    settings = os.path.join(OPTIONS.folder, "pinnace/config.toml")
    if not os.path.exists(settings):
        os.makedirs(os.path.dirname(settings), exist_ok=True)
        with open(settings, "w") as file:
            file.write('theme = "night"\n')
    return kept | engine | {"TERM": "xterm-256color", "COLORTERM": "truecolor", "XDG_STATE_HOME": OPTIONS.folder, "XDG_CONFIG_HOME": OPTIONS.folder} | more


def run(*command, path=None, ok=(0,), **more):
    """Runs a program to its end; returns the seconds that it took, its CPU seconds, and its peak of memory in bytes."""
    variables, begun = environment(path, **more), time.monotonic()
    child = subprocess.Popen(command, env=variables, stdin=subprocess.DEVNULL,
                             stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    _, status, used = os.wait4(child.pid, 0)
    took = time.monotonic() - begun
    child.returncode = os.waitstatus_to_exitcode(status)
    assert child.returncode in ok, f"{' '.join(command)}: exit code {child.returncode}"
    return took, used.ru_utime + used.ru_stime, used.ru_maxrss * 1024


def start_in_terminal(command, variables, screen=SCREEN):
    """Starts a program in a terminal of its own; returns its process id, the terminal and the time. Like `run` it does not fork:
    the copy of this process would count as the program's time."""
    terminal, inner = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", *screen, 0, 0))
    files = [(os.POSIX_SPAWN_OPEN, number, os.ttyname(inner), os.O_RDWR, 0) for number in range(3)]
    begun = time.monotonic()
    pid = os.posix_spawnp(command[0], command, variables, file_actions=files, setsid=True)
    os.close(inner)
    return pid, terminal, begun


def selection_color():
    """The code of the selection's background in the standard theme."""
    with open(os.path.join(ROOT, "themes/night.toml"), "rb") as file:
        color = tomllib.load(file)["palette"]["chosen"]
    return "48;2;{};{};{}".format(*bytes.fromhex(color[1:])).encode()


class Console:
    """A console in a terminal of its own, which is left at the end."""

    CHOSEN = selection_color()
    list_column = LIST_COLUMN  # 0 on a screen without the pane of clusters and nodes

    def __init__(self, path, screen=SCREEN, options=(), program=None):
        self.folder = tempfile.TemporaryDirectory()
        self.unread, self.bytes, self.row, self.is_down = b"", 0, None, False
        self.pid, self.terminal, self.begun = start_in_terminal([program or OPTIONS.program, *options], environment(path, XDG_STATE_HOME=self.folder.name), screen)
        self.arrived = self.begun  # the time at which the last bytes were read

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)
        os.close(self.terminal)
        self.folder.cleanup()

    def hang_up(self):
        """Closes the terminal, as the end of an SSH connection does; returns the seconds until the program has ended."""
        begun, closed = time.monotonic(), os.open(os.devnull, os.O_RDONLY)
        os.dup2(closed, self.terminal)
        os.close(closed)
        os.waitid(os.P_PID, self.pid, os.WEXITED | os.WNOWAIT)
        return time.monotonic() - begun

    def resize(self, height, width):
        fcntl.ioctl(self.terminal, termios.TIOCSWINSZ, struct.pack("HHHH", height, width, 0, 0))

    def press(self, key):
        os.write(self.terminal, key.encode())

    def frame(self, until):
        """Returns the next frame, or nothing if none comes until then."""
        while FRAME_END not in self.unread:
            if not select.select([self.terminal], [], [], max(0, until - time.monotonic()))[0]:
                return None
            data = os.read(self.terminal, 1 << 16)
            self.bytes += len(data)
            self.unread += data
            self.arrived = time.monotonic()
        frame, _, self.unread = self.unread.partition(FRAME_END)
        self.row = selected_row(frame, self.CHOSEN, self.list_column) or self.row
        return frame

    def wait(self, text, seconds=60):
        """Returns the time at which a frame has shown a text."""
        until = time.monotonic() + seconds
        while (frame := self.frame(until)) is not None:
            if re.search(text, frame):
                return self.arrived
        raise SystemExit(f"the console has not shown {text} within {seconds} s")

    def rest(self, seconds):
        """Reads frames for a time."""
        until = time.monotonic() + seconds
        while self.frame(until) is not None:
            pass

    def move(self, down="j", up="k"):
        """Moves the selection to the next row and back; returns the seconds until a frame has shown it there, and the frame's bytes."""
        before, begun, painted = self.row, time.monotonic(), None
        self.is_down = not self.is_down
        self.press(down if self.is_down else up)
        while (frame := self.frame(begun + (0.25 if painted else 10))) is not None:
            shown = max(0, self.arrived - begun), len(frame)
            if self.row != before:
                return shown
            # While services fail, the list can be sorted anew just then: the next service comes to the line of the one before.
            painted = painted or (selected_row(frame, self.CHOSEN, self.list_column) and shown)
        return painted or (10.0, 0)

    def memory(self):
        with open(f"/proc/{self.pid}/status") as status:
            return int(re.search(r"VmRSS:\s+(\d+)", status.read())[1]) * 1024

    def work(self):
        """Returns the CPU seconds so far, and how often a thread has woken up."""
        with open(f"/proc/{self.pid}/stat") as stat:
            user, system = stat.read().rpartition(")")[2].split()[11:13]
        switches = 0
        for thread in os.listdir(f"/proc/{self.pid}/task"):
            with open(f"/proc/{self.pid}/task/{thread}/status") as status:
                switches += int(re.search(r"\nvoluntary_ctxt_switches:\s+(\d+)", status.read())[1])
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK"), switches


class OtherConsole:
    """Any console in a terminal of its own."""

    def __init__(self, command, path):
        self.folder = tempfile.TemporaryDirectory()
        self.bytes, self.shown = 0, b""
        self.pid, self.terminal, self.begun = start_in_terminal(command, environment(path, HOME=self.folder.name, XDG_STATE_HOME=self.folder.name))

    __enter__, __exit__, memory, work = Console.__enter__, Console.__exit__, Console.memory, Console.work

    def read(self, until):
        """Reads what the program writes; returns false if nothing comes until then."""
        if not select.select([self.terminal], [], [], max(0, until - time.monotonic()))[0]:
            return False
        data = os.read(self.terminal, 1 << 16)
        self.bytes += len(data)
        self.shown = (self.shown + data)[-(1 << 20):]
        return True

    def wait(self, text, seconds=30):
        """Returns the time at which the terminal has got a text."""
        until = time.monotonic() + seconds
        while self.read(until):
            if re.search(text, re.sub(rb"\x1b\[[0-9;?]*[A-Za-z]", b"", self.shown)):
                return time.monotonic()
        raise SystemExit(f"{text} was not shown within {seconds} s")

    def rest(self, seconds):
        until = time.monotonic() + seconds
        while self.read(until):
            pass


class Echo:
    """`cat` in a terminal: a key is written back after the least time that any program takes on this machine."""

    def __enter__(self):
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            os.execvp("sh", ["sh", "-c", "stty raw -echo; echo ready; exec cat"])
        while b"ready" not in os.read(self.terminal, 1 << 10):
            pass
        return self

    def __exit__(self, *_):
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)
        os.close(self.terminal)

    def press(self):
        begun = time.monotonic()
        os.write(self.terminal, b"j")
        os.read(self.terminal, 1)
        return time.monotonic() - begun


def selected_row(frame, color, list_column):
    """Returns the row of the first text that a frame writes in the selection's colour, beside the pane of clusters and nodes: the
    shown cluster has that colour too."""
    parts = frame.split(color)
    for end in range(1, len(parts)):
        moves = list(re.finditer(rb"\x1b\[(\d+)(?:;(\d+))?H", color.join(parts[:end])))
        if not moves:
            continue
        written = re.sub(rb"\x1b\[[0-9;?]*[A-Za-z]", b"", moves[-1].string[moves[-1].end():]).decode(errors="replace")
        if int(moves[-1][2] or 1) + len(written) >= list_column:
            return int(moves[-1][1])
    return None
