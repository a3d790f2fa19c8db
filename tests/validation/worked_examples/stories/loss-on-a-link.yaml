story: A link loses (almost) every datagram
because: >
  What is lost on a link is never heard of again. (No fault is needed for it.)
scenario:
  network: {transport: udp, between: [{zones: [a, b], latency: 10ms, loss: 99.9999999999%}]}
  traffic: {users: {timeout: 1s}}
trace: |
  1     users #0 asks api-1
  2     users #0 has timeout
