"""HAProxy's per-server limits: the rule of `srv_dynamic_maxconn`, and worked examples."""

from collections.abc import Callable, Sequence
from types import SimpleNamespace

import numpy as np
import pytest

from sim.model.filters.haproxy_maxconn import HAProxyMaxconn
from tests.model.filters.stories import SCENARIO, WAYS, Told, plainly, run
from tests.validation.reference.kernel_mutants import Mutant, planted

Tell = Callable[..., Told]


def limit_with(present: int, waiting: int = 0, minconn: int = 100, fullconn: int = 10_000) -> int:
    """The limit of a server of `maxconn 1000` when so many requests are at the proxy, this one included."""
    client = SimpleNamespace(maxconn=1000, minconn=minconn, fullconn=fullconn, wait=0.0)
    HAProxyMaxconn.admit(client, 0.0, present - waiting - 1, 0, waiting, 1.0)
    return int(client.limit)


def check_the_limit_grows_with_the_load() -> None:
    """As in HAProxy's manual under `fullconn`: 100 to 1,000 connections a server, 500 when the backend has 5,000."""
    assert [limit_with(n) for n in (1, 1000, 1010, 5000, 9999, 10_000, 20_000)] == [100, 100, 101, 500, 999, 1000, 1000]
    assert limit_with(5000, waiting=4000) == 500
    assert limit_with(1, minconn=0, fullconn=0) == 1000


def check_the_queue(told: Tell) -> None:
    """Each server has one request. The oldest of those that wait takes the first place, at whichever server."""
    found = told("haproxy", (0.0, 0.05, 0.06, 0.07, 0.08), maxconn=1)
    assert found == [("ok", 100.0), ("ok", 100.0), ("ok", 140.0), ("ok", 180.0), ("ok", 220.0)]


def check_waits_end(told: Tell) -> None:
    found = told("haproxy", (0.0, 0.0, 0.01, 0.06), maxconn=1, wait=0.05)
    assert found == [("ok", 100.0), ("ok", 100.0), ("shed", 50.0), ("ok", 140.0)]


@pytest.mark.parametrize("told", WAYS)
@pytest.mark.parametrize("check", [check_the_queue, check_waits_end])
def test_requests_wait_for_a_server_with_room(check: Callable[[Tell], None], told: Tell) -> None:
    check(told)


def test_the_limit_grows_with_the_load() -> None:
    check_the_limit_grows_with_the_load()


def test_the_balancer_passes_over_full_servers() -> None:
    text = SCENARIO.replace("HOW", "balance: random, limit: {haproxy: {maxconn: 3}}").replace(
        "instances: 2", "instances: 4"
    )
    rows, _ = run(text, [0.0] * 12)
    assert rows.instance.value_counts().tolist() == [3, 3, 3, 3]


def latencies_ms(how: str, times_s: Sequence[float], more: str = "", keys: str = "") -> list[float]:
    """Of requests to two servers that take 100 ms for each; 0: it fails."""
    rows, _ = run(SCENARIO.replace("HOW", f"{how}, limit: {{haproxy: {{maxconn: 1}}}}") + more, times_s, keys)
    return [round(1e3 * row.latency_s, 3) if row.outcome == "ok" else 0.0 for row in rows.itertuples()]


@pytest.mark.parametrize("wait, failed", [("", 1), (", wait: none", 0), (", wait: 20ms", 2)])
def test_without_a_queue_timeout_requests_wait_for_the_connect_timeout(wait: str, failed: int) -> None:
    """`timeout queue` is `timeout connect` where it is not set (configuration manual, 4.2). Both servers are free again
    at 100 ms; the first that waits gives up at 60 ms, the second is served."""
    how = f"transport: {{haproxy: {{connect_timeout: 50ms}}}}, limit: {{haproxy: {{maxconn: 1{wait}}}}}"
    rows, _ = run(SCENARIO.replace("HOW", how), [0.0, 0.0, 0.01, 0.06])
    assert (rows.outcome == "shed").sum() == failed


def test_a_session_waits_for_its_server() -> None:
    """All requests are one session, whose server begins with the first: the other one is idle."""
    times_s = (0.0, 0.15, 0.16, 0.17)
    assert latencies_ms("key: uniform(1)", times_s) == [100.0, 100.0, 100.0, 180.0]
    for how in ("stick: cookie", "balance: ring_hash"):
        assert latencies_ms(f"key: uniform(1), {how}", times_s) == [100.0, 100.0, 190.0, 280.0]


def test_a_request_waiting_for_its_server_does_not_block_others() -> None:
    """Three requests of session a wait for its server. Session b has the other one, and only waits for itself."""
    keys = {0.0: "a", 0.01: "b", 0.2: "a", 0.21: "a", 0.22: "a", 0.23: "b", 0.24: "b"}
    found = dict(zip(keys, latencies_ms("stick: cookie", tuple(keys), keys="".join(keys.values())), strict=True))
    assert [found[time] for time, key in keys.items() if key == "a"] == [100.0, 100.0, 190.0, 280.0]
    assert [found[time] for time, key in keys.items() if key == "b"] == [100.0, 100.0, 190.0]


def test_ejected_servers_have_no_room() -> None:
    """The first request finds api-1 dead. From then on all wait for api-2."""
    dead = "failures: {x: {at: 0s, crash: api-1, for: 9s}}\n"
    found = latencies_ms("eject: {linkerd: {failures: 1, out_for: 9s}}", (0.001, 0.01, 0.02, 0.03), more=dead)
    assert found == [0.0, 100.0, 190.0, 280.0]


def test_random_draws_full_servers_too() -> None:
    """Two requests at a time. With one draw, the second goes to the same server with a chance of about a half."""
    pairs = np.repeat(0.3 * np.arange(30), 2)
    waited = {how: sum(ms > 150.0 for ms in latencies_ms(f"balance: {how}", pairs)) for how in HOW_MANY_WAIT}
    assert all(low <= waited[how] <= high for how, (low, high) in HOW_MANY_WAIT.items()), waited


HOW_MANY_WAIT = {"{haproxy_random: {draws: 1}}": (7, 23), "random": (0, 0)}


@pytest.mark.parametrize(
    "hook, right, wrong, check",
    [
        ("admit", "under_way + in_line + 1", "under_way + 1", check_the_limit_grows_with_the_load),
        ("admit", "max(client.minconn, ", "max(1, ", check_the_limit_grows_with_the_load),
        ("admit_to", "servers[endpoint].served < client.limit", "True", lambda: check_the_queue(plainly)),
        ("candidates", "servers[endpoint].served < client.limit", "True", lambda: check_the_queue(plainly)),
    ],
)
def test_mutants_are_caught(hook: str, right: str, wrong: str, check: Callable[[], None]) -> None:
    mutant = Mutant("sim.model.filters.haproxy_maxconn", f"HAProxyMaxconn.{hook}", right, wrong)
    with planted(mutant), pytest.raises(AssertionError):
        check()
