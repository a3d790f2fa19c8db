"""The duration of the jobs that run once or on a schedule. They are too few for percentiles."""

from collections import Counter
from collections.abc import Iterator, Sequence

from sim.core.numbers import format_quantity
from sim.core.words import listed
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run, Scope, ScopeKind, combine_scopes

JOBS = "Jobs"
LATER = 1.01
"""Queued work is named if it ends later than the job's response by at least this factor."""


def jobs_sentence(outline: Outline, runs: Sequence[Run]) -> str:
    """Return `nightly took 31.2 s`, for all scheduled traffic classes; "" if there is none."""
    scheduled = (source.name for source in outline.sources if source.is_scheduled)
    return ". ".join(f"{name} {duration_text(runs, name)}" for name in scheduled)


def duration_text(runs: Sequence[Run], source: str) -> str:
    """Return how long the jobs of a scheduled traffic class took, or how else they ended, without a subject."""
    jobs = combine_scopes([run.scope("source", source) for run in runs])
    outcomes = [listed(list(_outcomes(jobs, len(runs))))] if jobs.cohort.offered else []
    return "; ".join([*outcomes, *_caveats(runs, source)])


def job_caveats(outline: Outline, runs: Sequence[Run]) -> str:
    """Return what the duration of the scheduled traffic classes does not say, or ""."""
    caveats = ((source.name, _caveats(runs, source.name)) for source in outline.sources if source.is_scheduled)
    return ". ".join(f"{name}: {'; '.join(clauses)}" for name, clauses in caveats if clauses)


def _caveats(runs: Sequence[Run], source: str) -> list[str]:
    jobs, work = (combine_scopes([run.scope(kind, source) for run in runs]) for kind in ("source", runs[0].all_work))
    if not jobs.total.offered:
        return ["did not start before the run ended"]
    if not jobs.cohort.offered:
        return ["started during the warm-up, and was not measured; start it later, or shorten run.warmup"]
    clauses = []
    if work.unsuccessful_count > jobs.unsuccessful_count or work.latency.mean_s > LATER * jobs.latency.mean_s:
        clauses.append(f"with its queued work, it {listed(list(_outcomes(work, len(runs))))}")
    if work.cohort.unfinished or jobs.cohort.unfinished:
        waited = format_quantity(max(run.stopped_at_s for run in runs), "time", 3)
        clauses.append(f"the simulation ended at {waited}, so raise run.duration or run.drain")
    elif any(_ended_in_drain(run, runs[0].all_work, source) for run in runs):
        clauses.append("it ended after run.duration, when new requests were no longer measured, so raise that")
    return clauses


def _outcomes(jobs: Scope, run_count: int) -> Iterator[str]:
    """Yield a phrase for the jobs that succeeded, for those that failed, and for the unfinished ones."""
    total, latency = jobs.cohort.offered, jobs.latency
    noun = "runs" if total == run_count else "jobs"

    def among(count: int) -> str:
        return "" if count == total else f" in {count:,} of {total:,} {noun}"

    if latency.count:
        mean, least, most = (format_quantity(one, "time", 3) for one in (latency.mean_s, latency.min_s, latency.max_s))
        yield f"took {mean}" + ("" if least == most else f" on average ({least} to {most})") + among(latency.count)
    if failures := +Counter({outcome: n for outcome, n in jobs.cohort.outcomes.items() if outcome != "ok"}):
        yield f"failed ({', '.join(failures)}){among(failures.total())}"
    if jobs.cohort.unfinished:
        yield f"was unfinished{among(jobs.cohort.unfinished)}"


def _ended_in_drain(run: Run, kind: ScopeKind, source: str) -> bool:
    """Return whether a job succeeded after the time series, which end at `run.duration`."""
    in_time = sum(columns["ok"].sum() for _, columns in run.windows.columns_of_scopes(kind, [source]))
    return bool(run.scope(kind, source).total.outcomes["ok"] > in_time)
