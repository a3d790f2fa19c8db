"""Sticky sessions: which server each request of a key goes to, and what happens when that dies."""

from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
import pandas as pd
import pytest

from sim.core.traffic import Trace
from sim.engine import Simulation, simulate
from sim.kernel.state.codes import ERROR, TIMEOUT
from sim.model.filters import stick
from sim.model.filters.stick import HaproxyStickTable
from sim.scenario import load_text
from tests.model.filters.by_hand import ByHand
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick

SCENARIO = """
scenario: s
run: {duration: 60s, warmup: 0s, record: all, replications: 1}
services: {api: {instances: 5, io: 10ms}}
traffic: {user: {to: api, arrivals: constant(1/s), balance: round_robin, HOW}}
"""


def servers(how: str, keys: str, gap_s: float = 1.0, more: str = "") -> list[str]:
    """The instance that answers each of these keys, one request every second; `-`: it fails."""
    model = load_text(SCENARIO.replace("HOW", how) + more, "s.yaml").resolve("baseline")
    times = np.arange(len(keys)) * gap_s
    trace = Trace(times, keys=np.array([ord(key) for key in keys], np.uint64))
    with TemporaryDirectory() as folder:
        path = Path(folder) / "rows.parquet"
        Simulation(replace(model, sources=(replace(model.sources[0], arrivals=trace),)), requests_path=path).run()
        rows = pd.read_parquet(path).sort_values("index")
    return [row.instance.removeprefix("api-") if row.outcome == "ok" else "-" for row in rows.itertuples()]


def check_sessions() -> None:
    """Round robin places new sessions; the others stay."""
    assert servers("stick: haproxy", "abacabca") == [*"12131231"]


def check_size() -> None:
    """A table for two sessions: c takes the place of b, which has been quiet for longer than a."""
    assert servers("stick: {haproxy: {size: 2}}", "abacab") == [*"121314"]


def check_expiry() -> None:
    """Each request of a session begins the time anew, until it has been quiet for 2.5 s."""
    assert servers("stick: {haproxy: {expire: 2500ms}}", "abababcccab") == [*"12121233345"]


def check_the_first_answer() -> None:
    """Until a server has answered there is no session. Of several, the one that answered last counts."""
    assert servers("stick: haproxy", "aaaaaaaa", gap_s=0.004) == [*"12312312"]


CHECKS = check_sessions, check_size, check_expiry, check_the_first_answer


@pytest.mark.parametrize("check", CHECKS)
def test_haproxy(check: Any) -> None:
    check()


def test_a_dead_server_keeps_its_sessions_until_health_checks_detect_it() -> None:
    """It is dead from 1.5 s on. HAProxy checks every 2 s, and believes it after three failures."""
    found = servers("health: haproxy@2.6, stick: haproxy", "a" * 16, more="failures: {x: {at: 1500ms, crash: api-1}}\n")
    assert found[:3] == ["1", "1", "-"] and found[-1] == "3"
    assert found == sorted(found, key="1-3".index)


def check_by_hand() -> None:
    """With a dictionary in place of the kernel's table."""
    sessions: dict[int, int] = {}
    client = ByHand(HaproxyStickTable, 3, size=9)
    vars(client).update(state=sessions, table=0, key=5)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(stick, "look_up_session", lambda state, _, key: state.get(key, -1))
        patch.setattr(stick, "store_session", lambda state, _, key, server: state.update({key: server}))
        assert client.left(0.0) == [0, 1, 2]
        client.answers(1, TIMEOUT, server=1)
        assert client.left(0.0) == [0, 1, 2]
        client.answers(1, ERROR, server=1)
        assert client.left(0.0) == [1]
        assert client.left(0.0, view=[0, 2]) == [0, 2]


def test_by_hand() -> None:
    check_by_hand()


@pytest.mark.parametrize(
    "function, right, wrong",
    [("on_response", "outcome in (OK, ERROR, SHED)", "True"), ("candidates", "room[0] = endpoint", "pass")],
)
def test_a_mutant_is_caught(function: str, right: str, wrong: str) -> None:
    mistake = Mutant("sim.model.filters.stick", f"HaproxyStickTable.{function}", right, wrong)
    with planted(mistake), pytest.raises(AssertionError):
        check_by_hand()


CLIENTS = """
scenario: s
run: {duration: 20s, warmup: 0s, replications: 1}
services:
  db: {instances: 4, io: 1ms}
  api: {instances: 3, steps: [{call: db}], calls: {db: {balance: random, stick: HOW}}}
traffic: {user: {to: api, arrivals: constant(50/s), key: uniform(1)}}
failures: {x: {at: 10s, crash: api-1, for: 100ms}}
"""


DBS = tuple(f"db-{number}" for number in range(1, 5))


@pytest.mark.parametrize("how", ["haproxy", "cookie", "haproxy, limit: {haproxy: {maxconn: 99}}"])
def test_where_session_affinity_is_stored(how: str) -> None:
    """One user. Each instance has a stick table of its own, which dies with it; a cookie is the same for all."""
    run = simulate(load_text(CLIENTS.replace("HOW", how), "s.yaml").resolve("baseline"))
    asked = [scope.name for scope in run.scopes if scope.name in DBS and scope.cohort.offered]
    assert (len(asked) == 1) == (how == "cookie")
