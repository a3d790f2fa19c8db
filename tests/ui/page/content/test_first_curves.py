"""After the move of a slider, the first run starts before any work that only the answer or the drawing needs."""

import asyncio
from pathlib import Path

from sim.engine.observed.run import Run
from sim.engine.observed.traces import Tracing
from sim.model import Model
from sim.ui.page.editing.source_file import WatchedFile
from sim.ui.page.running.pool import Watch
from sim.ui.page.serving.session import PageSession, TabQuery
from sim.ui.page.serving.state_cache import CachedState, _new_state
from sim.ui.site.pool import InProcessPool
from tests.ui.page.systems import tree

STATE = {"variant": "baseline", "set": {"run.load": "90%"}, "acts": []}


class WatchingPool(InProcessPool):
    """Notes whether a state has been drawn when its first run is asked for."""

    state: CachedState | None = None
    was_drawn: bool | None = None

    async def first(self, model: Model, replication: int, on_part: Watch, tracing: Tracing | None = None) -> Run:
        if self.state and model is self.state.model and self.was_drawn is None:
            self.was_drawn = "system_layout" in vars(self.state) or "machines" in vars(self.state)
        return await super().first(model, replication, on_part, tracing)


def small_system(folder: Path) -> WatchedFile:
    (folder / "tree.yaml").write_text(tree(4, slow=2, duration_s=3), "utf-8")
    return WatchedFile(folder / "tree.yaml")


def test_the_static_analysis_waits_until_the_answer_is_prepared(tmp_path: Path) -> None:
    state = _new_state(small_system(tmp_path).scenario, STATE)
    assert state.outlook is None
    state.prepare_answer()
    assert state.outlook is not None


def test_the_first_run_starts_before_the_system_is_drawn(tmp_path: Path) -> None:
    pool = WatchingPool()

    async def move_slider() -> None:
        session = PageSession(small_system(tmp_path), pool)
        session.start()
        pool.state = await session.state_cache.find(STATE)
        structure = asyncio.create_task(session.structure(STATE, {}))  # the page asks for this first
        await anext(session.ask("tab", TabQuery(STATE)))
        assert "machines" in await structure

    asyncio.run(move_slider())
    assert pool.was_drawn is False
