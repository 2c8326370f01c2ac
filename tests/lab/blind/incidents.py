"""The incidents. Each deploys a stack, lets it run well, breaks one thing, and returns the truth."""
import dataclasses
import os
import pathlib
import shutil
import subprocess

import images
from blind.stack import HANG, NODES, Json, Stack, on, tasks
from swarm import wait_for

LIMITED = {"resources": {"limits": {"memory": "96M"}}}
UNREACHABLE = "connecting to|Could not connect"


@dataclasses.dataclass
class Truth:
    victim: str
    kind: str
    sign: str  # a pattern in the victim's errors or logs, which shows that it fails as intended
    subject: str = ""
    aliases: tuple[str, ...] = ()
    keeps_failing: bool = True
    is_by_deploy: bool = False  # set if a resource is lacking since a deploy of the victim
    keeps_running: bool = False  # set if its tasks stay up, and only log errors


def api_with_redis(stack: Stack, deploy: Json | None = None) -> str:
    stack.deploy("redis")
    return stack.api(deploy)


def deploy_image(stack: Stack) -> Truth:
    api = api_with_redis(stack)
    stack.run_well(api)
    stack.update(api, "--image", stack.image("api", imports=["stripe"]))
    return Truth(api, "deploy", "No module named", api)


def deploy_variable(stack: Stack) -> Truth:
    api = api_with_redis(stack)
    stack.run_well(api)
    stack.update(api, "--env-add", stack.draw.choice(["POOL_SIZE=auto", "REDIS_URL=redis://redis:6380/0"]))
    return Truth(api, "deploy", "invalid literal|6380", api)


def slow_leak(stack: Stack) -> Truth:
    api = api_with_redis(stack, LIMITED | on(stack.draw.choice(NODES)))
    stack.run_well()
    stack.update(api, "--image", stack.image("api", leak=4 << 20))
    return Truth(api, "deploy", r"\(137\)", api)


def change_redis(stack: Stack, redis: str) -> None:
    stack.update(redis, "--image", stack.image("redis", redis_conf=stack.draw.choice(["port 6380", "requirepass sesame", "bind 127.0.0.1"])))


def used_changed(stack: Stack) -> Truth:
    redis, victim = stack.deploy("redis"), stack.clients()
    stack.run_well(victim)
    change_redis(stack, redis)
    return Truth(victim, "service", f"{UNREACHABLE}|Authentication", redis)


def used_crashing(stack: Stack) -> Truth:
    redis, victim = stack.deploy("redis", volumes=[f"{stack.folder}:/data"]), stack.clients()
    stack.run_well(victim)
    (stack.folder / "dump.rdb").write_text("REDIS0010")
    stack.in_container(redis, "kill")
    return Truth(victim, "service", UNREACHABLE, redis)


def used_scaled_to_0(stack: Stack) -> Truth:
    redis, victim = stack.deploy("redis"), stack.clients()
    stack.run_well(victim)
    stack.update(redis, "--replicas", "0")
    return Truth(victim, "service", UNREACHABLE, redis)


def used_removed(stack: Stack) -> Truth:
    redis, victim = stack.deploy("redis"), stack.clients()
    stack.run_well(victim)
    stack.docker("service", "rm", redis)
    # Once the engine forgets the event, only the victim's own words for it are left.
    return Truth(victim, "service", UNREACHABLE, redis, ("redis", "$REDIS_URL", "$QUEUE_HOST"))


def used_restarted(stack: Stack) -> Truth:
    """Redis comes back healthy, without the consumer group that it had in memory."""
    redis = stack.deploy("redis")
    stack.in_container(redis, "exec", "sh", "-c", "until redis-cli xgroup create jobs workers 0 mkstream; do sleep 1; done")
    worker = stack.deploy("worker", command="redis-cli -e -h redis -r -1 -i 1 xreadgroup group workers one streams jobs 0")
    stack.run_well(worker)
    if stack.draw.random() < 0.5:
        stack.update(redis, "--force")
    else:
        stack.in_container(redis, "kill")
    return Truth(worker, "service", "NOGROUP", redis)


def chain(stack: Stack) -> Truth:
    redis = stack.deploy("redis")
    stack.api()
    check = {"test": ["CMD", "curl", "-fsS", "-o", "/dev/null", "http://127.0.0.1/"], "interval": "3s", "retries": 2}
    web = stack.deploy("web", environment={"UPSTREAM": "http://api:8000"}, healthcheck=check)
    stack.run_well(web)
    change_redis(stack, redis)
    return Truth(web, "service", "upstream", redis)


def across_stacks(stack: Stack) -> Truth:
    redis = stack.deploy("redis", stack=f"data{stack.id}")
    victim = stack.clients(redis)
    stack.run_well(victim)
    change_redis(stack, redis)
    return Truth(victim, "service", f"{UNREACHABLE}|Authentication", redis)


def sync(stack: Stack, deploy: Json, name: str = "") -> str:
    """Deploys a client of a server outside the swarm, for which the lab's registry stands in."""
    return stack.deploy("sync", deploy, name, environment={"FEED_URL": f"http://{os.environ['PINNACE_LAB_REGISTRY']}/v2/"})


def close_firewall(stack: Stack, node: str) -> None:
    iptables = [str(pathlib.Path(__file__).resolve().parents[1] / "node"), node.removeprefix("node-"), "exec", "iptables"]
    rule = ["FORWARD", "-d", os.environ["PINNACE_LAB_REGISTRY"].partition(":")[0], "-j", "REJECT"]
    subprocess.run([*iptables, "-I", *rule], check=True)
    stack.callback(subprocess.run, [*iptables, "-D", *rule], check=True)


def node_one_replica(stack: Stack) -> Truth:
    node, victim = stack.draw.choice(NODES), sync(stack, {"mode": "global"})
    stack.run_well(victim)
    close_firewall(stack, node)
    return Truth(victim, "node", "Failed to connect", node)


def node_two_services(stack: Stack) -> Truth:
    node = stack.draw.choice(NODES)
    victim, other = sync(stack, on(node)), sync(stack, on(node), f"news{stack.id}")
    stack.run_well(victim)
    close_firewall(stack, node)
    stack.await_failures(other, 2)
    return Truth(victim, "node", "Failed to connect", node)


def memory_outgrown(stack: Stack) -> Truth:
    api = api_with_redis(stack, LIMITED | on(stack.draw.choice(NODES)))
    stack.run_well()
    os.truncate(stack.catalog, 200 << 20)
    return Truth(api, "memory", r"\(137\)")


def memory_lowered(stack: Stack) -> Truth:
    api = api_with_redis(stack, LIMITED | on(stack.draw.choice(NODES)))
    stack.run_well(api)
    stack.update(api, "--limit-memory", "12M")
    return Truth(api, "memory", r"\(137\)", is_by_deploy=True)


def bind_source(stack: Stack) -> Truth:
    api = api_with_redis(stack)
    stack.run_well(api)
    shutil.rmtree(stack.catalog.parent)
    return Truth(api, "bind-source", "bind source path does not exist")


def volume_options(stack: Stack) -> Truth:
    """The service follows a folder that has moved, and the node keeps the volume with the old path."""
    api = api_with_redis(stack, on(stack.draw.choice(NODES)))
    mount = f"type=volume,src={stack.name}_uploads,dst=/uploads,volume-opt=type=none,volume-opt=o=bind,volume-opt=device={stack.folder}"
    (stack.folder / "disk1").mkdir()
    stack.update(api, "--mount-add", f"{mount}/disk1")
    stack.run_well()
    (stack.folder / "disk1").rename(stack.folder / "disk2")
    stack.update(api, "--mount-add", f"{mount}/disk2")
    return Truth(api, "volume-options", "failed to mount")


def private_image(stack: Stack) -> Truth:
    api, host = api_with_redis(stack), os.environ["PINNACE_LAB_AUTH_REGISTRY"]
    stack.docker("login", "-u", os.environ["PINNACE_LAB_AUTH_USER"], "--password-stdin", host, given=os.environ["PINNACE_LAB_AUTH_PASSWORD"])
    stack.run_well(api)
    stack.update(api, "--image", stack.image("api", host=host))
    return Truth(api, "login", "No such image|no basic auth", is_by_deploy=True)


def dropped_digest(stack: Stack) -> Truth:
    """Nobody notices until a node needs the image that never had it."""
    api = api_with_redis(stack, {"placement": {"max_replicas_per_node": 1}})
    stack.run_well()
    images.delete(stack.docker("service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Image}}", api).strip(), config=True)
    stack.update(api, "--replicas", "3")
    return Truth(api, "image", "No such image|not found")


def restarts_used_up(stack: Stack) -> Truth:
    """The fault is over, and the service stays down."""
    api = api_with_redis(stack, {"restart_policy": {"delay": "2s", "max_attempts": 2}})
    stack.run_well()
    stack.catalog.write_text("[")
    stack.await_failures(api, 3)
    wait_for(f"{api} to stay down", lambda: all(task["DesiredState"] == "shutdown" for task in tasks(api, "failed")), HANG, 1)
    stack.catalog.write_text("[]")
    return Truth(api, "restarts", "JSONDecodeError", keeps_failing=False)


def no_visible_cause(stack: Stack) -> Truth:
    api = api_with_redis(stack)
    stack.run_well()
    stack.catalog.write_text("[")
    return Truth(api, "unknown", "JSONDecodeError")


def checkout_with_redis(stack: Stack) -> tuple[str, str]:
    redis = stack.deploy("redis")
    stack.catalog.parent.mkdir()
    stack.catalog.write_text("[]")
    return stack.deploy("checkout", volumes=[f"{stack.catalog.parent}:/data"]), redis


def erring_release(stack: Stack) -> Truth:
    checkout, _ = checkout_with_redis(stack)
    stack.run_well(checkout)
    stack.update(checkout, "--image", stack.image("checkout", field="region"))
    return Truth(checkout, "deploy", "KeyError", checkout, keeps_running=True)


def erring_for_its_server(stack: Stack) -> Truth:
    checkout, redis = checkout_with_redis(stack)
    stack.run_well(checkout)
    stack.update(redis, "--image", stack.image("redis", redis_conf="port 6380"))
    # Only the timing links a running client to the deploy of its server.
    return Truth(checkout, "unknown", UNREACHABLE, keeps_running=True)


def erring_for_its_data(stack: Stack) -> Truth:
    checkout, _ = checkout_with_redis(stack)
    stack.run_well(checkout)
    stack.catalog.write_text("[")
    return Truth(checkout, "unknown", "JSONDecodeError", keeps_running=True)


# Failures of other stacks would be evidence for or against the node.
ALONE = [node_one_replica, node_two_services]
INCIDENTS = {incident.__name__.replace("_", "-"): incident for incident in [
    deploy_image, deploy_variable, slow_leak, used_changed, used_crashing, used_scaled_to_0, used_removed, used_restarted, chain,
    across_stacks, memory_outgrown, memory_lowered, bind_source, volume_options, private_image, dropped_digest, restarts_used_up,
    no_visible_cause, erring_release, erring_for_its_server, erring_for_its_data, *ALONE]}
