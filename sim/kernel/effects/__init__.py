"""Business effects of requests, and the patterns that keep them consistent.

Everything is an entry in one append-only `log`. `transactions` commits entries and checks idempotency keys,
`coordinators` runs sagas and two-phase commits, `outbox` the relays, and `verdicts` checks the rules when a run ends.
`items` tells the separate pieces of a request apart.
`entry` compiles them as a separate unit, which a scenario without effects never loads.
"""
