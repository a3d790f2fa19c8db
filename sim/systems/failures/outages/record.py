"""The outages of a file by target, and the schedules that they give to the targets of a fault."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from sim.core.distributions import Exponential
from sim.core.long_durations import format_rounded_duration
from sim.core.traffic.rate_tables.rows import FileWarning, count_text
from sim.core.words import listed, truncate_names
from sim.model import Recorded, Renewal
from sim.model.forms import MistakeError, show, suggestion

Spans = tuple[tuple[float, float], ...]
EVERY_TARGET = ""
"""The name under which a file without a column of targets has its outages."""
NAMES_SHOWN = 3


@dataclass(frozen=True)
class OutageRecord:
    """What an entry of `failures` has read from its file. Times count from the start of the record."""

    origin: str
    """The name of the file."""
    spans_s: Mapping[str, Spans]
    """The outages of each target in the rows that pass the filter, in order of time and without overlaps."""
    names: tuple[str, ...]
    """The targets in all rows, in order of first appearance."""
    length_s: float
    is_length_given: bool
    is_resampled: bool
    stream: str
    warnings: tuple[FileWarning, ...]

    @cached_property
    def placeholder(self) -> Recorded:
        """A schedule without outages, which faults have until all of their entry's targets are known."""
        some = next(spans_s for spans_s in self.spans_s.values() if spans_s)
        mean_s = sum(end_s - start_s for start_s, end_s in some) / len(some)
        return self._schedule((), Renewal(Exponential(self.length_s / len(some)), Exponential(mean_s)))

    def schedules(self, targets: Sequence[str]) -> list[Recorded]:
        """Return the schedule of each target of a fault. Raises: MistakeError."""
        spans_s = [self.spans_s.get(name, ()) if name is not None else () for name in self._names_of(targets)]
        independent = self._independent(spans_s)
        return [self._schedule(own, independent) for own in spans_s]

    def _schedule(self, spans_s: Spans, independent: Renewal) -> Recorded:
        hits_all_targets = EVERY_TARGET in self.spans_s
        return Recorded(
            spans_s, self.length_s, independent, self.is_resampled, self.stream, self.origin, hits_all_targets
        )

    def _independent(self, spans_s: Sequence[Spans]) -> Renewal:
        """Return the exponential schedule that gives a target the same mean number of outages and mean downtime."""
        count = sum(map(len, spans_s))
        down_s = sum(end_s - start_s for own in spans_s for start_s, end_s in own)
        up_s = len(spans_s) * self.length_s - down_s
        if all(own == ((0.0, self.length_s),) for own in spans_s):
            text = f"the outages in {self.origin} fill the whole record of {format_rounded_duration(self.length_s)}"
            raise MistakeError(
                f"{text}; must leave some time without one; write the observed period as from: and length:"
            )
        return Renewal(Exponential(up_s / count), Exponential(down_s / count))

    def _names_of(self, targets: Sequence[str]) -> list[str | None]:
        """Return the name that each target has in the file, or None if it has none."""
        if EVERY_TARGET in self.spans_s:
            return [EVERY_TARGET] * len(targets)
        known = {target.casefold(): target for target in targets}
        if matching := [name for name in self.names if name.casefold() in known]:
            self._check_all_are_targets(targets, matching[0])
            return list(targets)
        # Rows outside the filter count if their targets fit, so that entries with other filters assign names alike.
        names = self.names if len(self.names) <= len(targets) else [one for one in self.names if one in self.spans_s]
        if len(names) > len(targets):
            shown = listed(truncate_names([show(name) for name in names], NAMES_SHOWN))
            raise MistakeError(
                f"{self.origin} has {len(names):,} targets ({shown}), but the fault has {len(targets):,}; must have at "
                f"most {count_text(len(targets), 'target')}; add targets to the fault, select rows with where:, or "
                "write target: none to apply every outage to all targets"
            )
        return [*names, *[None] * (len(targets) - len(names))]

    def _check_all_are_targets(self, targets: Sequence[str], matching: str) -> None:
        known = set(targets)
        if others := [name for name in self.spans_s if name not in known]:
            hint = suggestion(others[0], targets) or "; add it to the fault, or leave it out with where:"
            but = f"although {matching} is" if matching in known else "in this spelling"
            raise MistakeError(
                f"{self.origin} has the target {show(others[0])}, which is not a target of the fault, {but}; "
                f"either all or none of its names must be targets of the fault{hint}"
            )
