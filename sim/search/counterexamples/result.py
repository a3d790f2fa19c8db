"""The result of a search for a counterexample."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError
from sim.core.shell import join_command
from sim.core.words import listed
from sim.engine.observed.workloads import CheckOutcome
from sim.experiment.display import NotebookDisplay
from sim.experiment.replays.events import EventLog, replay_violation, settled_at_s, shown_until_s
from sim.experiment.running.user_code import code_used_by, plugins_used_by
from sim.experiment.storage.folder import atomic_output_folder
from sim.model import Model
from sim.scenario import Scenario
from sim.scenario.editing.overrides import option_values, set_options
from sim.search.counterexamples.trials import EXCEPTION, Trial
from sim.search.decisions.breaking_points import finding_text
from sim.systems.workloads.history import Operation

MOST_STEPS_SHOWN, MOST_LINES_SHOWN = 30, 12


@dataclass(frozen=True, repr=False)
class Counterexample:
    """A few faults and operations that violate a guarantee."""

    scenario: Scenario
    """The scenario that replays it: `sim.run(counterexample.scenario)`."""
    _trial: Trial
    _violation: CheckOutcome
    _model: Model

    def __repr__(self) -> str:
        return f"<Counterexample: {self.text}>"

    @property
    def guarantee(self) -> str | None:
        """The violated guarantee, or None if the protocol has raised an exception."""
        return None if self._violation.guarantee.startswith(EXCEPTION) else self._violation.guarantee

    @property
    def text(self) -> str:
        """The violation in a sentence."""
        return f"{self.guarantee} fails: {self._violation.text}" if self.guarantee else self._violation.text

    @property
    def operations(self) -> list[Operation]:
        """The clients' operations, without the final reads."""
        return [operation for _, operation in self._trial.sent]

    @property
    def faults(self) -> list[tuple[float, str]]:
        """The time in seconds and the description of each fault."""
        plan = self._trial.plan
        faults = [(one.at_s, one.text.replace("{}", f"{one.for_s:.3g} s")) for one in plan.faults]
        return sorted(faults + ([(plan.rollouts_at_s, "the rollouts begin")] if plan.rollouts_at_s else []))

    @property
    def command(self) -> str | None:
        """The shell command that replays it, or None if the scenario or its code is in no file."""
        return self._command("run")

    @property
    def play_command(self) -> str | None:
        """The shell command that opens it in the browser at the violation, or None as for `command`."""
        return self._command("play", "--at", f"{math.ceil(shown_until_s(self._violation) * 1e6) / 1e6:.6f}s")

    def _command(self, name: str, *options: str) -> str | None:
        file, model = self.scenario.file, self._model
        if file is None or file.folder is None or code_used_by([model]):
            return None
        path = Path(file.name) if Path(file.name).is_file() else file.folder / Path(file.name).name
        words = ["dsim", name, _short_path(path), "--variant", model.variant, *options]
        words += [word for plugin in plugins_used_by(self.scenario) for word in ("--plugin", _short_path(plugin.path))]
        words += set_options(self.scenario, self.scenario.overrides)
        return join_command(words) if path.is_file() else None

    def events(self) -> EventLog:
        """Replay it, and return its event log."""
        violation = self._violation
        if violation.witnesses and any(time_s > shown_until_s(violation) for time_s, _ in self.faults):
            # The check has named an early operation, but the violation needs a later fault.
            violation = violation._replace(time_s=settled_at_s(self._model))
        return replay_violation(self._model, 0, violation, self.text, from_start=True)

    def _steps(self) -> list[str]:
        calls = {(one.called_s, f"{one.session}: {one}") for one in self.operations}
        calls |= {(one.called_s, f"{one.session}: {one.text}") for one in self._violation.witnesses}
        steps = [f"{time_s:.4f} s  {text}" for time_s, text in sorted([*self.faults, *calls])]
        if len(steps) > MOST_STEPS_SHOWN:
            steps[:-MOST_STEPS_SHOWN] = [f"{len(steps) - MOST_STEPS_SHOWN:,} earlier steps"]
        return steps


@dataclass(frozen=True, repr=False)
class Counterexamples(NotebookDisplay):
    """The result of `sim.break_` for the guarantees of a workload."""

    guarantees: Sequence[str]
    findings: tuple[Counterexample, ...]
    """The smallest counterexample that was found, or nothing."""
    runs: int
    """All runs, including those for shrinking."""
    undecided: Sequence[str]
    """The reason for each run of the search in which a check was undecided."""
    fault_kinds: Sequence[str]
    """The kinds of fault that were injected."""
    is_interrupted: bool = False
    missed_lines: Sequence[str] = ()
    """Without a finding: the lines of the processes' code that no run has reached, if their source is available."""
    _open: Sequence[str] = ()
    _notes: Sequence[str] = ()
    _recovered_after_s: Mapping[str, float] = field(default_factory=dict)
    _stores_without_failover: Sequence[str] = ()

    def __repr__(self) -> str:
        return "\n".join(self.sentences)

    @property
    def is_complete(self) -> bool:
        """Whether the search has ended by itself, and each guarantee was decided in at least a tenth of its runs."""
        return not self.is_interrupted and not self._open

    @property
    def sentences(self) -> list[str]:
        """The answer, and a line for each fault and operation."""
        notes = [f"Note: {note}." for note in self._notes]
        for found in self.findings:
            size = f"{_counted(len(found.faults), 'fault')} and {_counted(len(found.operations), 'operation')}"
            progress = "Interrupted at" if self.is_interrupted else "Shrunk to"
            return [found.text, f"{progress} {size}, in {_counted(self.runs, 'run')} in all:", *found._steps(), *notes]
        tried = f"{_counted(self.runs, 'run')} with {listed(self.fault_kinds) or 'no faults'}"
        lines = [f"No violation of {listed(self.guarantees, 'or')} in {tried}. That is no proof."]
        if self.is_interrupted:
            lines.append("The search was interrupted.")
        if self._open:
            lines.append(f"Too few runs could check {listed(self._open)}.")
        for reason, _ in Counter(self.undecided).most_common(1):
            lines.append(f"Undecided in {len(self.undecided):,} of the runs; most often: {reason}.")
        for guarantee, time_s in self._recovered_after_s.items():
            lines.append(
                f"In some runs, {guarantee} failed after the workload's `settle`, but held after {time_s:g} s."
            )
        if self._stores_without_failover:
            lines.append(
                f"Outages of {listed(self._stores_without_failover)} were too short for a failover, which can lose "
                "confirmed writes. To test that, set `replicas`, or name failover among the faults."
            )
        lines += notes
        if missed := list(self.missed_lines):
            missed[MOST_LINES_SHOWN:] = [f"{len(missed) - MOST_LINES_SHOWN} more"][: len(missed) > MOST_LINES_SHOWN]
            lines.append(f"These lines never ran: {'; '.join(missed)}.")
        return lines

    def plot(self, *, ax: Any = None) -> Any:
        """Draw the counterexample's space-time diagram. Raises: DsimError if there is none."""
        if not self.findings:
            raise DsimError("no violation was found, so there is no diagram")
        return self.findings[0].events().plot(ax=ax)

    def save(self, folder: str | Path) -> list[Path]:
        """Write the counterexample as a scenario into a new or empty folder, and return the paths."""
        with atomic_output_folder(Path(folder)) as partial:
            for found in self.findings:
                title = found.text.partition("\n")[0]
                claims = [claim.text for one in found.scenario.expectations for claim in one.claims]
                text = finding_text(found.scenario, found._model.variant, title, claims, Path(folder))
                (partial / "counterexample.yaml").write_text(text, "utf-8", newline="\n")
        return [Path(folder) / "counterexample.yaml" for _ in self.findings]

    def _document(self) -> dict[str, Any]:
        findings = [
            {key: getattr(found, key) for key in ("guarantee", "text", "faults", "command", "play_command")}
            | {"operations": [(one.called_s, str(one)) for one in found.operations]}
            | {"overrides": option_values(found.scenario, found.scenario.overrides)}
            for found in self.findings
        ]
        facts: dict[str, Any] = {
            "is_complete": self.is_complete,
            "runs": self.runs,
            "undecided_runs": len(self.undecided),
        }
        facts |= {"fault_kinds": list(self.fault_kinds), "missed_lines": list(self.missed_lines)}
        return {"claim": " and ".join(self.guarantees), "answer": self.sentences, "findings": findings} | facts


def _counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def _short_path(path: Path) -> str:
    return str(path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path)
