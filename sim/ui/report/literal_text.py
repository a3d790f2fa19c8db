"""Keep dollar signs in a plot as text. Matplotlib would read what lies between two of them as a formula."""

from collections.abc import Collection, Iterator

from matplotlib.artist import Artist
from matplotlib.axis import Axis
from matplotlib.text import Text

_TICK_FORMULA = r"$\mathdefault{"
"""How Matplotlib's own tick labels begin, such as those of a logarithmic axis."""


def formulas_in(figure: Artist) -> set[str]:
    """Return the texts of a figure that Matplotlib may read as formulas, and the labels that a legend would show."""
    labels = {str(artist.get_label()) for artist in figure.findobj()}
    return labels | {text.get_text() for text in _texts(figure) if text.get_parse_math() and "$" in text.get_text()}


def keep_dollar_signs(figure: Artist, formulas: Collection[str]) -> None:
    """Turn off formulas in just the texts that have a dollar sign, except for the caller's own `formulas`.

    `text.parse_math` alone is not enough. It misses the titles and labels of axes that existed before, and it would
    garble logarithmic ticks and any formula that the user adds later.
    """
    for text in _texts(figure):
        content = text.get_text()
        text.set_parse_math("$" not in content or content in formulas or content.startswith(_TICK_FORMULA))


def _texts(artist: Artist) -> Iterator[Text]:
    if isinstance(artist, Text):
        yield artist
    children = artist.get_children()
    if isinstance(artist, Axis):  # it keeps spare ticks, which other limits bring back
        children = [artist.label, artist.offsetText, *artist.majorTicks, *artist.minorTicks]
    for child in children:
        yield from _texts(child)
