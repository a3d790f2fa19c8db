"""The picture of the system on a slide, for the variant that has the trouble."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Sequence
from html import escape
from io import BytesIO

from matplotlib.figure import Figure
from PIL import Image

from sim.answer._outcome import outcome_sentence
from sim.answer._overview.overview import Overview
from sim.answer._overview.resources import resource_lines
from sim.ui.report import style
from sim.ui.report.system import system

WIDTH_PX, COLOURS = 1500, 64
"""The width is about twice that on the slide, for dense screens. The palette reduces the file to a third."""
MOST_ENLARGED = 1.4
"""A small picture is shown at no more than this multiple of its nominal size."""


def troubled_variant(overview: Overview, variants: Sequence[str]) -> str:
    """Return the first variant that is harmed; without any, the first with a saturated resource, or with a fault."""
    results = overview.results
    harmed = (variant for variant in variants if outcome_sentence(results, variant))
    saturated = (variant for variant in variants if overview.tables.saturated[variant])
    disturbed = (variant for variant in variants if results.models[variant].faults)
    return next(harmed, None) or next(saturated, None) or next(disturbed, variants[0])


def picture_html(overview: Overview, variant: str) -> str:
    """Return the picture, with a caption that names its variant and the saturated resources."""
    figure = system(overview.results, variant)
    width_px, height_px = (round(MOST_ENLARGED * style.SCREEN_DPI * inches) for inches in figure.get_size_inches())
    title = f"The system in {variant}" if overview.variants[1:] else "The system"
    resources = escape(_resources_text(overview, variant))
    source = f"data:image/png;base64,{b64encode(_small_png(figure)).decode()}"
    return (
        f'<div class="system"><p><b>{escape(title)}</b></p><p class="detail" title="{resources}">{resources}</p>'
        f'<div class="image"><img alt="{escape(title)}" style="--width:{width_px}px;--height:{height_px}px" '
        f'src="{source}"></div></div>'
    )


def _resources_text(overview: Overview, variant: str) -> str:
    tables = overview.tables
    if not tables.has_windows:
        return ""
    lines = resource_lines({variant: tables.saturated[variant]}, tables.busiest, (), ())
    return f"Resources: {'; '.join(line.text for line in lines)}."


def _small_png(figure: Figure) -> bytes:
    full, reduced = BytesIO(), BytesIO()
    figure.savefig(full, format="png", dpi=WIDTH_PX / max(figure.get_size_inches()), pil_kwargs={"compress_level": 0})
    Image.open(full).convert("RGB").quantize(COLOURS, Image.Quantize.MAXCOVERAGE).save(reduced, "png")
    return reduced.getvalue()
