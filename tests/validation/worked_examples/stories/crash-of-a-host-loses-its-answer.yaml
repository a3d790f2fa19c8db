story: An answer that was lost is not sent again by a host that has been away
because: >
  Nothing passes from b to a in [1.12, 1.3): the answer of 1.13 is lost, and would be sent again at 1.35. But the host crashes
  at 1.2, and is back at 1.25 without any memory of it. The caller waits for its 5 s. (Not `ok`.)
scenario:
  traffic: {users: {timeout: 5s}}
  failures:
    f: {at: 1120ms, partition: {from: {zone: b}, to: {zone: a}}, for: 180ms}
    g: {at: 1200ms, crash: app-1, for: 50ms}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  6     a connection to api-1 is left
  6     users #0 has timeout
