"""Metrics of services that only answer probes are left out with a note."""

import json

import sim


def test_a_service_with_only_probes_is_named(tmp_path) -> None:
    series = [
        {
            "metric": {"__name__": "http_requests_total", "job": job, "handler": path, "code": "200"},
            "values": [[1_750_000_000 + 10 * step, str(50 * step)] for step in range(10)],
        }
        for job, path in (("shop", "/cart"), ("mailer", "/healthz"))
    ]
    (tmp_path / "metrics.json").write_text(json.dumps({"data": {"resultType": "matrix", "result": series}}))
    fit = sim.fit(tmp_path)
    assert "Left out: the metrics of mailer, which show only probes." in fit.notes
    assert [service.name for service in fit.scenario.resolve("baseline").services] == ["shop"]
