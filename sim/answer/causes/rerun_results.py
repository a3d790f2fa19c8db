"""What reruns changed and measured, as text that is saved with a cause."""

from dataclasses import dataclass

from sim.core.stored_names import StoredRecord, stored_names


@dataclass(frozen=True, slots=True)
class Rerun:
    """One changed system that was simulated on the requests of the actual runs."""

    changes: tuple[str, ...]
    """Each key with its old and new value: `services.api.instances: 2 → 4`."""
    measure: str
    """The harm that was measured, such as `failed or late requests`."""
    before: str
    after: str
    """The harm without and with the changes, in the same replications."""
    runs: int
    is_decisive: bool
    """Whether the factors of the cause rest on it."""
    remark: str = ""
    """What qualifies the figures, such as other harm that grew."""


RERUN = StoredRecord(Rerun, stored_names("changes measure before after runs is_decisive remark"), has_tuples=True)


@dataclass(frozen=True, slots=True)
class FixScorecard:
    """A fix as a variant, compared with the unchanged system."""

    verdict: str
    """The word that `compare` gives on these runs; "" after a single run."""
    rows: tuple[tuple[str, ...], ...]
    """The flow, the measure, both values and the state of each cell that differs."""
    remaining: tuple[str, ...]
    """A clause for each harm that the fixed system still has."""
    cost: str
    claims: tuple[str, ...]
    """The scenario's claims and objectives, judged on the fixed system. Each begins with its mark."""

    @property
    def sentences(self) -> list[str]:
        """The remaining harm, the cost and the claims, without full stops."""
        remaining = [f"Harm that remains: {'; '.join(self.remaining)}"] if self.remaining else []
        return [*remaining, f"Cost: {self.cost}", *self.claims]


FIX_SCORECARD = StoredRecord(FixScorecard, stored_names("verdict rows remaining cost claims"), has_tuples=True)
