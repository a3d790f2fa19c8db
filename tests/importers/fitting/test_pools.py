"""Fitting finds pools and shards in a program's spans, although no span shows acquiring or releasing a connection."""

import heapq
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from sim.importers.fitting.fit import Fit
from tests.importers.fitting.recorded import CLIENT, SERVER, START_US, Span, fit, tree


class Program:
    """Requests of `web`, one after the other in the order of their arrivals. Times are in ms."""

    def __init__(self, handler: Callable[[Program], Any], per_s: float, count: int = 700, instances: int = 1) -> None:
        self.dice, self.spans, self.free = np.random.default_rng(1), list[Span](), defaultdict(list)
        for number, arrival in enumerate(np.cumsum(self.dice.exponential(1000 / per_s, count)), 1):
            self.trace, self.now, self.instance = f"{number:032x}", arrival, f"web-{self.dice.integers(instances)}"
            failed = handler(self) is False
            self.spans.append(replace(self.span("page", SERVER, arrival), id="f" * 16, parent="", failed=failed))

    def span(self, name: str, kind: int, start: float, **about: Any) -> Span:
        times = (START_US + round(1000 * time_ms) for time_ms in (start, self.now))
        return Span(
            self.trace, f"{len(self.spans) + 1:016x}", "f" * 16, "web", self.instance, name, kind, *times, **about
        )

    def work(self, mean: float) -> None:
        self.now += self.dice.gamma(4, mean / 4)

    def holding(self, size: int, pool: object = "") -> Iterator[None]:
        """For a loop of one turn."""
        free = self.free[self.instance, pool]
        self.now = max(self.now, heapq.heappop(free)) if len(free) == size else self.now
        yield
        heapq.heappush(free, self.now)

    def query(self, mean: float, host: str = "db", inside: int = 0, fails: float = 0.0) -> bool:
        """`inside`: the size of a pool that it waits for within its span."""
        start, failed = self.now, self.dice.random() < fails
        for _ in self.holding(inside or 1000, "inside"):
            self.work(mean)
        about = {"db.system": "mysql", "server.address": host}
        self.spans.append(self.span("select", CLIENT, start, failed=failed, about=about))
        return not failed

    def loop(self, mean: float, host: str = "db") -> None:
        for _ in range(self.dice.integers(2, 6)):
            self.query(mean, host)


def pools(found: Fit) -> dict[str, tuple[int, int]]:
    """Their number and their size, of those that are services."""
    return {
        name: (int(service.get("instances", 1)), int(service["concurrency"]["threads"]["workers"]))
        for name, service in tree(found)["services"].items()
        if "concurrency" in service
    }


def busy(found: Fit) -> float:
    """In per cent, of the only limit."""
    (text,) = (text for service in found.services for text in (service.limit, *service.calls) if "utilization" in text)
    return float(text.partition(", ")[2].partition(" ")[0])


@pytest.mark.usefixtures("all_agreement_runs")
def test_a_connection_is_held_for_work_around_the_queries_and_for_other_calls() -> None:
    def handler(web: Program) -> None:
        for _ in web.holding(3):
            web.work(6), web.loop(8), web.query(12, "tax"), web.work(4)
        web.query(10, "cache")

    found = fit(Program(handler, 25).spans)
    assert pools(found) == {"web-db-pool": (1, 3)} and busy(found) == pytest.approx(25 * 50 / 30, rel=0.08)
    assert found.services[0].calls == ("cache", "web-db-pool") and not found.agreements[0].difference


def test_a_pool_for_small_queries_on_a_slow_host_counts_as_a_limit_everywhere() -> None:
    def handler(web: Program) -> None:
        for _ in web.holding(2):
            web.work(0.5), web.query(3), web.work(0.5)
        web.work(3)

    found = fit(Program(handler, 200).spans)
    assert tree(found)["services"]["web"]["calls"]["db"]["limit"]["fixed"]["concurrent"] == "2"
    assert busy(found) == pytest.approx(40.0, rel=0.08) and not any(
        "core" in service.limit for service in found.services
    )
    assert not any("cores" in service for service in tree(found)["services"].values())
    assert "services.web.calls.db.limit.fixed.concurrent" in tree(found)["play"]
    assert not [assumption for assumption in found.assumptions if "can db work on" in assumption.question]


def test_each_instance_has_its_own_pool_within_its_spans() -> None:
    web = tree(fit(Program(lambda web: web.query(30, inside=2), 90, instances=3).spans))["services"]["web"]
    assert web["calls"]["db"]["limit"]["fixed"]["concurrent"] == "2"


def test_a_pool_for_each_shard() -> None:
    def handler(web: Program) -> None:
        for _ in web.holding(2, shard := web.dice.integers(3)):
            web.query(20, f"db-{shard}")

    calls = tree(fit(Program(handler, 120).spans))["services"]["web"]["calls"]
    assert calls["db"]["transport"] == {"tcp": {"max_connections": "2"}}


def test_a_request_keeps_its_shard_and_its_connection_to_it() -> None:
    def handler(web: Program) -> None:
        for _ in web.holding(1, shard := web.dice.integers(3)):
            web.loop(6, f"db-{shard}")

    found = fit(Program(handler, 100, instances=2).spans)
    services = tree(found)["services"]
    assert pools(found) == {"web-db-pool": (6, 1)} and services["web"]["calls"]["web-db-pool"]["balance"] == "random"
    assert services["web-db-pool"]["calls"]["db"]["balance"] == "maglev" and "key" in tree(found)["traffic"]["page"]


def test_one_pool_for_several_services() -> None:
    def handler(web: Program) -> None:
        for _ in web.holding(3):
            web.loop(10, f"db-{'abc'[web.dice.integers(3)]}")

    assert pools(fit(Program(handler, 35).spans)) == {"web-db-pool": (1, 3)}


def test_starts_in_whole_milliseconds_make_no_calls_at_once() -> None:
    def handler(web: Program) -> None:
        for _ in web.holding(2):
            web.loop(10)

    found = fit(span.moved(-(span.start_us % 1000)) for span in Program(handler, 25).spans)
    assert pools(found) == {"web-db-pool": (1, 2)} and "parallel" not in found.text


def test_long_self_time_before_short_calls_is_not_a_pool() -> None:
    found = fit(Program(lambda web: (web.work(80), web.loop(1)), 100).spans)
    assert "utilization" not in found.text and "fixed" not in found.text


def test_a_queue_within_a_handler_and_the_part_that_needs_no_slot() -> None:
    def handler(web: Program) -> None:
        for _ in web.holding(2):
            web.work(30)
        web.now += 10

    def with_caller(span: Span) -> list[Span]:
        client = replace(span, service="gate", id="c" * 16, parent="a" * 16, kind=CLIENT, end_us=span.end_us + 300)
        return [replace(client, id="a" * 16, parent="", kind=SERVER), client, replace(span, parent=client.id)]

    found = fit(span for server_span in Program(handler, 35).spans for span in with_caller(server_span))
    assert pools(found) == {"web": (1, 2)} and busy(found) == pytest.approx(35 * 3 / 2, rel=0.1)
    assert tree(found)["network"]["same_zone"]["latency"] == "150us"


def test_errors_that_happen_to_be_the_slowest_attempts_are_no_timeout() -> None:
    spans = Program(lambda web: web.query(10, fails=0.2), 10, 300).spans
    slow = {f"{number:032x}" for number in (50, 100, 150)}
    found = fit(
        replace(span, end_us=span.start_us + 60_000, failed=True) if span.trace in slow else span for span in spans
    )
    assert tree(found)["services"]["web"]["calls"]["db"]["timeout"] == "none"


def test_retries_go_to_another_instance_also_from_a_slow_one() -> None:
    def handler(web: Program) -> bool:
        return any(web.query(30 if at == 0 else 10, f"db-{at}", fails=0.3) for at in web.dice.permutation(3)[:2])

    services = tree(fit(Program(handler, 10, 400).spans))["services"]
    assert services["web"]["calls"]["db"]["retry"] == {"attempts": "2", "backoff": "none", "server": "another"}
    assert list(services) == ["web", "db"]


@pytest.mark.usefixtures("all_agreement_runs")
def test_one_failing_instance_is_reported_as_the_reason() -> None:
    def handler(web: Program) -> bool:
        return any(web.query(10, f"db-{at}", fails=0.9 * (at == 0)) for at in web.dice.permutation(2))

    assert "One instance of db failed" in fit(Program(handler, 10, 400).spans).agreements[0].difference
