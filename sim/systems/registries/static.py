"""`static`: every client knows every instance, for ever.

As a list in a configuration file, such as the `server` lines of nginx 1.24 and HAProxy 2.6 without checks. It is the
default if a scenario names no registry.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from sim.core.errors import InputProblem
from sim.systems.registries.form import Registry


@dataclass(frozen=True)
class Static(Registry):
    kind = "static"

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        if "ignore_empty" in given:
            yield InputProblem(("ignore_empty",), "a static list is never empty; remove it", is_idle=True)
