"""A balancing policy that records all load reports of the servers."""

# ruff: noqa: N805, RUF012 — hooks are compiled functions, not methods; declarations are read, never changed

from sim.model.balancing import Policy, register

FIELDS = "what", "now", "started", "endpoint", "known", "present", "waiting", "service_s", "latency_s"
FIELDS += "utilization", "rate", "errors"
ANSWER, REPORT, IDLE = range(3)


@register
class Ears(Policy):
    """Sends to its first server, and probes the last one after each attempt."""

    name = "ears"
    client_state = {"count": "i8", "heard": f"{200 * len(FIELDS)}f8"}

    def pick(view):
        return view[0]

    def probe(view, number):
        return -1 if number else view[-1]

    def on_response(client, now, started, endpoint, report):
        write(client, ANSWER, now, started, endpoint)
        describe(client, report)

    def on_report(client, now, started, endpoint, report):
        write(client, REPORT, now, started, endpoint)
        describe(client, report)

    def on_idle(client, now, endpoint):
        write(client, IDLE, now, 0.0, endpoint)


def write(client, what, now, started, endpoint):
    place = client.count * 12
    client.heard[place] = what
    client.heard[place + 1] = now
    client.heard[place + 2] = started
    client.heard[place + 3] = endpoint
    client.count += 1


def describe(client, report):
    place = client.count * 12 - 8
    client.heard[place] = report.known
    client.heard[place + 1] = report.present
    client.heard[place + 2] = report.waiting
    client.heard[place + 3] = report.service_s
    client.heard[place + 4] = report.latency_s
    client.heard[place + 5] = report.utilization
    client.heard[place + 6] = report.rate
    client.heard[place + 7] = report.errors
