"""Precompile all built-in units, or the parts that are named as arguments.

The two parts take about equally long and share few functions, so two processes can compile them side by side.
"""

import gc
import sys
from collections.abc import Iterable

from sim.systems.compiled_units import built_in_units

CORE_UNITS = ("kernel", "wire", "log", "wal", "reports", "kafka")


def split_into_parts(units: Iterable[str]) -> dict[str, list[str]]:
    """Return the names of the units in each part."""
    parts: dict[str, list[str]] = {"core": [], "hooks": []}
    for name in units:
        parts["core" if name in CORE_UNITS else "hooks"].append(name)
    return parts


if __name__ == "__main__":
    gc.disable()  # a collection after each unit would scan everything that the compiler keeps
    units = built_in_units()
    parts = split_into_parts(units)
    for part in sys.argv[1:] or parts:
        for name in parts[part]:
            units[name]._load()
