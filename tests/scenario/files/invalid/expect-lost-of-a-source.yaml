# expect: 7: expect[0]: got users.lost, but a database loses writes of all traffic; write lost < 1
scenario: s
stores: {orders: postgres}
traffic:
  users: {to: orders.write, arrivals: poisson(100/s)}
expect:
  - users.lost < 1
