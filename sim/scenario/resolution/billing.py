"""Resolve the `Billing` of a model: its node groups, its providers, and the prices that apply to each."""

__lazy_modules__ = ["sim.scenario.resolution.usage_prices", "sim.systems.stores.placement"]

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.model import Model, Service, Source
from sim.model.forms import unknown
from sim.model.reporting.billing import BilledNodes, Billing
from sim.model.steps.fail import Fail
from sim.model.steps.io import Io
from sim.model.steps.lock import lock_steps_in
from sim.scenario.findings import Findings
from sim.scenario.resolution.usage_prices import Calls, UsagePrices
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.prices import GB, PricesForm
from sim.systems.stores.placement import PlacedStore

OWN_SERVICE_KEYS = ("nodes", "instances", "cores", "autoscale", "concurrency")
"""A service that sets one of these keys is operated by the scenario's author."""


def check_prices(form: ScenarioForm, services: Sequence[Service], findings: Findings) -> None:
    """Note each price of a node group, service, store or endpoint that does not exist."""
    if form.prices is None:
        return
    endpoints = [f"{service.name}.{endpoint.name}" for service in services for endpoint in service.endpoints]
    for key, section, kind, known in (
        ("nodes", "nodes", "nodes", form.nodes),
        ("requests", "services", "service", {*form.services, *form.stores, *endpoints}),
        ("egress", "services", "service", form.services | form.stores),
        ("storage", "services", "service", form.services | form.stores),
    ):
        for name in named if isinstance(named := getattr(form.prices, key), dict) else ():
            is_known = name in known
            text = f"there is no such entry under {section}:; {unknown(kind, name, known)}"
            if name in form.network.regions:
                text = f"{name} is a region, and prices are by service; write the mean price of the regions"
            if not is_known and findings.can_judge((section, name)):  # another variant may have it
                findings.record_setting_effect(form.prices, (key, name), False, text)


def with_billing(model: Model, form: ScenarioForm, calls: Calls, findings: Findings) -> Model:
    """Return the model with its node groups, its providers and its prices."""
    prices = form.prices
    node_prices = prices.nodes if prices else {}
    groups = tuple(BilledNodes(name, p.count, p.cores, node_prices.get(name, 0.0)) for name, p in form.nodes.items())
    billing = Billing(groups, tuple(provider_names(form, model.services, model.sources)))
    if prices is None:
        return replace(model, billing=billing)
    rented = [
        service
        for service in model.services
        if service.name in form.services
        and service.name not in billing.providers
        and not set(form.services[service.name].nodes or ()) & set(prices.nodes)
    ]
    sized_stores = _sized_stores(form, billing.providers)
    for key, users in (("core", [*rented, *sized_stores]), ("memory", [s for s in rented if _memory_limit_gb(s)])):
        if getattr(prices, key) is not None:
            why = "runs on nodes that have a price" if not rented else "lacks memory: {limit: …}"
            findings.record_setting_effect(prices, (key,), bool(users), f"every service {why}; remove it")
    instance_prices = {service.name: price for service in rented if (price := _instance_price(service, prices))}
    instance_prices |= {name: cores * prices.core for name, cores in sized_stores.items() if prices.core}
    usage = UsagePrices(model, form, prices, calls, findings)
    billing = replace(
        billing,
        has_prices=True,
        currency=prices.currency.strip(),
        instance_prices=instance_prices,
        request_prices=usage.requests(billing.providers),
        traffic_prices=usage.traffic(),
        egress_prices=usage.egress(),
        storage_prices=usage.storage(),
        lock_stores=tuple(sorted({lock.store for one in model.services for lock in lock_steps_in(one.steps)})),
        unpriced=tuple(_unpriced_names(model, form, prices, {*instance_prices, *billing.providers})),
    )
    return replace(model, billing=replace(billing, unpriced_usage=tuple(usage.unpriced)))


def _sized_stores(form: ScenarioForm, providers: Sequence[str]) -> dict[str, float]:
    """Return the cores of each server, for the stores that declare them instead of nodes."""
    stores = {name: store for name, store in form.stores.items() if name not in providers}
    return {name: store.cores for name, store in stores.items() if isinstance(store, PlacedStore) and store.cores}


def provider_names(form: ScenarioForm, services: Sequence[Service], sources: Sequence[Source]) -> Iterator[str]:
    """Yield the services with `provider` or a price per request, and the backends that only wait and declare no
    resources."""
    priced = {reference.partition(".")[0] for reference in form.prices.requests} if form.prices else set()
    entries = {target.service for source in sources for target in source.targets}
    for service in services:
        written = form.services.get(service.name)
        if (
            service.name in priced
            or (written is not None and written.provider)
            or (
                written is not None
                and written.provider is None
                and service.name not in entries
                and not (service.consumes or service.spare)
                and not written.model_fields_set.intersection(OWN_SERVICE_KEYS)
                and only_waits(service)
            )
        ):
            yield service.name


def only_waits(service: Service) -> bool:
    """Return whether a service is described as its callers see it: by latency and errors alone."""
    return all(isinstance(step, Io | Fail) for step in service.steps)


def _memory_limit_gb(service: Service) -> float:
    return (service.memory.limit_bytes or 0.0) / GB if service.memory else 0.0


def _instance_price(service: Service, prices: PricesForm) -> float:
    """Return the monthly price of one instance. One that declares no cores counts as one core."""
    return (prices.core or 0.0) * (service.request_cores or 1.0) + (prices.memory or 0.0) * _memory_limit_gb(service)


def _unpriced_names(model: Model, form: ScenarioForm, prices: PricesForm, covered: set[str]) -> Iterator[str]:
    """Yield the services and stores that have no price of their own and run on a node without one."""
    priced_nodes = {node.name for node in model.nodes if node.name.rpartition("-")[0] in prices.nodes}
    for service in model.services:
        is_declared = service.name in form.services or service.name in form.stores
        if is_declared and service.name not in covered and {i.node for i in service.instances} - priced_nodes:
            yield service.name
    used = {instance.node.rpartition("-")[0] for service in model.services for instance in service.instances}
    yield from (f"the nodes {name}" for name in form.nodes if name not in used and name not in prices.nodes)
