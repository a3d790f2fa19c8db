"""The key `outages` of a fault: outages from a CSV or JSON file.

`form` declares the keys. `table` loads the file and filters its rows, `split_dates` joins dates with times of day,
`columns` finds what each column holds, `times` reads the times, and `events` pairs rows for starts with rows for ends.
`open_incidents` checks the rows without an end. `reader` combines them into a `record`, which gives each target of a
fault its schedule. `field` calls the reader for a scenario that has the key.
"""
