"""The provenance of results: everything needed to reproduce them."""

import platform
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from importlib.metadata import version
from typing import Any

from sim.core.version import __version__
from sim.model.reporting.claims import Expectation

PACKAGES = ("numba", "numpy", "pandas", "pyarrow", "scipy", "simpy")


@cache
def software_versions() -> dict[str, str]:
    """Return the versions of dsim, Python and the packages that affect the results."""
    return {
        "dsim": __version__,
        "python": platform.python_version(),
        **{package: version(package) for package in (("numpy", "simpy") if sys.platform == "emscripten" else PACKAGES)},
    }


@dataclass(frozen=True)
class ResultProvenance:
    """The provenance of results: the inputs that were run, and the software versions.

    `files` maps the paths of the scenario file (first) and its includes to their contents. `texts` holds its title,
    question and other descriptions. `overrides` lists the applied `key=value` changes. `models` holds the
    description of each variant's model as plain data, and `expectations` the scenario's claims.
    """

    files: Mapping[str, str] = field(default_factory=dict)
    texts: Mapping[str, str] = field(default_factory=dict)
    overrides: tuple[str, ...] = ()
    models: Mapping[str, Any] = field(default_factory=dict)
    expectations: tuple[Expectation, ...] = ()
    versions: Mapping[str, str] = field(default_factory=software_versions)
    variants: tuple[str, ...] = ()
    """All variants of the scenario in their order, including those that were not run."""
