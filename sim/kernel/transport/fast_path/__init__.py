"""The fast path: a message on a healthy path takes one event, instead of two for each of its packets.

A path is *healthy* if it loses nothing, no fault applies to it, and its buffers have room. Nothing on it is then left
to chance but the latencies, which are functions of the message's random key. So the sender can compute when each packet
would be sent, arrive and be acknowledged. That is the message's *plan*, and only its delivery becomes an event.

Before anything disturbs a plan, it is *expanded*: the packets that would exist at that moment are created where they
would be, and the packet model goes on from there. The disturbances are a change of the network, a crash of either end,
a timer or the closing of the connection, and a later message that has to share the window.

`sim.kernel.links.reservations` adds the bandwidths of a path to a plan.
"""
