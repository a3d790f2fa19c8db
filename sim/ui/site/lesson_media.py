"""The formulas and images of a lesson. Both become `data:` addresses, so a site loads nothing from other hosts."""

import re
from base64 import b64encode
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from sim.core.errors import DsimError

IMAGE_TYPES = {".png": "png", ".jpg": "jpeg", ".jpeg": "jpeg", ".gif": "gif", ".webp": "webp", ".svg": "svg+xml"}
MAX_IMAGE_BYTES = 2_000_000
UNITS_PER_EM, MARGIN = 100, 4
SVG_COMMANDS = {1: "M", 2: "L", 3: "Q", 4: "C"}
"""By matplotlib's path codes. A filled outline needs no command to close it."""
SHORT_FRACTION = re.compile(r"(\\d?frac)(?![A-Za-z]) ?(\w) ?(\w|\\[A-Za-z]+)")
"""A fraction of two single symbols, which needs no braces in TeX, but does in matplotlib."""
TEX_SYNONYMS = {
    r"\le": r"\leq", r"\ge": r"\geq", r"\lt": "<", r"\gt": ">", r"\gets": r"\leftarrow",
    r"\land": r"\wedge", r"\lor": r"\vee", r"\lnot": r"\neg",
    r"\iff": r"\Longleftrightarrow", r"\implies": r"\Longrightarrow", r"\impliedby": r"\Longleftarrow",
    r"\lvert": r"\vert", r"\rvert": r"\vert", r"\lVert": r"\Vert", r"\rVert": r"\Vert",
    r"\mod": r"\;\mathrm{mod}\;", r"\bmod": r"\;\mathrm{mod}\;", r"\tfrac": r"\frac", r"\stackrel": r"\overset",
    r"\textrm": r"\text", r"\mbox": r"\text", r"\displaystyle": " ", r"\textstyle": " ", r"\limits": " ",
    **{size + side: " " for size in (r"\big", r"\Big", r"\bigg", r"\Bigg") for side in ("", "l", "r")},
}  # fmt: skip
"""Replacements for common commands that matplotlib lacks. Those that only adjust the layout are dropped."""


def image_element(folder: Path, address: str, description: str) -> dict[str, Any]:
    """Return the element that shows an image file of the lesson's folder. Raises: DsimError."""
    name = unquote(address)
    file = (folder / name.replace("\0", "")).resolve()
    if ":" in name or not file.is_relative_to(folder.resolve()):
        raise DsimError(f"image {name[:80]}: must be a file in the lesson's folder or below it; copy it there")
    if not (kind := IMAGE_TYPES.get(file.suffix.lower())):
        raise DsimError(f"image {name}: its name must end in one of {', '.join(IMAGE_TYPES)}")
    try:
        if not 0 < (size := file.stat().st_size) <= MAX_IMAGE_BYTES:
            raise DsimError(f"image {name}: has {size:,} bytes; must have 1 to {MAX_IMAGE_BYTES:,}")
        return {"tag": "img", "src": _data_address(kind, file.read_bytes()), "alt": description, "children": []}
    except OSError as error:
        raise DsimError(f"image {name}: cannot be read: {error.strerror}") from None


def formula_element(tex: str, *, is_display: bool) -> dict[str, Any]:
    """Return the element that shows a formula, as a mask over the colour of the text. Raises: DsimError."""
    from matplotlib.font_manager import FontProperties
    from matplotlib.textpath import TextPath

    tex = " ".join(tex.split())
    source = tex.replace(r"\frac", r"\dfrac") if is_display else tex
    source = re.sub(r"\\(?:[A-Za-z]+|.)", lambda command: TEX_SYNONYMS.get(command[0], command[0]), source)
    source = SHORT_FRACTION.sub(r"\1{\2}{\3}", source)
    try:
        path = TextPath((0, 0), f"${source}$", size=1.15 * UNITS_PER_EM, prop=FontProperties(math_fontfamily="stix"))
    except ValueError as error:
        raise DsimError(f"cannot typeset {tex}: {str(error).strip().splitlines()[-1]}") from None
    except RecursionError:
        raise DsimError(f"cannot typeset {tex[:80]}: it is nested too deeply") from None
    outline = "".join(
        SVG_COMMANDS[int(code)] + " ".join(f"{value:.1f}" for value in points)
        for points, code in path.iter_segments(simplify=False)
        if int(code) in SVG_COMMANDS
    )
    if not outline:
        raise DsimError(f"cannot typeset {tex}: it has no symbols")
    box = path.get_extents().padded(MARGIN)
    svg = (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="{box.x0:.1f} {-box.y1:.1f} {box.width:.1f} '
        f'{box.height:.1f}"><path transform="scale(1 -1)" d="{outline}"/></svg>'
    )
    style = (
        f"width: {box.width / UNITS_PER_EM:.2f}em; height: {box.height / UNITS_PER_EM:.2f}em; "
        f"vertical-align: {box.y0 / UNITS_PER_EM:.2f}em; mask-image: url({_data_address('svg+xml', svg.encode())})"
    )
    kind = "formula display" if is_display else "formula"
    return {"tag": "span", "class": kind, "role": "img", "aria-label": tex, "style": style, "children": []}


def _data_address(kind: str, content: bytes) -> str:
    return f"data:image/{kind};base64,{b64encode(content).decode()}"
