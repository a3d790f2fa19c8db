"""Incomplete answers are counted where they happen, whatever else calls the same dependency."""

import pytest

import sim

FLAGS, ADS = ({"call": name, "optional": True} for name in ("flags", "ads"))
REQUESTS = 10_000
TOLERANCE = 4 * 0.5 / (REQUESTS / 2) ** 0.5
"""Four standard errors of a share of one half, if half of the requests get an answer."""


def incomplete_share(page: list, admin: list | None = None, **sections) -> float:
    tree = {
        "run": {"duration": "10s", "warmup": "0s", "replications": 1},
        "services": {
            "web": {"endpoints": {"page": page, "admin": admin or [{"io": "1ms"}]}},
            "flags": {"steps": [{"fail": "20%"}]},
            "ads": {"steps": [{"fail": "50%"}]},
        },
        "traffic": {"users": {"to": "web.page", "arrivals": f"poisson({REQUESTS // 10}/s)"}},
    }
    return sim.run(sim.load(tree | sections), workers=1)._measured("baseline")["incomplete_share"].value


CASES = {
    "one": ([FLAGS], 0.2),
    "two": ([FLAGS, ADS], 1 - 0.8 * 0.5),
    "branches": ([{"parallel": [FLAGS, ADS]}], 1 - 0.8 * 0.5),
    "optional parallel": ([{"parallel": [{"call": "flags"}, {"call": "ads"}], "optional": True}], 1 - 0.8 * 0.5),
    "loop": ([{"repeat": {"times": 3, "steps": [FLAGS]}}], 1 - 0.8**3),
    "retried": ([ADS | {"retry": {"attempts": 2}}], 0.5**2),
    "also required": ([ADS, {"call": "ads"}], 0.5),
    "race": ([{"parallel": {"need": 1, "of": [{"call": "flags"}, {"call": "ads"}]}}], 0.0),
}


@pytest.mark.parametrize("case", CASES)
def test_the_share_is_the_probability_that_any_optional_step_fails(case: str) -> None:
    page, share = CASES[case]
    assert incomplete_share(page) == pytest.approx(share, abs=TOLERANCE)


def test_an_unused_endpoint_does_not_matter() -> None:
    assert incomplete_share([FLAGS], [{"call": "flags"}]) == incomplete_share([FLAGS], [FLAGS]) > 0.0


def test_a_failed_write_of_a_key_leaves_the_answer_complete() -> None:
    page = [{"idempotent": {"store": "keys", "steps": [{"effect": "charge"}, {"io": "3s"}]}}]
    failures = {"down": {"crash": "keys-1", "at": "4s"}}
    assert incomplete_share(page, stores={"keys": {"memcached": {}}}, failures=failures) == 0.0


def test_the_answers_to_jobs_do_not_count() -> None:
    services = {
        "web": {"endpoints": {"page": [{"call": "render"}, {"publish": "mq.jobs"}]}},
        "worker": {"consume": {"mq.jobs": {}}, "steps": [{"io": "5s"}, {"call": "render"}]},
        "render": {"steps": [FLAGS]},
        "flags": {"io": "1ms"},
    }
    sections = {"stores": {"mq": {"sqs": {"queues": {"jobs": {}}}}}, "services": services}
    sections["traffic"] = {"users": {"to": "web.page", "arrivals": "constant(1/s)"}}
    failures = {"down": {"crash": "flags-1", "at": "7.5s"}}
    assert incomplete_share([], failures=failures, **sections) == 2 / 9  # of the answers before 10 s


def test_a_sampled_run_weights_its_counts() -> None:
    run = {"duration": "1h", "warmup": "0s", "replications": 1, "sampling": "always"}
    services = {"web": {"endpoints": {"page": [FLAGS]}}, "flags": {"io": "1ms"}}
    traffic = {"users": {"to": "web.page", "arrivals": "poisson(100/s)"}}
    failures = {"down": {"crash": "flags-1", "at": "30min", "for": "6min"}}
    share = incomplete_share([], run=run, services=services, traffic=traffic, failures=failures)
    assert share == pytest.approx(0.1, abs=TOLERANCE)
