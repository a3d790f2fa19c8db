# resolves: m.faults == ()
include: parts/shop.yaml
failures: null
