"""Constants shared by the scenario settings of the `dns` registry and its simulated servers, resolvers and clients."""

FOR_EVER_S = 1e9
DOTS, SEARCH_DOMAINS = 2, 3
