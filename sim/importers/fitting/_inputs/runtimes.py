"""Give services the runtime that their metrics show, where neither manifests nor traces name one."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from sim.importers.known import Basis, Fact, SystemFacts


def apply_exported_runtimes(known: SystemFacts, traced: Collection[str]) -> None:
    services = [part for part in known.parts.values() if part.role == "service"]
    for part in services:
        names = [part.name, *part.also, *([""] if len(services) == 1 else [])]
        runtime = next((known.runtimes[name] for name in names if name in known.runtimes), None)
        if runtime is None or part.server.language or part.name in traced:
            continue
        part.server = replace(part.server, language=runtime.value)
        if runtime.value == "nodejs" and not part.server.processes and "concurrency" not in part.keys:
            part.server = replace(part.server, is_event_loop=True)
            part.keys["concurrency"] = Fact("event_loop", f"guessed from {runtime.why}", Basis.GUESSED)
            known.notes.append(
                f"{part.name} runs Node.js ({runtime.why}), so each instance is assumed to use one core. If it is a "
                "cluster of processes, count each as an instance."
            )
