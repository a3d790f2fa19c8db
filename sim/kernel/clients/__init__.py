"""State of individual clients: the requests of each tenant, and long-lived `connections` with their `routes`.

`entry` compiles them as a separate unit, which other scenarios never load.
"""
