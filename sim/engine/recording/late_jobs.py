"""Find the background work that a measured request can still cause after its caller has given up.

The kernel stops tracking a request once it has timed out and its jobs so far are done. Its handlers may still be
running, and hand on further jobs. The drain waits for these too, so that the flows count them.
"""

import numpy as np

from sim.core.names import BacklogName
from sim.engine.tables.lowered import KernelTables
from sim.kernel.state import codes


def has_late_jobs(tables: KernelTables) -> bool:
    """Return whether a measured request has an unhandled message, or a handler that runs or may cause a job."""
    services = _services_that_lead_to_jobs(tables)
    return bool(services) and (_has_unhandled_message(tables) or _has_running_handler(tables, services))


def _services_that_lead_to_jobs(tables: KernelTables) -> set[str]:
    """Return the brokers, the services that run jobs, and all their direct and indirect callers."""
    found = {edge.service for edge in tables.edges if edge.flow}
    found |= {BacklogName.parse(queue).queue.service for queue in tables.queue_row}
    while callers := {edge.client for edge in tables.edges if edge.service in found} - found:
        found |= callers
    return found


def _has_unhandled_message(tables: KernelTables) -> bool:
    messages = tables.state["message"][: tables.state["messages"]["length"]]
    is_at_broker = (messages["present"] != 0) | (messages["command"] != 0)
    is_open = (messages["settled"] == 0) & (messages["handled"] == 0)
    return bool((is_at_broker & is_open & (messages["measured"] == 1)).any())


def _has_running_handler(tables: KernelTables, services: set[str]) -> bool:
    tasks = tables.tasks[: tables.state["tasks"]["length"]]
    has_ended = np.isin(tasks["state"], (codes.FREE, codes.REPLYING, codes.SILENT, codes.REPORTING))
    is_io_job = (tasks["pc"] >= codes.IO_JOB_PC) & (tasks["pc"] <= codes.QUEUE_PC)
    instances = tasks["instance"][(tasks["measured"] == 1) & ~has_ended & ~is_io_job]
    service_rows = [row for row, service in enumerate(tables.model.services) if service.name in services]
    return bool(np.isin(tables.state["instance"]["service"][instances], service_rows).any())
