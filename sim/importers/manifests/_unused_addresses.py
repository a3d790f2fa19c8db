"""Report the addresses in the files that became no call. Values may be secret, so only the variables are named."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Set

from sim.core.words import listed, truncate_names
from sim.importers.known import SystemFacts, SystemPart
from sim.importers.manifests.calls import _LINK_FOR_BROWSERS, HostResolver, address_stem, parts_named_in
from sim.importers.manifests.containers import Container, Variable
from sim.importers.manifests.store_addresses import (
    _EMBEDDED,
    ANY_BROKER,
    ANY_DATABASE,
    address_product,
    can_hold_jobs,
    is_general_database,
    store_addresses,
)

_NOT_A_CALLEE = re.compile(r"|APP|BASE|HTTP|GRPC|SERVER|(.*_)?(BIND|LISTEN|SELF|MAX)(_.*)?")
_NOT_A_DESTINATION = re.compile(r"(?i)(\w+://)?(0\.0\.0\.0|\[::\]|[+*])|:|([0-9]+|true|false)$")


def unused_address_notes(
    known: SystemFacts, clients: Iterable[tuple[SystemPart, Container, HostResolver]], reported: Set[str] = frozenset()
) -> list[str]:
    """Return a note on the addresses that led to neither a call nor a question.

    `reported` has those that another note covers, as `CART_URL of web`.
    """
    callees = defaultdict[str, list[SystemPart]](list)
    for link in known.links:
        callees[link.caller].append(known.parts[link.callee])
    unused = dict[str, str]()
    for part, container, hosts in clients:
        if part.role == "service" and not part.background:
            for name in _unused_variables(container, hosts, callees[part.name]):
                if (label := f"{name} of {part.name}") not in reported:
                    unused.setdefault(name, label)
    if not unused:
        return []
    names = listed(truncate_names(list(unused.values()), 6))
    return [f"These addresses match no service in the files, so calls may be missing: {names}."]


def _unused_variables(container: Container, hosts: HostResolver, callees: list[SystemPart]) -> Iterator[str]:
    """Yield the variables whose address matches no part, those of stores first."""
    variables = {name: Variable(value or None, where) for name, (value, where) in container.template_variables.items()}
    variables |= container.variables
    stores = {found.variable: found.product for found in store_addresses(Container("", "", "", variables))}
    products, called = _products(callees), {callee.name for callee in callees}
    for name in sorted(variables, key=lambda name: name not in stores):
        value, stem = variables[name].value, address_stem(name)
        if value == "" or _EMBEDDED.search(value or "") or any(parts_named_in(value or "", hosts, is_address=True)):
            continue
        if stores.get(name) in products or (stem and hosts.by_variable(stem) in called):
            continue
        is_setting = stem is None or _NOT_A_CALLEE.fullmatch(stem) or _LINK_FOR_BROWSERS.fullmatch(name)
        if name in stores or not (is_setting or _NOT_A_DESTINATION.match(value or "")):
            yield name


def _products(callees: list[SystemPart]) -> set[str]:
    """Return the products of the store addresses that calls to these parts explain."""
    products = set(map(address_product, callees))
    if any(is_general_database(callee) or callee.is_pooler for callee in callees):
        products.add(ANY_DATABASE)
    if any(callee.role == "broker" or can_hold_jobs(callee) for callee in callees):
        products.add(ANY_BROKER)
    return products
