"""`dsim site`: the page as static files, with dsim running on Pyodide in a web worker.

`build` writes a site from `content` (what it lists), `pages` (HTML), `runtime` (Pyodide and the Python
packages) and `kernel` (the compiled code). In the browser, `worker` answers the page's requests, with `pool` to
simulate and `exercise`, `choices` and `challenges` for a challenge. A `lesson` needs no worker: `lesson_text` checks
it, and `recording` stores its runs. A `course` arranges lessons and exercises in units, with `course_notebook` to show
a notebook and `course_links` to lead from one part to the next.
"""
