"""What `sim.play` returns in a notebook."""

import json
from collections.abc import Callable
from dataclasses import replace
from threading import Event
from typing import Any

from IPython.display import display

from sim.core.ipython import notebook_shell
from sim.scenario import Scenario
from sim.ui.notebook.widget import PageWidget
from sim.ui.page.controls.injected_faults import state_overrides
from sim.ui.page.editing.canvas import DraftReader
from sim.ui.page.editing.in_memory import CodeSnapshot, MemorySource
from sim.ui.page.editing.link import LinkContent
from sim.ui.page.running.pool import WorkerPool
from sim.ui.page.serving.handle import PageHandle
from sim.ui.page.serving.session import PageSession

DRAFT_KEY, STATE_KEY = "draft of ", "changes of "
"""The prefixes of the keys under which `state/storage.ts` keeps the edited text and the controls' state."""
MIN_SERVED_WAIT_S = 10.0


class NotebookPage(PageHandle):
    """The live page in a cell's output. It edits a copy of the scenario."""

    def __init__(self, scenario: Scenario, serve: Callable[[Scenario], PageHandle]) -> None:
        source, code = MemorySource(scenario), CodeSnapshot(scenario)
        self._source, self._serve, self._ended = source, serve, Event()
        self._widget = PageWidget(lambda: PageSession(source, WorkerPool(code.including)))
        self._shown_in_cell: int | None = None
        self._ipython_display_()

    @property
    def scenario(self) -> Scenario:
        """Return the scenario with the edits made on the canvas. Raises: DsimError while it is invalid."""
        original, draft = self._source.scenario, self._stored(DRAFT_KEY)
        if draft is None:
            return original
        if draft["newId"]:  # a new drawing, or an uploaded file
            return self._source.source_of(LinkContent("design.yaml", draft["text"], ())).scenario
        file = replace(LinkContent.from_scenario(original), text=draft["text"])
        return DraftReader(file, original).load(file.text)

    @property
    def changes(self) -> dict[str, str]:
        """Return the moved sliders and injected faults of the selected variant, as overrides for `scenario.changed`."""
        state = self._stored(STATE_KEY)
        return state_overrides(self.scenario, state) if state else {}

    def terminate(self) -> None:
        """Remove the page and stop its worker processes. Its edits can still be read."""
        self._widget.close()
        self._ended.set()

    def _ends_within(self, timeout_s: float | None) -> bool:
        """A busy kernel cannot serve the page in the cell, so a server takes over during the wait."""
        if self._ended.is_set() or (timeout_s is not None and timeout_s < MIN_SERVED_WAIT_S):
            return self._ended.wait(timeout_s)
        with self._serve(self._source.scenario):
            return self._ended.wait(timeout_s)

    def __repr__(self) -> str:
        return f"<Live page of {self._source.scenario.name}; it needs a running kernel>"

    def _stored(self, prefix: str) -> Any:
        return next((json.loads(value) for key, value in self._widget.stored.items() if key.startswith(prefix)), None)

    def _ipython_display_(self) -> None:
        """Show the page once per cell, whether or not it is the cell's last expression."""
        cell = notebook_shell().execution_count
        if cell != self._shown_in_cell:
            self._shown_in_cell = cell
            data, metadata = self._widget._repr_mimebundle_() or ({}, {})
            display(data | {"text/plain": repr(self)}, metadata=metadata, raw=True)
