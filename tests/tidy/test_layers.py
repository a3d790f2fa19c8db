"""Who may import whom."""

from __future__ import annotations

from tests.tidy.sources import imports_of, modules

LAYERS = (
    ("sim",),  # the version, and names that are imported when they are used
    ("sim.cache", "sim.startup"),
    ("sim.errors", "sim.known", "sim.moved", "sim.names", "sim.words"),
    ("sim.command_lines", "sim.parameters"),
    ("sim.readings",),
    ("sim.units", "sim.numbers", "sim.grid", "sim.encodings"),
    ("sim.plugins",),
    ("sim.checks",),
    ("sim.compiled",),
    ("sim.statistics",),
    ("sim.protocols",),
    ("sim.distributions",),
    ("sim.traffic",),
    ("sim.kernel",),
    ("sim.claims", "sim.clients", "sim.machines", "sim.messaging"),
    ("sim.model",),
    ("sim.network",),
    ("sim.balancing", "sim.filters", "sim.limits"),
    ("sim.forms",),
    ("sim.steps",),
    ("sim.observed",),
    ("sim.measures",),
    ("sim.engine",),
    ("sim.failures",),
    ("sim.registries", "sim.rollouts", "sim.scaling", "sim.stores"),
    ("sim.scenario",),
    ("sim.analysis",),
    ("sim.notes",),
    ("sim.experiment",),
    ("sim.answer", "sim.loadtests", "sim.manifests", "sim.monitoring", "sim.telemetry"),
    ("sim.calibration",),
    ("sim.fitting", "sim.linting"),
    ("sim.report",),
    ("sim.page",),
    ("sim.cli", "sim.testing"),
    ("sim.__main__",),
)
"""From low to high: a module imports those of its own row and of rows above it here. A module belongs to the row with
the longest name that it starts with."""

LAZY = {"sim"}
"""Modules that name higher ones for their users, without importing them."""

DISPLAY = {
    ("sim.experiment.display", "sim.report.notebook"),
    ("sim.experiment.results", "sim.report.plots"),
    ("sim.experiment.sweep", "sim.report.along"),
}
"""The only upward imports: result objects display and plot themselves, and import the code for that when called."""


def layer_of(module: str) -> int:
    best, found = "", -1
    for index, names in enumerate(LAYERS):
        for name in names:
            covers = module == name or (module.startswith(name + ".") and name != "sim")
            if covers and len(name) > len(best):
                best, found = name, index
    assert found >= 0, f"{module} has no layer; add it to LAYERS"
    return found


def test_imports_point_downwards() -> None:
    layers = {module: layer_of(module) for module in modules()}
    upward = [
        f"{module} may not import {name}, which stands above it in LAYERS"
        for module in sorted(layers.keys() - LAZY)
        for name in sorted(imports_of(modules()[module]) & layers.keys())
        if layers[name] > layers[module] and (module, name) not in DISPLAY
    ]
    assert not upward, "\n".join(upward)


def test_every_layer_exists() -> None:
    missing = [name for names in LAYERS for name in names if name not in modules()]
    assert not missing, f"LAYERS names {', '.join(missing)}, which do not exist"
