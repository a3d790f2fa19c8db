"""Put the keys of profiles under those of the services that name them, by the same rules as for a variant.

This happens after variants and overrides, so these may select another profile. The marks of the added keys name their
profile. A profile's `client` is not merged here: it is the lowest layer of `CallPolicyResolver`.
"""

from dataclasses import replace

from sim.model.forms import unknown
from sim.model.forms.base import resolve_name
from sim.scenario.profiles.catalog import built_in_tree
from sim.scenario.sections.profile_names import BUILT_IN
from sim.scenario.variants.kinds import service_node
from sim.scenario.variants.patch import PatchProblems, apply_merge_patch
from sim.scenario.yaml.tree import SourceMark, YamlMapping, copy_tree, value_at, with_marks, without_keys

KEY = "profile"
EVERY_QUEUE = "default"
"""The entry of a profile's `consume` whose keys apply to each queue that the service consumes."""


def with_profiles(document: YamlMapping) -> tuple[YamlMapping, PatchProblems]:
    """Return a variant's document with the keys of its profiles, and the errors. `document` is not changed."""
    problems = PatchProblems()
    if "profiles" not in document and not any(KEY in entry for _, entry in _entries(document, "services", "traffic")):
        return document, problems
    merged: YamlMapping = copy_tree(document)
    merger = _ProfileMerger(merged, problems)
    for _, source in _entries(merged, "traffic"):
        merger.resolve_profile_name(source)
    for name, service in _entries(merged, "services"):
        merged["services"][name] = _with_queue_defaults(service, merger.merge(service, ()), problems)
    return merged, problems


def _entries(document: YamlMapping, *sections: str) -> list[tuple[str, YamlMapping]]:
    """Return the entries of some sections. Anything that is not a mapping is left for validation to report."""
    mappings = [document[section] for section in sections if isinstance(document.get(section), YamlMapping)]
    return [(name, entry) for one in mappings for name, entry in one.items() if isinstance(entry, YamlMapping)]


class _ProfileMerger:
    """Merges the built-in profiles, and those of one document."""

    def __init__(self, document: YamlMapping, problems: PatchProblems) -> None:
        self._problems = problems
        self._own: dict[str, YamlMapping] = {}
        for name, profile in _entries(document, "profiles"):
            if name in BUILT_IN:
                advice = f"give yours another name, and write service: {{profile: {name}}} to build on it"
                problems.append((document["profiles"].marks[name], f"{name} is a built-in profile; {advice}"))
            else:
                marked = with_marks(profile, lambda mark, name=name: replace(mark, profile=name))  # type: ignore[misc]
                self._own[name] = document["profiles"][name] = marked
        for name, profile in self._own.items():  # an unused profile must have a valid base too
            if isinstance(service := profile.get("service"), YamlMapping):
                self.merge(service, (name,))
            if isinstance(client := profile.get("client"), YamlMapping):
                self.resolve_profile_name(client)

    def resolve_profile_name(self, entry: YamlMapping) -> str | None:
        """Return the profile that an entry names, and give it its usual spelling. An unknown name is an error."""
        if not isinstance(written := entry.get(KEY), str):
            return None
        known = dict.fromkeys([*BUILT_IN, *self._own])
        if (name := resolve_name(written, known)) not in known:
            advice = "run dsim list profiles, or define it under profiles:"
            self._problems.append((entry.marks[KEY], unknown("profile", written, known, advice)))
            return None
        entry[KEY] = name
        return name

    def merge(self, service: YamlMapping, inside: tuple[str, ...]) -> YamlMapping:
        """Return a service's keys over those of its profile. `inside` lists the profiles that led here."""
        if (name := self.resolve_profile_name(service)) is None:
            return service
        if name in inside:
            cycle = " → ".join([*inside[inside.index(name) :], name])
            self._problems.append((service.marks[KEY], f"{cycle} is a cycle; a profile must not build on itself"))
            return service
        merged = without_keys(self.merge(self._service_keys(name, service), (*inside, name)), KEY)
        apply_merge_patch(merged, copy_tree(service), service_node(), self._problems, rename=True)
        merged.mark = service.mark
        return merged

    def _service_keys(self, name: str, user: YamlMapping) -> YamlMapping:
        """Return a copy of a profile's `service`. Errors in a built-in one are reported where `user` selects it."""
        keys = (self._own[name] if name in self._own else built_in_tree(name)).get("service")
        place = user.marks[KEY]
        if not isinstance(keys, YamlMapping):
            return YamlMapping(place)

        def at_user(mark: SourceMark) -> SourceMark:
            return replace(place, path=(*place.path[:-1], *mark.path[1:]), profile=name)

        copy: YamlMapping = copy_tree(keys) if name in self._own else with_marks(keys, at_user)
        return copy


def _with_queue_defaults(written: YamlMapping, service: YamlMapping, problems: PatchProblems) -> YamlMapping:
    """Put the profile's `consume.default` under each queue that the service consumes."""
    defaults = value_at(service, ("consume", EVERY_QUEUE))
    if not isinstance(defaults, YamlMapping) or value_at(written, ("consume", EVERY_QUEUE)) is not None:
        return service
    queues = service["consume"]
    queues.drop(EVERY_QUEUE)
    for queue, settings in _entries(service, "consume"):
        queues[queue] = copy_tree(defaults)
        node = service_node().child_node("consume").child_node(queue)
        apply_merge_patch(queues[queue], settings, node, problems, rename=True)
        queues[queue].mark = settings.mark
    if not queues:
        service.drop("consume")
    return service
