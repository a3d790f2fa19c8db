"""The picture of the system on a slide, for the variant that has the trouble."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Sequence
from contextlib import suppress
from html import escape
from io import BytesIO

from matplotlib.figure import Figure
from matplotlib.text import Text
from PIL import Image, ImageOps

from sim.answer._outcome import outcome_sentence
from sim.answer._overview.overview import Overview
from sim.answer._overview.resources import resource_lines
from sim.core.errors import DsimError
from sim.experiment import Results
from sim.ui.report import style
from sim.ui.report.sheet import LARGE
from sim.ui.report.system import system

WIDTH_PX, MOST_DPI, COLOURS = 1400, 200.0, 128
"""The width is about twice that on the slide, for dense screens. The palette reduces the file to a third."""
MOST_ENLARGED = 1.5
"""A small picture is shown at no more than this multiple of its nominal size."""


def troubled_variant(overview: Overview, variants: Sequence[str]) -> str:
    """Return the first variant that is harmed; without any, the first with a saturated resource, or with a fault."""
    results = overview.results
    harmed = (variant for variant in variants if outcome_sentence(results, variant))
    saturated = (variant for variant in variants if overview.tables.saturated[variant])
    disturbed = (variant for variant in variants if results.models[variant].faults)
    return next(harmed, None) or next(saturated, None) or next(disturbed, variants[0])


def picture_html(overview: Overview, variant: str, *, is_about_budget: bool) -> str:
    """Return the picture, with a caption that names its variant and the saturated resources."""
    figure = _figure(overview.results, variant, is_about_budget=is_about_budget)
    dpi = min(WIDTH_PX / max(figure.get_size_inches()), MOST_DPI)
    image = _cropped_image(figure, dpi)
    width_px, height_px = (round(MOST_ENLARGED * style.SCREEN_DPI * pixels / dpi) for pixels in image.size)
    title = f"The system in {variant}" if overview.variants[1:] else "The system"
    resources = escape(_resources_text(overview, variant))
    return (
        f'<div class="system"><p><b>{escape(title)}</b></p><p class="detail" title="{resources}">{resources}</p>'
        f'<div class="image"><img alt="{escape(title)}" style="--width:{width_px}px;--height:{height_px}px" '
        f'src="{_data_url(image)}"></div></div>'
    )


def _figure(results: Results, variant: str, *, is_about_budget: bool) -> Figure:
    """Return the default view. The runs may miss rare faults, so an error budget chooses it by the faults' targets."""
    kinds = {fault.target[0] for fault in results.models[variant].faults}
    if is_about_budget and not kinds <= {"service", "instance"}:
        with suppress(DsimError):  # the results do not describe their machines
            return system(results, variant, show="machines")
    return system(results, variant)


def _resources_text(overview: Overview, variant: str) -> str:
    tables = overview.tables
    if not tables.has_windows:
        return ""
    lines = resource_lines({variant: tables.saturated[variant]}, tables.busiest, (), ())
    return f"Resources: {'; '.join(line.text for line in lines)}."


def _cropped_image(figure: Figure, dpi: float) -> Image.Image:
    """Render the figure without its margins and its title, which the slide has already."""
    for text in figure.findobj(Text):
        if text.get_fontsize() == LARGE:
            text.set_visible(False)
    rendered = BytesIO()
    figure.savefig(rendered, format="png", dpi=dpi, pil_kwargs={"compress_level": 0})
    image = Image.open(rendered).convert("RGB")
    return image.crop(ImageOps.invert(image).getbbox())


def _data_url(image: Image.Image) -> str:
    reduced = BytesIO()
    image.quantize(COLOURS, Image.Quantize.MAXCOVERAGE).save(reduced, "png")
    return f"data:image/png;base64,{b64encode(reduced.getvalue()).decode()}"
