"""Compare and rewrite loaded scenarios.

- `changes`: Compare two scenarios or variants key by key, as they are written.
- `overrides`: Rewrite overrides for the command line and for editors.
- `pairing`: Combine two versions of a scenario into one scenario with two variants, which get the same requests.
- `editing`: Change values in the text of a scenario file, keeping its comments and layout.
- `drafts`: Edit a variant as it appears after merging, and write each change where it belongs in the text.
- `rewriting`: Rewrite a YAML text so that it holds given data, changing as few characters as possible.
- `references`: Rename a part of a scenario together with the references to it, in all variants.
- `formatting`: Rewrite a scenario file with canonical spellings, keeping its comments, layout and meaning.
"""
