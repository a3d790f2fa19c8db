"""Word the events of a causal chain, with the settings that timed them."""

__lazy_modules__ = ["sim.answer.causes.link", "sim.systems.failures.loss"]

import math
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property

from sim.answer.causes.link import Link
from sim.answer.why.event_kinds import FAULT, KINDS, OF_MEMBER
from sim.answer.why.event_log import CausalLog, Event
from sim.core.names import NumberedName
from sim.core.timer_names import TimedEvent, TimerNames, timer_names
from sim.core.units import format_share
from sim.core.words import listed, truncate_names
from sim.scenario.analysis.timers import REFILLS_IN, Timer, Timers
from sim.scenario.sections.document import ScenarioForm
from sim.systems.failures.loss import Loss

MOST_NAMED, MOST_SERVICES = 3, 4
AT_ONCE_S = 0.1
VERBS = {
    "crash": "[crashes|crash]",
    "pause": "[hangs|hang]",
    "restart": "[stops|stop] for a restart",
    "outage": "[goes|go] down",
}


@dataclass
class EventText:
    """Words the events of one run."""

    log: CausalLog
    form: ScenarioForm

    def link(self, wave: Sequence[Event]) -> Link:
        """Return the line of a causal chain for events of one kind that happened together."""
        first, last, text = wave[0], wave[-1], self.text(wave)
        if first.kind == FAULT:
            return Link(text, first.time_s, FAULT, first.subject)
        setting = ", ".join(timer.as_written for timer in self.timers([first]))
        text += f" ({setting})" if setting else ""
        until_s = max(event.until_s for event in wave)
        if (first.is_without_quorum or first.kind == "preserving") and until_s < self.log.run.end_s:
            text += f" until {until_s:.1f} s"
        text += f", the last at {last.time_s:.1f} s" if last.time_s - first.time_s >= 0.1 else ""
        event, subject = first.logged[2:4] if first.logged else (FAULT, f"{first.subject} out of memory")
        cause_s = first.cause.time_s if first.cause else None
        return Link(text, first.time_s, event, subject, cause_s, setting, first.is_recovery)

    def text(self, wave: Sequence[Event]) -> str:
        """Return what happened in events of one kind, without their times."""
        first = wave[0]
        if first.kind == FAULT:
            return self._fault_text(wave)
        actors = [event.detail if event.kind in OF_MEMBER else event.subject for event in wave]
        template = _inflected(KINDS[first.kind].text, len(set(actors)))
        if len(set(actors)) > MOST_NAMED:
            template = template.replace("the new instances ", "")  # the subjects already say what they are
        if first.is_without_quorum:
            template = "the leader of {subjects} last hears from a quorum"
        elif (first.kind, first.detail) == ("unwritable", "follows another"):  # it may have refused writes for long
            template = _inflected("{subjects} [becomes a replica|become replicas]", len(set(actors)))
        detail = self.names(actors) if first.kind in OF_MEMBER else first.detail
        if template.startswith("{detail}") and any(one.name == detail for one in self.log.model.sources):
            detail = f"the balancer of {detail}"
        subjects = self.names((event.subject for event in wave), are_at_once=wave[-1].time_s - first.time_s < AT_ONCE_S)
        return template.format(subjects=subjects, service=first.service, component=first.component, detail=detail)

    def names(self, subjects: Iterable[str], *, are_at_once: bool = False) -> str:
        """Return some instances: by name if they are few, and otherwise by service.

        They are "all" only if they were struck at once, which those of a rolling restart are not."""
        names = sorted(set(subjects), key=lambda name: (NumberedName.parse(name).group, len(name), name))
        if len(names) <= MOST_NAMED or not all(name in self.log.owner for name in names):
            return listed(truncate_names(names, MOST_NAMED, least_hidden=2))
        services = list(dict.fromkeys(self.log.owner[name] for name in names))
        is_whole = are_at_once and len(services) <= 1 and set(names) == self.log.members[services[0]]
        count = "all" if is_whole else f"{len(names):,}"
        return f"{count} instances of {listed(truncate_names(services, MOST_SERVICES, least_hidden=2))}"

    def _fault_text(self, wave: Sequence[Event]) -> str:
        first, faults = wave[0], [event.fault for event in wave if event.fault]
        if not faults:
            return f"the rollout “{first.subject}”{f' of {first.service}' if first.service else ''} begins"
        kind = next((one.kind for one in self.log.outline.faults if one.name == first.subject), "")
        kind = getattr(self.form.failures.get(first.component), "kind", kind)
        names = [one.target if one.target_kind in ("instance", "service") else one.subject for one in faults]
        subject = self.names(names, are_at_once=wave[-1].time_s - first.time_s < AT_ONCE_S)
        text = f"{subject} {_inflected(VERBS.get(kind, f'[is|are] {faults[0].condition}'), len(names))}"
        text = {"partition": f"a partition cuts the {subject}", "drain": f"a drain of {subject} begins"}.get(kind, text)
        # A message of several packets is more likely to lose one.
        if faults[0].touches_network and isinstance(faults[0], Loss):
            text = f"{subject} loses {format_share(faults[0].probability, 3)} of its packets"
        episodes = (one for one in self.log.events if one.kind == FAULT and one.component == first.component)
        count = math.ceil(len({one.time_s for one in episodes}) / len({one.time_s for one in wave}))
        if count == 1 and first.component == text:  # the canvas names a fault by what it does
            return text
        return f"{text} (“{first.component}”{f', one of {count:,} such faults' if count > 1 else ''})"

    def timers(self, events: Sequence[Event]) -> tuple[Timer, ...]:
        """Return the timers and limits that made some events happen, as the run has recorded them."""
        names = dict.fromkeys(name for event in events for name in self._timer_names(event))
        return tuple(dict.fromkeys(timer for name in names if (timer := self.all_timers.find(name)) and timer.value))

    def _timer_names(self, event: Event) -> TimerNames:
        if event.kind == "emptied":
            return timer_names(event.service, REFILLS_IN)
        if (line := event.logged) is None:
            return ()
        earlier = (one.timers for one in reversed(self._timed_events.get(line.series, ())) if one.from_s <= line.time_s)
        return next(earlier, ())

    @cached_property
    def all_timers(self) -> Timers:
        return Timers(self.form, self.log.model)

    @cached_property
    def _timed_events(self) -> dict[tuple[str, str, str], list[TimedEvent]]:
        found: dict[tuple[str, str, str], list[TimedEvent]] = {}
        for event in self.log.run._timed_events:
            found.setdefault((event.component, event.event, event.subject), []).append(event)
        return found


def _inflected(template: str, count: int) -> str:
    """Choose the singular or the plural in each `[a|b]`."""
    return re.sub(r"\[(.*?)\|(.*?)]", r"\1" if count == 1 else r"\2", template)
