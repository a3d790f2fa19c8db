"""Errors that a person meets. Each message says where → what was given → what is allowed → what to do."""

from __future__ import annotations

from typing import NamedTuple

Location = tuple[str | int, ...]
"""Keys and list positions, from the thing that is being read to the place of a mistake."""


class Mistake(NamedTuple):
    """What is wrong, and where inside the thing that was being read."""

    location: Location
    text: str
    remedy: str = ""
    """A value that would be right there, as YAML, so that the rest can be judged."""
    is_idle: bool = False
    """It is no mistake: without this line everything is the same. So it is left out, and told in a note. The text
    completes "No effect, since …"."""

    def below(self, *location: str | int) -> Mistake:
        return self._replace(location=(*location, *self.location))


class DsimError(ValueError):
    """Bad input. Its text is shown as it is, without a traceback; the exit status is 2."""


class ScenarioErrors(DsimError):
    """All mistakes of a scenario, one sentence each."""

    def __init__(self, messages: list[str]) -> None:
        self.messages = messages
        super().__init__("\n".join(messages))

    def __reduce__(self) -> tuple[type[ScenarioErrors], tuple[list[str]]]:
        return type(self), (self.messages,)


class PluginError(DsimError):
    """A plugin that cannot be loaded or that failed while it ran."""
