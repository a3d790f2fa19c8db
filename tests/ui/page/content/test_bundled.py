"""Every variant of every bundled scenario and challenge opens in the page."""

import asyncio
import json
from pathlib import Path

import pytest

from sim.core.plugins import load_plugin
from sim.scenario.gallery import gallery_scenarios, plugins_of
from sim.search.challenges.definition import bundled_files
from sim.ui.page.editing.source_file import WatchedFile
from sim.ui.page.serving.dispatch import to_json
from sim.ui.page.serving.session import Line, PageSession, TabQuery
from sim.ui.site.content import read_entries, stored_content
from sim.ui.site.pool import InProcessPool
from tests.marks import slow_except, slow_for


async def results_by_variant(file: Path, *, is_final: bool = False) -> dict[str, Line]:
    """Return the page's first result for each variant, or its last, which follows all runs and tests of causes."""
    session, results = PageSession(WatchedFile(file), InProcessPool()), {}
    session.start()
    for variant in session.open()["variants"]:
        state = {"variant": variant, "set": {}, "acts": []}
        to_json(await session.structure(state, {}))
        async for line in session.ask("tab", TabQuery(state, why=is_final)):
            assert not line.get("error"), variant
            if not line.get("growing") and not line.get("busy"):
                results[variant] = line
                if not is_final:
                    break
    assert list(results) == list(session.opened.scenario.variants)
    return results


FAST_SCENARIOS = [
    "backup", "cache-stampede", "canary", "concurrency-models", "cpu-throttling", "edge-uplink", "ejection-of-nobody",
    "highest-load", "idle-race", "leader-placement", "nested-pool", "partial-outage", "pinned-client", "queue-or-call",
    "range-or-hash", "read-your-writes", "retry-storm", "small-request", "stale-load", "stuck-breaker", "three-nines",
    "too-many-clients", "watch-commit", "watch-gossip", "watch-lease", "watch-quorum", "watch-raft", "watch-registry",
    "zones",
]  # fmt: skip


@pytest.mark.parametrize("name", slow_except(gallery_scenarios(), FAST_SCENARIOS))
def test_a_gallery_scenario_opens(name: str) -> None:
    for plugin in plugins_of(file := gallery_scenarios()[name]):
        load_plugin(plugin)
    assert all(json.loads(to_json(result))["answer"] for result in asyncio.run(results_by_variant(file)).values())


SLOW_CHALLENGES = ["split-the-monolith", "ship-every-order", "finish-the-saga", "calm-the-reconnects"]


@pytest.mark.parametrize("name", slow_for(bundled_files(), SLOW_CHALLENGES))
def test_a_challenge_opens(name: str, without_plugins: None) -> None:
    (entry,) = read_entries([name])
    assert json.loads(to_json(stored_content(entry)[0]))["replies"]["start"]["challenge"][
        "goals"
    ]  # stored only if it answers


@pytest.mark.slow
def test_the_page_names_an_open_breaker() -> None:
    results = asyncio.run(results_by_variant((Path(__file__).parents[1] / "open-breaker.yaml"), is_final=True))
    cause = results["baseline"]["cause"]
    assert cause["is_confirmed"] and "the breaker of web begins to reject calls to api" in cause["sentence"]
