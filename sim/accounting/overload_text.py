"""Thresholds for the load on a service while requests failed or were late."""

BUSY = 0.6
"""Utilization from which the capacity of a service is derived from its throughput."""
RETRIED = 1.15
"""Minimum number of attempts per call at which the explanation mentions retries."""
SHORT_S = 5.0
"""A burst up to this length is given as a number of requests, a longer one as a rate."""
