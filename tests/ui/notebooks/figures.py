"""Find figures in a notebook's prose that neither its code nor its text outputs contain.

A figure is a number with decimals, a percentage, or a number with a unit. The check notices figures that are outdated
or were never computed. It cannot tell whether a figure is used for the right quantity, and it cannot read pictures.
"""

import re

from nbformat import NotebookNode

NUMBER = r"\d+(?:,\d{3}(?!\d))*(?:\.\d+)?"
UNIT = r"%|(?:[µm]?s|min|h|(?:milli)?seconds|minutes|hours|[kKMG]i?(?:B|bit)|/s|(?:\w+ )?(?:a|per) second)\b"
FIGURE = re.compile(rf"(?<![\w.])({NUMBER})(?!\.?\d)\s?({UNIT})?")
SOLUTION = re.compile(r"<details><summary>Solution .*?</details>", re.DOTALL)
PYTHON_BLOCK = re.compile(r"```python\n(.*?)```", re.DOTALL)
NOT_MEASURED = re.compile(
    r"""
    ```.*?``` | `[^`]*` | \]\([^)]*\)           # code, and the addresses of links
    | <details><summary>To\ install.*?</details>
    | \#\#\ Sources.*
    | 95\s%\s(?:confidence|interval) | (?<![\d.])(?:0|100)\s%
    """,
    re.DOTALL | re.VERBOSE,
)
CONVERSIONS = {"%": 100, "ms": 1000, "s": 0.001}
"""By the unit in the prose, the factor from the other usual unit: a share, seconds and milliseconds."""


def markdown_text(notebook: NotebookNode) -> str:
    return "\n".join(cell.source for cell in notebook.cells if cell.cell_type == "markdown")


def code_text(notebook: NotebookNode) -> str:
    """Return the code of the cells and of the solutions."""
    cells = [cell.source for cell in notebook.cells if cell.cell_type == "code"]
    return "\n".join(cells + PYTHON_BLOCK.findall(markdown_text(notebook)))


def output_text(notebook: NotebookNode) -> str:
    """Return the text that a reader sees in the outputs."""
    texts = []
    for cell in notebook.cells:
        for output in cell.get("outputs", []):
            data = output.get("data", {})
            if "text/html" in data:
                texts.append(re.sub(r"<(style|script).*?</\1>|<[^>]*>", " ", data["text/html"], flags=re.DOTALL))
            elif "image/png" not in data:
                texts.append(output.get("text") or data.get("text/markdown") or data.get("text/plain", ""))
    return "\n".join(texts)


def unsupported_figures(prose: str, evidence: str) -> list[str]:
    """Return the figures of `prose` to which no number in `evidence` rounds."""
    numbers = re.findall(rf"{NUMBER}(?:e[-+]?\d+)?", re.sub(r"(?<=\d)_(?=\d)", "", evidence))
    values = {float(number.replace(",", "")) for number in numbers}
    unsupported = []
    for number, unit in FIGURE.findall(re.sub(r"\s+", " ", NOT_MEASURED.sub(";", prose))):
        decimals = len(number.partition(".")[2])
        if not (decimals or unit):
            continue
        stated = float(number.replace(",", ""))
        tolerance = 0.500001 * 10**-decimals  # an exact half may be rounded either way
        factors = (1, CONVERSIONS.get(unit, 1))
        if not any(abs(factor * value - stated) <= tolerance for value in values for factor in factors):
            unsupported.append(f"{number} {unit}".strip())
    return unsupported
