"""Resolve the prices of requests, traffic, egress and storage, and name those that are missing."""

from collections.abc import Collection, Iterable, Sequence

from sim.model import CallPolicy, Model
from sim.model.reporting.billing import Billing
from sim.model.steps.step import EndpointName
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import DEFAULT_ZONE
from sim.scenario.sections.prices import PricesForm
from sim.scenario.variants.shards import group_of
from sim.systems.stores.placement import PlacedStore
from sim.systems.stores.store import BrokerStore, CacheStore

Calls = Iterable[tuple[tuple[str, str], EndpointName, CallPolicy]]
"""All calls of a model: the caller's section and name, the endpoint, and the policy."""


class UsagePrices:
    """The prices of one variant that depend on its use. Each method adds what lacks a price to `unpriced`."""

    def __init__(self, model: Model, form: ScenarioForm, prices: PricesForm, calls: Calls, findings: Findings) -> None:
        self._model, self._form, self._prices, self._findings = model, form, prices, findings
        self._calls = list(calls)
        self.unpriced: list[str] = []

    def requests(self, providers: Collection[str]) -> dict[str, float]:
        """Return the price of one request to a provider, by service or else by endpoint."""
        given, found, missing = self._prices.requests, {}, []
        for service, endpoint in dict.fromkeys(callee for _, callee, _ in self._calls if callee[0] in providers):
            name = f"{service}.{endpoint}"
            if any(reference.startswith(f"{service}.") for reference in given):
                found[name] = given.get(name, given.get(service, 0.0))
                missing += [] if name in given or service in given else [name]
            elif service in given:
                found[service] = given[service]
            else:
                missing.append(service)
        self._leave_out("requests to", missing)
        return found

    def traffic(self) -> dict[str, float]:
        """Return the estimated price of the data that one request sends between zones, by traffic class."""
        zone_price, region_price = self._prices.across_zones, self._prices.across_regions
        if zone_price is None:
            self._name_unpriced_traffic(has_region_price=region_price is not None)
        if zone_price is None and region_price is None:
            return {}
        from sim.scenario.analysis.zone_traffic import volumes_by_source

        volumes = volumes_by_source(self._model)
        crosses_regions = any(far for _, far in volumes.values())
        crosses_zones = any(near for near, _ in volumes.values()) or (crosses_regions and region_price is None)
        for key, is_used, area in (
            ("across_zones", crosses_zones, "zone"),
            ("across_regions", crosses_regions, "region"),
        ):
            if getattr(self._prices, key) is not None:
                text = f"no call goes to another {area}; remove it"
                self._findings.record_setting_effect(self._prices, (key,), is_used, text)
        near_price = zone_price or 0.0
        far_price = near_price if region_price is None else region_price
        return {source: near * near_price + far * far_price for source, (near, far) in volumes.items() if near or far}

    def _name_unpriced_traffic(self, *, has_region_price: bool) -> None:
        hosts = {instance.node for service in self._model.services for instance in service.instances}
        nodes = [node for node in self._model.nodes if node.name in hosts and not node.is_edge]
        zones = {(node.region, node.zone) for node in nodes if node.zone != DEFAULT_ZONE and not node.is_managed}
        areas = ["zones"] if len(zones) > len({region for region, _ in zones}) else []
        areas += ["regions"] if len({node.region for node in nodes if node.region}) > 1 and not has_region_price else []
        if any(section == "services" for (section, _), _, _ in self._calls):
            self._leave_out("traffic between", areas)

    def egress(self) -> dict[str, float]:
        """Return the price of one response that goes to users or to a service at the edge (`Billing.egress_prices`)."""
        at_edge = {name for name, service in self._form.services.items() if service.edge}
        jobs = {source.name for source in self._model.sources if source.is_scheduled}
        leaving = dict.fromkeys(
            (caller, *callee)
            for (section, caller), callee, _ in self._calls
            if (
                caller not in jobs
                if section == "traffic"
                else caller in at_edge and callee[0] not in at_edge and not self._is_egress_free(callee[0], caller)
            )
        )
        senders = list(dict.fromkeys(service for _, service, _ in leaving))
        reason = "sends no response to users or to the edge, other than those that free_egress_within exempts"
        prices = self._prices_by_name("egress", senders, reason)
        self._leave_out("egress of", (name for name in senders if name not in prices))
        sizes = {(s.name, e.name): e.response_bytes for s in self._model.services for e in s.endpoints}
        return {
            Billing.egress_key(caller, service, endpoint): prices[service] * sizes[service, endpoint]
            for caller, service, endpoint in leaving
            if service in prices
        }

    def _is_egress_free(self, origin: str, edge: str) -> bool:
        """Return whether an origin and the service at the edge that calls it are in the same cloud."""
        services = self._form.services
        cloud = services[edge].free_egress_within
        return cloud is not None and origin in services and services[origin].free_egress_within == cloud

    def storage(self) -> dict[str, float]:
        """Return the monthly price of the stored data, by service or store."""
        stores = {name: store for name, store in self._form.stores.items() if isinstance(store, PlacedStore)}
        sizes = {name: service.stored for name, service in self._form.services.items() if service.stored}
        sizes |= {name: one.stored_bytes * one.stored_copies for name, one in stores.items() if one.stored_bytes}
        prices = self._prices_by_name("storage", list(sizes), "has no size; write e.g. stored: 2TB in it")
        databases = [
            name for name, one in stores.items() if one._holds_data and not isinstance(one, CacheStore | BrokerStore)
        ]
        self._leave_out("storage of", (name for name in (*sizes, *databases) if name not in prices))
        return {name: price * sizes[name] for name, price in prices.items()}

    def _prices_by_name(self, key: str, billable: Sequence[str], reason: str) -> dict[str, float]:
        """Return the price under `key` of each billable name that has one, and note the prices of others."""
        given: float | dict[str, float] | None = getattr(self._prices, key)
        if given is None:
            return {}
        if not isinstance(given, dict):
            self._findings.record_setting_effect(self._prices, (key,), bool(billable), f"every service {reason}")
            return dict.fromkeys(billable, given)
        for name in given:
            written = group_of(self._form.given, name)
            self._findings.record_setting_effect(self._prices, (key, written), name in billable, f"{written} {reason}")
        return {name: given[name] for name in billable if name in given}

    def _leave_out(self, prefix: str, names: Iterable[str]) -> None:
        self.unpriced += dict.fromkeys(f"{prefix} {group_of(self._form.given, name)}" for name in names)
