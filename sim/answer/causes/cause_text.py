"""Describe the symptom at the end of a critical path. These sentences state observations, and name no mechanism."""

from sim.accounting.culprits import CUT_OFF, Culprit
from sim.accounting.phrases import duration, names
from sim.model.reasons import is_only, reasons_phrase

MOSTLY = 0.8
SYMPTOMS = {
    "dead": "{calls} are refused or cut off",
    "silent": "{calls} get no response at all",
    "way": "{calls} spend {time} in transit or waiting for a connection",
    "line": "{calls} wait {time} before they are sent",
    "barred": "{calls} are rejected before they are sent",
    "fails": "{calls} end with an error",
    "queue": "Requests wait {time} at {service}",
    "work": "Slow requests spend {time} in {service} itself",
}
CONNECTION_PROBLEMS = {
    "closed_idle": "are sent on idle connections that it is closing",
    "too_many": "are refused, because it has reached its connection limit",
    "no_session": "wait for a free session of its pooler",
    "dead_end": "stay on a connection to a dead host",
    "given_up": "are cut off when an unresponsive connection is abandoned",
    "no_address": "get no response to the DNS lookup of its name",
    "backing_off": "fail at once, because the caller is in its reconnect back-off",
    "request_too_large": "are refused, because they exceed its max_request_size",
    "response_too_large": "get responses that exceed the caller's max_response_size",
    "no_route": "fail with No route to host, because its machine is dead",
    "no_port": "fail, because the caller has no free local port",
    "backlog_full": "wait for a connection, because its accept queue is full",
    "slow_lookup": "wait for the DNS lookup of its name",
}


def problem_sentence(culprit: Culprit) -> str:
    """Return a sentence on what happens to the requests that were traced to a service, without a full stop."""
    service, template = culprit_name(culprit), SYMPTOMS[culprit.how]
    cause = culprit.counted.connection_failure_cause(culprit.blamed) if culprit.how in (*CUT_OFF, "line") else ""
    if cause:
        template = f"{{calls}} {CONNECTION_PROBLEMS[cause]}"
    elif culprit.how == "dead" and not culprit.requests_by_instance:
        template = "{calls} find no instance"
    elif culprit.how == "queue" and culprit.first.turned_away >= 0.5:
        template = "{calls} are rejected"
    caller = f"from {culprit.chain[-2]} " if len(culprit.service_names) == 1 else ""
    if not is_only(reasons := culprit.first.reasons, "declared"):
        return f"Calls {caller}to {service} {reasons_phrase(reasons, service)}"
    time = duration(culprit.first.spent_s) + (" or more" if culprit.first.timed_out >= 0.5 else "")
    return template.format(calls=f"Calls {caller}to {service}", service=service, time=time)


def culprit_name(culprit: Culprit) -> str:
    """Return the name of the service, or of its new version or one instance if the other instances are healthy."""
    service, counts = culprit.counted.service_outline(culprit.blamed), culprit.requests_by_instance
    if len(culprit.service_names) > 1:
        return names(culprit.service_names)
    if not counts or len(service.all_instances) == 1 or not (culprit.first.is_bad or culprit.active_fault):
        return culprit.blamed
    if sum(counts.get(place.name, 0) for place in service.new) >= MOSTLY * sum(counts.values()):
        return f"the new version of {culprit.blamed}"
    first = max(counts, key=counts.__getitem__)
    return first if counts[first] >= max(0.9 * sum(counts.values()), 5) else culprit.blamed
