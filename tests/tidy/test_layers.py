"""Who may import whom."""

from __future__ import annotations

from tests.tidy.sources import imports_of, modules

LAYERS = (
    ("sim",),  # the version, and names that are imported when they are used
    ("sim.core.cache", "sim.core.startup"),
    ("sim.core.errors", "sim.importers.known", "sim.core.moved", "sim.core.names", "sim.core.words"),
    ("sim.importers.command_lines", "sim.core.parameters"),
    ("sim.core.readings",),
    ("sim.core.units", "sim.core.numbers", "sim.core.grid", "sim.core.encodings"),
    ("sim.core.plugins",),
    ("sim.model.checks",),
    ("sim.core.compiled",),
    ("sim.core.statistics",),
    ("sim.systems.protocols",),
    ("sim.core.distributions",),
    ("sim.core.traffic",),
    ("sim.kernel",),
    ("sim.model.claims", "sim.model.clients", "sim.model.machines", "sim.model.messaging"),
    ("sim.model",),
    ("sim.model.network",),
    ("sim.model.balancing", "sim.model.filters", "sim.model.limits"),
    ("sim.model.forms",),
    ("sim.model.steps",),
    ("sim.engine.observed",),
    ("sim.engine.measures",),
    ("sim.engine",),
    ("sim.systems.failures",),
    ("sim.systems.registries", "sim.systems.rollouts", "sim.systems.scaling", "sim.systems.stores"),
    ("sim.scenario",),
    ("sim.scenario.analysis",),
    ("sim.scenario.diagnostics",),
    ("sim.experiment",),
    (
        "sim.answer",
        "sim.importers.loadtests",
        "sim.importers.manifests",
        "sim.importers.monitoring",
        "sim.importers.telemetry",
    ),
    ("sim.importers.calibration",),
    ("sim.importers.fitting", "sim.answer.linting"),
    ("sim.ui.report",),
    ("sim.ui.page",),
    ("sim.ui.cli", "sim.ui.testing"),
    ("sim.__main__",),
)
"""From low to high: a module imports those of its own row and of rows above it here. A module belongs to the row with
the longest name that it starts with."""

LAZY = {"sim"}
"""Modules that name higher ones for their users, without importing them."""

DISPLAY = {
    ("sim.experiment.display", "sim.ui.report.notebook"),
    ("sim.experiment.results", "sim.ui.report.plots"),
    ("sim.experiment.sweep", "sim.ui.report.sweep_lines"),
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
