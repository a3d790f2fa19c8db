"""The stored notebooks have the structure of a lecture, and their text agrees with their outputs."""

import re
from itertools import pairwise

import nbformat
import pytest
from nbformat import NotebookNode

from tests.ui.notebooks.figures import SOLUTION, code_text, markdown_text, output_text, unsupported_figures
from tools.notebooks import FOLDER

HEADINGS = ("Prediction", "Simulation", "Theory", "Break it", "What you learned", "Exercises", "Sources")


@pytest.fixture(params=sorted(FOLDER.glob("*.ipynb")), ids=lambda path: path.stem)
def notebook(request: pytest.FixtureRequest) -> NotebookNode:
    stored: NotebookNode = nbformat.read(request.param, as_version=4)
    return stored


def test_the_first_output_is_a_picture(notebook: NotebookNode) -> None:
    first = next(output for cell in notebook.cells for output in cell.get("outputs", []))
    assert {"image/png", "image/svg+xml"} & set(first.get("data", {}))


def test_an_explanation_follows_each_output(notebook: NotebookNode) -> None:
    """A heading begins a new subject, so it does not count as an explanation."""
    unexplained = [
        cell.source
        for cell, following in pairwise(notebook.cells)
        if cell.get("outputs") and (following.cell_type != "markdown" or following.source.startswith("#"))
    ]
    assert unexplained == []
    assert notebook.cells[-1].cell_type == "markdown"


def test_the_headings_lead_from_a_prediction_to_the_sources(notebook: NotebookNode) -> None:
    found = re.findall(rf"^## ({'|'.join(HEADINGS)})", markdown_text(notebook), re.MULTILINE)
    assert tuple(dict.fromkeys(found)) == HEADINGS
    every_heading = re.findall(r"^## .*", markdown_text(notebook), re.MULTILINE)
    assert len(set(every_heading)) == len(every_heading)


def test_outputs_have_no_missing_values_or_temporary_names(notebook: NotebookNode) -> None:
    assert re.findall(r"\b(?:NaN|nan|inf|\d{6,}\.py|np\.float64|dtype)\b", output_text(notebook)) == []


def test_the_code_has_no_assertions_and_does_not_edit_yaml_as_text(notebook: NotebookNode) -> None:
    code = code_text(notebook)
    assert re.findall(r"^\s*assert\b.*", code, re.MULTILINE) == []
    assert re.findall(r""".*(?:\.replace\(\s*f?["'](?!_["'])|\bre\.sub\(|\{\{).*""", code) == []


def test_the_figures_in_the_text_are_in_the_code_or_the_stored_outputs(notebook: NotebookNode) -> None:
    """Solutions have no stored outputs; `test_the_notebook_solutions_run` checks their figures."""
    prose = SOLUTION.sub("", markdown_text(notebook))
    assert unsupported_figures(prose, f"{code_text(notebook)}\n{output_text(notebook)}") == []


@pytest.mark.parametrize(
    "prose, evidence, expected",
    [
        ("The mean is 19.7 ms, or about 20 ms.", "19.68", []),
        ("The mean is 19.6 ms.", "19.68", ["19.6 ms"]),
        ("2.5 % fail after 20 ms.", "0.0254 1.98e-02", []),
        ("It is 4.6 times as long, and 3 % fail.", "46 30", ["4.6", "3 %"]),
        ("1,200 requests a second, then 900 per\nsecond", "1_200", ["900 per second"]),
        ("p99.9 of 3 servers, `timeout: 5s`, [version 3.5.1](a/1.5), a 95 % confidence interval", "", []),
        ("It takes 7 s.\n## Sources\nSection 3.2", "", ["7 s"]),
    ],
)
def test_a_figure_needs_a_number_that_rounds_to_it(prose: str, evidence: str, expected: list[str]) -> None:
    assert unsupported_figures(prose, evidence) == expected
