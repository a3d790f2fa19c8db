"""Read the built-in profiles, and find a profile by its name."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cache

from sim.model.forms import CallPolicyForm
from sim.model.forms.base import validate_form
from sim.scenario.sections.profile_names import BUILT_IN, FOLDER
from sim.scenario.sections.profiles import ProfileForm
from sim.scenario.yaml.reader import parse_yaml_value
from sim.scenario.yaml.tree import YamlMapping, value_at, with_marks


def profile_text(name: str) -> str:
    """Return the data file of a built-in profile."""
    return (FOLDER / f"{name}.yaml").read_text(encoding="utf-8")


@cache
def built_in_tree(name: str) -> YamlMapping:
    """Return the parsed file of a built-in profile. The result is shared, and must not be changed."""
    file = f"{name}.yaml"
    tree, _ = parse_yaml_value(profile_text(name), file)
    marked: YamlMapping = with_marks(tree, lambda mark: replace(mark, file=file, profile=name))
    return marked


@cache
def built_in_profile(name: str) -> ProfileForm:
    return validate_form(ProfileForm, built_in_tree(name), {})


def profile_chain(name: str | None, own: Mapping[str, ProfileForm]) -> Iterator[tuple[str, ProfileForm]]:
    """Yield a profile, and then those that it builds on. `own` is the scenario's section `profiles`."""
    seen = set[str]()
    while name is not None and name not in seen and (name in own or name in BUILT_IN):
        seen.add(name)
        profile = own[name] if name in own else built_in_profile(name)
        yield name, profile
        base = profile.service.get("profile") or (profile.client and profile.client.profile)
        name = base if isinstance(base, str) else None


def client_layers(name: str | None, own: Mapping[str, ProfileForm]) -> list[CallPolicyForm]:
    """Return the call policies of a profile and of those that it builds on, the most general first."""
    return [profile.client for _, profile in reversed(list(profile_chain(name, own))) if profile.client is not None]


def written_client_keys(name: str | None, document: Mapping[str, object]) -> dict[str, object]:
    """Return the call policy of a profile in scenario syntax. The valid `document` may define further profiles."""
    return _written_keys("client", name, document)


def written_service_keys(name: str | None, document: Mapping[str, object]) -> dict[str, object]:
    """Return the service keys of a profile in scenario syntax. The valid `document` may define further profiles."""
    return _written_keys("service", name, document)


def _written_keys(part: str, name: str | None, document: Mapping[str, object]) -> dict[str, object]:
    if name is None:
        return {}
    profile = built_in_tree(name) if name in BUILT_IN else value_at(document, ("profiles", name))
    return {**_written_keys(part, value_at(profile, ("service", "profile")), document), **profile.get(part, {})}
