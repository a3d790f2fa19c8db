# resolves: m.network.links['a', 'b'].latency == c(0.009)
# resolves: m.network.links['a', 'a'].latency == c(0.0002)
include: [parts/shop.yaml, parts/network.yaml, parts/slow-network.yaml]
