"""Write the plots of a comparison to files."""

from collections.abc import Callable
from functools import partial
from io import BytesIO
from pathlib import Path

from sim.answer.traffic import display_order
from sim.core.errors import DsimError
from sim.core.paths import distinct_stems
from sim.experiment import Results
from sim.experiment.selection.budgets import has_long_run
from sim.experiment.storage.folder import write_atomically
from sim.experiment.verdicts.comparison import Comparison
from sim.ui.report.answer import answer
from sim.ui.report.charts.budget import MOST_PANELS, is_about_error_budget, plot_downtime, plot_periods
from sim.ui.report.charts.elections import elections, variants_with_elections
from sim.ui.report.charts.forest import forest
from sim.ui.report.charts.lag import lag
from sim.ui.report.charts.latency import latency_ccdf
from sim.ui.report.charts.overview import overview
from sim.ui.report.charts.time_series import time_series
from sim.ui.report.charts.views import variants_with_views, views
from sim.ui.report.diagrams.system import system
from sim.ui.report.style import Picture

MOST_SYSTEM_PICTURES = 8


def write_pictures(results: Results, comparison: Comparison, folder: Path) -> list[Path]:
    """Write all plots that apply to the results, and return their paths.

    They are the answer, each traffic class over time, latency, the differences, the overview, each variant's
    system, queue lag, clients' views, elections and the error budget. Each file is written atomically and replaces an
    older one.

    Raises: DsimError if the folder is not writable.
    """
    results = results.only(display_order(results))
    drawings: dict[str, Callable[[], Picture]] = {"answer.png": partial(answer, results, comparison=comparison)}
    for source, stem in distinct_stems(results.sources).items():
        name = f"time-{stem}.png" if len(results.sources) > 1 else "time.png"
        drawings[name] = partial(time_series, results, source)
    drawings |= {"latency.png": partial(latency_ccdf, results), "differences.png": partial(forest, comparison)}
    drawings["overview.png"] = partial(overview, results)
    for variant, stem in distinct_stems(results.variants[:MOST_SYSTEM_PICTURES]).items():
        drawings[f"system-{stem}.png" if len(results.variants) > 1 else "system.png"] = partial(
            system, results, variant
        )
    if results.has_queues:
        drawings["queues.png"] = partial(lag, results)
    for variant, stem in distinct_stems(variants_with_views(results)).items():
        drawings[f"views-{stem}.png"] = partial(views, results, variant)
    for variant, stem in distinct_stems(variants_with_elections(results)).items():
        drawings[f"elections-{stem}.png"] = partial(elections, results, variant)
    return _write_drawings(drawings | ({} if comparison.part else _budget_drawings(results)), folder)


def _budget_drawings(results: Results) -> dict[str, Callable[[], Picture]]:
    """Return the plots of the long run, without the one that is the answer already."""
    is_small = len(results.sources) * len(results.variants) <= MOST_PANELS
    if not is_small or not any(has_long_run(results, variant) for variant in results.variants):
        return {}
    drawings: dict[str, Callable[[], Picture]] = {"periods.png": partial(plot_periods, results.select())}
    return (
        drawings
        if is_about_error_budget(results)
        else drawings | {"downtime.png": partial(plot_downtime, results.select())}
    )


def write_answer(results: Results, folder: Path) -> list[Path]:
    return _write_drawings({"answer.png": partial(answer, results)}, folder)


def _write_drawings(drawings: dict[str, Callable[[], Picture]], folder: Path) -> list[Path]:
    try:
        folder.mkdir(parents=True, exist_ok=True)
        return [write_picture(draw(), folder / name) for name, draw in drawings.items()]
    except OSError as error:
        raise DsimError(f"{folder}: cannot write plots there: {error.strerror}; choose another folder") from error


def write_picture(picture: Picture, path: Path) -> Path:
    """Write a figure in the format of the path's suffix. Raises: DsimError if it cannot be written."""
    write_atomically(path, render(picture, path.suffix[1:]))
    return path


def render(picture: Picture, kind: str) -> bytes:
    """Return a figure as the bytes of a file in the given format."""
    if kind == "png":
        return picture.png()
    content = BytesIO()
    picture.savefig(content, format=kind)
    return content.getvalue()
