"""Resolve the `run` section: duration, warm-up and time windows, with their defaults and checks."""

from collections.abc import Iterable

from sim.core.traffic import Arrivals, Closed, Diurnal, Steps, Trace
from sim.core.traffic.once import OneJob
from sim.core.traffic.varying import PiecewiseLinearRate
from sim.core.units import format_count, format_duration
from sim.core.words import listed
from sim.model import RunPlan, Source
from sim.scenario.findings import Findings
from sim.scenario.sections.document import AUTO, RunForm, ScenarioForm

WINDOWS = 600
"""Maximum number of time series windows in a run when `run.window` is not set."""
MAX_WINDOWS = 10_000
WINDOWS_S = (1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200, 86400)
WARMUP_SHARE = 0.1


def run_plan(form: RunForm, findings: Findings) -> RunPlan:
    window = form.window or _default_window(form.duration)
    if form.duration / window > MAX_WINDOWS:
        text = f"got {format_duration(window)}, which makes {form.duration / window:,.0f} windows"
        advice = (
            f"must make at most {MAX_WINDOWS:,}; write e.g. window: {format_duration(_default_window(form.duration))}"
        )
        findings.add(form, ("window",), f"{text}; {advice}", ("run", "duration"))
    return RunPlan(
        duration_s=form.duration,
        warmup_s=_warmup_s(form, findings),
        drain_s=form.drain,
        window_s=window,
        seed=form.seed,
        replications=form.replications,
        record=form.record[0],
        record_share=form.record[1],
        max_in_flight=form.max_in_flight,
        depth_limit=form.depth_limit,
        warmup_auto=form.warmup == AUTO,
        sampling=form.sampling,
    )


def counts_later_work(form: ScenarioForm) -> bool:
    """Return whether the scenario covers more time than its runs, so that the long run counts the scheduled faults and
    rollouts that begin after them."""
    if form.run.long_run != "auto":
        return form.run.long_run == "always"
    periods_s = (traffic.slo.per or 0.0 for traffic in form.traffic.values() if traffic.slo)
    repeats_s = (entry.repeat or 0.0 for section in (form.failures, form.rollouts) for entry in section.values())
    return any(time_s > form.run.duration for time_s in (*periods_s, *repeats_s))


def check_auto_warmup(form: ScenarioForm, findings: Findings) -> None:
    """Check that with `warmup: auto`, which looks for one steady state, nothing is scheduled that changes it."""
    if form.run.warmup != AUTO:
        return
    why = [f"failures ({listed(form.failures)})"] if form.failures else []
    why += ["chaos"] if form.chaos else []
    why += [f"rollouts ({listed(form.rollouts)})"] if form.rollouts else []
    why += [
        f"{name}'s {type(source.arrivals).name}"
        for name, source in form.traffic.items()
        if _is_time_varying(source.arrivals)
    ]
    if why:
        text = f"got auto with {listed(why)}; must be a time, because such a system has no single"
        text += f" steady state; write e.g. warmup: {format_duration(form.run.duration * WARMUP_SHARE)}"
        findings.add(form.run, ("warmup",), text, ("failures",), ("chaos",), ("rollouts",), ("traffic",))


def check_closed_users(form: ScenarioForm, sources: Iterable[Source], findings: Findings) -> None:
    """Check that `max_in_flight` allows one request for each closed-loop user, and that a `convoy` can form."""
    for name, traffic in form.traffic.items():
        if isinstance(arrivals := traffic.arrivals, Closed) and arrivals.convoy:
            can_form = arrivals.users > 1 and arrivals.has_regular_think_time
            text = "a convoy needs several users with a nearly constant think time; remove it"
            findings.record_setting_effect(form, ("traffic", name, "arrivals", "closed", "convoy"), can_form, text)
    closed = {source.name: source.arrivals.users for source in sources if isinstance(source.arrivals, Closed)}
    users, limit = sum(closed.values()), form.run.max_in_flight
    if users > limit:
        given = f"{format_count(users)} users{' in all' if len(closed) > 1 else ''}"
        text = f"got {given}, but run.max_in_flight is {format_count(limit)}; must be at most that"
        place = ("traffic", max(closed, key=closed.__getitem__), "arrivals", "closed", "users")
        findings.add(form, place, f"{text}; raise run.max_in_flight", ("run", "max_in_flight"))


def _warmup_s(form: RunForm, findings: Findings) -> float:
    if form.warmup == AUTO:
        return 0.0
    warmup = form.duration * WARMUP_SHARE if form.warmup is None else float(form.warmup)
    if warmup >= form.duration:
        text = f"got {format_duration(warmup)} in a run of {format_duration(form.duration)}; must be shorter"
        advice = f"write e.g. warmup: {format_duration(form.duration * WARMUP_SHARE)}"
        findings.add(form, ("warmup",), f"{text}; {advice}", ("run", "warmup"), ("run", "duration"))
    return warmup


def _default_window(duration_s: float) -> float:
    """Return the shortest round window length that gives at most `WINDOWS` windows."""
    return next((float(step) for step in WINDOWS_S if duration_s / step <= WINDOWS), duration_s / WINDOWS)


def _is_time_varying(arrivals: Arrivals) -> bool:
    """Return whether an arrival rate changes over time. A recorded trace may."""
    if isinstance(arrivals, Steps):
        return len({rate for _, rate, _ in arrivals.segments()}) > 1
    return isinstance(arrivals, PiecewiseLinearRate | Diurnal | Trace | OneJob)
