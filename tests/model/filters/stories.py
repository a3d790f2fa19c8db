"""Requests at known times to a service that takes 100 ms each: their outcomes in the simulator, and in a plain
reference model of the client queue."""

import heapq
import math
from collections.abc import Sequence
from dataclasses import replace
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from typing import Any

import numpy as np
import pandas as pd

from sim.core.traffic import Trace
from sim.engine import Simulation
from sim.model.filters import FILTERS
from sim.scenario import load_text
from tests.model.hooks import parameter_names

SCENARIO = """
scenario: s
run: {duration: 10s, warmup: 0s, drain: 30s, record: all, replications: 1}
services: {api: {instances: 2, io: 100ms}}
traffic: {user: {to: api, arrivals: constant(1/s), HOW}}
"""
NOBODY = -1
Told = list[tuple[str, float]]
"""Of each request the outcome and the latency in ms."""


def simulated(limit: str, times_s: Sequence[float], /, more: str = "", **values: Any) -> Told:
    """Values are in base units; `more` are other keys of the call policy."""
    written = [f"{key}: {value}{'s' * isinstance(value, float)}" for key, value in values.items()]
    rows, _ = run(SCENARIO.replace("HOW", f"{more} limit: {{{limit}: {{{', '.join(written)}}}}}"), times_s)
    return [(row.outcome, round(1e3 * row.latency_s, 3)) for row in rows.itertuples()]


def run(text: str, times_s: Any, keys: str = "") -> tuple[pd.DataFrame, Any]:
    """The requests at these times, with a letter for the key of each, and the tables at the end."""
    model = load_text(text, "s.yaml").resolve("baseline")
    about = np.array([ord(key) for key in keys], np.uint64) if keys else None
    user = replace(model.sources[0], arrivals=Trace(np.asarray(times_s), keys=about))
    with TemporaryDirectory() as folder:
        path = Path(folder) / "rows.parquet"
        simulation = Simulation(replace(model, sources=(user,)), requests_path=path)
        simulation.run()
        return pd.read_parquet(path).sort_values("index"), simulation.tables.state


def client_of(limit: str, **values: Any) -> SimpleNamespace:
    """A client's record of a filter."""
    kind = FILTERS["limit"][limit]
    fields = dict.fromkeys(kind.client_state, 0) | {key: rule.default for key, rule in kind.parameters.items()}
    return SimpleNamespace(**fields | values)


def plainly(limit: str, times_s: Sequence[float], /, **values: Any) -> Told:
    """The same as `simulated`, by the filter's hooks and a list."""
    kind, client = FILTERS["limit"][limit], client_of(limit, **values)
    servers = [SimpleNamespace(**dict.fromkeys(kind.server_state, 0)) for _ in range(2)]
    under_way = 0
    told, since, asked = dict[int, tuple[str, float]](), dict[int, float](), dict[int, int]()
    numbers = count()
    events = [(times_s[0], next(numbers), 0, NOBODY)]

    def hook(name: str, **offered: Any) -> Any:
        function = getattr(kind, name)
        wanted = parameter_names(function) if function else ()
        return function and function(*((offered | {"client": client, "servers": servers})[each] for each in wanted))

    def ask(call: int, time_s: float) -> None:
        asked[call] = next(numbers)
        if time_s < math.inf:
            heapq.heappush(events, (time_s, asked[call], call, NOBODY))

    while events:
        now, number, call, server = heapq.heappop(events)
        line = [*since]
        if server != NOBODY:
            hook("on_response", endpoint=server, now=now)
            under_way -= 1
            told[call] = "ok", round(1e3 * (now - times_s[call]), 3)
            if line:
                ask(line[0], now)
        elif asked.get(call, number) == number:
            if call not in asked and call + 1 < len(times_s):
                heapq.heappush(events, (times_s[call + 1], next(numbers), call + 1, NOBODY))
            place, others = line.index(call) if call in line else len(line), len(line) - (call in line)
            found = {
                "client_number": 0,
                "seed": 0,
                "now": now,
                "waiting": place,
                "in_line": others,
                "waited_s": now - since.get(call, now),
            }
            view = [0, 1]
            answer = hook("admit", view=view, under_way=under_way, **found)
            if answer == 0.0:
                hook("candidates", view=view)
                answer = hook("admit_to", endpoint=view[0], **found) or 0.0
            if answer > 0.0:
                since.setdefault(call, now)
                ask(call, now + max(answer, 1e-8))
                continue
            if since.pop(call, None) is not None and place == 0 and since:
                ask(line[1], now)
            if answer < 0.0:
                told[call] = "shed", round(1e3 * (now - times_s[call]), 3)
                continue
            hook("on_send", endpoint=view[0])
            under_way += 1
            heapq.heappush(events, (now + 0.1, next(numbers), call, view[0]))
    return [told[call] for call in range(len(times_s))]


WAYS = simulated, plainly
