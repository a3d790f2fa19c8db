"""Set how many requests or jobs one replica of an application works on at once."""

import math
from collections.abc import Mapping
from dataclasses import replace

from sim.importers.command_lines import (
    GUNICORN_FILE,
    CommandLine,
    Variable,
    has_puma_worker_per_cpu,
    has_unread_worker_count,
    infer_server,
)
from sim.importers.known import Basis, Fact, ServerRuntime, SystemPart, UncertainRange
from sim.importers.manifests.roles.workers import infer_consumer, multiply_counts
from sim.importers.manifests.syntax.unknown_numbers import unknown_choices, unknown_counts, with_counts


def add_concurrency(part: SystemPart, line: CommandLine, settings: Mapping[str, Variable]) -> None:
    """Set a part's `server`, `concurrency` and `scheduler`. The part has its `consumer` already."""
    part.server = infer_server(line)
    virtual_threads = settings.get("SPRING_THREADS_VIRTUAL_ENABLED")
    if virtual_threads and virtual_threads.value == "true":  # Tomcat's maximum then has no effect.
        part.server = replace(part.server, threads=None)
    elif not (part.consumer and part.consumer.program.value):  # A job worker may share the web server's variables.
        _add_request_limit(part, line)
        _add_server_profile(part, line)
    if procs := line.integer_variable("GOMAXPROCS"):
        part.keys["scheduler"] = Fact({"go": {"gomaxprocs": procs.value}}, procs.why)
    part.unknown_settings += unknown_counts(line, lambda filled: filled.integer_variable("GOMAXPROCS"))
    part.unknown_settings += unknown_choices(line, lambda one: (infer_server(one), _job_count(part.name, one)))
    _add_job_limit(part, line)


def _add_request_limit(part: SystemPart, line: CommandLine) -> None:
    server, unknown = part.server, unknown_counts(line, infer_server)
    if has_unread_worker_count(line) and not unknown:
        unknown = [f"workers at {line.settings_files[GUNICORN_FILE][1]}"]
    if has_puma_worker_per_cpu(line) and not unknown:
        unknown = [f"workers at {line.settings_files['puma.rb'][1]}"]
    if unknown:
        part.unknown_settings += unknown
        _leave_limit_open(part, line)
    elif server.language == "nodejs" and (server.processes is None or server.processes.value == 1):
        part.keys["concurrency"] = Fact("event_loop", f"{line.where} runs node")
    elif not server.is_event_loop and (workers := _worker_count(server)):
        part.keys["concurrency"] = replace(workers, value={"threads": {"workers": workers.value}})
    if line.runs_program("unicorn(_rails)?|pitchfork|passenger|thin|falcon"):
        part.caveats.append("the options and configuration file of its server were not read; check its concurrency")
    if has_unread_worker_count(line):
        part.remarks.append("its gunicorn.conf.py computes the number of workers: set concurrency")


def _add_server_profile(part: SystemPart, line: CommandLine) -> None:
    """Select the profile of gunicorn or Uvicorn. gunicorn's other kinds of workers, such as gevent, have none."""
    threads = part.server.threads
    if part.server.processes is None:  # the profile's one worker would hide that the number is unknown
        return
    if line.runs_program("uvicorn") and not line.runs_program("gunicorn"):
        part.keys["profile"] = Fact("uvicorn", f"{line.where} runs uvicorn")
    elif line.runs_program("gunicorn") and threads and not part.server.is_event_loop:
        has_threads = threads.value > 1 or "gthread" in line.command
        part.keys["profile"] = Fact("gunicorn-gthread" if has_threads else "gunicorn", f"{line.where} runs gunicorn")


def _leave_limit_open(part: SystemPart, line: CommandLine) -> None:
    """Discard the defaults that an unknown count overrides. The limit ranges from that for a count of 1 to none."""
    least, other = (infer_server(with_counts(line, count)) for count in (1, 2))
    part.server = replace(
        part.server,
        processes=least.processes if least.processes == other.processes else None,
        threads=least.threads if least.threads == other.threads else None,
    )
    if not part.server.is_event_loop:
        workers = math.prod(count.value for count in (least.processes, least.threads) if count)
        about = f"how many requests {part.name} can serve at once"
        part.unknowns["concurrency"] = UncertainRange(
            {"threads": {"workers": workers}}, None, about, "its number of workers or one load test"
        )


def _add_job_limit(part: SystemPart, line: CommandLine) -> None:
    if not part.consumer:
        return
    part.unknown_settings += unknown_counts(line, lambda filled: infer_consumer(part.name, filled))
    jobs = part.consumer.concurrency
    if jobs and (unknown := unknown_counts(line, lambda filled: _job_count(part.name, filled))):
        jobs = Fact(
            jobs.value, f"{unknown[0]} is not known, so the limit was assumed to be {jobs.value}", Basis.ASSUMED
        )
        part.consumer = replace(part.consumer, concurrency=jobs)
    if jobs and part.server.language != "nodejs":
        part.keys["concurrency"] = replace(jobs, value={"threads": {"workers": jobs.value}})


def _job_count(name: str, line: CommandLine) -> Fact | None:
    consumer = infer_consumer(name, line)
    return consumer.concurrency if consumer else None


def _worker_count(server: ServerRuntime) -> Fact | None:
    """Return the number of requests that a replica serves at once: its processes times their threads."""
    counts = [count for count in (server.processes, server.threads) if count]
    return multiply_counts([count for count in counts if count.value > 1] or counts[:1])
