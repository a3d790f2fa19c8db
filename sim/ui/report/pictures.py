"""The pictures of a comparison as files."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from io import BytesIO
from pathlib import Path

from sim.answer.traffic import display_order
from sim.core.errors import DsimError
from sim.experiment import Results
from sim.experiment.comparison import Comparison
from sim.experiment.folder import write_atomically
from sim.ui.report.answer import answer
from sim.ui.report.elections import elections, variants_with_elections
from sim.ui.report.forest import forest
from sim.ui.report.lag import lag
from sim.ui.report.latency import latency_ccdf
from sim.ui.report.style import Picture
from sim.ui.report.time_series import time_series
from sim.ui.report.views import variants_with_views, views


def write_pictures(results: Results, comparison: Comparison, folder: Path) -> list[Path]:
    """The answer first; then each class of traffic through time, latency, differences, the messages that waited in
    queues, what clients' views said where a registry told them, and who led when where there were elections. Each is
    written beside its place first, so that none is ever half there; older ones of the same name are replaced.

    Raises: DsimError where the folder cannot be written to.
    """
    results = results.only(display_order(results))
    drawings: dict[str, Callable[[], Picture]] = {"answer.png": partial(answer, results)}
    for source in results.sources:
        name = f"time-{source}.png" if len(results.sources) > 1 else "time.png"
        drawings[name] = partial(time_series, results, source)
    drawings |= {"latency.png": partial(latency_ccdf, results), "differences.png": partial(forest, comparison)}
    if results.has_queues:
        drawings["queues.png"] = partial(lag, results)
    for variant in variants_with_views(results):
        drawings[f"views-{variant}.png"] = partial(views, results, variant)
    for variant in variants_with_elections(results):
        drawings[f"elections-{variant}.png"] = partial(elections, results, variant)
    try:
        folder.mkdir(parents=True, exist_ok=True)
        return [write_picture(draw(), folder / name) for name, draw in drawings.items()]
    except OSError as error:
        raise DsimError(f"{folder}: cannot write plots there: {error.strerror}; choose another folder") from error


def write_picture(picture: Picture, path: Path) -> Path:
    """In the format that the path's suffix says. Raises: DsimError where it cannot be written."""
    write_atomically(path, drawn(picture, path.suffix[1:]))
    return path


def drawn(picture: Picture, kind: str) -> bytes:
    """The content of a file of this format."""
    if kind == "png":
        return picture.png()
    content = BytesIO()
    picture.savefig(content, format=kind)
    return content.getvalue()
