"""The section `prices:`: amounts per node, core, GB and request."""

import re
from collections.abc import Mapping
from functools import partial
from typing import Annotated, Any

from sim.model.forms import Form, MistakeError, show
from sim.model.forms.base import read_each
from sim.model.forms.fields import (
    Identifier,
    Reference,
    Text,
    custom_parser_metadata,
    declare_optional,
    read_identifier,
)
from sim.model.forms.number_schemas import pattern_schema
from sim.model.forms.parameters import IDENTIFIER_SCHEMA
from sim.model.forms.schemas import Schema, any_of
from sim.model.reporting.billing import HOURS_PER_MONTH

GB = 1e9
PERIODS = {"month": 1.0, "h": HOURS_PER_MONTH, "day": HOURS_PER_MONTH / 24.0, "year": 1.0 / 12.0}
"""The number of each period in a month."""
VOLUMES = {"GB": 1.0 / GB, "GiB": 1.0 / 2**30, "TB": 1e-3 / GB}
STORED_VOLUMES = {f"{volume}/month": factor for volume, factor in VOLUMES.items()}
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


def _price_schema(factors: Mapping[str, float], example: str) -> Schema:
    return pattern_schema(rf"{_AMOUNT}\s*/\s*(?:{'|'.join(factors)})", f"a price such as {example}")


def _price_field(factors: Mapping[str, float], example: str) -> Any:
    read = partial(_read_price, factors, example)
    return custom_parser_metadata(lambda value: read(value), _price_schema(factors, example))


def _prices_field(factors: Mapping[str, float], example: str) -> Any:
    """Return the metadata of a key that has one price for everything, or prices by name."""
    read_one, one = partial(_read_price, factors, example), _price_schema(factors, example)

    def read(value: Any) -> float | dict[str, float]:
        if not isinstance(value, Mapping):
            return read_one(value)
        return dict(read_each(value, lambda pair: (read_identifier(pair[0]), read_one(pair[1]))))

    by_name = {"type": "object", "propertyNames": IDENTIFIER_SCHEMA, "additionalProperties": one}
    return custom_parser_metadata(read, any_of(one, by_name))


MonthlyPrice = Annotated[float, *_price_field(PERIODS, "280/month")]
BytePrice = Annotated[float, *_price_field(VOLUMES, "0.02/GB")]
EgressPrices = Annotated[float | dict[str, float], *_prices_field(VOLUMES, "0.09/GB")]
StoragePrices = Annotated[float | dict[str, float], *_prices_field(STORED_VOLUMES, "0.023/GB/month")]
RequestPrice = Annotated[float, *_price_field(REQUEST_COUNTS, "0.40/1k")]


class PricesForm(Form):
    shape = "a mapping such as {nodes: {app: 280/month}}"

    currency: Text = declare_optional("the name that is printed after amounts", "EUR", "")
    nodes: dict[Identifier, MonthlyPrice] = declare_optional("the price of one node, by group", "{app: 0.38/h}", {})
    core: MonthlyPrice | None = declare_optional("the price of one requested core of an instance", "25/month")
    memory: MonthlyPrice | None = declare_optional("the price of one GB of an instance's memory limit", "3/month")
    across_zones: BytePrice | None = declare_optional("the price of data that calls send between zones", "0.02/GB")
    requests: dict[Reference, RequestPrice] = declare_optional(
        "the price of requests to an outside provider, by service or endpoint", "{psp: 2/1k}", {}
    )
    across_regions: BytePrice | None = declare_optional(
        "the price of data that calls send between regions", "0.02/GB", left_out="as `across_zones`"
    )
    egress: EgressPrices | None = declare_optional(
        "the price of the responses to users and to the `edge`; one for all, or by service", "{cdn: 0.05/GB}"
    )
    storage: StoragePrices | None = declare_optional(
        "the price of `stored` data; one for all, or by service or store", "{media: 0.023/GB/month}"
    )
