"""The result of a Maelstrom test."""

from dataclasses import asdict, dataclass
from typing import Any


@dataclass(frozen=True)
class MaelstromResult:
    """The verdict and the measurements of one run. `print` shows them."""

    workload: str
    seed: int
    valid: bool | None
    """Whether all checks passed; None if one is undecided."""
    problems: list[str]
    """The first violation of each check, or why it is undecided."""
    operations: dict[str, int]
    """The numbers of operations that were `ok`, `failed` definitely, or have an `unknown` outcome."""
    messages: dict[str, int]
    """The numbers of messages among `servers`, including services, and to or from `clients`. Lost ones count."""
    messages_per_operation: float
    """The messages among servers, divided by all operations, including reads."""
    stable_latencies_s: dict[str, float]
    """For broadcast: `min`, `p50`, `p95`, `p99` and `max` of the time until the last read that missed a value."""
    warnings: list[str]
    seeds_tried: int = 1
    """The number of seeds that ran. The other fields describe the run with `seed`."""

    def to_json(self) -> dict[str, Any]:
        """Return the document that `--json` prints."""
        return asdict(self)

    def __str__(self) -> str:
        verdict = {True: "✓ Valid", False: "✗ Invalid", None: "? Undecided"}[self.valid]
        lines = [
            f"{verdict}: {self.workload}, seed {self.seed}.",
            *(f"  {problem}" for problem in self.problems),
            "Operations: {ok:,} succeeded, {failed:,} failed, {unknown:,} unknown.".format(**self.operations),
            f"Messages among servers: {self.messages_per_operation:,.2f} per operation.",
        ]
        if quantiles := [f"{name} {1e3 * value_s:,.0f} ms" for name, value_s in self.stable_latencies_s.items()]:
            lines.append(f"Stable latency: {', '.join(quantiles)}.")
        if self.seeds_tried > 1 and self.valid:
            lines.append(f"All {self.seeds_tried:,} seeds are valid.")
        elif self.seeds_tried > 1:
            lines.append(f"Tried {self.seeds_tried:,} seeds; repeat this run with --seed {self.seed}.")
        return "\n".join([*lines, *(f"Warning: {warning}" for warning in self.warnings)])
