"""Read the size of a message: a number of bytes, or a distribution of them."""

import math
import re
from collections.abc import Mapping
from typing import Annotated, Any

from pydantic import ValidationInfo

from sim.core.distributions import Distribution, Parameter
from sim.core.words import listed
from sim.model.forms.base import MistakeError, show
from sim.model.forms.fields import custom_parser_metadata
from sim.model.forms.number_schemas import LARGEST_NUMBER, pattern_schema
from sim.model.forms.parameters import ARE_SIZES, read_value, value_schema
from sim.model.forms.schemas import any_of, one_key_schema, shared_schema

SIZE = Parameter("size", at_least=1.0, at_most=LARGEST_NUMBER)
SIZE_DISTRIBUTIONS = ("constant", "exponential", "uniform", "bimodal", "lognormal", "gamma", "pareto", "weibull")
"""The distributions whose parameters can be sizes."""
EXAMPLE = "{lognormal: {mean: 100kB, cv: 2}}"
_SHORT_FORM = re.compile(r"\s*([A-Za-z_]+)\s*\(")


def _distribution_name(value: Any) -> str | None:
    """Return the name of the distribution that a value gives, "" if it is a mapping without one, or else None."""
    if isinstance(value, Mapping):
        return str(next(iter(value))) if len(value) == 1 else ""
    call = _SHORT_FORM.match(value) if isinstance(value, str) else None
    return call[1] if call else None


def _read_message_size(value: Any, info: ValidationInfo) -> float | Distribution:
    name = _distribution_name(value)
    if name is None:
        return float(read_value(SIZE, value))
    if name not in SIZE_DISTRIBUTIONS:
        kinds = listed(SIZE_DISTRIBUTIONS, "or")
        raise MistakeError(f"got {show(value)}; must be a size such as 4kB, or {kinds}; write e.g. {EXAMPLE}")
    token = ARE_SIZES.set(True)
    try:
        sizes: Distribution = read_value(Parameter("distribution"), value)
    finally:
        ARE_SIZES.reset(token)
    if not 1.0 <= sizes.mean() < math.inf:
        mean = "an infinite mean" if sizes.mean() == math.inf else f"a mean of {sizes.mean():g}B"
        raise MistakeError(f"got {name} with {mean}; must have a finite mean of at least 1B; write e.g. {EXAMPLE}")
    return sizes


def mean_bytes(size: float | Distribution) -> float:
    return size.mean() if isinstance(size, Distribution) else size


def varying_sizes(size: float | Distribution) -> Distribution | None:
    return size if isinstance(size, Distribution) else None


_SCHEMA = shared_schema(
    "MessageSize",
    lambda: any_of(
        value_schema(SIZE),
        pattern_schema(r"(constant|exponential)\s*\(.+\)", "a distribution of sizes such as exponential(100kB)"),
        one_key_schema({name: {"type": ["object", "array", "string"]} for name in SIZE_DISTRIBUTIONS}),
    ),
)
MessageSize = Annotated[Any, *custom_parser_metadata(_read_message_size, _SCHEMA)]
"""A number of bytes, or a `Distribution` of them."""
