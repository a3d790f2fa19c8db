"""The entry point of the clients unit, and the counting of requests by tenant."""

import numpy as np

from sim.core.compiled.jit import CompilationUnit, i8, kernel, void
from sim.kernel.clients import connections, routes, slots
from sim.kernel.state import client_tables as clients
from sim.kernel.state.codes import OK
from sim.kernel.state.hooks import HOOK, state_at
from sim.kernel.state.requests import request_key
from sim.kernel.state.tables import STATE, annex


@kernel(void, STATE, i8, i8, i8)
def count_for_tenant(S, call_row, operation, outcome):
    call = S.call[call_row]
    own = annex(S).client_class[call.source]
    if own.tenants and call.measured:
        tenant = annex(S).tenant[own.first_tenant + np.int64(request_key(S, call.source, call.index))]
        if operation == clients.REQUESTED:
            tenant.offered += 1
        else:
            tenant.ended += 1
            tenant.good += outcome == OK and S.now - call.started <= S.edge[call.edge].slo


CLIENTS_UNIT = CompilationUnit("clients")


@CLIENTS_UNIT.entry(*HOOK)
def handle_client_operation(address, row, key, value, unused, operation):
    """Handle a notification. `row` is a traffic class, a user, a call, a task or an instance."""
    S = state_at(address)
    if operation == clients.TIMER:
        return int(connections.handle_timer(S, row, value))
    if operation == clients.ARRIVED:
        return int(slots.refuse_if_full(S, row))
    if operation == clients.FIND_SERVER:
        return routes.server_of_message(S, row)
    if operation == clients.ATTEMPT_SUCCEEDED:
        routes.extend_route(S, row, value)
    elif operation == clients.START:
        if annex(S).client_class[row].is_long_lived:
            connections.connect_all(S, row)
    elif operation in (clients.CRASHED, clients.STOPPING):
        connections.end_connections(S, row, operation == clients.CRASHED, value)
    else:
        count_for_tenant(S, row, operation, value)
        if operation == clients.ANSWERED and annex(S).client_class[S.call[row].source].is_long_lived:
            connections.handle_answer(S, row, value)
    return 0
