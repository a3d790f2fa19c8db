"""`python -m tests.validation.real.failures.lab.measure QUESTION DESIGN` measures one run, and prints its figures.

It needs root. `consul`, `etcd`, `nginx`, `curl` and `lab-service` (built from service.go) must be on the path, and
`GRPC_PYTHON` names a Python with grpcio. Each function sets up the system of the scenario with its number.
"""

import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import numpy as np

from tests.validation.real.failures.lab.hosts import Hosts
from tests.validation.real.failures.questions import run_figures

SERVERS, APPS = ["s1", "s2", "s3"], ["a1", "a2", "a3", "a4"]
PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
FAULT_S = 10
PROGRAM = "lab-service"
RANDOM = np.random.default_rng(os.getpid())
"""A real run does not repeat anyway, so each one draws its own arrivals and phases."""


def wait_until(condition):
    for _ in range(120):
        try:
            if found := condition():
                return found
        except subprocess.CalledProcessError, ValueError:
            pass
        time.sleep(1)
    raise TimeoutError("the system did not start")


def poisson(rate, duration_s):
    return sorted(RANDOM.uniform(0, duration_s, RANDOM.poisson(rate * duration_s)))


def load(caller, starts_s, events):
    """Let a caller send its requests while `events`, pairs of a time and an action, happen. Return its rows."""
    caller.stdout.readline()
    zero = time.time() + 3
    caller.stdin.write(json.dumps({"Zero": zero, "Starts": starts_s}))
    caller.stdin.close()
    for at_s, action in events:
        time.sleep(max(0, zero + at_s - time.time()))
        action()
    return json.loads(caller.stdout.read())


def start_consul(hosts, check, *server_options):
    """Start Consul with an instance on each app. Return the instances and the caller."""
    for name, address in hosts.address.items():
        config = {"node_name": name, "data_dir": name, "bind_addr": address, "retry_interval": "1s"}
        config |= {"retry_join": [hosts.address[server] for server in SERVERS], "disable_update_check": True}
        if name in SERVERS:
            config |= {"server": True, "bootstrap_expect": len(SERVERS)}
        elif name in APPS:
            probe = {"http": f"http://{address}:80/"} if "interval" in check else {}
            config["service"] = {"name": "api", "port": 80, "check": check | probe}
        Path(hosts.folder, f"{name}.json").write_text(json.dumps(config), encoding="utf-8")
        hosts.start(name, "consul", "agent", "-config-file", f"{name}.json")
    instances = {}
    for name in APPS:
        time.sleep(RANDOM.uniform(0, 5))
        instances[name] = hosts.start(name, PROGRAM, "-serve", f"{hosts.address[name]}:80", *server_options)
    query = "curl -s http://127.0.0.1:8500/v1/health/service/api?passing"
    wait_until(lambda: len(json.loads(hosts.run("web", query))) == len(APPS))
    time.sleep(RANDOM.uniform(0, 10))
    return instances, hosts.start("web", PROGRAM, "-consul", **PIPES)


def start_etcd(hosts, *client_options):
    """Start etcd with an instance on each app. Return all processes, the leader's host and the caller."""
    cluster = ",".join(f"{name}=http://{hosts.address[name]}:2380" for name in SERVERS)
    processes = {}
    for name in SERVERS:
        clients, peers = (f"http://{hosts.address[name]}:{port}" for port in (2379, 2380))
        urls = f"--listen-client-urls {clients} --advertise-client-urls {clients} --listen-peer-urls {peers}"
        urls += f" --initial-advertise-peer-urls {peers} --initial-cluster {cluster}"
        processes[name] = hosts.start(name, "etcd", "--name", name, *urls.split())

    def leads(name):
        return "etcd_server_is_leader 1" in hosts.run(name, f"curl -s http://{hosts.address[name]}:2379/metrics")

    def options():
        endpoints = ",".join(f"{hosts.address[name]}:2379" for name in RANDOM.permutation(SERVERS))
        return "-etcd", endpoints, *client_options

    leader = wait_until(lambda: next(filter(leads, SERVERS), None))
    for name in APPS:
        processes[name] = hosts.start(name, PROGRAM, "-serve", f"{hosts.address[name]}:80", *options())
        time.sleep(RANDOM.uniform(0, 3.3))
    time.sleep(2)
    return processes, leader, hosts.start("web", PROGRAM, *options(), **PIPES)


def question_21(design):
    ttl = {"a": "15s", "b": "6s"}[design]
    with Hosts([*SERVERS, *APPS, "web"]) as hosts:
        instances, caller = start_consul(hosts, {"ttl": ttl}, "-check-ttl", ttl)
        signals = {FAULT_S: signal.SIGSTOP, 35: signal.SIGCONT}
        events = [(at_s, lambda sent=sent: instances["a1"].send_signal(sent)) for at_s, sent in signals.items()]
        return load(caller, poisson(20, 50), events), 50, FAULT_S


def question_22(design):
    repair_s = {"a": 25, "b": 55}[design]
    with Hosts([*SERVERS, *APPS, "web"]) as hosts:
        instances, caller = start_consul(hosts, {"interval": "2s", "timeout": "1s"})
        events = [(FAULT_S, lambda: hosts.cut("web", SERVERS)), (15, instances["a1"].kill), (repair_s, hosts.drop)]
        return load(caller, poisson(20, 100), events), 100, 15


def question_23(design):
    with Hosts([*SERVERS, *APPS, "web"]) as hosts:
        processes, leader, caller = start_etcd(hosts, "-lease", {"a": 15, "b": 5}[design])
        events = [(FAULT_S, lambda: hosts.cut("a1")), (13, processes[leader].kill)]
        return load(caller, poisson(20, 50), events), 50, FAULT_S


def question_24(design):
    with Hosts([*SERVERS, *APPS, "web"]) as hosts:
        processes, _, caller = start_etcd(hosts, "-ping", {"a": "0s", "b": "10s"}[design])
        events = [(FAULT_S, lambda: hosts.cut("web", SERVERS)), (12, processes["a1"].kill), (50, hosts.drop)]
        return load(caller, poisson(20, 90), events), 90, 50


def question_25(design):
    with Hosts(["a1", "a2", "web"], shares_subnet=design == "b") as hosts:
        addresses = [f"{hosts.address[name]}:80" for name in ("a1", "a2")]
        for name, address in zip(("a1", "a2"), addresses, strict=True):
            hosts.start(name, PROGRAM, "-serve", address)
        caller = hosts.start("web", PROGRAM, "-to", " ".join(addresses), "-timeout", "5s", "-redial", **PIPES)
        unplug = {"a": lambda: hosts.cut("a1"), "b": lambda: hosts.run("hub", "ip link set to-a1 nomaster")}[design]
        return load(caller, poisson(20, 90), [(FAULT_S, unplug)]), 90, None


def question_26(design):
    length_s = {"a": 0.6, "b": 2.5}[design]
    with Hosts(["a1", "web"]) as hosts:
        hosts.run("a1", "tc qdisc add dev eth0 root tbf rate 8mbit burst 16kb latency 20ms")
        hosts.start("a1", PROGRAM, "-serve", f"{hosts.address['a1']}:80", "-size", 4_000_000)
        paths = "".join(f"{kind}_temp_path tmp;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        location = f"location / {{ proxy_pass http://{hosts.address['a1']}; proxy_read_timeout 2s; }}"
        config = "daemon off; master_process off; pid pid; events {} "
        config += f"http {{ access_log off; {paths} server {{ listen 127.0.0.1:80; {location} }} }}"
        Path(hosts.folder, "nginx.conf").write_text(config, encoding="utf-8")
        hosts.start("web", "nginx", "-p", hosts.folder, "-c", "nginx.conf", "-e", "stderr")
        caller = hosts.start("web", PROGRAM, "-to", "127.0.0.1:80", "-timeout", "30s", **PIPES)
        events = []
        for at_s in (22, 42):
            events += [(at_s, lambda: hosts.cut("a1")), (at_s + length_s, hosts.drop)]
        return load(caller, [10, 20, 30, 40, 50], events), 55, None


def question_27(design):
    program = os.environ["GRPC_PYTHON"], Path(__file__).with_name("grpc_service.py")
    with Hosts(["a1", "a2", "a3", "web"]) as hosts:
        for name in APPS[:3]:
            hosts.start(name, *program, "serve")
        time.sleep(5)
        policy = {"a": "pick_first", "b": "round_robin"}[design]
        caller = hosts.start(
            "web", *program, "call", policy, *(f"{hosts.address[app]}:80" for app in APPS[:3]), **PIPES
        )
        return load(caller, poisson(20, 50), [(FAULT_S, lambda: hosts.cut("a1")), (40, hosts.drop)]), 50, FAULT_S


def question_28(design):
    with Hosts(["a1", "web"]) as hosts:
        address = f"{hosts.address['a1']}:80"
        hosts.start("a1", PROGRAM, "-serve", address, "-tls", "-size", 20_000)
        options = "-to", address, "-tls", "-timeout", "3s", "-idle", {"a": 0, "b": 100}[design]
        caller = hosts.start("web", PROGRAM, *options, **PIPES)
        return load(caller, poisson(30, 62), [(1, lambda: hosts.drop("numgen random mod 100 < 3"))]), 62, None


if __name__ == "__main__":
    number, design = sys.argv[1:]
    rows, duration_s, repair_s = globals()[f"question_{number}"](design)
    starts_s, latencies_s, succeeded = (np.array(column) for column in zip(*rows, strict=True))
    figures = run_figures(starts_s, latencies_s, succeeded, duration_s, repair_s)
    print(json.dumps({name: round(float(value), 2) for name, value in figures.items()}))
