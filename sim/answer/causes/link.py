"""One line of a causal chain."""

from dataclasses import dataclass

from sim.core.stored_names import StoredRecord, stored_names


@dataclass(frozen=True, slots=True)
class Link:
    """One line of an explanation: an event of the run's log or, without a time, a measurement."""

    text: str
    time_s: float | None = None
    event: str = ""
    """The event's name in `Run.journal`; `fault` or `fault_ended` for an entry of `Run.faults`."""
    subject: str = ""
    """Its subject there; for a measurement, the mechanism."""
    cause_s: float | None = None
    """The time of the event that caused it."""
    setting: str = ""
    """The setting that timed it, such as `lease: 10s`."""
    is_recovery: bool = False
    """Whether it only ends a fault or an earlier state change."""


LINK = StoredRecord(Link, stored_names("text time_s event subject cause_s setting is_recovery"))
