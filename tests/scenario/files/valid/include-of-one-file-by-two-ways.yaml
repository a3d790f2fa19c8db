# resolves: m.network.links['a', 'b'].latency == c(0.001)
# resolves: names(m.services) == ['api', 'db']
include: [parts/shop-with-network.yaml, parts/shop.yaml]
