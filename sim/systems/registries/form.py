"""Base class of registries: the scenario keys of each kind, and what it adds to the model.

A kind is one self-registering class in its own file. Its fields are its scenario keys with their defaults, and its
daemons read them. `etcd` selects the kind's default version, `etcd@3.4` a specific one.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import KW_ONLY, dataclass
from typing import Annotated, Any, ClassVar

from pydantic import ValidationInfo

from sim.core.errors import InputProblem
from sim.core.parameters import setting
from sim.core.units import format_duration
from sim.model.forms import MistakeError, MistakesError, unknown
from sim.model.forms.base import read_named_kind, resolve_name
from sim.model.forms.fields import custom_parser_metadata
from sim.model.forms.schemas import Schema, any_of, choices_schema, one_key_schema, shared_schema
from sim.model.forms.settings import read_settings, settings_schema_reference
from sim.model.forms.spellings import means_disabled, record_spelling
from sim.systems.base import REGISTRIES, STORES, System

MAX_SERVERS = 100
"""Limit on the servers of a registry, far above real deployments; each server talks to all others."""
_OBJECT_STORES = ("object_storage", "object-storage", "object_store", "object-store", "s3")
"""Names under which users look for an object store among the kinds of store."""


@dataclass(frozen=True)
class Registry(System):
    """Base class of service registries, which have the role `Discovery`. All keys are optional."""

    is_registry: ClassVar[bool] = True

    _: KW_ONLY
    ignore_empty: bool = setting(
        "flag", "a client that gets an empty list of instances keeps the last instances that it knew", False
    )

    @property
    def _limits_dns_answers(self) -> bool:
        """Whether callers look up their servers in DNS, and get only some of them without EDNS."""
        return False

    def _client_name(self, library: str) -> str:
        """Return the name of a client daemon, which is unique even if its host uses two registries of this kind."""
        return self.name.removesuffix(self.kind) + library


def check_outlasts_renewal(key: str, lasts_s: float, renewal: str, every_s: float) -> Iterator[InputProblem]:
    """Yield an error if a TTL is not longer than its renewal interval."""
    if lasts_s <= every_s:
        text = f"got {format_duration(lasts_s)}; must be above {renewal}, which is {format_duration(every_s)}"
        yield InputProblem((key,), text)


def read_registry(value: Any, info: ValidationInfo) -> System:
    """Parse the scenario key `registry`: a kind or a version of it, alone or with its settings."""

    def read(name: str, given: Mapping[str, Any]) -> System:
        kind = name.partition("@")[0]
        if kind in STORES and kind not in REGISTRIES:
            raise MistakeError(f"got {kind}, which does not provide service discovery; write stores: {{mine: {kind}}}")
        registry = _read_kind_with_settings(REGISTRIES, "registry", name, given, info)
        if registry.per:
            text = f"one registry serves all regions; remove it, or for locks write stores: {{locks: {{{kind}: …}}}}"
            raise MistakesError([InputProblem(("per",), text)])
        return registry

    return read_named_kind(value, "one kind of registry such as etcd", read)


def _read_service_registry(value: Any, info: ValidationInfo) -> System | str:
    """Parse the key `registry` of a service. `none` and `static` both give the word `static`."""
    if means_disabled(value):
        return "static"
    registry = read_registry(value, info)
    return "static" if registry.kind == "static" else registry


def read_store(value: Any, info: ValidationInfo) -> System:
    """Parse an entry of `stores`, in the same syntax as `read_registry`."""

    def read(name: str, given: Mapping[str, Any]) -> System:
        if name in _OBJECT_STORES and name not in STORES:
            example = "{profile: object-store, region: us, stored: 200TB, endpoints: {get: [{io: 40ms}]}}"
            raise MistakeError(f"got {name}, which is a service with a profile; write {example} under services")
        registry = _read_kind_with_settings(STORES, "store", name, given, info)
        if problems := list(registry._placement_contradictions(given)):
            raise MistakesError(problems)
        if idle := [key for key in given if key in (*registry.of_discovery, "ignore_empty")]:
            text = "a store only keeps locks; remove it"
            raise MistakesError([InputProblem((key,), text, is_idle=True) for key in idle])
        return registry

    return read_named_kind(value, "one kind of store such as etcd", read)


def _read_kind_with_settings(
    kinds: Mapping[str, type[System]], noun: str, name: str, given: Mapping[str, Any], info: ValidationInfo
) -> System:
    kind, at, version = name.partition("@")
    kind = resolve_name(kind, kinds)
    name = kind + at + version
    if kind not in kinds:
        raise MistakeError(unknown(noun, kind, kinds))
    cls = kinds[kind]
    if (
        name not in cls.names()
        and (minor := re.fullmatch(r"(\d+\.\d+)\.(\d+|x)", version))
        and minor[1] in cls.versions
    ):
        record_spelling(name, f"{kind}@{minor[1]}")
        name, version = f"{kind}@{minor[1]}", minor[1]
    if name not in cls.names():
        raise MistakeError(unknown("version", name, cls.names()))
    version = version or next(iter(cls.versions))
    return read_settings(cls, given, (info.context or {}).get("folder"), version, version=version)


def _kind_schema(kinds: Mapping[str, type[System]]) -> Schema:
    """Return the JSON schema for a kind or a version of it, alone or with its settings."""
    alone = [name for kind in kinds.values() if not kind.required() for name in kind.names()]
    named = {name: settings_schema_reference(kind) for kind in kinds.values() for name in kind.names()}
    return any_of(choices_schema(*alone), one_key_schema(named))


_REGISTRY_SCHEMA = shared_schema("Registry", lambda: _kind_schema(REGISTRIES))
RegistryField = Annotated[System, *custom_parser_metadata(read_registry, _REGISTRY_SCHEMA)]
ServiceRegistryField = Annotated[
    System | str, *custom_parser_metadata(_read_service_registry, any_of(choices_schema("none"), _REGISTRY_SCHEMA))
]
StoreField = Annotated[
    System, *custom_parser_metadata(read_store, shared_schema("Store", lambda: _kind_schema(STORES)))
]
