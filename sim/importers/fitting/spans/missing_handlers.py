"""Report the services and calls that a scenario lacks because no span of a request handler encloses them."""

import numpy as np

from sim.core.words import listed, truncate_names
from sim.importers.fitting.spans.roles import SpanRoles
from sim.importers.telemetry.labels import CLIENT, INTERNAL
from sim.importers.telemetry.spans import NONE, SpanTable


def missing_handler_notes(spans: SpanTable, roles: SpanRoles, is_wanted: np.ndarray) -> list[str]:
    """Return a note for each kind of gap. `is_wanted` marks the spans that are not probes."""

    def services(rows: np.ndarray) -> set[str]:
        return {spans.labels[number].service for number in np.flatnonzero(np.bincount(spans.label[rows]))}

    servers, clients = services(roles.is_handler), services(roles.is_call & (roles.owner == NONE))
    answered = roles.via[is_wanted & (roles.via >= 0)]
    is_work = spans.column("kind") == INTERNAL
    is_work[answered] = spans.column("kind")[answered] == CLIENT  # A proxy may record only its client span.
    notes = {
        "Services that only send requests count as users: {}.": clients - servers,
        "Calls of {} that start a trace count as traffic from users. If requests caused them, the trace context was "
        "lost.": services(answered[spans.parent[answered] == NONE]) & servers,
        "The work of {} counts as that of its callers; record a server span for each request.": (
            services(is_work & (roles.owner >= 0)) - servers - clients
        ),
    }
    return [text.format(listed(truncate_names(sorted(names), 3))) for text, names in notes.items() if names]
