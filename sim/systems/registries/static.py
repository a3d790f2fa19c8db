"""`static`: every client knows every instance, for ever.

As a list in a configuration file, such as the `server` lines of nginx 1.24 and HAProxy 2.6 without checks. It is the
default if a scenario names no registry.
"""

from __future__ import annotations

from dataclasses import dataclass

from sim.systems.registries.form import Registry


@dataclass(frozen=True)
class Static(Registry):
    kind = "static"
