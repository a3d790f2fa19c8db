"""What a user's code consists of, besides the file that dsim was given.

- `modules`: finds and runs the user's own modules.
- `files`: observes the data files that they read.
- `libraries`: the versions and requirements of installed packages.
- `references`: the variables and imports that a function uses, also if it has no source file.
"""
