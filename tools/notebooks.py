"""`make outputs`: run the notebooks, or those whose names begin as given, and store them with their outputs.

The stored outputs are small and reproducible: pictures are reduced, sliders are replaced by their values, and there are
no time stamps.
"""

import base64
import os
import re
import sys
from io import BytesIO
from pathlib import Path

import nbformat
from nbclient import NotebookClient
from nbformat import NotebookNode
from PIL import Image

FOLDER = Path(__file__).resolve().parents[1] / "notebooks"
PICTURE_WIDTH, PICTURE_COLOURS = 864, 64
"""The largest width of a stored picture in pixels, and the size of its palette."""
WIDGET = "application/vnd.jupyter.widget-view+json"
SLIDER = re.compile(r"Slider\(value=([\d.]+),[^()]*?description='([^']*)'")
METADATA = {
    "kernelspec": {"display_name": "Python 3", "language": "python", "name": "python3"},
    "language_info": {"name": "python"},
}


def renew_outputs(path: Path) -> None:
    """Run a notebook in a new kernel and overwrite it. It stays unchanged if a cell fails."""
    notebook = nbformat.read(path, as_version=4)
    options = {"record_timing": False, "store_widget_state": False, "coalesce_streams": True}
    NotebookClient(notebook, timeout=600, resources={"metadata": {"path": path.parent}}, **options).execute(
        env=os.environ | {"DSIM_PROGRESS": "0"}
    )
    notebook.metadata = nbformat.from_dict(METADATA)
    for cell in notebook.cells:
        if cell.cell_type == "code":
            cell.outputs = [
                static_output(output) for output in cell.outputs if output.get("data") != {"text/plain": ""}
            ]
    nbformat.write(notebook, path)


def static_output(output: NotebookNode) -> NotebookNode:
    """Return an output in the form in which it is stored."""
    data = output.get("data", {})
    if WIDGET in data:
        ((value, name),) = SLIDER.findall(data["text/plain"])
        output.data = {"text/plain": f"Slider: {name} = {value}. Run the notebook to move it."}
    elif "image/png" in data:
        output.data = {"image/png": reduced_picture(data["image/png"]), "text/plain": "<picture>"}
        output.metadata = {}
    elif "text/html" in data:
        output.data = {"text/html": data["text/html"], "text/plain": "<table>"}
    return output


def reduced_picture(encoded: str) -> str:
    """Return a base64-encoded PNG at screen size and with a small palette."""
    picture = Image.open(BytesIO(base64.b64decode(encoded))).convert("RGB")
    picture.thumbnail((PICTURE_WIDTH, picture.height), Image.Resampling.HAMMING)
    content = BytesIO()
    picture.quantize(PICTURE_COLOURS, Image.Quantize.FASTOCTREE).save(content, "png", optimize=True)
    return base64.b64encode(content.getvalue()).decode()


def main(*prefixes: str) -> None:
    paths = [path for path in sorted(FOLDER.glob("*.ipynb")) if path.name.startswith(prefixes or "")]
    if not paths:
        sys.exit(f"No notebook in {FOLDER.name}/ begins with {' or '.join(prefixes)}; give its number, such as 04.")
    for path in paths:
        print(path.name, flush=True)
        renew_outputs(path)


if __name__ == "__main__":
    main(*sys.argv[1:])
