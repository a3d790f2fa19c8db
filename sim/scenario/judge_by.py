"""`judge_by`: the measure that a scenario's question is about."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any

from sim.engine.measures import CLAIMED
from sim.model.forms import MistakeError, show, suggestion
from sim.model.forms.fields import read_by
from sim.model.forms.schemas import any_of

LONGEST = 40


def _measures() -> dict[str, str]:
    """Their names, by those in claims."""
    return {claim: of.name for claim, of in CLAIMED.items() if of.table != "claims"} | {"done": "done_share"}


def _read(value: Any) -> tuple[str, str]:
    """The name of the measure, and the file's own words for it."""
    claim, words = next(iter(value.items())) if isinstance(value, Mapping) and len(value) == 1 else (value, "")
    if not isinstance(claim, str) or claim not in _measures():
        hint = suggestion(claim, list(_measures())) if isinstance(claim, str) else ""
        raise MistakeError(
            f"got {show(value)}; must be one metric of claims, such as p50, or {{p50: time of a job}}{hint}"
        )
    if not isinstance(words, str) or len(words) > LONGEST or not words.isprintable():
        raise MistakeError(f"got {show(words)}; must be words for {claim}, at most {LONGEST} letters")
    return _measures()[claim], words


_NAME = {"type": "string", "pattern": r"^[a-z]\w*$"}
_NAMED = {"type": "object", "minProperties": 1, "maxProperties": 1, "propertyNames": _NAME}
_WORDS = {"additionalProperties": {"type": "string", "maxLength": LONGEST}}
JudgeBy = Annotated[tuple[str, str], *read_by(_read, any_of(_NAME, _NAMED | _WORDS))]
