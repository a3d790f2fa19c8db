"""After Ctrl-C a search reports the runs that finished, and does not ask for a larger budget."""

import re
import signal
import subprocess
import sys
from functools import partial

import pytest

import sim
from sim.experiment.running import jobs
from sim.search.capacity import highest_load
from sim.search.interim import interim_answers
from sim.ui.cli.commands import _GROUPS

SHOP = """
run: {duration: 20s, warmup: 2s}
services:
  web: {instances: 6, cores: 1, steps: [{cpu: exponential(15ms)}, {call: db}]}
  db: {instances: 6, cores: 1, cpu: exponential(25ms)}
traffic: {users: {to: web, arrivals: poisson(10/s)}}
"""
SEARCHES = {
    "rank": partial(sim.rank, metric="mean"),
    "advise": partial(sim.advise, claim="p95 < 1s", vary="services.*.instances"),
    "break": sim.break_,
}


@pytest.mark.parametrize("name", SEARCHES)
def test_only_finished_runs_are_reported(name, monkeypatch):
    finished, simulate = [], jobs.simulate_job

    def interrupt_the_eighth(job, report):
        if len(finished) == 7:
            raise KeyboardInterrupt
        finished.append(job)
        return simulate(job, report)

    monkeypatch.setattr(jobs, "simulate_job", interrupt_the_eighth)
    found = SEARCHES[name](sim.load_text(SHOP, "shop.yaml"), workers=1)
    assert found.is_interrupted and found.runs == 7 and "--budget" not in " ".join(found.sentences)
    if name == "break":
        assert found.screened and not {fault.text for fault in found.screened} & set(found.not_tried)


INTERIM = {
    "capacity": (partial(sim.capacity, claim="p95 < 1s"), r"holds at (\d+)/s and fails at", 2),
    "capacity --over": (partial(sim.least, claim="p95 < 1s", over="services.db.instances=1..8"), r"(holds with 8)", 10),
    "advise": (SEARCHES["advise"], r"cheapest design .* is services\.(\w+)", 30),
    "break": (SEARCHES["break"], r"(one run failed when)", 30),
    "rank": (SEARCHES["rank"], r"measured, (\S+) matters most", 200),
    "rank --budget": (partial(SEARCHES["rank"], budget=56), r"screening suggests (\S+)", 20),
    "lint": (sim.lint, r"(.{15})", 60),
}
"""Each search, its first useful interim answer with the part that its result must repeat, and the most runs to it."""


def test_the_interim_answer_of_every_search_is_tested():
    assert {name.split()[0] for name in INTERIM} == {"capacity", *_GROUPS["Search"]}  # that is listed as essential


@pytest.mark.parametrize("name", INTERIM)
def test_the_interim_answer_is_kept_after_an_interrupt(name, monkeypatch):
    (search, pattern, most_runs), finished, matches, simulate = INTERIM[name], [], [], jobs.simulate_job

    def interrupt_after_an_answer(job, report):
        if matches:
            raise KeyboardInterrupt
        finished.append(job)
        return simulate(job, report)

    monkeypatch.setattr(jobs, "simulate_job", interrupt_after_an_answer)
    text = SHOP.replace("instances: 6", "instances: 1") if name == "lint" else SHOP  # lint needs a second suspicion
    with interim_answers(lambda text, _: matches.extend(re.findall(pattern, text))):
        found = search(sim.load_text(text, "shop.yaml"), workers=1)
    assert found.is_interrupted and len(finished) <= most_runs
    assert matches[-1].lower() in str(found).lower()


@pytest.mark.slow
def test_the_first_range_does_not_change_the_capacity(monkeypatch):
    search = partial(sim.capacity, sim.load_text(SHOP, "shop.yaml"), "p95 < 1s", replications=2, workers=1)
    probed = search()
    monkeypatch.setattr(highest_load, "probe_loads", lambda *_: None)
    assert str(probed) == str(search())


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX signals")
@pytest.mark.parametrize("is_stuck", [False, True])
def test_an_answer_survives_the_watchdog(is_stuck):
    """A report may take longer than the grace period; a search that does not stop leaves its interim answer."""
    program = f"""
import time
from sim.search.interim import report_interim
from sim.ui.cli import interrupt, progress
interrupt.install_watchdog()
progress._LOGGED_AFTER_S, interrupt._REPORTING_S = 0, {0.1 if is_stuck else 60}
with progress.status_line(False, lambda: None) as show:
    try:
        report_interim("it holds")
        show("searching")
        time.sleep(60)
    except KeyboardInterrupt:
        time.sleep({60 if is_stuck else 2} * interrupt.GRACE_S)
print("report")
"""
    with subprocess.Popen(
        [sys.executable, "-c", program], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        assert process.stderr.readline() == "So far: it holds\n"
        process.send_signal(signal.SIGINT)
        stdout, stderr = process.communicate(timeout=60)
    assert (stdout, stderr.splitlines()[:1]) == (("", ["So far: it holds"]) if is_stuck else ("report\n", []))


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX signals")
def test_a_second_interrupt_during_the_report_leaves_the_interim_answer():
    program = """
import signal
from sim.search.interim import report_interim
from sim.ui.cli import interrupt, progress
interrupt.install_watchdog()
try:
    with progress.status_line(False, lambda: None):
        try:
            report_interim("it holds")
            signal.raise_signal(signal.SIGINT)
        except KeyboardInterrupt:
            pass
    signal.raise_signal(signal.SIGINT)
    print("report")
except KeyboardInterrupt:
    raise SystemExit(interrupt.report_interrupt())
"""
    process = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60)
    assert (process.returncode, process.stdout) == (130, "")
    assert process.stderr.splitlines() == ["So far: it holds", "Interrupted; no results were written."]
