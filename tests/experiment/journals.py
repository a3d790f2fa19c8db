"""Build journals from text, one row per line, and runs that contain them."""

from collections.abc import Mapping
from dataclasses import replace

from sim.engine.observed.control_plane import Journal, read_journal
from sim.engine.observed.journal import JournalEntry
from sim.engine.observed.run import Run
from sim.experiment import Results
from tests.experiment import fakes

INSTANCES = {"api": ("api-1", "api-2"), "db": ("db-1",)}


def lines(text: str) -> list[JournalEntry]:
    """Of lines such as `10 truth down api-1` and `12 etcd view web-1 api: api-2`; a semicolon ends a line too."""
    rows = []
    for line in text.replace(";", "\n").strip().splitlines():
        time_s, component, event, subject, *detail = line.split(maxsplit=4)
        rows.append(JournalEntry(float(time_s), component, event, subject, detail[0] if detail else ""))
    return rows


def run(text: str, variant: str = "base", replication: int = 0, stopped: str | None = None) -> Run:
    """Of 12 s."""
    return replace(fakes.run(variant, replication, stopped=stopped), journal=lines(text))


def journal(text: str) -> Journal:
    return read_journal(run(text), INSTANCES)


def results(journals: Mapping[str, list[str]], tells_clients: bool = True) -> Results:
    """By variant, the journal of each replication."""
    runs = [run(text, variant, number) for variant, texts in journals.items() for number, text in enumerate(texts)]
    models = {variant: replace(fakes.outlined(variant), tells_clients=tells_clients) for variant in journals}
    return Results(models, runs, 0.1)
