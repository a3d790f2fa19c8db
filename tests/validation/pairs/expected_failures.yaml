# The rows whose design keeps failing requests. Each is excused from one check of `healing.py`, and from nothing else.
# It fails as soon as it passes that check. A row with several causes is listed under one of them.
#
# Each group has a `smallest` row, from `checks.shrink`, and a `remedy`: a merge patch that removes only the cause.
# `test_expected_failures.py` checks that this row fails, and that it works with the remedy.
# Before you add a row to a group, check that it works without that cause, since shrinking can end at another one.
# Then record it: python -m tests.validation.pairs.refusals

# These stay below their own run without faults, even after 5 minutes.
never heals:
  - reason: >-
      Consumers take so many messages from the backlog that they exhaust their memory again after each restart.
    smallest: queue=rabbitmq + service=memory
    remedy: {services: {api: {consume: {bus.q: {prefetch: 2}}}}}
    rows:
      - arrivals=poisson + balance=join_idle_queue_reported + block=lock + code=process + fault=outage + jobs=retry + limit=fair_queues + queue=rabbitmq + service=memory + step=select + store=redis shards + workload=mutex
      - arrivals=closed + autoscale=knative@1.18 + balance=prequal + block=mutex + breaker=polly@8.7 + cache=sieve + call=cancel + client limit=envoy + code=process + eject=finagle + entry=by + fault=drain + hedge=hedge + key=zipf + limit=dagor + locality=zone_aware + queue=sqs + regions=users + registry=go_micro + retry=finagle + service=memory + shards=directory + step=outbox + stick=cookie + store=postgres pgbouncer + subset=shuffle + transport=grpc-go@1.60 + workload=list_append
      - arrivals=cron + autoscale=kubernetes@1.35 + balance=haproxy_random@3.5 + block=transaction + breaker=resilience4j@2.4 + call=health + client limit=hystrix@1.5 + code=process + eject=linkerd + entry=process + fault=crash + hedge=envoy + key=sequential + limit=deadline + locality=envoy_weighted + queue=rabbitmq + registry=redis + retry=grpc + rollout=flagger@1.44 + service=memory + shards=ring + step=select + store=postgres shards + subset=shuffle + transport=by connection + workload=list_append
  - reason: >-
      Kafka consumers that handle several messages at once exhaust their memory while they work on the backlog.
      With random arrivals, the same collapse eventually begins without any fault.
    smallest: arrivals=constant + block=repeat + code=process + jobs=concurrent + queue=kafka + service=memory
    remedy: {services: {api: {memory: {limit: 10GB}}}}
    rows:
      - arrivals=once + balance=envoy_round_robin + block=repeat + code=process + fault=intercept + jobs=concurrent + limit=codel + queue=kafka + service=memory + step=effect + store=etcd + transport=by connection + workload=list_append
  - reason: >-
      The instances contend for a Consul lock even without faults (see below). With a queue and KEDA, the success rate
      stays lower still after the faults.
    smallest: autoscale=keda@2.17 + entry=broadcast + queue=rabbitmq + rollout=recreate@1.35 + step=guard + store=consul
    remedy: {stores: {s: {consul: null, etcd: {nodes: app}}}}
    rows:
      - arrivals=mmpp + autoscale=keda@2.17 + balance=ring_hash + block=parallel + breaker=hystrix@1.5 + cache=sieve + call=health + client limit=haproxy + code=process + eject=grpc + entry=broadcast + fault=reorder + key=tenants + limit=leaky_bucket + locality=zone_aware + queue=rabbitmq + registry=static + retry=grpc + rollout=recreate@1.35 + service=start + shards=directory + step=guard + store=consul + subset=cells + transport=go-net-http@1.22 + workload=mutex
  - reason: >-
      An instance that is replaced while it is down never deregisters, and Eureka's self-preservation keeps it listed.
    smallest: fault=crash + registry=eureka + rollout=recreate@1.35
    remedy: {registry: {eureka: {self_preservation: false}}}
    rows:
      - arrivals=poisson + balance=join_idle_queue + block=parallel + cache=shared + client limit=hystrix@1.5 + code=process + fault=crash + limit=limit_req + registry=eureka + rollout=recreate@1.35 + service=stop + step=cpu + store=redis shards + transport=nginx@1.24 + workload=list_append

# These fail over a fifth of their requests without any fault. They must still return to that level after the faults.
# A row that only needs a longer run, such as one with Eureka and a rollout, does not belong here.
fails without faults:
  - reason: >-
      A subset can consist only of the standbys of an elected leader, which answer with errors.
    smallest: retry=retry + service=leader_elected + subset=shuffle
    remedy: {services: {front: {calls: {api: {subset: {shuffle: {size: 3}}}}}}}
    rows:
      - arrivals=once + autoscale=kubernetes@1.35 + balance=power_of_two + block=known hits + breaker=resilience4j@2.4 + cache=lru + call=cancel + client limit=fixed + code=process + eject=finagle + entry=scatter + fault=replica_lag + fields=drawn + hedge=hedge + jobs=batch + key=tenants + locality=zone_aware + queue=kafka + regions=two + registry=kubernetes + retry=finagle + rollout=rollback + service=leader_elected + shards=range + step=server_cpu + stick=cookie + store=postgres pgbouncer + subset=shuffle + transport=haproxy@2.8 + workload=stock
      - arrivals=ramp + autoscale=knative@1.18 + balance=envoy_weighted_round_robin + block=race + breaker=resilience4j@2.4 + call=health + client limit=adaptive_throttle + code=process + eject=linkerd + entry=process + fault=reorder + hedge=envoy + key=uniform + limit=limit_req + locality=envoy + queue=sqs + regions=users + registry=go_micro + retry=finagle + rollout=new code + service=leader_elected + shards=modulo + step=call + stick=cookie + store=postgres shards + subset=cells + transport=grpc-go@1.60 + workload=stock
      - arrivals=every + autoscale=keda@2.17 + balance=haproxy_random@2.6 + block=two_phase_commit + breaker=polly@8.7 + cache=sieve + call=health + client limit=hystrix@1.5 + code=process + eject=grpc + entry=direct + fault=clock_drift + hedge=hedge + key=tenants + limit=fair_queues + locality=prefer_close + queue=sqs + regions=two + registry=etcd + retry=envoy + rollout=kubernetes@1.35 + service=leader_elected + shards=directory + step=outbox + stick=haproxy + store=postgres pgbouncer + subset=cells + transport=everywhere + workload=membership
      - arrivals=steps + autoscale=kubernetes@1.35 + balance=elasticsearch_adaptive@9.5 + block=transaction + breaker=gobreaker@2.4 + cache=single_flight + call=deadline + client limit=envoy + code=process + eject=envoy + entry=by + fault=slow + hedge=tied + key=sequential + limit=gradient2 + locality=zone_aware + queue=kafka + regions=two + registry=static + retry=finagle + rollout=statefulset@1.35 + service=leader_elected + shards=ring + step=fail + stick=haproxy + store=postgres + subset=cells + transport=haproxy@2.8 + workload=key_value
      - arrivals=long_lived + autoscale=knative@1.18 + balance=join_shortest_queue + block=mutex + breaker=gobreaker@2.4 + cache=lru + call=health + client limit=envoy + code=process + eject=grpc + entry=scatter + fault=loss + hedge=envoy + key=hot + limit=aimd + locality=prefer_close + queue=sqs + registry=eureka + retry=envoy + rollout=rollback + service=leader_elected + shards=range + step=select + store=etcd + subset=shuffle + transport=nginx@1.24 + workload=bank
      - arrivals=every + balance=haproxy_leastconn + block=saga + breaker=resilience4j@2.4 + call=deadline + client limit=hystrix@1.5 + code=process + eject=linkerd + entry=behaviour + fault=outage + key=uniform + limit=leaky_bucket + locality=zone_aware + registry=go_micro + retry=retry + rollout=new code + service=leader_elected + step=cpu + store=postgres pgbouncer + subset=shards + transport=tcp + workload=broadcast
      # This row works without its subset, sticky sessions and autoscaler; the first two are not enough.
      - arrivals=spike + autoscale=kubernetes@1.35 + balance=envoy_round_robin + block=repeat + breaker=hystrix@1.5 + cache=single_flight + call=cancel + client limit=haproxy + code=process + eject=finagle + entry=by + fault=loss + hedge=tied + key=tenants + limit=envoy_admission + locality=envoy_weighted + queue=kafka + regions=two + registry=consul + retry=grpc + rollout=recreate@1.35 + service=leader_elected + shards=modulo + step=crash + stick=haproxy + store=cassandra + subset=cells + transport=udp + workload=list_append
  - reason: >-
      A session sticks to a standby of an elected leader. Its retries have no other candidate, even with `server:
      untried`.
    smallest: retry=retry + service=leader_elected + stick=haproxy
    remedy: {services: {front: {calls: {api: {stick: null}}}}}
    rows:
      - arrivals=cron + autoscale=keda@2.17 + balance=finagle_peak_ewma + block=saga + breaker=gobreaker@2.4 + cache=lru + call=health + client limit=resilience4j_rate@2.4 + code=process + eject=envoy + entry=behaviour + fault=drain + hedge=hedge + key=uniform + limit=envoy_adaptive + locality=envoy_weighted + queue=sqs + regions=two + registry=per service + retry=retry + service=leader_elected + step=guard + stick=haproxy + store=postgres + subset=deterministic + transport=go-database-sql@1.23 + workload=counter
  - reason: >-
      A caller that balances by connection sends its retries over the open connection to a standby of an elected leader.
      `fewest_connections` balances by connection by default.
    smallest: retry=retry + service=leader_elected + transport=by connection
    remedy: {services: {front: {calls: {api: {balance_by: request}}}}}
    rows:
      - arrivals=renewal + balance=fewest_connections + block=lock + cache=sieve + client limit=resilience4j@2.4 + code=process + entry=behaviour + fault=intercept + limit=dagor + registry=redis + retry=retry + rollout=kubernetes@1.35 + service=leader_elected + step=cpu + store=etcd + transport=tcp + workload=unique_ids
      - arrivals=spike + balance=hash_slots + block=choose + call=deadline + code=process + fault=reorder + limit=deadline + retry=retry + rollout=kubernetes@1.35 + service=leader_elected + step=select + store=postgres pgbouncer + transport=by connection + workload=broadcast
  - reason: >-
      The adaptive throttle takes the errors of an elected leader's standbys for overload, and rejects most calls.
    smallest: client limit=adaptive_throttle + retry=retry + service=leader_elected
    remedy: {services: {front: {calls: {api: {limit: {adaptive_throttle: {"on": [timeout]}}}}}}}
    rows:
      - arrivals=mmpp + balance=prequal + block=mutex + client limit=adaptive_throttle + code=process + entry=direct + fault=duplicate + limit=priorities + locality=kubernetes + registry=redis + retry=retry + rollout=flagger@1.44 + service=leader_elected + step=select + store=cassandra + transport=tcp + workload=unique_ids
  - reason: >-
      All instances want the same lock at once, and Consul's client sleeps for 5 s if the winner has released it before
      the client looks again.
    smallest: entry=broadcast + step=guard + store=consul
    remedy: {stores: {s: {consul: null, etcd: {nodes: app}}}}
    rows:
      - arrivals=mmpp + autoscale=keda@2.17 + balance=ring_hash + block=parallel + breaker=hystrix@1.5 + cache=sieve + call=health + client limit=haproxy + code=process + eject=grpc + entry=broadcast + fault=reorder + key=tenants + limit=leaky_bucket + locality=zone_aware + queue=rabbitmq + registry=static + retry=grpc + rollout=recreate@1.35 + service=start + shards=directory + step=guard + store=consul + subset=cells + transport=go-net-http@1.22 + workload=mutex
  - reason: >-
      If a call has only one candidate server, its tied copy fails, because nginx tries no server twice. The breaker
      counts that failure.
    smallest: balance=nginx_least_conn + breaker=polly@8.7 + hedge=tied + retry=finagle + stick=haproxy
    remedy: {services: {front: {calls: {api: {retry: {server: any}}}}}}
    rows:
      - arrivals=ramp + autoscale=kubernetes@1.35 + balance=nginx_least_conn + block=idempotent + breaker=polly@8.7 + cache=sieve + call=mirror + client limit=haproxy + code=process + eject=envoy + entry=scatter + fault=duplicate + hedge=tied + key=zipf + limit=token_bucket + locality=envoy + queue=kafka + regions=users + registry=redis + retry=finagle + rollout=rollback + service=speed_variation + shards=range + step=undo + stick=haproxy + store=memcached + subset=cells + transport=everywhere + workload=key_value
      # These two also have an autoscaler that empties a subset.
      - arrivals=constant + autoscale=knative@1.18 + balance=nginx_least_conn + block=lock + breaker=hystrix@1.5 + cache=sieve + call=cancel + client limit=envoy + code=process + eject=finagle + entry=behaviour + fault=outage + hedge=tied + key=zipf + limit=deadline + locality=zone_aware + queue=rabbitmq + registry=kubernetes + retry=retry + rollout=flagger@1.44 + service=scheduler + step=call + stick=cookie + store=redlock + subset=shuffle + transport=udp + workload=mutex
      - arrivals=trace + autoscale=knative@1.18 + balance=nginx_round_robin + block=cached + breaker=polly@8.7 + call=mirror + client limit=resilience4j@2.4 + code=process + eject=linkerd + entry=process + fault=replica_lag + fields=drawn + hedge=tied + jobs=batch + key=zipf + locality=envoy + queue=rabbitmq + regions=users + registry=per service + retry=envoy + rollout=recreate@1.35 + service=batch + shards=ring + step=disk + stick=haproxy + store=postgres pgbouncer + subset=shards + transport=go-net-http@1.23 + workload=broadcast
  - reason: >-
      A broadcast to a function fails unless its instances are idle. dsim warns of that.
    smallest: autoscale=lambda + entry=broadcast
    remedy: {services: {api: {autoscale: {lambda: {min: 3}}}}}
    rows:
      - arrivals=every + autoscale=lambda + balance=grpc_weighted_round_robin + block=parallel + breaker=hystrix@1.5 + cache=single_flight + call=health + client limit=resilience4j_rate@2.4 + eject=grpc + entry=broadcast + fault=restart + hedge=hedge + key=tenants + limit=token_bucket + locality=zone_aware + queue=kafka + registry=go_micro + retry=grpc + rollout=reshard + service=liveness_probe + shards=ring + step=read_model + store=cassandra + subset=shards + transport=nginx@1.24
      - arrivals=closed + autoscale=lambda + balance=join_idle_queue + block=choose + breaker=resilience4j@2.4 + cache=fifo + call=cancel + client limit=fixed + eject=envoy + entry=broadcast + fault=link_down + hedge=hedge + key=hot + limit=adaptive_lifo + locality=envoy_weighted + registry=consul + retry=envoy + rollout=reshard + service=leader_elected + shards=directory + step=purge + store=redis shards + subset=shards + transport=everywhere
      - arrivals=closed + autoscale=lambda + balance=prequal + block=saga + cache=shared + client limit=resilience4j_rate@2.4 + code=process + entry=broadcast + fault=rolling_restart + limit=envoy_admission + registry=eureka + service=speed_variation + step=undo + store=postgres shards + transport=udp + workload=membership
      # The instances of this row also contend for its Redlocks.
      - arrivals=renewal + autoscale=lambda + balance=grpc_weighted_round_robin + block=lock + breaker=gobreaker@2.4 + cache=single_flight + call=mirror + client limit=hystrix@1.5 + code=process + eject=linkerd + entry=broadcast + fault=stress + hedge=envoy + key=tenants + limit=fixed + locality=envoy_weighted + queue=rabbitmq + regions=two + registry=consul + retry=finagle + service=memory + shards=modulo + step=fail + stick=cookie + store=redlock + subset=cells + transport=ideal + workload=counter
  - reason: >-
      The autoscaler stops all instances that the subset assigns to some keys. dsim warns of that.
    smallest: autoscale=knative@1.18 + subset=cells
    remedy: {services: {api: {autoscale: {knative@1.18: {min: 3}}}}}
    rows:
      - arrivals=rate_table + autoscale=knative@1.18 + balance=pick_first + block=race + breaker=polly@8.7 + call=cancel + client limit=envoy + code=process + eject=linkerd + entry=process + fault=slow_disk + hedge=envoy + jobs=retry + key=uniform + limit=leaky_bucket + locality=kubernetes + queue=rabbitmq + regions=two + registry=etcd + retry=grpc + rollout=new code + service=keep_alive + shards=modulo + step=undo + stick=cookie + store=etcd + subset=shards + transport=grpc-go@1.60 + workload=mutex
      - arrivals=every + autoscale=knative@1.18 + balance=envoy_weighted_round_robin + block=repeat + breaker=resilience4j@2.4 + cache=lru + call=cancel + client limit=fixed + code=process + eject=finagle + entry=direct + fault=duplicate + hedge=envoy + key=sequential + limit=aimd + locality=envoy_weighted + queue=rabbitmq + regions=two + registry=redis + retry=envoy + rollout=statefulset@1.35 + service=scheduler + shards=modulo + step=read_model + stick=cookie + store=postgres + subset=shuffle + transport=ideal + workload=sell_out
      - arrivals=ramp + autoscale=knative@1.18 + balance=haproxy_leastconn + block=parallel + breaker=hystrix@1.5 + call=cancel + client limit=resilience4j_rate@2.4 + code=process + eject=grpc + entry=process + fault=dns_outage + hedge=tied + key=hot + limit=codel + locality=envoy_weighted + queue=sqs + regions=users + registry=redis + retry=grpc + rollout=flagger@1.44 + service=concurrency + shards=range + step=fail + stick=haproxy + store=etcd + subset=shuffle + transport=tcp + workload=bank
      - arrivals=long_lived + autoscale=knative@1.18 + balance=stale_least_loaded + block=lock + breaker=resilience4j@2.4 + cache=fifo + call=health + client limit=envoy + code=process + eject=finagle + entry=direct + fault=slow + hedge=hedge + key=hot + limit=fixed + locality=zone_aware + queue=rabbitmq + regions=two + registry=redis + retry=retry + rollout=recreate@1.35 + service=speed_variation + step=guard + stick=cookie + store=postgres pgbouncer + subset=shards + transport=go-database-sql@1.23 + workload=list_append
      - arrivals=renewal + autoscale=knative@1.18 + balance=pick_first + block=race + breaker=gobreaker@2.4 + cache=shared + call=cancel + client limit=envoy + code=process + eject=grpc + entry=by + fault=link_down + hedge=envoy + key=hot + limit=priorities + locality=envoy_weighted + queue=sqs + regions=two + registry=kubernetes + retry=retry + rollout=kubernetes@1.35 + service=start + shards=modulo + step=effect + stick=cookie + store=memcached + subset=shuffle + transport=nginx@1.24 + workload=key_value
      - arrivals=steps + autoscale=knative@1.18 + balance=rendezvous_hash + block=race + breaker=polly@8.7 + cache=fifo + call=deadline + client limit=polly@8.7 + code=process + eject=finagle + entry=behaviour + fault=reorder + hedge=envoy + key=sequential + limit=fixed_window + locality=kubernetes + queue=rabbitmq + regions=users + registry=per service + retry=grpc + rollout=statefulset@1.35 + service=memory + step=outbox + stick=cookie + store=postgres pgbouncer + subset=shuffle + transport=udp + workload=bank
      - arrivals=diurnal + autoscale=knative@1.18 + balance=haproxy_random@2.6 + block=idempotent + breaker=gobreaker@2.4 + cache=fifo + call=mirror + client limit=fixed + code=process + eject=grpc + entry=behaviour + fault=link_slow + hedge=hedge + key=hot + limit=limit_req + locality=envoy_weighted + queue=sqs + regions=users + registry=dns + retry=retry + rollout=new code + service=slowdown + step=undo + stick=cookie + store=postgres pgbouncer + subset=shards + transport=nginx@1.24 + workload=mutex
      - arrivals=long_lived + autoscale=knative@1.18 + balance=join_idle_queue + block=race + breaker=gobreaker@2.4 + cache=lru + call=health + client limit=haproxy + code=process + eject=linkerd + entry=by + fault=intercept + hedge=envoy + key=tenants + limit=deadline + locality=envoy + queue=rabbitmq + regions=two + registry=kubernetes + retry=grpc + rollout=flagger@1.44 + service=slowdown + shards=range + step=disk + stick=haproxy + store=redis shards + subset=cells + transport=ideal + workload=broadcast
      - arrivals=closed + autoscale=knative@1.18 + balance=prequal + block=mutex + breaker=polly@8.7 + cache=sieve + call=cancel + client limit=envoy + code=process + eject=finagle + entry=by + fault=drain + hedge=hedge + key=zipf + limit=dagor + locality=zone_aware + queue=sqs + regions=users + registry=go_micro + retry=finagle + service=memory + shards=directory + step=outbox + stick=cookie + store=postgres pgbouncer + subset=shuffle + transport=grpc-go@1.60 + workload=list_append
      - arrivals=constant + autoscale=knative@1.18 + balance=finagle_peak_ewma + block=two_phase_commit + breaker=gobreaker@2.4 + cache=shared + call=deadline + client limit=hystrix@1.5 + code=process + eject=envoy + entry=scatter + fault=reorder + hedge=tied + key=hot + limit=folly_codel + locality=envoy + queue=rabbitmq + regions=two + registry=eureka + retry=envoy + rollout=recreate@1.35 + service=stop + shards=ring + step=read_model + stick=haproxy + store=postgres + subset=cells + transport=tcp + workload=list_append
      - arrivals=cron + autoscale=knative@1.18 + balance=envoy_weighted_round_robin + block=lock + breaker=hystrix@1.5 + cache=fifo + call=health + client limit=resilience4j@2.4 + code=process + eject=finagle + entry=by + fault=clock_drift + hedge=hedge + key=tenants + limit=leaky_bucket + locality=envoy + queue=kafka + regions=users + registry=dns + retry=grpc + rollout=new code + service=batch + shards=ring + step=fail + stick=haproxy + store=redis + subset=shards + transport=tcp + workload=list_append
      - arrivals=poisson + autoscale=knative@1.18 + balance=power_of_two + block=idempotent + breaker=resilience4j@2.4 + cache=shared + call=health + client limit=resilience4j_rate@2.4 + code=process + eject=finagle + entry=scatter + fault=link_slow + hedge=tied + key=tenants + limit=deadline + locality=envoy_weighted + queue=kafka + registry=static + retry=finagle + rollout=flagger@1.44 + service=cpu_share + shards=directory + step=effect + store=memcached + subset=cells + transport=go-database-sql@1.23 + workload=stock
      - arrivals=trace + autoscale=knative@1.18 + balance=nginx_round_robin + block=lock + breaker=gobreaker@2.4 + call=health + client limit=resilience4j@2.4 + code=process + eject=linkerd + entry=process + fault=rolling_restart + hedge=hedge + key=zipf + limit=deadline + locality=envoy_weighted + registry=eureka + retry=envoy + rollout=rollback + service=speed_variation + shards=directory + step=crash + stick=haproxy + store=consul + subset=cells + transport=haproxy@2.8 + workload=unique_ids
      - arrivals=constant + autoscale=knative@1.18 + balance=elasticsearch_adaptive@9.5 + block=race + breaker=hystrix@1.5 + call=cancel + client limit=fixed + code=process + eject=finagle + entry=process + fault=memory_pressure + key=uniform + limit=token_bucket + locality=envoy_weighted + registry=static + retry=envoy + rollout=statefulset@1.35 + service=memory + shards=range + step=cpu + store=consul + subset=shuffle + transport=go-net-http@1.23 + workload=membership
      - arrivals=poisson + autoscale=knative@1.18 + balance=round_robin + block=parallel + breaker=gobreaker@2.4 + call=deadline + client limit=resilience4j@2.4 + code=process + eject=envoy + entry=process + fault=outage + hedge=hedge + key=zipf + limit=priorities + locality=prefer_close + queue=sqs + registry=static + retry=envoy + rollout=statefulset@1.35 + service=scheduler + shards=modulo + step=crash + store=etcd + subset=shards + transport=everywhere + workload=counter
      - arrivals=diurnal + autoscale=knative@1.18 + balance=envoy_round_robin + block=race + breaker=gobreaker@2.4 + cache=single_flight + call=deadline + client limit=resilience4j@2.4 + code=process + eject=grpc + entry=by + fault=stress + key=sequential + limit=adaptive_lifo + locality=kubernetes + registry=redis + retry=envoy + rollout=new code + service=cores + shards=ring + step=cpu + store=cassandra + subset=shards + transport=go-database-sql@1.23 + workload=mutex
  - reason: >-
      The liveness probe kills each new instance after 1 s, but `fault=memory_pressure` sets a boot time of 2 s.
    smallest: fault=memory_pressure + rollout=recreate@1.35 + service=liveness_probe
    remedy: {services: {api: {liveness_probe: {failures: 5}}}}
    rows:
      # This row also has an autoscaler that empties a subset.
      - arrivals=once + autoscale=knative@1.18 + balance=join_shortest_queue + block=mutex + breaker=hystrix@1.5 + call=deadline + client limit=envoy + code=process + eject=grpc + entry=process + fault=memory_pressure + fields=drawn + hedge=envoy + jobs=concurrent + key=uniform + limit=fixed + locality=envoy_weighted + queue=rabbitmq + registry=redis + retry=envoy + rollout=recreate@1.35 + service=liveness_probe + shards=range + step=send + store=redlock + subset=cells + transport=ideal + workload=key_value
