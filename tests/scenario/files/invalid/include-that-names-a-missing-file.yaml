# expect: parts/with-a-file.yaml:2: services.api.cpu: …parts/no-such-file.csv: there is no such file; give the path of a CSV, JSON Lines or Parquet file
scenario: s
include: parts/with-a-file.yaml
traffic: {users: {to: api, arrivals: poisson(1/s)}}
