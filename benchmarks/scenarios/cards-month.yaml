# A card processor with rare faults and twenty deployments a month.
include: cards.yaml
scenario: cards-month
registry: {kubernetes: {endpoint_batch: 2s}}
traffic:
  network: {slo: {availability: 99.99%, per: 30d}}
failures:
  an auth node dies: {crash: authpool, mtbf: 30d, mttr: 5min}
  a fraud node dies: {crash: fraudpool, mtbf: 30d, mttr: 5min}
  a ledger server dies: {crash: data, mtbf: 60d, mttr: 30min}
rollouts:
  auth is deployed: {at: 10s, repeat: 36h, service: auth, by: {kubernetes: {surge: 0, unavailable: 1}}}
