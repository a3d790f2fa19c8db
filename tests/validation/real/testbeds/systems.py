"""The three systems: how each is installed and started, and which routes its users request.

The bottleneck runs on core 1, and everything else on core 0.
"""

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.validation.real.testbeds.servers import LOOPBACK, Servers, free_port

HERE = Path(__file__).parent
NODE = ("node", "--require", "./tracing.js")


@dataclass(frozen=True)
class System:
    """`start` starts the entry point last. `routes` gives the share of each path; `{}` stands for a random id."""

    start: Callable[[Servers], None]
    routes: dict[str, float]


def install(work: Path) -> None:
    """Copy the applications into the work folder, and install their packages there unless that was done before."""
    shutil.copytree(HERE / "apps", work / "apps", dirs_exist_ok=True)
    if not (work / "apps" / "node_modules").is_dir():
        subprocess.run(["npm", "install", "--no-audit", "--no-fund"], cwd=work / "apps", check=True)
    if not (work / "venv" / "bin" / "opentelemetry-instrument").exists():
        subprocess.run([sys.executable, "-m", "venv", work / "venv"], check=True)
        subprocess.run([work / "venv/bin/pip", "install", "-q", "-r", work / "apps/requirements.txt"], check=True)


def environment(work: Path, sink_port: int, sampled: float) -> dict[str, str]:
    """Return the variables of all servers. Only traces are exported, and no resource detector asks a cloud."""
    variables = {
        "PATH": f"{work / 'venv' / 'bin'}{os.pathsep}{os.environ['PATH']}",
        "HOME": str(work),
        "OTEL_EXPORTER_OTLP_ENDPOINT": f"http://{LOOPBACK}:{sink_port}",
        "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
        "OTEL_TRACES_EXPORTER": "otlp",
        "OTEL_METRICS_EXPORTER": "none",
        "OTEL_LOGS_EXPORTER": "none",
        "OTEL_NODE_RESOURCE_DETECTORS": "env,host,process,serviceinstance",
    }
    if sampled < 1.0:
        variables |= {"OTEL_TRACES_SAMPLER": "parentbased_traceidratio", "OTEL_TRACES_SAMPLER_ARG": str(sampled)}
    return variables


def _start_wiki(servers: Servers) -> None:
    port = free_port()
    servers.start("redis", 0, port, ["redis-server", "--bind", LOOPBACK, "--port", str(port), "--save", ""])
    servers.start("wiki", 1, free_port(), [*NODE, "wiki.js"], has_metrics=True, REDIS_URL=f"redis://{LOOPBACK}:{port}")


def _start_reports(servers: Servers) -> None:
    url = f"postgresql+psycopg2://postgres@{LOOPBACK}:{_start_postgres(servers)}/postgres"
    port = free_port()
    command = f"opentelemetry-instrument gunicorn reports:app -b {LOOPBACK}:{port} -w 1 --threads 8".split()
    servers.start("reports", 0, port, command, has_metrics=True, DATABASE_URL=url)


def _start_postgres(servers: Servers) -> int:
    """Start PostgreSQL with the tables of the reports, and return its port. It refuses to run as root."""
    programs = Path(subprocess.check_output(["pg_config", "--bindir"], text=True).strip())
    data, port = servers.work / "postgres", free_port()
    user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] if os.geteuid() == 0 else []
    if not (data / "PG_VERSION").exists():
        data.mkdir(exist_ok=True)
        if user:
            shutil.chown(data, "postgres")
        initdb = [*user, str(programs / "initdb"), "-A", "trust", "-U", "postgres", "-D", str(data)]
        subprocess.run(initdb, cwd=data, check=True, stdout=subprocess.DEVNULL)
    settings = [f"listen_addresses={LOOPBACK}", "unix_socket_directories=", "max_parallel_workers_per_gather=0"]
    options = [f"--{setting}" for setting in (*settings, "jit=off", "fsync=off", "autovacuum=off")]
    servers.start("db", 1, port, [*user, str(programs / "postgres"), "-D", str(data), "-p", str(port), *options])
    address = ["-h", LOOPBACK, "-p", str(port), "-U", "postgres", "-q"]
    for _ in range(100):
        if subprocess.run([programs / "pg_isready", *address], check=False).returncode == 0:
            break
        time.sleep(0.2)
    psql = [str(programs / "psql"), *address, "-v", "ON_ERROR_STOP=1", "-f", str(HERE / "apps" / "reports.sql")]
    subprocess.run(psql, check=True, capture_output=True)
    return port


def _start_review(servers: Servers) -> None:
    inner = free_port()
    servers.start("highlighter", 1, inner, [*NODE, "highlighter.js"], has_metrics=True)
    port = free_port()
    command = f"opentelemetry-instrument uvicorn review:app --host {LOOPBACK} --port {port} --no-access-log".split()
    servers.start("review", 1, port, command, has_metrics=True, HIGHLIGHTER_URL=f"http://{LOOPBACK}:{inner}")


SYSTEMS = {
    "node": System(_start_wiki, {"/pages/{}": 0.6, "/previews/{}": 0.3, "/books/{}": 0.1}),
    "database": System(_start_reports, {"/customers/{}": 0.4, "/revenue/{}": 0.45, "/regions/{}": 0.15}),
    "shared-host": System(_start_review, {"/files/{}": 0.55, "/outlines/{}": 0.3, "/changes/{}": 0.15}),
}
