"""Bandwidth: how messages share links and network interfaces, which are called *resources* here.

The first window of a message, ten segments, joins the backlog of each resource on its path, and waits until that is
sent. That is all that happens to a small message. The rest of a larger one is a *transfer*: a fluid that uses all these
resources at once, at its max-min fair rate. A message departs when both parts are through, and then takes the latencies
and losses of its links as a packet. So nothing jumps at the size at which transfers begin.

A resource sends its capacity as long as it has a backlog. If that fills a quarter of the buffer, its transfers are
throttled until it is gone. So small messages take their share of the capacity, without changing a rate each time.
"""
