"""Part of `make pictures`: run the commands of the tutorial, and keep the picture that each step shows."""

from __future__ import annotations

import re
import shlex
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.gallery import shrink

DOCS = Path(__file__).resolve().parents[1] / "docs"
STEP = re.compile(
    r"```yaml\n(?P<scenario>.*?)```.*?\$ dsim (?P<command>compare .*?--out runs/(?P<name>\w+))", re.DOTALL
)
PLOTS = {"nodes": "latency", "registry": "views-consul"}
"""The plot of each step that shows another one than `answer`."""


def main() -> None:
    for step in STEP.finditer((DOCS / "guide/tutorial.md").read_text("utf-8")):
        name = step["name"]
        with TemporaryDirectory() as folder:
            Path(folder, "shop.yaml").write_text(step["scenario"], "utf-8")
            subprocess.run([sys.executable, "-m", "sim", *shlex.split(step["command"])], cwd=folder, check=True)
            plot = Path(folder, "runs", name, "plots", f"{PLOTS.get(name, 'answer')}.png")
            shrink(plot, DOCS / f"pictures/tutorial-{name}.png")


if __name__ == "__main__":
    main()
