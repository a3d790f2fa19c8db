"""Recognize the results of a load test by their content, and read them as stages."""

import math
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from sim.core.confinement import is_readable
from sim.core.encodings import encoding_of
from sim.core.errors import DsimError
from sim.core.memory import paused_garbage_collection
from sim.importers.formats import LOAD_TEST, formats_of, tool_names, unsupported_reason
from sim.importers.input_limits import LOAD_TEST_SIZE
from sim.importers.loadtests import locust
from sim.importers.loadtests.locust_events import TAKEN_AS_REQUESTS, StageWithoutTimers
from sim.importers.loadtests.rate_limits import mark_rate_limited
from sim.importers.loadtests.rows import with_notes
from sim.importers.loadtests.stage import Stage
from sim.importers.loadtests.table import read_table
from sim.importers.plausibility import unit_doubts
from sim.importers.telemetry.documents import STANDARD_INPUT, TextLines, first_bytes, unpacked_chunks

_STATUS_429 = re.compile(r"(?<![\w/.-])429\b")
HEAD_BYTES = 1 << 16
NEEDED = (
    f"must be the output of {tool_names(LOAD_TEST).removesuffix(', CSV')}, or a CSV file with a header such as "
    "rate,p50_ms,p99_ms,errors_pct or time_s,latency_ms,status"
)


class LoadTestFormat(NamedTuple):
    """A file format. `recognizes` gets the start of a file, and `read` its content and its name for messages."""

    name: str
    recognizes: Callable[[str], bool]
    read: Callable[[Any, str], list[Stage]]
    feed: str = "text"


FORMATS = tuple(
    LoadTestFormat(row.name, row.function(row.detector), row.function(row.reader), row.feed)
    for row in formats_of(LOAD_TEST)
)
"""The supported load test formats. A file is read by the first one that recognizes it."""


def detect_load_test_format(file: Path) -> LoadTestFormat | None:
    """Return the format of a load test's result, or None for any other file. Raises: DsimError."""
    data = first_bytes(file, HEAD_BYTES)
    head = (
        data.decode("latin-1" if data.startswith(bytes(4)) else encoding_of(data), "replace")
        .replace("\r\n", "\n")
        .replace("\r", "\n")
    )
    return next((candidate for candidate in FORMATS if candidate.recognizes(head)), None)


def read_load_test(file: str | Path) -> list[Stage]:
    """Return the stages of one file, which may be compressed with gzip or zstd; `-` is standard input.

    Raises: DsimError that names the file, its format and the cause.
    """
    path = Path(file)
    is_piped = str(path) == STANDARD_INPUT
    found = detect_load_test_format(path)
    if found is None:
        reason = unsupported_reason(path.name, first_bytes(path, HEAD_BYTES).decode(errors="replace"))
        raise DsimError(f"{file}: {reason or 'is not a load test that dsim reads'}; {NEEDED}")
    lines, source = TextLines(path, LOAD_TEST_SIZE), "standard input" if is_piped else path.name
    try:
        with paused_garbage_collection():
            if found.feed == "bytes":
                return found.read(b"".join(unpacked_chunks(path, LOAD_TEST_SIZE)), source)
            stages = found.read(lines if found.feed == "chunks" else "".join(lines), source)
        if not all(math.isfinite(time or 0.0) for one in stages for time in (one.mean_s, *one.quantiles_s.values())):
            raise DsimError("has a latency that is NaN or infinite; give the file as the tool wrote it")
        stages = mark_rate_limited(stages, rejected) if (rejected := _locust_rejections(path)) else stages
        return with_notes(stages, *lines.notes(source), *_stage_doubts(stages, source))
    except DsimError as error:
        cause = str(error).removeprefix(f"{path}: ")
    except KeyError as error:
        cause = f"lacks {error.args[0]}; give the complete file, as the tool wrote it"
    except AttributeError, ArithmeticError, RecursionError, TypeError, ValueError:
        cause = "has a value of the wrong type or range; give the file as the tool wrote it"
    raise DsimError(f"{'standard input' if is_piped else file} ({found.name}): {cause}")


def _locust_rejections(statistics: Path) -> int:
    """Return the number of responses with status 429 in the `_failures.csv` beside Locust's statistics."""
    file = statistics.with_name(re.sub(r"stats(_history)?(?=\.csv)", "failures", statistics.name))
    if file == statistics or not is_readable(file) or not file.is_file():
        return 0
    if not _STATUS_429.search(text := "".join(TextLines(file, LOAD_TEST_SIZE))):
        return 0
    try:
        table = read_table(text, lambda keys: {"error", "occurrences"} <= set(keys))
        is_rejection = [bool(_STATUS_429.search(error)) for error in table.column_text("error")]
        return int(table.numeric_column("occurrences", is_required=True)[is_rejection].sum())
    except DsimError as error:
        raise DsimError(f"{file.name} beside it: {error}") from None


def read_load_tests(files: Iterable[str | Path]) -> list[Stage]:
    """Return the distinct stages of several files. Raises: DsimError."""
    return distinct_stages([read_load_test(file) for file in dict.fromkeys(files)])


def distinct_stages(tests: Sequence[Sequence[Stage]]) -> list[Stage]:
    """Return the stages of all tests. A test that was saved in several formats counts once, in its most detailed."""
    tests = _reconcile_custom_events(tests)
    has_history = any(not stage.is_open for test in tests for stage in test)
    has_requests = any(len(test) > 1 or 0.9 in test[0].quantiles_s for test in tests if test)
    kept: list[Sequence[Stage]] = []
    for test in sorted(filter(None, tests), key=_detail_rank):
        is_locust_total = test[0].summary_tool == "locust" and has_history
        is_gatling_total = test[0].summary_tool == "gatling" and has_requests
        tolerance = 0.25 if is_locust_total or is_gatling_total else 0.0
        if not any(_is_same_test(test, other, tolerance) for other in kept):
            kept.append(test)
    return [stage for test in tests if any(test is other for other in kept) for stage in test]


def _detail_rank(test: Sequence[Stage]) -> tuple[int, bool, int]:
    """Return a key that sorts the most detailed file of a test first."""
    return -len(test), test[0].summary_tool == "locust", -len(test[0].quantiles_s)


def _reconcile_custom_events(tests: Sequence[Sequence[Stage]]) -> list[list[Stage]]:
    """Apply what Locust's statistics show about custom events to the history of the same test, which hides them.

    A history that timers distort by more than a tenth gives way to the statistics. Any other gets a note.
    """
    result = [list(test) for test in tests]
    marked = [test for test in result if test and test[0].has_custom_events]
    histories = [test for test in result if test and not test[0].is_open and test not in marked]
    for totals in [test for test in marked if test[0].is_open]:
        aggregated = [totals[0].aggregated] if isinstance(totals[0], StageWithoutTimers) else totals
        history = next((test for test in histories if test and _is_same_test(aggregated, test, 0.25)), None)
        if history is None:
            continue
        label = f"the history of {totals[0].source}"
        if _is_same_test(aggregated, totals, 0.1):
            history[:] = with_notes(history, f"Custom events count as requests in {label}. {TAKEN_AS_REQUESTS}")
            totals.clear()
        else:
            notes = [note for note in totals[0].notes if not note.endswith(locust.TOTALS_ONLY)]
            notes.append(
                f"Left out: {label}, which includes these events, so the test is taken as one steady rate; run "
                "Locust with --csv-full-history."
            )
            totals[0] = replace(totals[0], notes=tuple(notes), summary_tool="")
            history.clear()
    return result


def _is_same_test(test: Sequence[Stage], other: Sequence[Stage], tolerance: float) -> bool:
    """Return whether two files describe one load test: their request counts and mean latencies nearly agree."""
    totals = []
    for stages in (test, other):
        if any(stage.count is None or stage.mean_s is None for stage in stages):
            return False
        count = sum(stage.count or 0 for stage in stages)
        totals.append((count, sum((stage.count or 0) * (stage.mean_s or 0.0) for stage in stages) / count))
    tolerance = tolerance or (0.05 if len(test) == len(other) > 1 else 1e-4)
    return all(math.isclose(one, two, rel_tol=tolerance) for one, two in zip(*totals, strict=True))


def _stage_doubts(stages: Sequence[Stage], where: str) -> Iterator[str]:
    """Check a load test by its fastest stage, since an overload makes any latency plausible."""
    latencies_s = (
        stage.quantiles_s.get(0.5) or stage.mean_s or max(stage.quantiles_s.values(), default=0) for stage in stages
    )
    yield from unit_doubts("typical latency", min(filter(None, latencies_s), default=None), where)
    yield from unit_doubts("request rate", max((stage.throughput_per_s or 0.0 for stage in stages), default=0.0), where)
