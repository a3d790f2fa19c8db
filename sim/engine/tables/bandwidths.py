"""Write the bandwidths of links and network interfaces into the kernel's tables."""

from collections.abc import Mapping
from math import inf
from typing import Any

from sim.engine.tables.devices import add_device, add_node, check_table_capacity
from sim.kernel.state.codes import EVENT_LOOP, NONE
from sim.kernel.state.tables import annex
from sim.model import Model
from sim.model.network.links import default_buffer_bytes, interface_ends

LinkEnds = tuple[str, str]


class Bandwidths:
    """The resources of `sim.kernel.links`, each under the two ends that name its gauge."""

    def __init__(self, state: Any) -> None:
        self._state = state
        self.resources: dict[LinkEnds, int] = {}
        self.stations: dict[LinkEnds, int] = {}
        """The row in the instance table that has the gauges of each resource."""

    def add(
        self, ends: LinkEnds, bandwidth_bps: float, sharing: str = "fair", buffer_bytes: float | None = None
    ) -> int:
        """Return the row of a resource, and add it if it is new."""
        if ends in self.resources:
            return self.resources[ends]
        S, row = self._state, len(self.resources)
        check_table_capacity("resource", 2 * (row + 1))  # the other half is for the windows of connections
        node = add_node(S, 1.0)
        S["node"]["speed"][node] = bandwidth_bps / 8.0
        self.resources[ends], self.stations[ends] = row, add_device(S, node, EVENT_LOOP, 1.0)
        resource = annex(S)["resource"][row]
        resource["station"], resource["is_first_come"] = self.stations[ends], sharing == "first_come"
        resource["first"] = resource["last"] = NONE
        resource["capacity"], resource["level"] = bandwidth_bps / 8.0, inf
        resource["buffer"] = buffer_bytes or default_buffer_bytes(bandwidth_bps)
        if (opposite := self.resources.get((ends[1], ends[0]), row)) != row:
            resource["opposite"], annex(S)["resource"]["opposite"][opposite] = 1 + opposite, 1 + row
        S["network"]["fixed_resources"] = S["resources"]["length"] = S["resources"]["used"] = row + 1
        S["network"]["has_transfers"] |= sharing != "first_come"
        return row

    def add_passive(self, ends: LinkEnds, bandwidth_bps: float, buffer_bytes: float | None) -> int:
        """Return the row of a pair of zones whose bytes all cross a trunk. It limits them only while a fault makes it
        slower than that."""
        row = self.add(ends, bandwidth_bps, "fair", buffer_bytes)
        annex(self._state)["resource"]["is_passive"][row] = 1
        return row

    def add_interfaces(self, model: Model) -> None:
        """Add the interfaces of nodes and instances, whose rows are in the order of the model."""
        nodes = {node.name: node.bandwidth_bps for node in model.nodes}
        instances = {one.name: service.bandwidth_bps for service in model.services for one in service.all_instances}
        self._add_interfaces("node", nodes)
        self._add_interfaces("instance", instances)

    def _add_interfaces(self, kind: str, bandwidths_bps: Mapping[str, float | None]) -> None:
        for row, (name, bandwidth_bps) in enumerate(bandwidths_bps.items()):
            if bandwidth_bps is not None:
                outbound, _ = (self.add(ends, bandwidth_bps) for ends in interface_ends(kind, name))
                annex(self._state)[f"{kind}_interface"][row] = 1 + outbound
