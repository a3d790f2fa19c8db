"""Find the calls to stores that manual instrumentation records without the usual attributes."""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, partial

import numpy as np

from sim.core.words import listed, service_name_stem, truncate_names
from sim.importers.fitting.spans.roles import ROUNDING_S, SpanRoles, nearest_ancestor
from sim.importers.known import SystemFacts
from sim.importers.manifests.calls.store_addresses import address_product, guess_store_product
from sim.importers.products import PRODUCTS, name_words, product_pattern
from sim.importers.telemetry.labels import CLIENT, INTERNAL, SENDERS, SpanLabel
from sim.importers.telemetry.spans import SpanTable

NOTABLE_WAIT_SHARE = 0.2
_VERB = f"(?:{product_pattern('spans', 'queries').pattern})"
_QUERY_NAME = re.compile(rf"({'|'.join(PRODUCTS['addresses'])})(?:db|ql)?(?:{_VERB}|[\W_]+{_VERB}(?![a-z]))")
"""A product and a verb. Labels are in lower case, so `MongoFindUser` has no word boundaries."""


def with_store_calls(spans: SpanTable, sources: Sequence[SystemFacts]) -> SpanTable:
    """Turn internal leaf spans into client spans if they have a database's attributes, or a name such as `mongo_find`.

    A service that has client spans for stores keeps its internal ones, which may describe the same queries. Client
    spans that name a store only in their own name get that store.
    """
    tagged = {label.service for label in spans.labels if label.kind == CLIENT and label.store and not label.queue}
    name_of = cache(partial(_store_name, sources))
    clients = {
        number: label._replace(kind=CLIENT, store=store, peer=name_of(label.service, store), has_inferred_kind=True)
        for number, label in enumerate(spans.labels)
        if label.service not in tagged and (store := _guessed_store(label))
        if service_name_stem(label.service) not in (store, guess_store_product(store, []))  # the store's own spans
    }
    if not clients:
        return spans
    is_never_parent = ~np.isin(spans.label, spans.label[spans.parent[spans.parent >= 0]])
    is_leaf = np.where(spans.column("kind") == CLIENT, is_never_parent, _is_local_leaf(spans))
    if not (is_call := np.isin(spans.label, list(clients)) & is_leaf).any():
        return spans
    candidates = [*spans.labels, *(clients.get(number, label) for number, label in enumerate(spans.labels))]
    used, rows = np.unique(spans.label + len(spans.labels) * is_call, return_inverse=True)
    numbers = {label: number for number, label in enumerate(sorted({candidates[number] for number in used}))}
    names = sorted({clients[number].operation for number in np.unique(spans.label[is_call])})
    note = (
        f"These spans were taken as calls to stores: {listed(truncate_names(names, 3))}. Each service is "
        "assumed to have its own, unless a manifest names it."
    )
    label = np.array([numbers[candidates[number]] for number in used])[rows]
    return replace(spans, label=label, labels=list(numbers), notes=[*spans.notes, note])


def _guessed_store(label: SpanLabel) -> str:
    if label.kind == CLIENT and not (label.peer or label.address or label.store or label.queue or label.method):
        words = name_words(label.operation)  # A bare product already names one store for all callers.
        label = label._replace(store=words[0] if len(words) > 1 and words[0] in PRODUCTS["addresses"] else "")
    elif label.kind != INTERNAL:
        return ""
    return _queried_store(label)


def _queried_store(label: SpanLabel) -> str:
    """Return the kind of database server that a span seems to query, or ""."""
    named = None if label.method else _QUERY_NAME.search(label.operation)
    store = label.store.lower() or (named[1] if named else "")
    is_local = not label.shape and any(
        map(product_pattern("spans", "local_work").fullmatch, name_words(label.operation))
    )
    is_other = label.queue or label.is_polling or product_pattern("spans", "not_database_servers").fullmatch(store)
    return "" if is_local or is_other else store


def _store_name(sources: Sequence[SystemFacts], service: str, store: str) -> str:
    """Return the only such store that the manifests give a service, or else a name such as `cart-mongo`."""
    product = guess_store_product(store, []) or store
    linked = {
        link.callee
        for source in sources
        for link in source.links
        if service_name_stem(link.caller) == service_name_stem(service)
        if address_product(source.parts[link.callee]) == product
    }
    return linked.pop() if len(linked) == 1 else f"{service.removesuffix('-service')}-{product}"


def _is_local_leaf(spans: SpanTable) -> np.ndarray:
    """Return a mask of the spans without children whose parent is in the same service, except those during a call."""
    service = np.unique([label.service for label in spans.labels], return_inverse=True)[1][spans.label]
    kind = spans.column("kind")
    above = nearest_ancestor(spans.parent, kind != INTERNAL)
    rows = np.maximum(above, 0)
    is_in_call = (above >= 0) & np.isin(kind[rows], SENDERS) & (service[rows] == service)
    is_leaf = (spans.parent >= 0) & (service[np.maximum(spans.parent, 0)] == service) & ~is_in_call
    is_leaf[spans.parent[spans.parent >= 0]] = False
    order = np.argsort(spans.parent, kind="stable")  # Siblings stay in the order of their start.
    first, second = order[:-1], order[1:]
    overlaps = (spans.parent[first] == spans.parent[second]) & (spans.start_s[second] < spans.end_s[first] - ROUNDING_S)
    for one, other in ((first, second), (second, first)):
        is_leaf[one[overlaps & (kind[other] == CLIENT)]] = False
    return np.asarray(is_leaf)


def untagged_store_notes(spans: SpanTable, roles: SpanRoles) -> Iterator[str]:
    """Yield a note on the remaining spans that name a store. A span within or around a call is not lost."""
    is_self_time = ~roles.is_handler & ~roles.is_call & (roles.owner >= 0) & ~roles.is_call[np.maximum(spans.parent, 0)]
    is_self_time[spans.parent[spans.parent >= 0]] = False
    labels = (spans.labels[number] for number in np.unique(spans.label[is_self_time]))
    names = {
        label.operation
        for label in labels
        if (label.kind == INTERNAL and _queried_store(label))
        or (not label.store and guess_store_product(label.operation, []))
    }
    if names:
        yield (
            f"These spans may be calls to stores, but count as self time: {listed(truncate_names(sorted(names), 3))}. "
            "To model the stores, record them as client spans with db.system.name."
        )


def connection_wait_notes(spans: SpanTable, roles: SpanRoles) -> Iterator[str]:
    """Yield a note on the services that spend much of their time getting database connections."""
    length_s, waits, totals = (
        spans.end_s - spans.start_s,
        defaultdict[str, float](float),
        defaultdict[str, float](float),
    )
    is_connect = spans.column("is_connect")
    is_wait = is_connect & (roles.owner >= 0) & ~is_connect[np.maximum(spans.parent, 0)]
    sums_s = (np.bincount(spans.label, length_s * mask, len(spans.labels)) for mask in (is_wait, roles.is_handler))
    for label, wait_s, total_s in zip(spans.labels, *sums_s, strict=True):
        waits[label.service] += wait_s if label.store else 0.0
        totals[label.service] += total_s
    if names := [name for name in waits if waits[name] > NOTABLE_WAIT_SHARE * totals[name]]:
        yield (
            f"Getting database connections takes over {NOTABLE_WAIT_SHARE * 100:.0f} % of the time in "
            f"{listed(truncate_names(names, 3))}. Unless the scenario has a pool for them, that counts as self time."
        )
