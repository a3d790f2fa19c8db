"""Keep a reverse proxy that writes no spans. Its timeout and retries decide what happens under overload."""

from dataclasses import replace

from sim.core.names import Endpoint, unique_name
from sim.importers.fitting.writing.distributions import fit_distribution
from sim.importers.fitting.writing.yaml_text import CommentedValue
from sim.importers.known import Basis, Fact, FittedHandler, SystemFacts, SystemPart
from sim.importers.monitoring.latency import mix_latencies
from sim.importers.monitoring.loads import rate_or_count


def add_proxies(described: SystemFacts, known: SystemFacts) -> None:
    """Send traffic through the proxy that manifests or a log show in front of its traced entry point."""
    links = [link for link in known.links if known.parts[link.caller].role == "proxy"]
    in_front = {link.callee: link for link in reversed(links) if link.caller not in described.parts}
    proxies: dict[str, SystemPart] = {}
    for name, fact in described.traffic.items():
        endpoint = Endpoint.parse(fact.value["to"])
        handler = described.parts[endpoint.service].handlers[endpoint.name]
        if endpoint.service not in in_front or not handler.route.partition(" ")[0].isupper() or not handler.recorded:
            continue
        link, source = in_front[endpoint.service], dict(fact.value)
        proxy = proxies.setdefault(link.caller, SystemPart(link.caller, "", remarks=["writes no spans"], per_s=0.0))
        own, basis = _proxy_self_time(known.parts[link.caller])
        route = unique_name(endpoint.name, proxy.handlers)
        proxy.handlers[route] = FittedHandler([own, {"call": source["to"]}], basis, is_block=False)
        proxy.per_s += handler.recorded.per_s or 0.0
        policy = proxy.calls.setdefault(endpoint.service, {})
        policy |= {key: Fact("none", "not seen: enter your value", Basis.ASSUMED) for key in ("timeout", "retry")}
        if "balance" in source:
            policy["balance"] = Fact(source.pop("balance"), "by the order of the requests", Basis.GUESSED)
        described.traffic[name] = replace(fact, value=source | {"to": f"{link.caller}.{route}"})
    described.parts = proxies | described.parts


def _proxy_self_time(proxy: SystemPart) -> tuple[CommentedValue, Basis]:
    timed = [load for load in proxy.routes.values() if load.own]
    if not timed:
        return CommentedValue({"io": "200us"}, "assumed"), Basis.ASSUMED
    own = mix_latencies([load.own for load in timed if load.own], [rate_or_count(load) for load in timed])
    return CommentedValue({"io": fit_distribution(own.sample_s, 0.02)}, timed[0].why), Basis.OBSERVED
