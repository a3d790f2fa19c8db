# resolves: steps('api')[0].work.values.tolist() == [0.001, 0.002, 0.003]
# resolves: steps('api')[1].wait.values.tolist() == [0.005, 0.007]
scenario: s
include: parts/recorded.yaml
traffic:
  users: {to: api, arrivals: poisson(9/s)}
