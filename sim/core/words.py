"""Helpers for lists and names in messages."""

import re
import unicodedata
from collections.abc import Iterable, Sequence
from functools import lru_cache

MOST_LISTED = 20


def listed(names: Iterable[str], last: str = "and") -> str:
    """Join names as `a, b and c`."""
    items = list(names)
    return f" {last} ".join([", ".join(items[:-1]), items[-1]]) if len(items) > 1 else "".join(items)


def quoted(name: str) -> str:
    """Quote a name that the user chose, so that one such as `nothing` is not read as part of the sentence."""
    return f"“{name}”"


def truncate_names(names: Sequence[str], limit: int = MOST_LISTED, *, least_hidden: int = 1) -> Sequence[str]:
    """Return the first `limit` names and then `5 more`; all names if fewer than `least_hidden` would be hidden."""
    hidden = len(names) - limit
    return names if hidden < least_hidden else [*names[:limit], f"{hidden} more"]


@lru_cache(maxsize=1 << 14)
def service_name_stem(name: str) -> str:
    """Normalize a service name for matching: `Cart-Service`, `CART_SVC` and `cart` all give `cart`."""
    stem = re.sub(r"[\W_]+", "", unicodedata.normalize("NFKC", name).lower())
    return re.sub(r"(?<=..)(service|svc)$", "", stem) or name


_ONE_WITH_PLURAL = re.compile(
    r"(?<![\w.,±–-])(?<!to )(1 (?:[a-z-]+ )??(?:request|message|effect|write|violation|time))s\b"
    r"((?: per run)?)( (?:are|were|have|leave|violate)\b)?"
)
_SINGULAR_VERBS = {" are": " is", " were": " was", " have": " has", " leave": " leaves", " violate": " violates"}


def agree_with_one(clause: str) -> str:
    """Put a clause that was written for any count into the singular if the count is 1: `1 message is dropped`."""
    text, count = _ONE_WITH_PLURAL.subn(lambda match: match[1] + match[2] + _SINGULAR_VERBS.get(match[3], ""), clause)
    return text.replace("their effects", "its effects").replace(" 1 time ", " once ") if count else text


def capitalized(text: str) -> str:
    """Capitalize a label or sentence, unless it begins with a percentile such as `p99`."""
    return text if text[1:2].isdigit() else text[:1].upper() + text[1:]
