"""The requests under which the stacks of a month are deployed."""
import json
import threading
import time
import urllib.error
import urllib.request
from typing import Any

from patroni import docker, wait_for


class Customer(threading.Thread):
    """Asks a port of node-1 five times a second. A good answer is JSON with the release's tag."""

    def __init__(self, port: int) -> None:
        super().__init__(daemon=True)
        self.url = f"http://{docker('node', 'inspect', 'node-1', '--format', '{{.Status.Addr}}').strip()}:{port}/"
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        self.answers: list[dict[str, Any]] = []

    def run(self) -> None:
        while True:
            try:
                self.answers.append({"status": 200, **json.load(self.opener.open(self.url, timeout=5))})
            except urllib.error.HTTPError as error:
                self.answers.append({"status": error.code})
            except (OSError, ValueError):
                self.answers.append({"status": 0})
            time.sleep(0.2)

    def next_tags(self) -> set[str | None]:
        """Returns the releases that answer the next requests."""
        first = len(self.answers) + 1
        wait_for("further requests", lambda: len(self.answers) >= first + 6)
        return {answer.get("tag") for answer in self.answers[first:]}

    def wait_for_tag(self, tag: str) -> None:
        """A proxy takes a moment to forget the tasks that were replaced."""
        wait_for(f"only {tag} to answer", lambda: self.next_tags() == {tag})
