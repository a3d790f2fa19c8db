title: A factory behind a thin link
topic: networks
difficulty: medium
task: >-
  A link of 50 Mbit/s connects a factory to the cloud. Cameras send ten images of 400 kB a second to the service
  inspect, which stores 1 kB for each. Four times a second, a dashboard asks the service reports for 5 kB, which it
  computes from 1 MB of stored data. The factory also uploads 75 MB to the cloud. You cannot widen the link
goal: cameras.p99 < 50ms and dashboards.p99 < 50ms and upload.mean < 20s
budget: cost < 160
may_change:
  - services.inspect.zone=[cloud, factory]
  - services.reports.zone=[cloud, factory]
  - services.inspect.instances=1..10
  - services.reports.instances=1..10
  - traffic.upload.bandwidth=5Mbps..100Mbps
prediction:
  question: The images cross the link to the cloud, and so does the upload. How long does the upload take?
  metric: upload.mean
  explanation: >-
    The images use 10 × 400 kB × 8 = 32 Mbit/s, and leave 18 Mbit/s for the upload's 600 Mbit. That gives 33 s. The data
    for the reports travels in the other direction, which has its own bandwidth
hints:
  - Compute the bits a second in each direction. Which messages of each service are large, its input or its output?
  - A service that turns much data into little belongs where its input is. That is a different side for the two
  - The upload fills the buffer unless it is slower than the spare bandwidth. How slow may it be to end in 20 s?
  - Try inspect in the factory, reports in the cloud, and 40Mbps for the upload
explanation: >-
  Both services turn much data into little, so each belongs beside its input: inspect with the cameras, and reports with
  the stored data. That takes 32 Mbit/s off each direction. The upload needs 30 Mbit/s to end in 20 s, and must stay
  below the spare bandwidth of nearly 50 Mbit/s, or every small message waits behind a full buffer
scenario: |
  run: {duration: 50s, warmup: 2s}
  prices: {core: 30/month}
  network:
    between: [{zones: [factory, cloud], latency: 2ms, bandwidth: 50Mbps, buffer: 500kB}]
  services:
    inspect: {zone: cloud, instances: 1, cores: 1, request: 400kB, steps: [{cpu: 5ms}, {call: data.write}]}
    reports: {zone: factory, instances: 1, cores: 1, response: 5kB, steps: [{call: data.scan}, {cpu: 10ms}]}
    data:
      zone: cloud
      cores: 1
      endpoints:
        write: [{io: 1ms}]
        scan: {response: 1MB, steps: [{io: 5ms}]}
        store: {request: 75MB, steps: [{io: 5ms}]}
  traffic:
    cameras: {to: inspect, from: {zone: factory}, arrivals: poisson(10/s)}
    dashboards: {to: reports, from: {zone: factory}, arrivals: poisson(4/s)}
    upload: {to: data.store, from: {zone: factory}, arrivals: {once: 4s}, bandwidth: 100Mbps}
