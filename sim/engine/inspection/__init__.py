"""The detailed event log: the state of every instance, the messages of compiled protocols, and requests.

- `writer`: adds messages and changes of state to the log.
- `inspector`: follows a simulation through a window.
- `labels`: short texts for messages.
- `processes`: reads the attributes of users' processes.
- `shard_keys`: the fields that show the keys of a shard.
- `replicated_logs`, `commits`, `requests`: turn the kernel's rows into events.
- `values`: Log the values that each server of a store has, for the keys that commands have used last.

Every event log follows the data of stores:

- `store_commands`, `call_texts`: commands with their keys, arguments and results.
- `value_changes`: changes, expiries, evictions and losses.
- `queue_messages`: the deliveries of published messages.
- `data_uses`: the link between an event and its keys.
"""
