"""Formatting a name and parsing it again gives the original value."""

import pytest

from sim.core.names import CallerName, CallName, EarlyStop, Endpoint, NumberedName

CART = Endpoint("cart", "read")
CALLS = {
    "users → cart.read": CallName(CallerName("users"), CART),
    "users in eu-west → cart.read": CallName(CallerName("users", region="eu-west"), CART),
    "läden.kasse → cart.read (2)": CallName(CallerName("läden", "kasse"), CART, twin=2),
    "web.main → redis.get (cart.read)": CallName(CallerName("web", "main"), Endpoint("redis", "get"), CART),
    "web.main → redis.get (cart.read) (3)": CallName(CallerName("web", "main"), Endpoint("redis", "get"), CART, 3),
    "web (health: web → cart) → cart.read": CallName(CallerName("web", probe="health: web → cart"), CART),
}


@pytest.mark.parametrize("text", CALLS)
def test_a_call_is_written_and_read(text: str) -> None:
    assert str(CALLS[text]) == text
    assert CallName.parse(text) == CALLS[text]


def test_other_names_are_no_calls() -> None:
    with pytest.raises(ValueError, match="not a valid call name"):
        CallName.parse("cart.read")


def test_numbers_of_instances() -> None:
    assert NumberedName.parse("cart-db-12") == ("cart-db", 12)
    assert NumberedName.parse("cart-db").number is None


def test_a_stop_is_written_and_read() -> None:
    stop = EarlyStop("at 12 s", "too many requests (run.max_in_flight): lower the load")
    assert EarlyStop.parse(str(stop)) == stop
