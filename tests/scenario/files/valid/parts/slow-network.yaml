network: {across_zones: {latency: 9ms}}
