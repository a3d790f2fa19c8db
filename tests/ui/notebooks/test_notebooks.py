"""The notebooks run from top to bottom without an error or a warning, their sliders too."""

import re
from collections.abc import Iterator
from pathlib import Path

import nbformat
import pytest
from jupyter_client.manager import KernelManager
from nbclient import NotebookClient
from nbformat import NotebookNode

from tests.ui.notebooks.figures import PYTHON_BLOCK, code_text, markdown_text, output_text, unsupported_figures
from tools.notebooks import FOLDER, WIDGET

NOTEBOOKS = sorted(FOLDER.glob("*.ipynb"))
LONG = ("02", "04", "05", "06", "07", "08", "10", "11", "13", "15", "16", "17", "18", "19", "20", "21", "23", "24")
FEW = """
import warnings

warnings.filterwarnings("ignore", message="Creating legend")  # which is only slow where others work too

import sim
import sim.ui.report.style
from sim.experiment import run_scenario

sim.ui.report.style.DPI = 30
%config InlineBackend.print_figure_kwargs = {{"dpi": 30, "bbox_inches": None}}

def run(scenario, *, replications=None, **options):
    own = next(iter(sim.load(scenario).models.values())).run.replications
    return run_scenario(scenario, replications=min(replications or own, {most}), **{{"workers": 1, **options}})

sim.run = run
"""
"""Small pictures, and at most `most` replications of each experiment in the kernel's own process: starting workers
takes longer."""
MOST_REPLICATIONS = {"09": 6} | dict.fromkeys(LONG, 200)
"""Notebooks that get more than two replications if they ask: the long ones, and one that picks a particular run."""
ALL = "import sim; from sim.experiment import run_scenario; sim.run = run_scenario"
by_name = pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)


@pytest.fixture(scope="module")
def kernel() -> Iterator[KernelManager]:
    """One process for all notebooks, since each would import everything and start workers of its own."""
    manager = KernelManager(kernel_name="python3")
    manager.start_kernel(cwd=str(NOTEBOOKS[0].parent))
    yield manager
    manager.shutdown_kernel(now=True)


@pytest.mark.slow
@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_the_notebook_runs(path: Path, kernel: KernelManager) -> None:
    """Without the names of the notebooks before it, and with few replications."""
    notebook = nbformat.read(path, as_version=4)
    few = FEW.format(most=MOST_REPLICATIONS.get(path.name[:2], 2))
    notebook.cells[:0] = [nbformat.v4.new_code_cell(text) for text in ("%reset -f", few)]
    NotebookClient(notebook, timeout=120, km=kernel).execute()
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
    """After the notebook itself, whose names they use. With all replications, so the text's figures must appear."""
    notebook = nbformat.read(path, as_version=4)
    text, inputs = markdown_text(notebook), code_text(notebook)
    solutions = PYTHON_BLOCK.findall(text)
    assert text.count("<summary>Solution ") >= 3
    notebook.cells[:0] = [nbformat.v4.new_code_cell(text) for text in ("%reset -f", ALL)]
    notebook.cells += [nbformat.v4.new_code_cell(code) for code in solutions]
    NotebookClient(notebook, timeout=600, km=kernel).execute()
    assert unsupported_figures(text, f"{inputs}\n{output_text(notebook)}") == []


@by_name
def test_the_notebook_is_stored_with_its_outputs(path: Path) -> None:
    """The outputs come from one run from top to bottom, and show each slider's result without a widget."""
    notebook = nbformat.read(path, as_version=4)
    cells = code_cells(notebook)
    assert [cell.execution_count for cell in cells] == list(range(1, len(cells) + 1)), "run: make outputs"
    assert all(cell.metadata == {} for cell in cells)
    outputs = [output for cell in cells for output in cell.outputs]
    assert not [
        o for o in outputs if o.output_type == "error" or o.get("name") == "stderr" or WIDGET in o.get("data", {})
    ]
    for cell in cells:
        if "interact(" in cell.source:
            assert re.match(r"Slider: \w.* = \d", cell.outputs[0].data["text/plain"])
            assert "image/png" in cell.outputs[-1].data
    assert not re.search(r" at 0x[0-9a-f]+|/(tmp|home|Users)/", path.read_text("utf-8"))
    assert "%pip install" in notebook.cells[0].source


def test_the_notebooks_are_small() -> None:
    assert sum(path.stat().st_size for path in NOTEBOOKS) < 6_000_000


def test_the_index_has_each_notebook_after_its_prerequisite_in_the_order_of_the_course() -> None:
    course, _, electives = (FOLDER / "README.md").read_text("utf-8").partition("## Electives")
    row = re.compile(r"\[(\d+) [^]]+\]\(([^)]+)\) \| (\d+) \| (\S+) \|")
    rows = row.findall(course + electives)
    assert sorted(file for _, file, _, _ in rows) == [path.name for path in NOTEBOOKS]
    units = (FOLDER.parent / "docs/guide/course.md").read_text("utf-8")
    assert [file for _, file, _, _ in row.findall(course)] == re.findall(r"[\w-]+\.ipynb", units)
    earlier = {"–"}
    for number, _, _, prerequisite in rows:
        assert prerequisite in earlier
        earlier.add(number)


def code_cells(notebook: NotebookNode) -> list[NotebookNode]:
    return [cell for cell in notebook.cells if cell.cell_type == "code"]
