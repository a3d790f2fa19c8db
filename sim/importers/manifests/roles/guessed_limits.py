"""Mark the limits that come from a Dockerfile which no manifest names, and discard them in favour of measurements."""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from sim.core.words import listed, truncate_names
from sim.importers.command_lines import CommandLine, Variable
from sim.importers.known import Basis, Fact, ServerRuntime, SystemPart, UncertainRange
from sim.importers.manifests.roles.concurrency import add_concurrency
from sim.importers.manifests.roles.workers import infer_consumer

KEYS = frozenset({"profile", "concurrency", "scheduler"})
OPTIMISTIC_FACTOR = 16
"""An assumption: how many times as many workers the deployed image may have."""


def mark_guessed_limits(part: SystemPart, declared: CommandLine, settings: Mapping[str, Variable]) -> None:
    """Mark the limits of a part as guesses where the manifest alone gives others."""
    alone = SystemPart(part.name, "", consumer=infer_consumer(part.name, declared))
    add_concurrency(alone, declared, settings)

    def marked(fact: Fact, certain: Fact | None) -> Fact:
        if certain and certain.value == fact.value:
            return fact
        return Fact(fact.value, f"{fact.why}, if its image is built from there", min(fact.basis, Basis.GUESSED))

    for key in part.keys.keys() & KEYS:
        part.keys[key] = marked(part.keys[key], alone.keys.get(key))
    part.server = replace(
        part.server,
        processes=part.server.processes and marked(part.server.processes, alone.server.processes),
        threads=part.server.threads and marked(part.server.threads, alone.server.threads),
    )
    if part.consumer and (jobs := part.consumer.concurrency):
        certain = alone.consumer.concurrency if alone.consumer else None
        part.consumer = replace(part.consumer, concurrency=marked(jobs, certain))
    if part.consumer and part.consumer.program.value:
        program = marked(part.consumer.program, alone.consumer.program if alone.consumer else None)
        part.consumer = replace(part.consumer, program=program)
    else:
        _drop_contradicted_defaults(alone, part.server)
        part.as_declared = alone
        _add_range(part)


def _drop_contradicted_defaults(part: SystemPart, image: ServerRuntime) -> None:
    """Mark a count as unknown if it is only the server's default, and the image seems to override it."""

    def kept(own: Fact | None, other: Fact | None) -> Fact | None:
        return own if own and (own.basis > Basis.GUESSED or (other and other.value == own.value)) else None

    processes, threads = kept(part.server.processes, image.processes), kept(part.server.threads, image.threads)
    if (server := replace(part.server, processes=processes, threads=threads)) != part.server:
        part.server = server
        part.keys.pop("concurrency", None)


def _add_range(part: SystemPart) -> None:
    limit = part.keys.get("concurrency")
    if limit and limit.basis == Basis.GUESSED and isinstance(limit.value, dict):
        most = {"threads": {"workers": min(OPTIMISTIC_FACTOR * limit.value["threads"]["workers"], 100_000)}}
        about = f"how many requests {part.name} can serve at once"
        part.unknowns["concurrency"] = UncertainRange(None, most, about, "its command or one load test")


def discard_guessed_limits(parts: Iterable[SystemPart]) -> list[str]:
    """Leave servers with the limits of their manifests alone, and return a note if that changes any."""
    names = []
    for part in parts:
        if declared := part.as_declared:
            keys = {key: fact for key, fact in part.keys.items() if key not in KEYS} | declared.keys
            names += [part.name] if keys != part.keys else []
            part.keys, part.server = keys, declared.server
            part.unknowns = {key: one for key, one in part.unknowns.items() if key not in KEYS} | declared.unknowns
    if not names:
        return []
    return [
        f"The limits guessed from the Dockerfiles of {listed(truncate_names(names, 3))} were left out in favour of "
        "the measurements. If they apply, put the command into the manifest."
    ]
