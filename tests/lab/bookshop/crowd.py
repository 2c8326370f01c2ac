"""The visitors of month_php.py: buyers, and the noise that any public site gets."""
import http.client
import itertools
import threading
import time
import urllib.parse
from typing import NamedTuple


class Visit(NamedTuple):
    """A request that repeats after `period` seconds. `{}` in its path is a number that changes. One with a form is a POST."""

    period: float
    status: int
    path: str
    form: str | None = None
    patience: float = 5


class Answer(NamedTuple):
    """The status is 0 if there was no answer. The tag is empty unless Laravel answered."""

    visit: Visit
    status: int
    tag: str


CHECKOUT = Visit(2.5, 200, "/checkout", "email=ada@shop.example&book=7")
# With the five of a Customer, these are about twenty page views a second.
VISITS = [
    CHECKOUT,
    Visit(0.075, 200, "/books/{}"),
    Visit(1.3, 200, "/search?q=fatal+error"),
    Visit(1.9, 200, "/search?q=exception+handling+without+panic"),
    Visit(1.7, 200, "/orders?status=500"),
    Visit(1.1, 404, "/favicon.ico"),
    Visit(2.3, 404, "/wp-login.php"),
    Visit(3.7, 404, "/wp-admin/"),
    Visit(2.9, 401, "/login", "email=user@shop.example&password=wrong"),
    Visit(4.1, 422, "/checkout", "email=ada&book=7"),
    Visit(3.1, 0, "/export", patience=0.1),
]


class Crowd:
    """Makes each visit in a thread of its own, one request at a time, until it is stopped."""

    def __init__(self, url: str) -> None:
        self.address = urllib.parse.urlsplit(url).netloc
        self.answers: list[Answer] = []
        self.is_over = threading.Event()

    def start(self) -> None:
        for visit in VISITS:
            threading.Thread(target=self.repeat, args=(visit,), daemon=True).start()

    def stop(self) -> None:
        self.is_over.set()

    def repeat(self, visit: Visit) -> None:
        for number in itertools.cycle(range(1, 601)):
            began = time.monotonic()
            self.answers.append(self.ask(visit, number))
            if self.is_over.wait(began + visit.period - time.monotonic()):
                return

    def ask(self, visit: Visit, number: int) -> Answer:
        headers = {"User-Agent": "Mozilla/5.0 (X11; Linux x86_64)"}
        if visit.form:
            headers |= {"Content-Type": "application/x-www-form-urlencoded", "Accept": "application/json"}
        connection = http.client.HTTPConnection(self.address, timeout=visit.patience)
        try:
            connection.request("POST" if visit.form else "GET", visit.path.format(number), visit.form, headers)
            response = connection.getresponse()
            response.read()
            return Answer(visit, response.status, response.getheader("X-Release", ""))
        except (OSError, http.client.HTTPException):
            return Answer(visit, 0, "")
        finally:
            connection.close()

    def checkouts(self, tag: str) -> int:
        return self.answers.count(Answer(CHECKOUT, 200, tag))

    def surprises(self, tag: str) -> set[tuple[Visit, int]]:
        """Returns the visits that this release has answered with another status than their own."""
        return {(answer.visit, answer.status) for answer in self.answers if answer.tag == tag and answer.status != answer.visit.status}
