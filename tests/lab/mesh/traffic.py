"""A client that sends requests at a steady rate, and counts what comes back."""
import http.client
import threading
import urllib.request
from collections import Counter
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass

REQUESTS_PER_SECOND = 5
REQUEST_TIMEOUT_SECONDS = 10


@dataclass
class Counts:
    """Answered requests by version, and failed ones by error."""
    answered: dict[str, int]
    failed: dict[str, int]


def request(url: str) -> str:
    with urllib.request.urlopen(url, timeout=REQUEST_TIMEOUT_SECONDS) as response:
        return str(response.read().decode())


def is_served(url: str) -> bool:
    try:
        return bool(request(url))
    except (OSError, http.client.HTTPException):
        return False


class Client(threading.Thread):
    """Each request has a new connection, does not wait for the one before, and is never repeated."""

    def __init__(self, url: str) -> None:
        super().__init__(daemon=True)
        self.url = url
        self.requests: list[Future[str]] = []
        self.stopped = threading.Event()
        self.start()

    def run(self) -> None:
        with ThreadPoolExecutor(2 * REQUESTS_PER_SECOND * REQUEST_TIMEOUT_SECONDS) as pool:
            while not self.stopped.wait(1 / REQUESTS_PER_SECOND):
                self.requests.append(pool.submit(request, self.url))

    def answers(self, first: int = 0) -> list[str]:
        """Returns the versions that have answered so far, from this request on."""
        return [sent.result() for sent in self.requests[first:] if sent.done() and not sent.exception()]

    def finish(self) -> Counts:
        """Waits for the requests that are under way."""
        self.stopped.set()
        self.join()
        errors = [str(sent.exception()) for sent in self.requests if sent.exception()]
        return Counts(answered=dict(Counter(self.answers())), failed=dict(Counter(errors)))
