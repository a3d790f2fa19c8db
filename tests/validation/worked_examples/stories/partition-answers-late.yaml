story: A request behind a cut is sent again, and delivered when the cut has healed
because: >
  Nothing passes between the zones in [1.9, 3). RTO is 228 ms (see crash-of-a-host-and-an-idle-connection): the request of 2
  is sent again at 2.228, 2.456, 2.912 and 3.824, and arrives then: the cut is over, and late is not lost.
requests: [1, 2]
scenario:
  failures: {f: {at: 1900ms, partition: [{zone: a}, {zone: b}], for: 1100ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  1.14  users #0 has ok
  2     users #1 asks api-1
  3.834 api-1 gets a request
  3.934 api-1 ends one: ok
  3.944 users #1 has ok
