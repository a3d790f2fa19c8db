"""What the clients and the data of all stores share. No module here names a kind of store.

A store's model decides when and where a command is served, and whether its effect survives. The package `data` in the
store's folder only adds the values: its `client`, the data that its servers keep, and its `access`.
`sim.engine.processes.commands` carries the commands.

`value_store` has the base class with which a store declares that it keeps values. `client` has the base of clients, and
`direct` that of a store's `access`, which uses the client without a process. With it, `plain` runs plain calls as
commands, and `initial` loads the declared `data`. `queues` has the producer that all brokers share.
"""
