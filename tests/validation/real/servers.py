"""Start real servers on loopback for the length of a test. A missing program skips the test, except in CI."""

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from glob import glob
from pathlib import Path

import pytest


def program(name):
    folders = os.environ.get("DSIM_SERVERS"), *glob("/usr/lib/postgresql/*/bin"), os.environ["PATH"]
    found = shutil.which(name, path=os.pathsep.join(filter(None, folders)))
    if not found:
        (pytest.fail if os.environ.get("DSIM_NEEDS_SERVERS") else pytest.skip)(f"needs {name}")
    return found


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def connects_to(port):
    """Return a command that succeeds once a server listens."""
    return [sys.executable, "-S", "-c", f"import socket; socket.create_connection(('127.0.0.1', {port}))"]


@contextmanager
def running(command, check, stop=signal.SIGINT, **options):
    """Run a server until the block ends. It is ready when the command `check` succeeds."""
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **options) as server:
        try:
            deadline = time.monotonic() + 180
            while subprocess.run(check, capture_output=True, check=False).returncode:
                assert server.poll() is None and time.monotonic() < deadline, f"{command[0]} did not start"
                time.sleep(0.05)
            yield
        finally:
            server.send_signal(stop)


@contextmanager
def redis_server(*options):
    """Yield the port of an empty Redis."""
    port = str(free_port())
    command = [program("redis-server"), "--bind", "127.0.0.1", "--port", port, "--save", "", *options]
    with (
        tempfile.TemporaryDirectory() as folder,
        running(command, [program("redis-cli"), "-p", port, "ping"], cwd=folder),
    ):
        yield int(port)


@contextmanager
def postgres_server():
    """Yield the address of an empty PostgreSQL."""
    port = str(free_port())
    with tempfile.TemporaryDirectory() as folder:
        options = {"cwd": folder} | ({"user": "nobody"} if os.geteuid() == 0 else {})  # it refuses to run as root
        if "user" in options:
            shutil.chown(folder, "nobody")
        initialize = [program("initdb"), "--no-sync", "-A", "trust", "-U", "test", folder]
        subprocess.run(initialize, check=True, capture_output=True, **options)
        command = [program("postgres"), "-D", folder, "-h", "127.0.0.1", "-p", port, "-k", folder, "-F"]
        with running(command, [program("pg_isready"), "-h", "127.0.0.1", "-p", port], **options):
            yield f"host=127.0.0.1 port={port} user=test dbname=postgres"


@contextmanager
def etcd_server():
    """Yield the port of an empty etcd."""
    port, peer = free_port(), f"http://127.0.0.1:{free_port()}"
    url, command = (
        f"http://127.0.0.1:{port}",
        [program("etcd"), f"--initial-cluster=default={peer}", "--unsafe-no-fsync"],
    )
    command += [f"--{flag}-client-urls={url}" for flag in ("listen", "advertise")]
    command += [f"--{flag}-peer-urls={peer}" for flag in ("listen", "initial-advertise")]
    with tempfile.TemporaryDirectory() as folder, running(command, connects_to(port), cwd=folder):
        yield port


@contextmanager
def memcached_server():
    """Yield the port of an empty memcached."""
    port = free_port()
    command = [program("memcached"), "--listen=127.0.0.1", f"--port={port}", "--user=nobody"]
    with running(command, connects_to(port)):
        yield port


@contextmanager
def consul_server():
    """Yield the HTTP port of an empty Consul."""
    ports = {name: free_port() for name in ("http", "server", "serf_lan")} | {"dns": -1, "grpc": -1, "serf_wan": -1}
    settings = {
        "bind_addr": "127.0.0.1",
        "client_addr": "127.0.0.1",
        "ports": ports,
        "log_level": "err",
        "disable_update_check": True,
        "disable_coordinates": True,
        "connect": {"enabled": False},
    }
    command = [program("consul"), "agent", "-dev", "-config-file=consul.json"]
    check = [program("consul"), "lock", f"-http-addr=127.0.0.1:{ports['http']}", "started", "true"]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "consul.json").write_text(json.dumps(settings))
        with running(command, check, cwd=folder):
            yield ports["http"]


@contextmanager
def rabbitmq_server(*settings):
    """Yield the port of an empty RabbitMQ, which has further lines of `rabbitmq.conf`.

    It gets its own port mapper, because the one that Erlang would start outlives the server.
    """
    server, mapper, port, mapper_port = program("rabbitmq-server"), program("epmd"), free_port(), free_port()
    lines = f"listeners.tcp.1 = 127.0.0.1:{port}", "distribution.listener.interface = 127.0.0.1", *settings
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "rabbitmq.conf").write_text("\n".join(lines) + "\n")
        environment = {
            "PATH": os.pathsep.join([str(Path(mapper).parent), os.environ["PATH"]]),
            "HOME": folder,
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "ERL_EPMD_PORT": str(mapper_port),
            "ERL_FLAGS": "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
            "RABBITMQ_NODENAME": "test@localhost",
            "RABBITMQ_DIST_PORT": str(free_port()),
            "RABBITMQ_CONFIG_FILE": f"{folder}/rabbitmq.conf",
            "RABBITMQ_ENABLED_PLUGINS_FILE": f"{folder}/plugins",
            "RABBITMQ_MNESIA_BASE": folder,
            "RABBITMQ_LOG_BASE": folder,
        }
        options = {"stop": signal.SIGTERM, "cwd": folder, "env": environment}
        with running([mapper], connects_to(mapper_port), **options), running([server], connects_to(port), **options):
            yield port
