"""User-facing errors. Each message states where the error is, what was given, what is allowed and what to do."""

from typing import NamedTuple

Location = tuple[str | int, ...]
"""Path of keys and list indexes from the object being read to the invalid value."""


class InputProblem(NamedTuple):
    """A problem found while validating input, with its location in the object being read."""

    location: Location
    text: str
    remedy: str = ""
    """A valid replacement value, as YAML, so that validation of the rest can continue."""
    is_idle: bool = False
    """True if the setting is valid but has no effect. It is then dropped and reported in a note, where `text` completes
    the sentence "No effect, since …"."""

    def nested_under(self, *location: str | int) -> InputProblem:
        return self._replace(location=(*location, *self.location))


class DsimError(ValueError):
    """Invalid input. The message is shown without a traceback, and the exit status is 2."""

    def _render_traceback_(self) -> list[str]:
        """Return the lines that IPython shows instead of a traceback."""
        from sim.core.ipython import short_traceback

        return short_traceback(self)


class UndecidedError(DsimError):
    """A search that has neither found nor ruled out an answer. The exit status is 4."""


class ScenarioErrors(DsimError):
    """All validation errors of a scenario, one message each."""

    def __init__(self, messages: list[str]) -> None:
        self.messages = messages
        super().__init__("\n".join(messages))

    def __reduce__(self) -> tuple[type[ScenarioErrors], tuple[list[str]]]:
        return type(self), (self.messages,)


class PluginError(DsimError):
    """A plugin that cannot be loaded or that failed while it ran."""

    time_s: float | None = None
    """The simulated time of the failure, if it is known."""
