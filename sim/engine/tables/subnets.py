"""Put the hosts of a model on their subnets, for `sim.kernel.transport.neighbours`."""

from collections.abc import Mapping

import numpy as np

from sim.core.compiled.draws import draw, stream_key
from sim.kernel.transport.neighbours import BASE_REACHABLE_S
from sim.model import Model


def add_subnets(neighbours: np.ndarray, model: Model, replication: int, location_rows: Mapping[str, int]) -> None:
    """Give each node, and each client group in a zone with nodes, its subnet and its reachable time."""
    if model.network.subnet is None:
        return
    zones = dict.fromkeys(node.zone for node in model.nodes)
    subnets = {zone: 1 if model.network.subnet == "all" else number for number, zone in enumerate(zones, 1)}
    hosts = {node.name: subnets[node.zone] for node in model.nodes}
    hosts |= {group.name: subnets[group.site] for group, _ in model.client_groups if group.site in subnets}
    for name, subnet in hosts.items():
        host = neighbours[location_rows[name]]
        share = draw(stream_key(model.run.seed, replication, f"reachable:{name}"), 0)
        host["subnet"], host["reachable_s"] = subnet, (0.5 + share) * BASE_REACHABLE_S
