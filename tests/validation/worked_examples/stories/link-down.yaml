story: A link that goes down loses what is on it
because: >
  The link from b to a is down in [2.115, 2.118), with the answer of 2.11 on it, which would be there at 2.12, when the link is
  up again. It is sent again at 2.338 (RTO 228 ms).
requests: [1, 2]
scenario:
  failures: {f: {at: 2115ms, link_down: {from: b, to: a}, for: 3ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  1.14  users #0 has ok
  2     users #1 asks api-1
  2.01  api-1 gets a request
  2.11  api-1 ends one: ok
  2.348 users #1 has ok
