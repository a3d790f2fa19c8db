"""One browser and one server for all tests. Each module writes its own scenario to the server's file."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

from tests.ui.browser.tab import Server, launched, played, short_quickstart

if TYPE_CHECKING:
    from playwright.sync_api import Browser


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    with launched() as running:
        yield running


@pytest.fixture(scope="package")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    file = tmp_path_factory.mktemp("page") / "shop.yaml"
    file.write_text(short_quickstart())
    with played(file) as address:
        yield Server(file, address)
