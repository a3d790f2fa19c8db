"""The notebooks run from top to bottom without an error or a warning, their sliders too."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import nbformat
import pytest
from jupyter_client.manager import KernelManager
from nbclient import NotebookClient
from nbformat import NotebookNode

NOTEBOOKS = sorted((Path(__file__).parents[3] / "notebooks").glob("*.ipynb"))
LONG = ("04", "05", "07", "08", "10", "13", "15", "16", "17", "18")
PARTS = ("Prediction", "Simulation", "Theory", "Break it", "Exercises")
FEW = """
import warnings

warnings.filterwarnings("ignore", message="Creating legend")  # which is only slow where others work too

import sim
from sim.experiment import run_scenario

def run(scenario, *, replications=None, **options):
    own = next(iter(scenario.models.values())).run.replications
    return run_scenario(scenario, replications=replications or min(own, 2), **options)

sim.run = run
"""
"""Two replications of each experiment, where the notebook does not ask for more by itself."""
ALL = "import sim; from sim.experiment import run_scenario; sim.run = run_scenario"
by_name = pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)


class Headless(NotebookClient):  # type: ignore[misc]
    """Shows what a slider's function shows in the cell, errors too; NotebookClient answers the widget, and then now and
    then does not see the end of the cell before its timeout."""

    def on_comm_open_jupyter_widget(self, msg: dict[str, object]) -> None:
        return None


@pytest.fixture(scope="module")
def kernel() -> Iterator[KernelManager]:
    """One process for all notebooks, since each would import everything and start workers of its own."""
    manager = KernelManager(kernel_name="python3")
    manager.start_kernel(cwd=str(NOTEBOOKS[0].parent))
    yield manager
    manager.shutdown_kernel(now=True)


@pytest.mark.parametrize(
    "path",
    [
        pytest.param(notebook, id=notebook.stem, marks=[pytest.mark.slow] * notebook.name.startswith(LONG))
        for notebook in NOTEBOOKS
    ],
)
def test_the_notebook_runs(path: Path, kernel: KernelManager) -> None:
    """Without the names of the notebooks before it, and with few replications."""
    notebook = nbformat.read(path, as_version=4)
    notebook.cells[:0] = [nbformat.v4.new_code_cell(text) for text in ("%reset -f", FEW)]
    Headless(notebook, timeout=120, km=kernel).execute()
    outputs = [output for cell in notebook.cells for output in cell.get("outputs", [])]
    assert [o.evalue for o in outputs if o.output_type == "error"] == []
    assert [o.text for o in outputs if o.output_type == "stream" and o.name == "stderr"] == []
    sliders = sum("interact(" in cell.source for cell in notebook.cells if cell.cell_type == "code")
    pictures = sum("image/png" in output.get("data", {}) for output in outputs)
    assert sliders >= 1
    assert pictures > sliders


@pytest.mark.slow
@by_name
def test_the_notebook_solutions_run(path: Path, kernel: KernelManager) -> None:
    """After the notebook itself, whose names they use. With all replications."""
    notebook = nbformat.read(path, as_version=4)
    text = "\n".join(cell.source for cell in notebook.cells if cell.cell_type == "markdown")
    solutions = re.findall(r"```python\n(.*?)```", text, re.DOTALL)
    assert text.count("<summary>Solution ") >= 3
    notebook.cells[:0] = [nbformat.v4.new_code_cell(text) for text in ("%reset -f", ALL)]
    notebook.cells += [nbformat.v4.new_code_cell(code) for code in solutions]
    Headless(notebook, timeout=600, km=kernel).execute()


@by_name
def test_the_notebook_is_stored_without_outputs(path: Path) -> None:
    cells = code_cells(nbformat.read(path, as_version=4))
    assert all(cell.outputs == [] and cell.execution_count is None for cell in cells)


@by_name
def test_the_notebook_goes_from_a_prediction_to_exercises(path: Path) -> None:
    cells = nbformat.read(path, as_version=4).cells
    text = "\n".join(cell.source for cell in cells if cell.cell_type == "markdown")
    found = [text.find(f"## {part}") for part in PARTS]
    assert -1 not in found, dict(zip(PARTS, found, strict=True))
    assert found == sorted(found)


def code_cells(notebook: NotebookNode) -> list[NotebookNode]:
    return [cell for cell in notebook.cells if cell.cell_type == "code"]
