"""What `sim.play` returns in a notebook."""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any, Self

from IPython.display import display

from sim.core._ipython import notebook_shell
from sim.scenario import Scenario
from sim.ui._notebook.widget import PageWidget
from sim.ui.page._canvas import DraftReader
from sim.ui.page._in_memory import CodeSnapshot, MemorySource
from sim.ui.page.injected_faults import state_overrides
from sim.ui.page.link import LinkContent
from sim.ui.page.session import PageSession
from sim.ui.page.workers import WorkerPool

DRAFT_KEY, STATE_KEY = "draft of ", "changes of "
"""The prefixes of the keys under which `state/storage.ts` keeps the edited text and the controls' state."""


class NotebookPage:
    """The live page in a cell's output. It edits a copy of the scenario."""

    def __init__(self, scenario: Scenario) -> None:
        source, code = MemorySource(scenario), CodeSnapshot(scenario)
        self._source = source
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

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.terminate()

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
