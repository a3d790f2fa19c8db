"""The list of views. Each is a function that yields a `Check` for every number that the view shows of a `Case`.

python -m tests.validation.views.views                      # all cases and views; prints the failures by view
python -m tests.validation.views.views system-7 claims      # names of cases, of views, or of both
"""

import sys
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable

from tests.validation.views import breakdowns, output, pictures, recorded, resources, tables, verdicts
from tests.validation.views.cells import Case, Check
from tests.validation.views.systems import NAMES, case

VIEWS: dict[str, Callable[[Case], Iterable[Check]]] = {
    "summary": tables.summary,
    "flows": tables.flows,
    "availability": tables.availability,
    "graph": tables.graph,
    "sweep": tables.sweep,
    "claims": verdicts.claims,
    "scorecard": verdicts.scorecard,
    "differences": verdicts.differences,
    "answers": verdicts.answers,
    "period_verdicts": verdicts.period_verdicts,
    "breakdowns": breakdowns.totals,
    "plots": pictures.plots,
    "page": pictures.page,
    "output": output.default_output,
    "pandas": recorded.pandas,
    "parts": recorded.parts,
    "resources_by_flow": resources.by_flow,
    "resource_table": resources.table,
    "services": resources.services,
    "machines": resources.machines,
}


def _failures(view: str, found: Case, counts: Counter[str]) -> list[str]:
    try:
        checks = list(VIEWS[view](found))
    except Exception as error:
        return [f"{type(error).__name__}: {error}"]
    counts[view] += len(checks)
    return [str(check) for check in checks if not check.holds]


def main(arguments: list[str]) -> int:
    names = [name for name in arguments if name not in VIEWS] or NAMES
    views = [name for name in arguments if name in VIEWS] or list(VIEWS)
    counts, failing = Counter[str](), defaultdict[str, list[str]](list)
    for name in names:
        try:
            found = case(name)
        except Exception as error:
            print(f"{name} does not run: {str(error)[:300]}", flush=True)
            failing["run"].append(name)
            continue
        for view in views:
            if failures := _failures(view, found, counts):
                failing[view].append(name)
                print(f"{name} {view}, {len(failures)} wrong: {failures[0][:200]}", flush=True)
    for view in views:
        print(f"{view:16} {counts[view]:7,} checks, {len(failing[view]):3} failing cases")
    failed = {name for own in failing.values() for name in own}
    print(f"{len(failed)} of {len(names)} cases fail")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
