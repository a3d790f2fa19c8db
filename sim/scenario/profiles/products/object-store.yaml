description: >-
  An object store with the endpoints `get` and `put`, and no limit on requests. Give it `region` and `stored`. An object
  of any size takes the same time unless you give a `bandwidth`. A download that is aborted is not billed, prices have no
  volume tiers, and a billed GB has 10⁹ bytes, whereas that of S3 has 2³⁰.
version: Amazon S3 Standard
evidence: documentation
sources:
  - Amazon S3 User Guide, "Best practices design patterns - optimizing Amazon S3 performance", which gives roughly 100
    to 200 ms for small objects. It also gives 3,500 PUT and 5,500 GET per second for each prefix, which is left out.
  - AWS Storage Services Overview (whitepaper), the cost model of CloudFront, for free data from origins in AWS
  - That this range is uniform, and the same for `get` and `put`, is an assumption. Write your own times if you have any.
service:
  provider: true
  free_egress_within: aws
  endpoints:
    get: {steps: [{io: {uniform: {min: 100ms, max: 200ms}}}]}
    put: {steps: [{io: {uniform: {min: 100ms, max: 200ms}}}]}
