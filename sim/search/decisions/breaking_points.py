"""The result of `sim.break_` for a metric, and the sentences that state it."""

import math
import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

from sim.answer import Overview
from sim.answer.findings.trends import find_no_recovery
from sim.answer.judgements.claims import claim_sentence
from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.traffic.varying import Spike
from sim.core.units import ascii_duration
from sim.core.words import capitalized, listed, truncate_names
from sim.experiment.display import NotebookDisplay
from sim.experiment.results import Results
from sim.experiment.storage.folder import atomic_output_folder
from sim.experiment.storage.tables import make_data_frame
from sim.experiment.verdicts.judging import ClaimJudgement, judge_claim
from sim.scenario import Scenario, load_text
from sim.scenario.editing.editing import text_for_other_folder
from sim.scenario.sections.document import TEXTS
from sim.scenario.yaml.layout import STEP, entry_lines
from sim.search.budget import resume_advice
from sim.search.decisions.fault_trials import FaultPlan, FaultTrial, FaultTrials, Timeline, describe_plan
from sim.search.linting.trials import STEADY
from sim.search.system import LintedSystem

if TYPE_CHECKING:
    import pandas as pd

ScreeningOutcome = Literal["harmless", "violation", "collapse", "not reproduced"]
MAX_NAMED = 4


@dataclass(frozen=True, slots=True)
class ScreenedFault:
    """One disturbance or pair at its strongest, with the outcome of its single run."""

    text: str
    kinds: tuple[str, ...]
    outcome: ScreeningOutcome
    excess: float
    """The share of the claim's allowance that the run used; above 1, the claim is violated."""


@dataclass(frozen=True)
class BreakingPoint:
    """A minimized disturbance or pair, with what it did to runs that the search did not use."""

    text: str
    """A clause such as `db stalls for 5 s`."""
    plan: FaultPlan
    timeline: Timeline
    changes: Mapping[str, str]
    """The overrides that turn the scenario into this trial."""
    runs: int
    violated_runs: int
    collapsed_runs: int
    recovery_s: float
    """The mean time to recover in the runs that did not collapse; inf if one had not recovered by its end, and nan if
    there is none to measure."""
    claims: tuple[ClaimJudgement, ...]
    results: Results = field(repr=False)

    @classmethod
    def from_trial(cls, trial: FaultTrial, trials: FaultTrials) -> BreakingPoint:
        system, results = trials.system, trials.results_of(trial)
        times_s = [one.recovery.time_s for one in trial.outcomes if not one.is_collapsed]
        measured_s = [time_s for time_s in times_s if not math.isnan(time_s)]
        return cls(
            describe_plan(system, trial.plan),
            trial.plan,
            trial.timeline,
            trial.changes | {"run.seed": str(trial.model.run.seed), "run.replications": str(len(trial.runs))},
            len(trial.runs),
            trial.violated_runs,
            trial.collapsed_runs,
            sum(measured_s) / len(measured_s) if measured_s else math.nan,
            tuple(judge_claim(results, claim, system.variant) for claim in trials.claims),
            results,
        )

    @property
    def observed_s(self) -> float:
        """Return how long the runs lasted after the last disturbance."""
        return self.timeline.duration_s - self.timeline.end_of(self.plan)

    @property
    def recovery_text(self) -> str:
        """Return the time to recover in a few words."""
        if self.collapsed_runs:
            return f"never in {self.collapsed_runs} of {self.runs} runs"
        if math.isnan(self.recovery_s):
            return "not measured"
        if math.isinf(self.recovery_s):
            return f"over {format_configured_duration(self.observed_s)}"
        return format_quantity(self.recovery_s, "time", 2) if self.recovery_s else "at once"

    @property
    def cause(self) -> str:
        """Return where most of the harmed requests failed or spent their time, or ""."""
        return capitalized(Overview(self.results).main_reason)

    def describe_harm(self, claim: str) -> str:
        """Return a sentence with the disturbance, the share of runs that it breaks and the time to recover."""
        if not self.plan:
            harm = (
                f"collapses in {self.collapsed_runs}"
                if self.collapsed_runs
                else f"violates {claim} in {self.violated_runs}"
            )
            return f"Without any fault, the system {harm} of {self.runs} runs"
        if self.collapsed_runs:
            stuck = find_no_recovery(self.results, self.results.variants[0])
            state = f"failing{stuck.source and f' for {stuck.source}'}" if stuck else f"violating {claim}"
            return (
                f"The system does not recover after {self.text}: {self.collapsed_runs} of {self.runs} fresh runs were "
                f"still {state} {format_configured_duration(self.observed_s)} later"
            )
        recovery = "" if math.isnan(self.recovery_s) else f"; time to recover: {self.recovery_text}"
        return f"{claim} is violated when {self.text}, in {self.violated_runs} of {self.runs} fresh runs{recovery}"


@dataclass(frozen=True, repr=False)
class BreakingPoints(NotebookDisplay):
    """The result of `sim.break_` for a metric.

    `findings` has the collapses first, and of each type the smallest first.
    """

    system: LintedSystem
    claim: str
    timeline: Timeline
    findings: tuple[BreakingPoint, ...]
    screened: tuple[ScreenedFault, ...]
    not_tried: tuple[str, ...]
    """The single disturbances for which the budget was too small."""
    smallest_lead: str
    """The smallest disturbance that did harm in one run of the search, whether or not it is confirmed."""
    runs: int
    budget: int
    is_interrupted: bool = False

    def __repr__(self) -> str:
        return f"<BreakingPoints of {self.system.scenario.name}: {self.sentences[0]}>"

    @staticmethod
    def screening_rows(
        trials: Sequence[FaultTrial], system: LintedSystem, refuted: Collection[FaultPlan]
    ) -> tuple[ScreenedFault, ...]:
        """Summarize screened trials. Those in `refuted` did no such harm on fresh runs."""

        def outcome(trial: FaultTrial) -> ScreeningOutcome:
            if trial.plan in refuted:
                return "not reproduced"
            return "collapse" if trial.collapsed_runs else "violation" if trial.violated_runs else "harmless"

        return tuple(
            ScreenedFault(describe_plan(system, t.plan), tuple(one.kind for one in t.plan), outcome(t), t.mean_excess)
            for t in trials
        )

    @property
    def collapses(self) -> list[BreakingPoint]:
        """Return the findings from which at least one fresh run did not recover."""
        return [finding for finding in self.findings if finding.collapsed_runs]

    @property
    def is_complete(self) -> bool:
        """Return whether every single disturbance was tried, and any harm led to a confirmed finding."""
        is_open = not self.findings and bool(self._screened_texts("collapse", "violation"))
        return not (self.is_interrupted or self.not_tried or is_open)

    def _screened_texts(self, *outcomes: ScreeningOutcome) -> list[str]:
        return [fault.text for fault in self.screened if fault.outcome in outcomes]

    @property
    def sentences(self) -> list[str]:
        """Return the answer, followed by its evidence, what else was tried, and the limits of the search."""
        if not self.findings:
            return [self._answer_without_findings(), *self._screening_sentences(), *self._method_sentences()]
        first = self.findings[0]
        found = [first.describe_harm(self.claim), f"On those runs: {'; '.join(map(claim_sentence, first.claims))}"]
        found += filter(None, [first.cause])
        if self.collapses:
            found += [one.describe_harm(self.claim) for one in self.findings if not one.collapsed_runs][:1]
        elif self.screened and not self._screened_texts("collapse"):
            found[0] = f"None of the faults tried caused a lasting collapse. {found[0]}"
        return [*found, *self._screening_sentences(), *self._method_sentences()]

    def _answer_without_findings(self) -> str:
        if self.is_complete and self._screened_texts("not reproduced"):
            return f"No fault broke {self.claim} on fresh runs, but some did in a single run of the search"
        if self.is_complete:
            pairs = sum(len(fault.kinds) > 1 for fault in self.screened)
            tried = f"{len(self.screened) - pairs} single faults and {pairs} pairs"
            return f"{self.claim} held without a collapse under {tried}"
        cause = "Interrupted" if self.is_interrupted else "Cannot tell within this budget"
        if suspect := self.smallest_lead or next(iter(self._screened_texts("collapse", "violation")), ""):
            return f"{cause}; one run failed when {suspect}, which is not confirmed"
        return f"{cause}; {len(self.screened)} faults met the claim, and {len(self.not_tried)} were not tried"

    def _screening_sentences(self) -> list[str]:
        resume = resume_advice(self.budget, is_interrupted=self.is_interrupted)
        groups = {
            "No recovery at full strength, in one run each": self._screened_texts("collapse"),
            "Violated the claim at full strength, in one run each": self._screened_texts("violation"),
            "Did less harm on fresh runs than in the search": self._screened_texts("not reproduced"),
            "Met the claim at full strength, in one run each": self._screened_texts("harmless"),
            f"Not tried; {resume} resumes the search": self.not_tried,
        }
        return [
            f"{label} ({len(texts)}): {'; '.join(truncate_names(texts, MAX_NAMED))}"
            for label, texts in groups.items()
            if texts
        ]

    def _method_sentences(self) -> list[str]:
        system, timeline = self.system, self.timeline
        start, warmup, end = map(
            format_configured_duration, (timeline.fault_at_s, timeline.warmup_s, timeline.duration_s)
        )
        found = [f"{self.runs:,} runs. Faults begin at {start}, and the claim is judged from {warmup} to {end}"]
        arrivals = [source.arrivals for source in system.model.sources]
        omitted = list(system.without_faults())
        omitted += ["load spikes"] if any(isinstance(one, Spike) for one in arrivals) else []
        if omitted:
            found.append(f"The file's own {listed(omitted)} are left out")
        if not all(isinstance(one, (*STEADY, Spike)) for one in arrivals):
            found.append("The load changes over time; to test another moment, such as the peak, change run.warmup")
        if system.scenario.unknowns_in(system.variant):
            found.append("The unknowns have their most plausible values; with others, smaller faults may be enough")
        return found

    def finding_rows(self) -> list[dict[str, Any]]:
        """Return the rows of `to_frame` as plain data."""
        columns = ("runs", "violated_runs", "collapsed_runs", "recovery_s")
        return [{"fault": one.text} | {name: getattr(one, name) for name in columns} for one in self.findings]

    def to_frame(self) -> "pd.DataFrame":
        """Return one row per finding, with the runs that it broke and the time to recover in seconds."""
        return make_data_frame(self.finding_rows())

    def screening_frame(self) -> "pd.DataFrame":
        """Return one row per screened disturbance, with its `outcome` and the share of the allowance that it used."""
        return make_data_frame([{"fault": f.text, "outcome": f.outcome, "excess": f.excess} for f in self.screened])

    def plot(self, *, ax: Any = None) -> Any:
        """Plot the runs of each finding over time; without findings, how close each fault came to the claim's limit."""
        return self._figure(ax)

    def scenario_text(self, finding: BreakingPoint, folder: Path) -> str:
        """Return a scenario that reproduces a finding when it is saved in `folder`. `dsim check` judges its claim."""
        scenario, variant = self.system.scenario, self.system.variant
        is_lasting = finding.collapsed_runs and finding.plan
        claims = [self.claim, *([f"recovery < {ascii_duration(finding.observed_s)}"] if is_lasting else [])]
        title = finding.describe_harm(self.claim)
        return finding_text(scenario.changed(finding.changes, [variant]), variant, title, claims, folder)

    def save(self, folder: str | Path) -> list[Path]:
        """Write one scenario per finding into a new or empty folder, and return their paths. Raises: DsimError."""
        texts = {}
        for number, finding in enumerate(self.findings, 1):
            words = [word for one in finding.plan for word in (one.kind, one.target) if word] or ["no-fault"]
            name = re.sub(r"[^\w-]", "-", "-".join(words))[:80]
            texts[f"{number}-{name}.yaml"] = self.scenario_text(finding, Path(folder))
        with atomic_output_folder(Path(folder)) as partial:
            for name, text in texts.items():
                (partial / name).write_text(text, "utf-8", newline="\n")
        return [Path(folder) / name for name in texts]


def finding_text(scenario: Scenario, variant: str, title: str, claims: Sequence[str], folder: Path) -> str:
    """Return one variant with its overrides as a scenario of its own, to be saved in `folder`."""
    assert scenario.file is not None
    tree = LintedSystem(scenario, variant, "").yaml_tree
    entries = {"scenario": scenario.name, "title": title} | {k: v for k, v in tree.items() if k not in TEXTS}
    lines = [
        line for key, value in (entries | {"expect": list(claims)}).items() for line in entry_lines(key, value, 0, STEP)
    ]
    written = load_text("\n".join(lines) + "\n", scenario.file.name, folder=scenario.file.folder)
    return text_for_other_folder(written, folder)
