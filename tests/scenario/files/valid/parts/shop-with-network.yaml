include: [shop.yaml, network.yaml]
title: The shop, and its network
