"""Paths whose two parameters vary together form one route."""

import numpy as np
import pytest

from sim.importers.fitting.writing.names import group_paths_into_routes


@pytest.mark.parametrize(
    "template, count, requests, route",
    [
        ("/owner{0}/project{0}/issues", 20, 2, "/*/*/issues"),
        ("/dav/user{0}/calendar/event{0}.ics", 20, 2, "/dav/*/calendar/*"),
        pytest.param("/owner{0}/project{0}/issues", 5, 2, None, id="few paths"),
        pytest.param("/shop/noun{0}/verb{0}", 20, 100, None, id="frequent paths"),
        pytest.param("/api/v1/noun{0}/verb{0}", 20, 2, None, id="no common name"),
    ],
)
def test_many_rare_paths_are_grouped(template: str, count: int, requests: int, route: str | None) -> None:
    paths = [template.format(number) for number in range(count)]
    routes = group_paths_into_routes(paths, lambda _: (np.zeros(requests), frozenset()))
    assert routes == {path: route or path for path in paths}
