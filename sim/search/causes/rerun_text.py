"""Say what each rerun changed, and what was measured then."""

from collections.abc import Iterator, Mapping, Sequence
from statistics import fmean

from sim.accounting.phrases import duration
from sim.accounting.timers import FOREVER_S
from sim.answer.causes.harm import NOTABLE_SHARE, Harm
from sim.answer.causes.rerun_results import Rerun
from sim.core.units import ascii_duration
from sim.core.words import listed
from sim.model.forms.scalar import to_inline_yaml
from sim.search.causes.reruns import Counterfactual, Reruns
from sim.search.causes.settings import COUNTED_KINDS, Setting, declared_settings


def describe_reruns(reruns: Reruns, decisive: Sequence[Counterfactual]) -> tuple[Rerun, ...]:
    """Return every rerun whose harm was measured: the `decisive` ones, then the others in the order of the search."""
    actual = reruns.actual
    settings = declared_settings(actual.form, actual.model)
    found = []
    for system in dict.fromkeys([*decisive, *reruns._measured]):
        if system.runs and (changes := tuple(changed_keys(actual.form.given, system.form.given, settings))):
            before = fmean(reruns.amounts[number] for number in system.runs)
            after = fmean(reruns.own_amount(system, number) for number in system.runs)
            figures = reruns.harm.label.removeprefix("the "), reruns.harm.text(before), reruns.harm.text(after)
            found.append(Rerun(changes, *figures, len(system.runs), system in decisive, _remark(reruns, system)))
    return tuple(found)


def rerun_sentences(tried: Sequence[Rerun]) -> str:
    """Return `Rerun with services.api.instances: 2 → 4 (failed or late requests: 30 % → 0 %)` for each rerun."""
    results = ("; ".join(filter(None, [f"{one.measure}: {one.before} → {one.after}", one.remark])) for one in tried)
    return ". ".join(f"Rerun with {listed(one.changes)} ({text})" for one, text in zip(tried, results, strict=True))


def _remark(reruns: Reruns, system: Counterfactual) -> str:
    actual, failures = reruns.actual, Harm()
    if any(run.stopped for run in system.runs.values()):
        return "it stopped early, at a limit of the simulation"
    if system.model.run.duration_s < actual.model.run.duration_s:
        return f"only the first {duration(system.model.run.duration_s)} were rerun"
    before, after = (
        fmean(failures.amount(side.runs[number], side.outline) for number in system.runs) for side in (actual, system)
    )
    if type(reruns.harm) is not Harm and after - before > NOTABLE_SHARE:
        return f"failed or late requests: {failures.text(before)} → {failures.text(after)}"
    return ""


def changed_keys(old: object, new: object, settings: Mapping[str, Setting], key: str = "") -> Iterator[str]:
    """Yield `key: old → new` for each difference between two written scenarios. `settings` has the old defaults."""
    if old == new:
        return
    if isinstance(old, str) and isinstance(new, Mapping) and old in new:  # the short form `etcd` was written out
        old = {old: {}}
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new) and isinstance(old[0], Mapping):
        old, new = dict(enumerate(old)), dict(enumerate(new))
    if (
        "." not in key and isinstance(old or new, Mapping) and None in (old, new)
    ):  # name the entries of a section that comes or goes
        old, new = old or {}, new or {}
    if old is None and isinstance(new, Mapping) and "calls" in key.split(".")[-2:]:  # name the added policy
        old = {}
    if isinstance(old, Mapping) and isinstance(new, Mapping):
        for name in {**old, **new}:
            yield from changed_keys(old.get(name), new.get(name), settings, f"{key}.{name}" if key else name)
    elif new is None:
        is_entry = isinstance(old, Mapping) and (key.count(".") == 1 or key.startswith("failures."))
        yield f"{key} removed" if is_entry else f"{key}: {to_inline_yaml(old)} → not set"
    else:
        was = _default_text(settings.get(key)) if old is None else to_inline_yaml(old)
        yield f"{key}: {was} → {to_inline_yaml(new)}"


def _default_text(setting: Setting | None) -> str:
    if setting is None or setting.value is None:
        return "not set"
    if setting.value >= FOREVER_S:
        return "forever"
    return f"{setting.value:g}" if setting.tuning.kind in COUNTED_KINDS else ascii_duration(setting.value)
