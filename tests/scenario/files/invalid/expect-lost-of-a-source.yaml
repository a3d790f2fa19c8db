# expect: 7: expect[0]: got users.lost, but lost writes are not counted by traffic source; write lost < 1
scenario: s
stores: {orders: postgres}
traffic:
  users: {to: orders.write, arrivals: poisson(100/s)}
expect:
  - users.lost < 1
