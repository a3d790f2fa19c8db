"""The handlers themselves: sequential calls, fan-out, declared service time and errors."""

import math
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from statistics import fmean
from typing import Any

from sim.accounting.account import Account
from sim.accounting.holders import declared_time_s
from sim.accounting.measured import MeasuredResource
from sim.accounting.mechanisms.machines import DEMAND_KEYS, faster_store
from sim.accounting.registry import mechanism
from sim.accounting.resource import HELD, INHERENT, LIKELY, POSSIBLE, STRUCTURAL, Changes, Relaxation, Resource
from sim.accounting.settings import Edge, called_services, written_steps
from sim.accounting.timers import round_duration
from sim.core.errors import DsimError
from sim.core.units import ascii_duration, format_share, parse_count
from sim.model.steps import STEP_FORMS
from sim.model.steps.cpu import Cpu
from sim.model.steps.hooked import Hooked
from sim.model.steps.step import walk_steps

MIN_SEQUENCE, MIN_FAN_OUT = 3, 5
HEAVY_TAIL_CV = 1.9


def _call_times_s(account: Account, caller: str, callees: Iterable[str]) -> list[float]:
    edges_to: dict[str, list[Edge]] = {}
    for edge in account._edges_from(caller):
        edges_to.setdefault(edge.to.service, []).append(edge)
    return [account.call_latency_s(edges_to.get(callee, ())) for callee in callees]


def _latency_share(account: Account, name: str, time_s: float) -> float:
    return min(time_s / (account.service_latency_s(name) or time_s or 1.0), 1.0)


@mechanism("sequential calls", keys="step.repeat step.call")
def sequences(account: Account) -> Iterator[Resource]:
    for name, step in account.steps("repeat"):
        if any(one.kind in ("publish", "send", "select") for one in written_steps([step.body["steps"]], "")):
            continue  # with fewer iterations, the jobs that they hand on would not be done
        if (callees := called_services(step.body["steps"])) and (times := step.body["times"]) != 1:
            each_s = sum(_call_times_s(account, name, callees))
            batched = Relaxation("one batched call that costs as much as a single one", {f"{step.key}.repeat.times": 1})
            count = max(map(int, re.findall(r"\d+", str(list(times) if isinstance(times, Mapping) else times))))
            priority = LIKELY * _latency_share(account, name, (count - 1) * each_s)
            yield MeasuredResource(
                (name, *dict.fromkeys(callees)), [batched], priority, step.key, contributes=count >= MIN_FAN_OUT
            )
    lists = {
        (name, one.key.rpartition(".")[0]): one.siblings for name, one in account.steps("call") if not one.is_branch
    }
    for (name, key), steps in lists.items():
        if len(own := [step for step in steps if "call" in step]) > 1:
            times_s = _call_times_s(account, name, callees := called_services(own))
            changed = [*(step for step in steps if "call" not in step), {"parallel": own}]
            parallel = Relaxation("the calls in parallel, if they are independent", {key: changed})
            saved = _latency_share(account, name, sum(times_s) - max(times_s))
            if len(own) < MIN_SEQUENCE and saved < INHERENT:
                continue
            priority = (LIKELY if len(own) >= MIN_SEQUENCE else POSSIBLE) * saved
            yield MeasuredResource(
                (name, *dict.fromkeys(callees)), [parallel], priority, key, contributes=saved >= INHERENT
            )


@mechanism("fan-out", keys="step.parallel")
def fan_outs(account: Account) -> Iterator[Resource]:
    for name, step in account.steps("parallel"):
        body = step.body if isinstance(step.body, Mapping) else {"of": step.body}
        width, callees = parse_count(str(body.get("times", 1))) * len(body["of"]), called_services(body["of"])
        if width < MIN_FAN_OUT or not callees or body.get("need", width) not in (width, "all"):
            continue
        times_s, need = _call_times_s(account, name, callees), math.floor(0.9 * width)
        if max(times_s) > 3 * fmean(times_s):  # one slow callee, not the width
            continue
        edges = [edge for edge in account.edges if edge.client == name and edge.to.service in callees]
        hedge = {"after": round_duration(2 * max(times_s)), "attempts": 2}
        relaxations = [
            Relaxation(f"a hedged request after {hedge['after']}", account.calls.change(edges, "hedge", hedge)),
            Relaxation(
                f"a partial answer from {need} of {width} calls", {f"{step.key}.parallel": {**body, "need": need}}
            ),
        ]
        is_spread = (
            len(set(callees)) == 1 or max(account.share(account.downstream(one)) for one in set(callees)) < STRUCTURAL
        )
        pooled = [pool.service for pool in account.outline.pools if pool.client == name and pool.service in callees]
        is_queued = account.share(pooled, "line", "way", "silent", "barred") > STRUCTURAL  # in the caller's own limit
        priority = POSSIBLE if is_queued else HELD
        yield MeasuredResource((name, *dict.fromkeys(callees)), relaxations, priority if is_spread else 0.0, step.key)


def _faster(account: Account, name: str, kind: str) -> Changes:
    scale = getattr(account.form.services[name], f"{kind}_scale")
    return {f"services.{name}.{kind}_scale": format_share((scale or 1.0) / 4, 3)}


@mechanism(
    "service time",
    "work",
    keys=(
        "step.cpu step.io step.choose service.cpu service.io service.cpu_scale service.io_scale service.message_cpu "
        "service.cpu_share service.cpu_wait store.read_io store.write_io"
    ),
)
def service_times(account: Account) -> Iterator[Resource]:
    for name, service, _ in account.written_services():
        handlers = [
            one
            for one in service.endpoints
            if (scope := account.runs[0].scope_of.get(("endpoint", f"{name}.{one.name}"))) and scope.total.offered
        ]
        routines: list[Any] = [*handlers, *service.workers]
        steps = {one.name: account._costs.mean_steps(name, one) for one in routines}
        slowest = max(routines, key=lambda one: declared_time_s(steps[one.name]), default=None)
        if slowest is None or not (total_s := declared_time_s(steps[slowest.name])):
            continue
        is_cpu_bound = declared_time_s(steps[slowest.name], (Cpu,)) > total_s / 2
        kind, noun = ("cpu", "CPU time") if is_cpu_bound else ("io", "I/O time")
        waiting_s = account.waiting_s([name], "work")
        faster = Relaxation(f"less {noun} in {name}", _faster(account, name, kind))
        evidence = max(
            math.sqrt(account.share([name], "work")),
            STRUCTURAL * min(10 * total_s / (account.waiting_s(account.services) or total_s), 1.0),
        )
        yield MeasuredResource((name,), [faster], INHERENT * evidence, waiting_s=waiting_s)
    for name, _ in account.stores():
        if waiting_s := account.waiting_s([name], "work", "fails"):
            relaxations = faster_store(account, name, (*DEMAND_KEYS, "read_io", "write_io"), "service time")
            yield MeasuredResource((name,), relaxations, POSSIBLE, waiting_s=waiting_s)


@mechanism("heavy-tailed service time", "condition")
def heavy_tails(account: Account) -> Iterator[Resource]:
    for kind in ("cpu", "io"):
        times = [(name, step.key, step.body) for name, step in account.steps(kind)]
        times += [
            (name, f"services.{name}", keys[kind]) for name, _, keys in account.written_services() if kind in keys
        ]
        for name, key, written in times:
            with suppress(ValueError, DsimError):  # samples in a file
                time = getattr(STEP_FORMS[kind].model_validate({kind: written}), kind)
                if 0.0 < (HEAVY_TAIL_CV * time.mean()) ** 2 < time.variance():
                    even = Relaxation("the same mean for all", {f"{key}.{kind}": ascii_duration(time.mean())})
                    yield MeasuredResource((name,), [even], LIKELY, f"{key}.{kind}")


@mechanism("application errors", "work", keys="step.fail service.fail")
def errors(account: Account) -> Iterator[Resource]:
    users = [scope for run in account.runs for scope in run.scopes if scope.kind in ("source", "done")]
    visible = any(scope.unsuccessful_count for scope in users)  # otherwise retries hide the errors
    failing_steps: dict[str, dict[str, object]] = {}
    for owner, step in account.steps("fail"):
        if ".else." not in step.key:
            failing_steps.setdefault(owner, {})[f"{step.key}.fail"] = step.body
    for name, _, written in account.written_services():
        shares = failing_steps.get(name, {})
        shares |= {f"services.{name}.fail": written["fail"]} if "fail" in written else {}
        if shares and (failed := account.outcomes(name, "error")):
            flawless = Relaxation(f"no errors in {name}", dict.fromkeys(shares, "0%"))
            edges = [edge for edge in account._edges_to(name) if not edge.policy.retry]
            retry = account.calls.change(edges, "retry", {"attempts": 3})
            retried = Relaxation(f"3 attempts at {name}, if the calls are idempotent", retry)
            yield MeasuredResource(
                (name,),
                [flawless],
                LIKELY * max(account.significance(failed) * visible, INHERENT),
                rejections=failed,
                remedies=[retried],
            )


@mechanism("plugin step")
def plugin_steps(account: Account) -> Iterator[Resource]:
    for name, service, _ in account.written_services():
        for kind in dict.fromkeys(step.step for step in walk_steps(service.steps) if isinstance(step, Hooked)):
            if changes := {step.key: {"io": "0s"} for owner, step in account.steps(kind) if owner == name}:
                removal = Relaxation(f"no step {kind}", changes)
                yield MeasuredResource((name,), [removal], STRUCTURAL, f"{kind} of {name}")
