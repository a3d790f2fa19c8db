"""The substitutes that a site uses agree with SciPy."""

import math
import re
from itertools import product

import numpy as np
import pytest
from scipy import special

import sim
from sim.core.compiled.jit import PACKAGE
from sim.core.scipy import solvers
from sim.core.statistics import special as special_module
from sim.model.network.routes import _shortest_distances
from sim.scenario.analysis.saturation import _LinearProgram

pytestmark = pytest.mark.quick

SHAPES, TAILS = (0.05, 1, 2.5, 40, 3000, 2e6), (1e-10, 0.025, 0.5, 0.975)
ARGUMENTS = {
    "ndtr": [(-math.inf, -30, -1, 0, 2, math.inf, math.nan)],
    "ndtri": [(0, *TAILS, 1)],
    "erfcx": [(-100, -3, 0, 4.9, 5.1, 28)],
    "betaincinv": [SHAPES, SHAPES, (0, 0.025, 0.975)],
    "bdtrc": [(-1, 0, 3, 10, 5000), (0, 10, 500_000), (0, 0.01, 0.6, 1)],
    "stdtr": [(0, *SHAPES, math.inf), (-math.inf, -8, -0.1, 0, 2)],
    "stdtrit": [(0, *SHAPES[1:], math.inf), TAILS],
    "gammaincinv": [(0, *SHAPES), TAILS],
    "gammainccinv": [SHAPES, TAILS],
    "chdtri": [SHAPES, TAILS],
}


@pytest.mark.parametrize("name", ARGUMENTS)
def test_special_function(name: str) -> None:
    columns = [np.array(column) for column in zip(*product(*ARGUMENTS[name]), strict=True)]
    np.testing.assert_allclose(getattr(special_module, name)(*columns), getattr(special, name)(*columns), rtol=1e-7)


@pytest.mark.parametrize("shape", SHAPES)
def test_incomplete_gamma_function(shape: float) -> None:
    x = np.maximum(shape + np.linspace(-8, 30, 200) * math.sqrt(shape), 0)
    np.testing.assert_allclose(special_module.gammainc(shape, x), special.gammainc(shape, x), atol=1e-8)


def test_the_path_to_an_answer_uses_only_what_has_a_substitute() -> None:
    files = [f for f in PACKAGE.rglob("*.py") if not {"importers", "report"} & {*f.relative_to(PACKAGE).parts}]
    texts = [(file.name, text) for file in files if "scipy" in (text := file.read_text("utf-8"))]
    called = {name for _, text in texts for name in re.findall(r"\bspecial(?:_for\(.*\))?\.(\w+)\(", text)}
    imports = (names for file in files for names in re.findall(r"\.special import (.+)", file.read_text("utf-8")))
    assert called.union(*(names.split(", ") for names in imports)) == {*ARGUMENTS, "gammainc"}
    assert not [name for name, text in texts if re.search(r"(from|import) scipy", text) and "HAS_SCIPY" not in text]


def test_shortest_distances() -> None:
    random = np.random.default_rng(1)
    ends = np.argwhere(random.random((30, 30)) < 0.08)
    graph = ends, random.integers(1, 100, len(ends)).astype(float), 30
    np.testing.assert_array_equal(solvers.shortest_distances(*graph), _shortest_distances(*graph))


@pytest.mark.parametrize("balance", ["power_of_two", "least_outstanding"])
@pytest.mark.parametrize("fast, slow", [(1, 2), (5, 1), (7, 9)])
def test_linear_programs_of_uneven_servers(balance: str, fast: int, slow: int, monkeypatch: pytest.MonkeyPatch) -> None:
    solve, compared = _LinearProgram._solve, []

    def solve_both(program: _LinearProgram, costs: dict[int, float]) -> np.ndarray:
        both = solve(program, costs), solvers.minimize_linear(costs, program.at_most, program.equal, program.limits)
        compared.append([sum(cost * x[column] for column, cost in costs.items()) for x in both])
        return both[1]

    monkeypatch.setattr(_LinearProgram, "_solve", solve_both)
    text = f"""
        nodes: {{fast: {{count: {fast}, cores: 8}}, slow: {{count: {slow}, cores: 1}}}}
        services: {{api: {{nodes: [fast, slow], instances: {fast + slow}, cpu: 10ms}}}}
        traffic: {{users: {{to: api, arrivals: poisson(100/s), balance: {balance}}}}}
    """
    str(sim.explain(sim.load_text(text, "uneven")))
    assert len(compared) >= 2
    np.testing.assert_allclose(*zip(*compared, strict=True), rtol=1e-6)
