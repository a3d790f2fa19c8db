story: A service's name is not resolved while a new connection is needed
because: >
  The address of api is not found out in [0.5, 3). The question of 1 is put again at 6, and answered at once; then the dial.
scenario:
  failures: {f: {at: 500ms, dns_outage: api, for: 2500ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  6.02  a connection to api-1 is open
  6.03  api-1 gets a request
  6.13  api-1 ends one: ok
  6.14  users #0 has ok
