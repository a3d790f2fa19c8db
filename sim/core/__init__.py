"""Foundations that know nothing about services: units, errors, distributions, arrival processes and statistics.

`compiled` turns Python functions into cached machine code and provides the seeded random draws. `distributions` and
`traffic` describe durations and arrivals. `statistics` turns replications into estimates with confidence intervals.
`plugins` loads users' files.

- `address_space`: Run within a limit on the address space, which counts untouched memory too.
- `overrides`: The operators of a `KEY=VALUE` change, which merge or replace a mapping.
- `cache`: The user's on-disk cache of compiled code and earlier results, stored as checksummed files.
- `confinement`: Confine the inputs of this process to one folder.
- `csv_text`: Write CSV files in which a spreadsheet takes no text for a formula.
- `encodings`: Detect and preserve the encodings of text files saved by Windows, spreadsheets and editors.
- `equality`: Equality of dataclasses that use nan for a missing number.
- `errors`: User-facing errors.
- `grid`: Text tables that can be rendered in a terminal or a notebook.
- `ipython`: Detect a notebook, and word errors for it: briefly, and with advice in Python instead of command-line
  options.
- `listing`: Keep internal members out of tab completion and out of the Python reference.
- `long_durations`: Format measured durations of minutes to years.
- `markdown`: Write GitHub Flavored Markdown in which names and texts from files cannot become markup, links or
  mentions.
- `memory`: Reserve address space for large tables, of which a run touches only a small part.
- `names`: Structured names in results: endpoints, calls, numbered instances, occurrences of faults, and reasons for
  aborting a run.
- `numbers`: Format numbers for display: `9.96 ms`, `1.2 s`, `99.49 %`, `160/s`, `89,000`, or with an interval `313 ±9
  ms`.
- `parameters`: Declarations of scenario parameters: their kinds, defaults and allowed values.
- `paths`: File names that work on every platform.
- `project`: The modules, data files and libraries of a user's code.
- `readings`: Interpret other tools' spellings of numbers and units, such as `1m30s`, `PT1M30S`, `900 rps`, `512Mi` or
  `0,5%`.
- `recent`: A bounded cache of values that are derived from large objects, such as runs and models.
- `scipy`: Substitutes for the parts of SciPy that lie between a scenario and its answer, because a site has no
  SciPy.
- `shell`: Write commands that users can paste into their shell.
- `spans`: Merge overlapping intervals of time.
- `sparse_file`: Zeroed memory that does not count against the commit limit of Windows.
- `startup`: Settings for the processes that dsim owns: the command line and its workers.
- `station_kinds`: The kinds of resource (station) that limit throughput, shared by the measured bottleneck and by
  `dsim explain`.
- `stored_names`: The names under which results folders store values.
- `time_texts`: The spellings of time zones and durations that all readers of files share.
- `timer_names`: The names by which a run records which timers and limits acted.
- `tuning`: The kind of setting that a key is, and the range within which a fix may move it.
- `units`: Parse and format quantities with units: `250ms`, `400/s`, `99.9%`, `10k`, `2kB`, `10Gbps`.
- `user_code`: The names by which scenarios refer to functions and classes that a program or a notebook has defined.
- `user_files`: Tell a user's own source files from libraries, and locate errors in them.
- `user_random`: Random numbers for a user's Python code.
- `version`: The version of dsim.
- `words`: Helpers for lists and names in messages.
"""
