# resolves: service("job").endpoints[0].steps[0].steps[0].key == "stock"
# resolves: service("job").endpoints[0].steps[0].steps[0].steps[0].store == "others"
scenario: s
stores: {locks: etcd, others: consul}
services:
  job:
    steps:
      - lock:
          store: locks
          key: orders
          steps:
            - lock:
                store: locks
                key: stock
                steps:
                  - lock: {store: others, key: orders, steps: [{cpu: 1ms}]}
traffic:
  users: {to: job, arrivals: poisson(1/s)}
