"""Lint rules for queues, such as those of SQS, that deliver a message again when its visibility timeout expires."""

import math
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.units import ascii_duration
from sim.model import Service, Threads
from sim.model.messaging import Consumption
from sim.search.linting.figures import PROCESSED_TWICE, REDELIVERIES
from sim.search.linting.rule import LintFix, LintSuspicion, LintTrial, Urgency, rule
from sim.search.linting.steps import added_step_overrides
from sim.search.linting.trials import baseline_changes, load_factor_overrides, unmodified_scenario_trial
from sim.search.system import LintedSystem
from sim.systems.roles import VisibilityTimeoutQueue

DEVIATIONS = 3.6
"""Distance from the mean to the p99 of an exponential distribution, in standard deviations."""
MAX_VISIBILITY_TIMEOUT_S = 12 * 3600.0
POISON = {"fail": "1%", "draw": "request"}
"""The step that makes the same messages fail at every delivery."""
TRIAL_TIMEOUTS, TRIAL_MESSAGES = 60, 5000
"""The length of the trial with poison messages, in visibility timeouts, and the most messages that it needs."""
MAX_RECEIVES = 5


class _ConsumedQueue(NamedTuple):
    """A queue with a visibility timeout, and one service that consumes it."""

    service: Service
    consumption: Consumption
    settings: VisibilityTimeoutQueue
    holds_dead_letters: bool
    queues_key: str
    """The dotted key of the broker's `queues`."""

    @property
    def name(self) -> str:
        return f"{self.consumption.broker}.{self.consumption.queue}"

    @property
    def key(self) -> str:
        """The dotted key of the queue's settings."""
        return f"{self.queues_key}.{self.consumption.queue}"


@rule
def visibility_timeout(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag timeouts that can expire while a message is processed, or while it waits for a worker after a prefetch."""
    for queue in _consumed_queues(system):
        service, timeout_s = queue.service, queue.settings.visibility_timeout_s
        with np.errstate(invalid="ignore", over="ignore"):
            times = system.loads.times.residence[service.name, queue.consumption.endpoint]
            mean_s, spread_s = float(times.mean.max()), math.sqrt(max(float(times.variance.max()), 0.0))
        prefetch, batch = queue.consumption.how.at_once, queue.consumption.how.batch
        handlers = prefetch / queue.consumption.how.batch_size
        rounds = math.ceil(handlers / service.concurrency.workers) if isinstance(service.concurrency, Threads) else 1
        if getattr(queue.consumption.how, "ack", "") == "before":  # a message is deleted when its own round begins
            rounds -= 1
        held_s = rounds * mean_s + DEVIATIONS * math.sqrt(rounds) * min(spread_s, 3.0 * mean_s)
        held_s += batch.wait_s if batch else 0.0
        if not timeout_s < held_s < math.inf:
            continue
        longer_s = min(float(f"{3.0 * held_s:.1g}"), MAX_VISIBILITY_TIMEOUT_S)
        waiting = f", including its wait among {prefetch:,} prefetched messages" if rounds > 1 else ""
        yield LintSuspicion(
            service.name,
            f"The visibility timeout of {format_configured_duration(timeout_s)} of {queue.name} is too short",
            f"{service.name} may hold a message for {format_quantity(held_s, 'time', 2)}{waiting}. After the timeout, "
            "the message is delivered again.",
            system.source_location(f"{queue.key}.visibility_timeout"),
            (unmodified_scenario_trial(system, PROCESSED_TWICE),),
            (
                LintFix(
                    f"a visibility timeout of {format_configured_duration(longer_s)}",
                    {f"{queue.key}.visibility_timeout": ascii_duration(longer_s)},
                ),
            ),
            system.dependent_request_share(service.name),
        )


@rule
def no_dead_letters(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag queues in which a message that always fails returns for ever. Fitted queues are skipped, because their
    source does not show the redrive policy."""
    for queue in _consumed_queues(system):
        how = queue.consumption.how
        if queue.settings.max_receives or how.retry_policy or not how.requeues_failures or queue.holds_dead_letters:
            continue
        poisoned = added_step_overrides(system, queue.service.name, queue.consumption.endpoint, POISON)
        if system.scenario.origins.lookup(queue.key) or not poisoned:
            continue
        length_s = TRIAL_TIMEOUTS * max(queue.settings.visibility_timeout_s, 2.0)
        factor = TRIAL_MESSAGES / (length_s * system.rates_per_s[queue.service.name])
        changes = baseline_changes(system, length_s) | (load_factor_overrides(system, factor) if factor < 1.0 else {})
        changes |= {"run.window": "null"} if system.form.run.window else {}  # the trial may be far longer than the run
        text = f"1 % of the messages always fail, for {format_configured_duration(length_s)}"
        text += f" at {format_quantity(factor, 'share', 2)} of the load" if factor < 1.0 else ""
        dead_letters = f"{queue.consumption.queue}-dead"
        cure = {f"{queue.queues_key}.{dead_letters}": "{}", f"{queue.key}.dead_letters": dead_letters}
        yield LintSuspicion(
            queue.service.name,
            f"{queue.name} has no dead-letter queue",
            "A message that always fails is delivered again after each visibility timeout, so such messages pile up.",
            system.source_location(queue.key),
            (LintTrial(text, changes | poisoned, Urgency.TROUBLE, REDELIVERIES),),
            (
                LintFix(
                    f"a dead-letter queue after {MAX_RECEIVES} receives",
                    cure | {f"{queue.key}.max_receives": str(MAX_RECEIVES)},
                ),
            ),
            0.01 * system.dependent_request_share(queue.service.name),
        )


def _consumed_queues(system: LintedSystem) -> Iterator[_ConsumedQueue]:
    for service in system.active_services:
        for consumption in service.consumes:
            rules, name = system.services[consumption.broker].broker, consumption.queue
            if rules and isinstance(settings := rules.queues.get(name), VisibilityTimeoutQueue):
                (kind,) = system.value_in_file(f"stores.{consumption.broker}")
                queues_key = f"stores.{consumption.broker}.{kind}.queues"
                yield _ConsumedQueue(service, consumption, settings, name in rules.last_resorts(), queues_key)
