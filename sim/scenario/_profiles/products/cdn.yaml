description: A content delivery network, with an edge next to the users of each region. Give it `origin` and `hits`.
version: Amazon CloudFront, with an S3 bucket as its origin
evidence: documentation
sources:
  - Amazon CloudFront Developer Guide, "Origin Response Timeout" for Amazon S3 origins, for the timeout and the attempts
  - AWS Storage Services Overview (whitepaper), the cost model of CloudFront, for free data from origins in AWS
  - The latency to users is an assumption. Write your own as `io`.
service:
  forwards_sizes: true
  provider: true
  edge: true
  free_egress_within: aws
  io: 15ms  # assumed: the round trip between a user and the nearest edge
client:
  timeout: 30s  # the origin response timeout
  retry: {attempts: 3, on: [timeout, refused]}  # for GET. The waits between attempts are assumed: dsim's defaults.
