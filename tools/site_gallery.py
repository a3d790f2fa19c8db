"""MkDocs hook that adds the gallery to the site: `results/README.md`, its pictures and what `make reports` built."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File, Files

RESULTS = Path(__file__).resolve().parents[1] / "results"
REPORTS = RESULTS.parent / "build/reports"
COMMAND = re.compile(r"^```sh\ndsim compare ([\w-]+)\n```$", re.MULTILINE)
SCENARIO_LINK = re.compile(r"\[(scenarios/[^]]+)\]\([^)]+\)")


def on_files(files: Files, config: Any) -> Files:
    files.append(File.generated(config, "gallery/index.md", content=gallery_markdown()))
    for path in sorted([*RESULTS.glob("*.png"), *REPORTS.glob("*.html")]):
        files.append(File.generated(config, f"gallery/{path.name}", abs_src_path=str(path)))
    return files


def gallery_markdown(reports: Path = REPORTS) -> str:
    """Return the gallery's page with a link to each built report, and with paths in place of links to scenarios."""

    def with_link(command: re.Match[str]) -> str:
        if not (reports / f"{command[1]}.html").exists():
            return command[0]
        return f"[Open the interactive report]({command[1]}.html), or run:\n\n{command[0]}"

    return COMMAND.sub(with_link, SCENARIO_LINK.sub(r"`\1`", (RESULTS / "README.md").read_text("utf-8")))
