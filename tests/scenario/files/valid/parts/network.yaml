network: {same_zone: {latency: 200us}, across_zones: {latency: 1ms}}
