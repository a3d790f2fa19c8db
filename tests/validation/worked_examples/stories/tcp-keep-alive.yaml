story: Keep-alive probes find out that a host has died
because: >
  #0 is acknowledged at 1.04; nothing is heard after that. The host dies at 1.1. A probe leaves after a second of silence, at
  2.04, the others at 2.54 and 3.04; half a second after the third, at 3.54, the connection is given up.
scenario:
  network: {transport: {tcp: {keep_alive: 1s, keep_alive_every: 500ms, keep_alive_probes: 3}}}
  failures: {f: {at: 1100ms, crash: app-1, for: 60s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.1   api-1 ends one: killed
  3.54  a connection to api-1 is left
  3.54  users #0 has reset
