# The units of the course, in order. README.md describes the keys.
units:
  - title: One queue
    goal: Predict latency from the utilization of a server or a link, and keep a queue short under overload.
    lessons: [queueing, links]
    exercises: [tame-the-queue, thin-link]
    notebooks: [02-queues-and-the-knee]

  - title: Load balancing
    goal: Route around a slow or hung server, with a balancing policy, a timeout and a retry.
    lessons: [balancing]
    exercises: [slow-server, hung-server]
    notebooks: [04-balancing]

  - title: Services
    goal: Compare a monolith with services, place them on machines and in zones, and judge how strong the evidence is.
    lessons: [monolith-or-services, machines]
    exercises: [split-the-monolith, place-the-services]
    notebooks: [01-quickstart, 05-how-far-to-trust-a-simulation]

  - title: Message queues
    goal: Compute a backlog and its catch-up time, and size consumers, partitions and batches.
    lessons: [messaging]
    exercises: [call-or-queue, consumer-lag]
    notebooks: [14-queues-and-back-pressure]

  - title: Retries and overload
    goal: Explain an outage that outlasts its cause, and break the loop that sustains it.
    lessons: [retries]
    exercises: [retry-collapse]
    notebooks: [12-your-system-from-its-traces]

  - title: Caches
    goal: Weigh hit ratio, staleness and database load, and recover from a cold cache.
    lessons: [caches]
    exercises: [cold-cache, fresh-cache]
    notebooks: [13-caches]

  - title: Failures and discovery
    goal: Derive how long clients call a dead server, shorten that time, and keep a month's faults within an error budget.
    lessons: [discovery, error-budget]
    exercises: [stale-addresses, etcd-discovery, spend-the-budget]
    notebooks: [06-failures-and-availability, 08-registries-and-stale-views]

  - title: Consensus and failover
    goal: Explain a Raft election, and say when a failover loses writes.
    lessons: [raft]
    exercises: [no-lost-writes]
    notebooks: [09-raft-and-etcd, 16-failover-and-lost-writes]

  - title: Quorums
    goal: Choose between fresh and available reads, and build a linearizable store.
    lessons: [quorums]
    exercises: [quorum-store]
    notebooks: [18-consistency, 20-a-replicated-store]

  - title: Locks
    goal: Show why a lease needs a fencing token, and why a retry needs an idempotency key.
    lessons: [locks]
    exercises: [charge-once]
    notebooks: [11-locks-and-fencing]

  - title: Transactions
    goal: Choose among two-phase commit, a saga, an outbox and a conditional update.
    lessons: [transactions]
    exercises: [ship-every-order, finish-the-saga, flash-sale]
    notebooks: [23-two-phase-commit-or-saga, 22-bugs-in-applications]

  - title: Shards and regions
    goal: Place data, contain a failure with shuffle sharding, and survive the loss of a zone.
    lessons: [sharding, regions]
    exercises: [contain-the-tenant, lose-a-zone]
    notebooks: [24-shards-in-regions, 17-stragglers, 07-networks]
