story: The only node is drained while a request is in work
because: >
  api-1 is evicted at 1.1 and ends at once, so the request of 1 is reset. No other node can take its replacement. The drain
  sees that the node is empty; it is back 0.7 s later, and the replacement serves the request of 3.
requests: [1, 3]
scenario:
  failures: {f: {at: 1100ms, drain: app, for: 700ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.1   api-1 ends one: killed
  1.11  a connection to api-1 is left
  1.11  users #0 has reset
  3     users #1 asks api-1
  3     a connection to api-1 is dialled
  3.02  a connection to api-1 is open
  3.03  api-1 gets a request
  3.13  api-1 ends one: ok
  3.14  users #1 has ok
