"""Read and write YAML, with the line of every key.

- `files`: Read the text of a scenario file, with a helpful message if that fails.
- `pasted`: Clean up YAML that was pasted from editors, chats, wikis and word processors.
- `syntax`: Parse YAML 1.2 syntax into PyYAML events.
- `reader`: Parse YAML into trees that know the line of every key.
- `spelling`: Keep the spelling of numbers in the initial data of stores that hold strings.
- `tree`: The parsed form of a scenario file: mappings and lists that record where each key was written.
- `layout`: Edit hand-written YAML text in place: replace scalars and insert entries, leaving every other character
  unchanged.
- `python_messages`: Word the errors of a scenario that was given as Python values, which has no lines and no YAML.
- `python_values`: Convert Python values to what a scenario file would hold.
"""
