story: A dead process on a living host refuses
because: >
  Its host answers the SYN with a reset: refused after a round trip.
scenario:
  failures: {f: {at: 500ms, crash: api-1, for: 5s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is left
  1.02  users #0 has refused
