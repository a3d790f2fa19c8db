"""Manifests tell the language, the processes and the threads of each server, and which cores it shares."""

from pathlib import Path
from typing import Any

import pytest

from sim.core.errors import DsimError
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.known import SystemPart


def parts(services: str, folder: Path) -> dict[str, SystemPart]:
    (file := folder / "compose.yaml").write_text(f"services: {{{services}}}")
    return read_sources([file]).known[0].parts


@pytest.mark.parametrize(
    "keys, expected",
    [
        ("command: gunicorn app", ("python", 1, 1, False)),
        ("command: gunicorn -c settings.py app", ("python", None, None, False)),
        ("command: gunicorn app -w 3 --threads 8", ("python", 3, 8, False)),
        ("command: gunicorn app, environment: {WEB_CONCURRENCY: 4}", ("python", 4, 1, False)),
        ("command: gunicorn app -w 2 -k gevent", ("python", 2, None, True)),
        ("command: gunicorn app, environment: {GUNICORN_CMD_ARGS: -w 2 -k gevent}", ("python", 2, None, True)),
        ("command: gunicorn app -w 2 -k uvicorn.workers.UvicornWorker", ("python", 2, None, True)),
        ("command: python -m uvicorn app --workers 4", ("python", 4, None, True)),
        ("command: uwsgi -p 4 --threads 2", ("python", 4, 2, False)),
        ("command: 'bundle exec puma -w 2 -t 5:16'", ("ruby", 2, 16, False)),
        ("image: jruby, command: bundle exec puma", ("java", None, None, False)),
        ("image: 'php:8-fpm', environment: {PHP_FPM_MAX_CHILDREN: 6}", ("php", 6, 1, False)),
        ("command: node --require ./tracing.js server.js", ("nodejs", None, None, True)),
        ("command: [node, --import, ./tracing.mjs, dist/main]", ("nodejs", None, None, True)),
        ("image: 'node:20', command: yarn start", ("nodejs", None, None, True)),
        ("command: pm2-runtime start app.js -i 4", ("nodejs", 4, None, True)),
        ("command: java -Dserver.tomcat.threads.max=50 -jar app.jar", ("java", None, 50, False)),
        ("command: ./server --role node --name python", ("", None, None, False)),
    ],
)
def test_the_server_of_a_command(keys: str, expected: tuple[Any, ...], tmp_path: Path) -> None:
    server = parts(f"api: {{build: ., {keys}}}", tmp_path)["api"].server
    counts = [fact and fact.value for fact in (server.processes, server.threads)]
    assert (server.language, *counts, server.is_event_loop) == expected


def test_services_with_the_same_cpuset_share_a_host(tmp_path: Path) -> None:
    sets = {"a": "0-1,3", "b": "3,0,1", "c": "2", "d": ""}
    found = parts(", ".join(f"{name}: {{image: x, cpuset: '{cpus}'}}" for name, cpus in sets.items()), tmp_path)
    assert found["a"].host == found["b"].host != found["c"].host
    assert (found["d"].host.name, found["d"].host.cores) == ("host", None)
    assert (found["a"].host.cores, found["c"].host.cores) == (3, 1)
    with pytest.raises(DsimError, match="cpuset must be CPU numbers"):
        parts("a: {image: x, cpuset: 3-1}", tmp_path)


def test_a_database_keeps_its_cpu_limit(tmp_path: Path) -> None:
    assert parts("db: {image: postgres, cpus: 2}", tmp_path)["db"].keys["cores"].value == {"limit": 2.0}
