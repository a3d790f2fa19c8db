"""The tree of random seeds (keys), which makes each random draw depend only on its position in a request.

A request's key comes from its source's named stream and its index. Every other key derives from its parent's:

    source    stream_key(seed, replication, "source:" + name)
    request   derive(source, index)              also the key of its call
    user      derive(derive(source, user), cycle) in closed traffic
    attempt   derive(call, attempt number)
    handler   two keys: `fresh`, the attempt's, and `kept`, derive(call's kept key, 0)
    step      derive(handler's fresh or kept key, step salt + visit)
    call      two keys: derive(handler's fresh key, …) and derive(handler's kept key, step salt + visit)
    branch    same handler keys (step salts differ by branch)

A step's salt is the hash of its path ("service.endpoint/0/parallel/1/0"), its visit the number of loop turns taken
so far; a branch counts on from derive(its parent's visit, BRANCH), so that no two visits to a step are alike. Steps
with `draw: attempt` use the fresh key, so that a retry draws anew; `draw: request` the kept one, which is equal in all
attempts. Within a key, the purposes below number the words.
"""

import numpy as np

from sim.core.compiled.draws import derive
from sim.core.compiled.jit import kernel, u8

NETWORK_OUT, NETWORK_BACK, BALANCE = np.uint64(0x4F5554), np.uint64(0x4241434B), np.uint64(0x42414C)
CANDIDATES, PROBES = np.uint64(0x43414E44), np.uint64(0x50524F42)
"""Salts that derive separate random streams from the random key of a call attempt: for its network latencies, the load
balancer's choice, the filters on candidate servers, and the load probes that follow it."""
BACKOFF_WORD, MIX_WORD, RECORD_WORD, KEY_WORD, PRIORITY_WORD, CLIENT_GROUP_WORD, VERSION_WORD, THROTTLE_WORD = range(
    2**40 + 1, 2**40 + 9
)
MIRROR = np.uint64(0x4D4952)
"""Indexes of the random numbers (words) that each purpose takes from the stream of a random key.

- Attempt's key: backoff jitter (BACKOFF_WORD), client-side throttling (THROTTLE_WORD).
- Request's key: target in the traffic mix, sampling for recording, request key, priority, client group.
- Call's kept key: routing to the canaries (VERSION_WORD).

MIRROR is the salt for the keys of a mirrored call.
"""
THINK_SALT = np.uint64(0x5448494E4B)
"""Salt that derives the random key for a closed-loop user's think time from the random key of that user's next
request."""
PHASE_WORD = 2**40 + 9
"""Index of the random number, in the key of a user's first think time, that says how much of it remains at time 0."""
BRANCH = np.uint64(0x4252414E4348)
LIMIT = np.uint64(0x4C494D4954)
"""Salt that derives, from a call attempt's random key, the random key for the server's first admission limit. The salts
of further limits count up from it."""
PROCESS_WORD = 2**40 + 12
"""The word of an attempt's key that decides whether its process has a connection."""
USER_WORDS = 2**40
"""Number of random values in a call attempt's stream that are reserved for user-written Python handlers
(behaviours)."""


@kernel(u8, u8, u8, u8)
def step_key(handler_key, salt, visit):
    """Return the random key for one execution of one step of a request handler."""
    return derive(handler_key, salt + visit)
