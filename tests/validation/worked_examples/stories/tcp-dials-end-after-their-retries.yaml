story: Without a connect timeout a dial ends when its retries are used up
because: >
  Two retransmissions with doubling timeouts would take 1 + 2 + 4 s. SYNs leave at 1, 2, 3, 4, 5 and 6; the last is waited for
  until 8.
scenario:
  network: {transport: {tcp: {dial_retries: 2}}}
  failures: {f: {at: 500ms, crash: app-1, for: 60s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  8     a connection to api-1 is left
  8     users #0 has timeout
