description: >-
  A content delivery network, with an edge next to the users of each region. Give it `origin` and `hits`. It repeats any
  request after a read timeout, whereas CloudFront repeats only GET and HEAD. A download that is aborted is not billed,
  and prices have no volume tiers.
version: Amazon CloudFront, with an S3 bucket as its origin
evidence: documentation
sources:
  - Amazon CloudFront Developer Guide, "Origin connection timeout and attempts" and "Origin response timeout"
  - AWS Storage Services Overview (whitepaper), the cost model of CloudFront, for free data from origins in AWS
  - The latency to users is an assumption. Write your own as `io`.
service:
  forwards_sizes: true
  provider: true
  edge: true
  free_egress_within: aws
  io: 15ms  # assumed: the round trip between a user and the nearest edge
client:
  read_timeout: 30s  # the origin response timeout, which applies to each packet
  retry: {attempts: 3, on: [timeout, refused]}  # for GET. The waits between attempts are assumed: dsim's defaults.
  transport: {tcp: {connect_timeout: 10s}}  # the origin connection timeout. The pool is assumed: dsim's defaults.
