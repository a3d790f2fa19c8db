# resolves: m.title == 'The shop, and its network'
# resolves: m.network.links['a', 'b'].latency == c(0.001)
# resolves: list(scenario.files)[1:] == ['parts/shop-with-network.yaml', 'parts/shop.yaml', 'parts/network.yaml']
include: parts/shop-with-network.yaml
