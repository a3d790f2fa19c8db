"""Turn a recorded case of transfers into a scenario, and read its measures from a run.

A case has `links`, `transfers` and `measures`, in seconds, bytes and Mbit/s. A transfer sends `size` bytes and gets a
reply of one byte. A round starts when the previous one has ended. A measure is [mean | median | end, first transfer,
one past the last].
"""

from statistics import mean, median

import sim

START_S = 1.0


def link_keys(link):
    keys = {"between": [link["a"], link["b"]], "latency": f"{link['latency'] * 1e6:.0f}us"}
    if link["mbps"]:
        keys |= {"bandwidth": f"{link['mbps']}Mbps", "buffer": f"{link['buffer']}B"}
    return keys | ({"loss": f"{link['loss'] * 100}%"} if link["loss"] else {})


def scenario(case, transport="ideal"):
    """Return a case as a scenario, with its window, its buffers and its cancellation."""
    settings = {"receive_window": f"{case['window']}B"} if "window" in case else {}
    network = {"topology": {"graph": {"links": list(map(link_keys, case["links"]))}}}
    network["transport"] = {transport: settings} if settings else transport
    nodes, services, traffic, rounds = {}, {}, {}, {}

    def endpoint(vertex, name, **keys):
        nodes[f"n-{vertex}"] = {"at": [vertex]}
        service = services.setdefault(f"s-{vertex}", {"nodes": f"n-{vertex}", "endpoints": {}})
        service["endpoints"][name] = {"response": "1B", **keys}
        return f"s-{vertex}.{name}"

    for number, transfer in enumerate(case["transfers"]):
        source, target, size = transfer["src"], transfer["dst"], transfer["size"]
        to = endpoint(target, f"take{size}", request=f"{size}B", steps=[{"io": "0s"}])
        if case["transfers"][-1]["round"]:
            sender = endpoint(source, f"to-{target}", request="1B", steps=[{"call": to}])
            rounds.setdefault(transfer["round"], []).append({"call": sender})
            continue
        keys = {"to": to, "from": {"vertex": source}, "arrivals": {"once": f"{START_S + transfer['at']:.3f}s"}}
        if transfer["timeout"]:
            keys |= {"timeout": f"{transfer['timeout']}s", "on_timeout": "cancel"}
        traffic[f"t{number}"] = keys
    if rounds:
        steps = [{"parallel": calls} if len(calls) > 1 else calls[0] for _, calls in sorted(rounds.items())]
        traffic["t0"] = {"to": endpoint("sw", "job", steps=steps), "arrivals": {"once": f"{START_S}s"}}
    run = {"duration": "45s", "warmup": "0s", "drain": "60s", "replications": 1, "record": "all"}
    found = {
        "scenario": "case",
        "run": run,
        "network": network,
        "nodes": nodes,
        "services": services,
        "traffic": traffic,
    }
    if down := case.get("down"):
        link = {"between": [down["a"], down["b"]]}
        found["failures"] = {"cut": {"at": f"{START_S + down['at']}s", "link_down": link}}
    return found


def measures(case, spans):
    """Return the measures of a case, given the start and the end of each transfer."""
    summaries = {
        "mean": lambda spans: mean(end - start for start, end in spans),
        "median": lambda spans: median(end - start for start, end in spans),
        "end": lambda spans: max(end for _, end in spans),
    }
    return {name: summaries[kind](spans[first:last]) for name, (kind, first, last) in case["measures"].items()}


def simulate(case, transport="ideal", seed=1):
    """Return the measures of one simulated run."""
    rows = sim.run(sim.load(scenario(case, transport)), workers=1, seed=seed).requests()
    ordered = sorted(rows.itertuples(), key=lambda row: int(row.source[1:]))
    return measures(case, [(row.intended_s - START_S, row.intended_s - START_S + row.latency_s) for row in ordered])
