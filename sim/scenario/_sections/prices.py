"""The section `prices:`: amounts per node, core, GB and request."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import partial
from typing import Annotated, Any

from sim.model.billing import HOURS_PER_MONTH
from sim.model.forms import Form, MistakeError, show
from sim.model.forms.fields import Identifier, Text, custom_parser_metadata, declare_optional
from sim.model.forms.number_schemas import pattern_schema

GB = 1e9
PERIODS = {"month": 1.0, "h": HOURS_PER_MONTH, "day": HOURS_PER_MONTH / 24.0, "year": 1.0 / 12.0}
"""The number of each period in a month."""
VOLUMES = {"GB": 1.0 / GB, "GiB": 1.0 / 2**30, "TB": 1e-3 / GB}
REQUEST_COUNTS = {"request": 1.0, "1k": 1e-3, "1M": 1e-6}
_AMOUNT = r"[0-9]{1,15}(?:\.[0-9]{1,15})?"


def _read_price(factors: Mapping[str, float], example: str, value: Any) -> float:
    """Parse `AMOUNT/UNIT`, and return the amount times the factor of the unit."""
    match = re.fullmatch(rf"\s*({_AMOUNT})\s*/\s*(\S+)\s*", str(value))
    if match is None or match[2] not in factors:
        units = " | ".join(f"/{unit}" for unit in factors)
        raise MistakeError(
            f"got {show(value)}; must be an amount without a currency, and {units}; write e.g. {example}"
        )
    return float(match[1]) * factors[match[2]]


def _price_field(factors: Mapping[str, float], example: str) -> Any:
    schema = pattern_schema(rf"{_AMOUNT}\s*/\s*(?:{'|'.join(factors)})", f"a price such as {example}")
    read = partial(_read_price, factors, example)
    return custom_parser_metadata(lambda value: read(value), schema)


MonthlyPrice = Annotated[float, *_price_field(PERIODS, "280/month")]
BytePrice = Annotated[float, *_price_field(VOLUMES, "0.02/GB")]
RequestPrice = Annotated[float, *_price_field(REQUEST_COUNTS, "0.40/1k")]


class PricesForm(Form):
    shape = "a mapping such as {nodes: {app: 280/month}}"

    currency: Text = declare_optional("the name that is printed after amounts", "EUR", "")
    nodes: dict[Identifier, MonthlyPrice] = declare_optional("the price of one node, by group", "{app: 0.38/h}", {})
    core: MonthlyPrice | None = declare_optional("the price of one requested core of an instance", "25/month")
    memory: MonthlyPrice | None = declare_optional("the price of one GB of an instance's memory limit", "3/month")
    across_zones: BytePrice | None = declare_optional("the price of data that calls send between zones", "0.02/GB")
    requests: dict[Identifier, RequestPrice] = declare_optional(
        "the price of requests to an outside provider, by service", "{psp: 2/1k}", {}
    )
