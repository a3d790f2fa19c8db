"""The page of a scenario that a program or a notebook holds, which may use that program's classes and functions."""

from sim.core.errors import DsimError
from sim.core.plugins import loaded_plugins
from sim.experiment.running.user_code import PackedCode, UserCode, code_used_by
from sim.model import Model
from sim.scenario import Scenario
from sim.scenario.loader import load_untrusted_text
from sim.ui.page.editing.canvas import DraftReader
from sim.ui.page.editing.link import LinkContent, LinkedSource


class MemorySource(LinkedSource):
    """A scenario source without a file. Edits of it are the user's own, so they may use the same code and data."""

    def __init__(self, scenario: Scenario) -> None:
        if scenario.file is None or scenario.derived:
            raise DsimError(f"{scenario.name}: was derived from another scenario, and has no text; use the original")
        self.scenario, self.name = scenario, LinkContent.from_scenario(scenario).name
        self.edits: set[str] = set()
        """The texts that the canvas has made from this scenario."""

    def source_of(self, file: LinkContent) -> MemorySource:
        """Return the source of an edit, or of other text, which is untrusted. Raises: DsimError."""
        if file.text in self.edits:
            return MemorySource(DraftReader(file, self.scenario).load(file.text))
        if not loaded_plugins():
            scenario = load_untrusted_text(file.text, file.name, file.changes)
            if not code_used_by(scenario.models.values()):
                return MemorySource(scenario)
        raise DsimError("Only the scenario given to sim.play may run your code. Download this one, and play its file.")


class CodeSnapshot:
    """The user's code as it was when a page first needed it, so that all runs of the page are comparable."""

    def __init__(self, scenario: Scenario) -> None:
        self._packed: list[PackedCode] = []
        self._code: UserCode = {}
        self.including(*scenario.models.values())

    def including(self, *models: Model) -> tuple[PackedCode, ...]:
        """Return the code for a worker that simulates these models. Raises: DsimError if it cannot be pickled."""
        if new := {key: code for key, code in code_used_by(models).items() if key not in self._code}:
            self._packed.append(PackedCode.pack(new, "the page needs them, so use sim.run or sim.start instead"))
            self._code |= new
        return tuple(self._packed)
