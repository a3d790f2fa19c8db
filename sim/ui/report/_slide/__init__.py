"""The slide that opens a report, and that a notebook shows for results and comparisons.

changes      what a variant changes, in the keys of the scenario
variants     the line of each variant, and which variants the charts show
bars         the breakdown and the error budget as bars
time_chart   one quantity over time, with a curve for each variant
picture      the picture of the system
slide        the HTML that holds these parts; `slide.css` arranges them

Only the picture is an image. The charts are HTML and SVG, which take a few kilobytes and follow the page's colours.
"""
