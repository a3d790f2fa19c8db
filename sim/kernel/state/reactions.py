"""The kernel's codes for what a server does when a caller has left (`sim.model.policies.departures`)."""

UNDECLARED, CONTINUE, SKIP_QUEUED, STOP = range(4)
CODES = {None: UNDECLARED, "continue": CONTINUE, "skip_queued": SKIP_QUEUED, "stop": STOP}
