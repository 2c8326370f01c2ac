"""Asks Patroni from within its network, for pinnace. The argument is the order, and the last line of output is the answer.

A job cannot be taken back once its creation was sent, so a switchover decides here: it is refused after its deadline, and
unless the named leader still leads and the named candidate streams and has caught up. It must run on Python 3.6.
"""
import base64
import glob
import json
import os
import ssl
import sys
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Dict, Optional, Tuple

Json = Dict[str, Any]
PRIMARY = ("master", "primary", "standby_leader")
# Members are asked at the addresses of their tasks, which no certificate names. A proxy could not reach them.
UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
UNVERIFIED.check_hostname = False
UNVERIFIED.verify_mode = ssl.CERT_NONE
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=UNVERIFIED))


def call(request: urllib.request.Request, seconds: int) -> Tuple[int, str]:
    try:
        with OPENER.open(request, timeout=seconds) as answer:
            return answer.status, answer.read(1 << 20).decode()
    except urllib.error.HTTPError as answer:
        return answer.code, answer.read(1 << 20).decode()


def get(url: str) -> Any:
    return json.loads(call(urllib.request.Request(url), 4)[1])


def ask(member: Json) -> Json:
    error = "it has no address"
    for url in member["urls"]:
        try:
            return {"url": url, "patroni": dict(get(url + "/patroni"))}
        except Exception as failure:  # noqa: BLE001 - whatever answers there, the next address is tried
            error = str(getattr(failure, "reason", failure))
    return {"error": error}


def look(order: Json) -> Json:
    with ThreadPoolExecutor(8) as pool:
        replies = list(pool.map(ask, order["members"]))
    scopes = set()
    for reply in sorted(replies, key=lambda reply: reply.get("patroni", {}).get("role") not in PRIMARY):
        scope = reply.get("patroni", {}).get("patroni", {}).get("scope")
        # Without the DCS, these paths do not answer.
        if scope is not None and scope not in scopes and not reply["patroni"].get("failsafe_mode_is_active"):
            try:
                cluster, config, history = (get(reply["url"] + path) for path in ("/cluster", "/config", "/history"))
            except (OSError, ValueError):
                continue
            # The rest of the configuration may hold passwords, and a job's output is a log.
            modes = {key: config.get(key) for key in ("synchronous_mode", "synchronous_mode_strict")}
            reply.update(cluster=cluster, config=modes, history=history[-50:])
            scopes.add(scope)
    return {"replies": {member["id"]: reply for member, reply in zip(order["members"], replies)}}


def configured_login() -> Json:
    """Returns the login in the configuration of a Patroni that runs in this container."""
    for process in glob.glob("/proc/[0-9]*/cmdline"):
        try:
            with open(process) as file:
                words = file.read().split("\0")
            for path in words[1:] if any("patroni" in word for word in words) else []:
                if path.endswith((".yml", ".yaml")):
                    import yaml
                    with open(os.path.join(os.path.dirname(process), "cwd", path)) as file:
                        return dict(yaml.safe_load(file)["restapi"]["authentication"])
        except Exception:  # noqa: BLE001, S112 - Patroni says so if it wants a login
            continue
    return {}


def login(order: Json) -> Dict[str, str]:
    configured = configured_login()
    user = order["user"] or os.environ.get("PATRONI_RESTAPI_USERNAME") or configured.get("username") or "patroni"
    password = os.environ.get("PATRONI_RESTAPI_PASSWORD") or configured.get("password")
    if order["password_file"]:
        with open(order["password_file"]) as file:
            password = file.read().rstrip("\r\n")
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()} if password else {}


def position(state: Json) -> int:
    xlog = state.get("xlog", {})
    return int(xlog.get("location") or xlog.get("replayed_location") or 0)


def obstacle(leader: Json, candidate: Json, is_failing: bool) -> Optional[str]:
    primary = ask(leader).get("patroni", {})
    # After a crash, the leader only reads until its next round.
    if (primary.get("role") not in PRIMARY and not is_failing) or primary.get("state") != "running":
        return f"{leader['name']} is not the primary"
    if not any((one.get("application_name"), one.get("state")) == (candidate["name"], "streaming") for one in primary.get("replication", [])):
        return f"{candidate['name']} does not stream"
    for _ in range(15):
        if position(ask(candidate).get("patroni", {})) >= position(primary) > 0:
            return None
        time.sleep(0.2)
    return f"{candidate['name']} has not caught up"


def switch_over(order: Json) -> Json:
    leader, candidate, headers = order["leader"], order["candidate"], login(order)
    url = ask(leader).get("url")
    why = obstacle(leader, candidate, order["failing"])
    # A server that crashes again and again has its replicas only for moments.
    until = time.monotonic() + 5
    while why and order["failing"] and time.monotonic() < until:
        time.sleep(0.2)
        why = obstacle(leader, candidate, True)
    if time.time() > order["until"]:
        why = "the order has expired by this node's clock"
    if why or not url:
        return {"status": 0, "text": why or leader["name"] + " does not answer"}
    body = json.dumps({"leader": leader["name"], "candidate": candidate["name"]}).encode()
    status, text = call(urllib.request.Request(url + "/switchover", body, headers), 25)
    return {"status": status, "text": text[:300]}


def main() -> None:
    order = json.loads(sys.argv[1])
    try:
        answer = switch_over(order) if "leader" in order else look(order)
    except OSError as failure:
        answer = {"status": 0, "text": str(failure)}
    print("\npinnace " + json.dumps(answer))


main()
