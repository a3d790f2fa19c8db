"""Where a file leaves a unit or its failures open, the assumption is reported."""

import json

import pytest

from sim.importers.fitting._inputs.sources import read_sources
from sim.importers.loadtests.k6_summary import read_json


@pytest.mark.parametrize(
    "times, is_reported", [((20, 31), True), ((0.02, 1), False), ((0, 0), False), (("-", "-"), False)]
)
def test_whole_request_times_may_not_be_seconds(tmp_path, times, is_reported) -> None:
    lines = (
        {"time": f"2024-01-01T10:00:{n:02}Z", "method": "GET", "path": "/", "status": 200, "request_time": times[n % 2]}
        for n in range(60)
    )
    (log := tmp_path / "access.log").write_text("\n".join(map(json.dumps, lines)))
    warnings = [warning for facts in read_sources([str(log)]).known for warning in facts.warnings]
    assert any("read as seconds" in warning for warning in warnings) == is_reported


@pytest.mark.parametrize("failures", [{}, {"http_req_failed": {"value": 0}}])
def test_a_k6_summary_may_not_count_failures(failures) -> None:
    metrics = {"http_req_duration": {"avg": 20}, "http_reqs": {"count": 600, "rate": 10}} | failures
    (stage,) = read_json(json.dumps({"metrics": metrics}), "summary.json")
    assert any("assumed to have succeeded" in note for note in stage.notes) == (not failures)
