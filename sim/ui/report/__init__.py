"""Present results as terminal tables, HTML, plots and JSON.

`commands` has the output of each command. `plots`, `notebook` and `plain_text` show result objects in Python.
"""

__lazy_modules__ = ["sim.ui.report.commands.comparison", "sim.ui.report.commands.document"]

from sim.ui.report.commands.comparison import comparison_html, print_comparison
from sim.ui.report.commands.document import comparison_document, document
from sim.ui.report.commands.summary import print_summary, results_html

__all__ = ["comparison_document", "comparison_html", "document", "print_comparison", "print_summary", "results_html"]
