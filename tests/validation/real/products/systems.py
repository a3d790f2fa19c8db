"""Starts the real system of each question in new-questions.yaml, on loopback."""

import asyncio
import itertools
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from contextlib import ExitStack, suppress
from pathlib import Path

from tests.validation.real.servers import connects_to, consul_server, free_port, program, running

HERE = Path(__file__).resolve().parent
NGINX = """daemon off; pid nginx.pid; events {{}}
http {{
  access_log off; client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp;
  scgi_temp_path temp;
  upstream app {{ {servers} }}
  server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass http://app; {options} }} }}
}}
"""
HAPROXY = """defaults
  mode http
  timeout connect 5s
  timeout client 50s
  timeout server 50s
listen app
  bind 127.0.0.1:{port}
  {lines}
"""
CADDY = """{{
  admin off
  auto_https off
}}
http://127.0.0.1:{port} {{
  bind 127.0.0.1
  reverse_proxy 127.0.0.1:{backend}
}}
"""


class System(ExitStack):
    """The processes of one run. `events` has the faults as (time in seconds, function)."""

    def __init__(self):
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "C_FORCE_ROOT": "1"}
        self.events, self.instances = [], []

    def serve(self, port, *command):
        options = {"cwd": self.folder, "env": self.environment}
        self.enter_context(running(command, connects_to(port), signal.SIGTERM, **options))
        return port

    def proxy(self, template, *command, **values):
        port = free_port()
        (self.folder / "proxy.conf").write_text(template.format(port=port, **values), "utf-8")
        return self.serve(port, program(command[0]), *command[1:], "proxy.conf")

    def nginx(self, ports, options=""):
        servers = " ".join(f"server 127.0.0.1:{port};" for port in ports)
        return self.proxy(NGINX, "nginx", "-p", self.folder, "-e", "stderr", "-c", servers=servers, options=options)

    def haproxy(self, ports, line, server_options=""):
        servers = [f"server s{port} 127.0.0.1:{port} check {server_options}" for port in ports]
        return self.proxy(HAPROXY, "haproxy", "-db", "-f", lines="\n  ".join([line, *servers]))

    def prepare(self, *arguments):
        """Return a loaded program, which waits for `start`."""
        process = subprocess.Popen(
            [sys.executable, HERE / "programs.py", *map(str, arguments)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            bufsize=0,
            env=self.environment,
            start_new_session=True,
        )
        self.callback(kill, process)
        process.stdout.readline()
        return process

    def uvicorns(self, count):
        ports = [free_port() for _ in range(count)]
        self.instances = [start(self.prepare("uvicorn", port)) for port in ports]
        time.sleep(1)
        return ports

    def freeze_first(self):
        first = self.instances[0]
        self.events += [
            (10, lambda: first.send_signal(signal.SIGSTOP)),
            (20, lambda: first.send_signal(signal.SIGCONT)),
        ]

    def kill_in_turn(self, ports):
        for number, (old, port) in enumerate(zip(self.instances, ports, strict=True)):
            new, at_s = self.prepare("uvicorn", port), 6 + 11 * number
            self.events += [(at_s, lambda old=old: kill(old)), (at_s + 8, lambda new=new: start(new))]

    def restart_workers(self, grace_s):
        """Start two Celery workers, which are replaced 2 s after they have ended. Without `grace_s`, they crash."""

        def replace(old, new):
            if grace_s:
                old.terminate()
                with suppress(subprocess.TimeoutExpired):
                    old.wait(grace_s)
            kill(old)
            time.sleep(2)
            start(new)

        for number in range(2):
            old, new = start(self.prepare("celery", f"old{number}")), self.prepare("celery", f"new{number}")
            self.events.append((10 + 15 * number, threading.Thread(target=replace, args=(old, new)).start))
        time.sleep(5)

    def consul(self, ports, interval):
        """Register the back ends, and return a function that picks the passing ones in turn."""
        address = f"http://127.0.0.1:{self.enter_context(consul_server())}/v1"
        for port in ports:
            check = {"HTTP": f"http://127.0.0.1:{port}/health", "Interval": interval, "Status": "passing"}
            body = json.dumps({"ID": str(port), "Name": "web", "Port": port, "Check": check}).encode()
            urllib.request.urlopen(urllib.request.Request(f"{address}/agent/service/register", body, method="PUT"))
        passing, turns = list(ports), itertools.count()

        def watch():
            index = 0
            with suppress(OSError):
                while response := urllib.request.urlopen(f"{address}/health/service/web?passing&index={index}"):
                    index = response.headers["X-Consul-Index"]
                    passing[:] = [entry["Service"]["Port"] for entry in json.load(response)]

        threading.Thread(target=watch, daemon=True).start()
        return lambda: passing[next(turns) % len(passing)] if passing else ports[0]

    def go_tier(self, *target):
        if not (self.folder / "tier").exists():
            subprocess.run([program("go"), "build", "-o", self.folder / "tier", HERE / "tier.go"], check=True)
        port = free_port()
        return self.serve(port, self.folder / "tier", f"127.0.0.1:{port}", *target)

    def gunicorn(self, ports, timeout_s):
        self.environment |= {"BACKENDS": " ".join(map(str, ports)), "TIMEOUT_S": str(timeout_s)}
        port, options = free_port(), ("--threads", "8", "--pythonpath", HERE, "programs:wsgi")
        return self.serve(port, sys.executable, "-m", "gunicorn", "--bind", f"127.0.0.1:{port}", *options)

    def schedule_events(self):
        for at_s, action in self.events:
            asyncio.get_running_loop().call_later(at_s, action)


def start(process):
    process.stdin.write(b"\n")
    return process


def kill(process):
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()
