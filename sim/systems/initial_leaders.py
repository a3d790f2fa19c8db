"""The leaders at time 0. Each replication draws them, unless the scenario pins them.

The draws depend only on the seed, the replication and the name of the election, so variants share them. Each candidate
gets its own draw, and the lowest wins: a variant with more candidates keeps the order of the others.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from sim.core.compiled.draws import draw, stream_key
from sim.core.parameters import setting
from sim.model import Service
from sim.model.forms import MistakeError, inside, unknown

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.systems.base import System


def leader_setting(example: str, role: str = "leads") -> str | None:
    """Declare the key that pins a leader to one server."""
    pinned: str | None = setting(
        "name",
        f"the server that {role} at time 0, or its node",
        None,
        example=example,
        left_out="drawn in each replication",
    )
    return pinned


def with_pinned_leader(servers: Service, pinned: str | None, key: str = "leader") -> Service:
    """Return the servers with only the candidates that have the name `pinned`, or run on that node.

    Raises: MistakesError at `key` if there is none.
    """
    if pinned is None:
        return servers
    allowed = [one for one in servers.instances if one.name in servers.initial_leaders]
    if not (named := tuple(one.name for one in allowed if pinned in (one.name, one.node))):
        with inside(key):
            if any(pinned in (one.name, one.node) for one in servers.instances):
                raise MistakeError(f"got {pinned}, which is outside leader_zone or leader_region; remove one of them")
            raise MistakeError(unknown("server", pinned, [one.name for one in allowed]))
    return replace(servers, _leader_candidates=named)


def draw_leader(cluster: Cluster, election: str, candidates: Sequence[str]) -> str:
    """Return the candidate that wins an election at time 0. It is one that is up, if there is any."""
    tables = cluster.env.tables
    running = [name for name in candidates if cluster.is_up(name)] or candidates
    if preferred := [name for name in tables.model.preferred_leaders if name in running]:
        return preferred[0]
    stream = stream_key(tables.model.run.seed, tables.replication, f"leader:{election}")
    draws = {name: draw(stream, position) for position, name in enumerate(candidates)}
    return min(running, key=draws.__getitem__)


def draw_leading_server(cluster: Cluster, system: System, role: str = "", service: str = "") -> str:
    """Return the server of a registry or store that leads at time 0.

    `role` names another election of the system, and `service` its candidates if they are not the main servers. The
    draws of the scenario's registry do not depend on its kind, so that variants with different registries share them.
    """
    model = cluster.env.tables.model
    registry = next((one.name for one in model.components if getattr(one, "registered", ())), None)
    election = "registry" if system.name == registry else system.name
    servers = next(one for one in model.services if one.name == (service or system.name))
    return draw_leader(cluster, f"{election}/{role}", servers.initial_leaders)
