story: A connect timeout ends a dial to a dead host
because: >
  1.5 s after the dial the client gives up, between its second and its third SYN.
scenario:
  network: {transport: {tcp: {connect_timeout: 1500ms}}}
  failures: {f: {at: 500ms, crash: app-1, for: 60s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  2.5   a connection to api-1 is left
  2.5   users #0 has timeout
