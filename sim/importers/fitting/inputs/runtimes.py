"""Give services the runtime that their metrics show, where neither manifests nor traces name one."""

from collections.abc import Collection
from dataclasses import replace

from sim.core.words import listed, truncate_names
from sim.importers.known import SystemFacts


def apply_exported_runtimes(known: SystemFacts, traced: Collection[str]) -> None:
    services = [part for part in known.parts.values() if part.role == "service"]
    assumed = []
    for part in services:
        names = [part.name, *part.also, *([""] if len(services) == 1 else [])]
        runtime = next((known.runtimes[name] for name in names if name in known.runtimes), None)
        if runtime is None or part.server.language or part.name in traced:
            continue
        part.server = replace(part.server, language=runtime.value)
        assumed.append(f"{runtime.value} for {part.name} ({runtime.why})")
    if assumed:
        known.notes.append(f"Assumed runtimes: {listed(truncate_names(assumed, 3))}.")
