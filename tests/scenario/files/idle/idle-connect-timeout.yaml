# expect: 4: traffic.users.retry.haproxy.on[1]: has no effect, since this condition never occurs: no call waits for a connection; remove it, or write transport: tcp
scenario: s
services: {api: {cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(9/s), retry: {haproxy: {on: [reset, connect_timeout]}}}}
