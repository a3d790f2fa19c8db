"""Safety checks, which observe a run and report violated invariants. They import none of the code that they check.

A run with `invariants: [raft, linearizable]` creates one object for each and feeds it events:

    checks = [CHECKS[name]() for name in ("raft", "linearizable")]
    for check in checks:
        check.observe(event)        # every event, in time order; each check ignores the kinds it does not use
    for check in checks:
        check.violations()          # at the end: one sentence per violation

The events are the classes of `sim.model.checks.events`:

    raft           MemberState after every step of a member; MemberRestarted with its disk state at each start,
                   including time 0 for a group that already exists
    linearizable   Operation, once it has completed or never will (at the end of the run: all pending ones)
    swim           MembershipState whenever an observer's belief or own incarnation changes; ObserverRestarted
    fencing        GuardedWrite, at the protected resource
    views          Registration (also at time 0), View
"""
