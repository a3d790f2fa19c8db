"""Compare and rewrite loaded scenarios.

- `changes`: Compare two scenarios or variants key by key, as they are written.
- `pairing`: Combine two versions of a scenario into one scenario with two variants, which get the same requests.
- `editing`: Change values in the text of a scenario file, keeping its comments and layout.
- `formatting`: Rewrite a scenario file with canonical spellings, keeping its comments, layout and meaning.
"""
