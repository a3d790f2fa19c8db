"""The slide that opens a report, and that a notebook shows for results and comparisons.

changes      what a variant changes, in the keys of the scenario
variants     the line of each variant, and which variants get one
slide        the HTML that holds these parts and the default picture; `slide.css` arranges them
"""
