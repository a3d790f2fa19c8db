"""Resolve the steps that name a store with `per: region`, once for each region in which their service runs."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from sim.model.forms import Form, MistakeError, StepForm
from sim.model.regional_copies import RegionalCopies, in_region
from sim.model.steps.by_region import ByRegion, RelayPerRegion
from sim.model.steps.step import Step

_STORE_KEYS = ("call", "calls", "publish", "scatter", "broadcast", "store", "stores", "log")
"""The keys by which built-in steps name a store. In the step of a plugin, any key may."""


class RegionResolver:
    """The copies that one service uses. `regions` has the region of each of its instances, or None."""

    def __init__(self, service: str, regions: Sequence[str | None], copies: RegionalCopies) -> None:
        self._service, self._counts, self._copies = service, Counter(regions), copies
        self.branch = ""
        """The region whose branch is being resolved; empty in steps that run in all regions of the service."""

    @contextmanager
    def inside(self, region: str) -> Iterator[None]:
        outer, self.branch = self.branch, region
        try:
            yield
        finally:
            self.branch = outer

    def regions_for(self, store: str) -> list[str]:
        """Return the regions whose copies of a store the service uses. Raises: MistakeError if it runs elsewhere."""
        copies = self._copies[store]
        if not self._counts.keys() <= copies.keys():
            region, copy = next(iter(copies.items()))
            text = f"got {store}, which has a copy in each region, but {self._service} runs outside all regions"
            raise MistakeError(f"{text}; write e.g. region: {region} in it, or name one copy here, such as {copy}")
        return [region for region in copies if region in self._counts]

    def resolve(self, form: StepForm, resolve: Callable[[StepForm], Step]) -> Step:
        """Resolve a step. If it names a store with copies, each instance uses the copy of its own region."""
        named = (reference.partition(".")[0] for reference in _references(form)) if self._copies else ()
        store = next((name for name in named if name in self._copies), None)
        if store is None:
            return resolve(form)
        kind = RelayPerRegion if form.kind == "relay" else ByRegion
        return self._by_region(store, lambda region: resolve(self._localized(form, region)), kind)

    def on_copy(self, store: str, step_for: Callable[[str], Step]) -> Step:
        """Return a step that runs `step_for(copy)` for the copy of each instance, or `step_for(store)` without any."""
        if store not in self._copies:
            return step_for(store)
        return self._by_region(store, lambda region: step_for(self._copies[store][region]))

    def _by_region(self, store: str, step_for: Callable[[str], Step], kind: type[ByRegion] = ByRegion) -> Step:
        regions = [self.branch] if self.branch else self.regions_for(store)
        if len(regions) == 1:
            return step_for(regions[0])
        branches = []
        for region in regions:
            with self.inside(region):
                branches.append((step_for(region),))
        weights = [self._counts[region] / self._counts.total() for region in regions]
        return kind(self._service, tuple(regions), tuple(branches), weights)

    def _localized[FormType: Form](self, form: FormType, region: str) -> FormType:
        """Return a form that names the copies of a region. Its nested steps are left for their own turn."""

        def local(value: object) -> object:
            if isinstance(value, str):
                return in_region(value, self._copies, region)
            if isinstance(value, list | tuple):
                return type(value)(map(local, value))
            return self._localized(value, region) if isinstance(value, Form) else value

        return form.model_copy(update={key: local(value) for key, value in _naming_fields(form)})


def _naming_fields(form: Form) -> Iterator[tuple[str, object]]:
    """Yield the fields of a step, or of its settings, that may name a store."""
    is_built_in = type(form).__module__.startswith("sim.")
    for key, value in vars(form).items():
        is_settings = isinstance(form, StepForm) and key == form.kind and isinstance(value, Form)
        if is_settings or key in _STORE_KEYS or (not is_built_in and isinstance(value, str)):
            yield key, value


def _references(value: object) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, Form):
        yield from _references([field for _, field in _naming_fields(value)])
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _references(item)
