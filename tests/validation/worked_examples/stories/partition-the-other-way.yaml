story: b hears nothing of a
because: >
  From 1.9 to 3 nothing comes from a to b: requests do not arrive at all. (Compare partition-one-way.)
requests: [1, 2]
scenario:
  traffic: {users: {timeout: 500ms}}
  failures: {f: {at: 1900ms, partition: {from: {zone: a}, to: {zone: b}}, for: 1100ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  1.14  users #0 has ok
  2     users #1 asks api-1
  2.5   a connection to api-1 is left
  2.5   users #1 has timeout
