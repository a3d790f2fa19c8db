story: Without TCP's details, lost messages are sent again after 200 ms, 400 ms, 800 ms
because: >
  The cut is in [1.9, 3): the request of 2 leaves again at 2.2, 2.6 and 3.4.
requests: [1, 2]
scenario:
  network: {transport: ideal}
  failures: {f: {at: 1900ms, partition: [{zone: a}, {zone: b}], for: 1100ms}}
trace: |
  1     users #0 asks api-1
  1.01  api-1 gets a request
  1.11  api-1 ends one: ok
  1.12  users #0 has ok
  2     users #1 asks api-1
  3.41  api-1 gets a request
  3.51  api-1 ends one: ok
  3.52  users #1 has ok
