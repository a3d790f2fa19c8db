"""Turn `Results` into the answer: verdicts, harm, and where and when it arose, as tables and sentences.

The terminal, the page, reports, notebooks and JSON all show the same `Overview` (see `overview`).
"""

__lazy_modules__ = ["sim.answer.judgements.verdicts"]

from sim.answer.judgements.verdicts import not_compared, verdicts
from sim.answer.overview.overview import Overview, runs_sentence

__all__ = ["Overview", "not_compared", "runs_sentence", "verdicts"]
