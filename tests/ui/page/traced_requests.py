"""The trace of one request, as the page receives it."""

from sim.experiment.selection.breakdown.traced_request import RequestTraces
from sim.ui.page.content.request_json import request_json


def request_trace(traced, at_s, window_s, slow, model=None):
    """Return the request at the p99 if `slow`, else at the median, of those that ended in [at_s, at_s + window_s)."""
    return request_json(RequestTraces(traced), at_s, window_s, slow, model)
