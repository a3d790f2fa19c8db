"""The released functions that simulated the requests in a state of instance counts, one outage at a time."""
