"""The detailed event log: the state of every instance, the messages of compiled protocols, and requests.

Every event log follows the data of stores:

- `store_commands`, `call_texts`: commands with their keys, arguments and results.
- `value_changes`: changes, expiries, evictions and losses.
- `queue_messages`: the deliveries of published messages.
- `data_uses`: the link between an event and its keys.
"""
