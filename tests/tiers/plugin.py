"""The pytest plugin that applies `rule.py`. Without `--select`, pytest runs every case that it is given."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path

import pytest

from tests.tiers.changes import ages_of_changes
from tests.tiers.costs import Costs, function_of
from tests.tiers.recording import Recorder
from tests.tiers.resuming import Resumer
from tests.tiers.rule import BUDGET_S, Table, Tier, choose_slow_cases, read_table, tier_of

FOLDER = Path("tests/tiers")
SELECTIONS = {
    "quick": "the cases of `make test`",
    "fast": "those, and all others that `.ci/run` always runs",
    "ci": "what `.ci/run` adds to `make test`: the other fast cases, and slow ones that the changes can affect",
    "new": "the tests without a recorded cost",
}
NOTICEABLE_S = 2.0
UNKNOWN_CHANGE = {"any file": 0}  # has no row in the table, so it affects every test
REPORT = pytest.StashKey[list[str]]()


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("tiers", "when a test runs")
    group.addoption("--select", choices=SELECTIONS, help="; ".join(map(": ".join, SELECTIONS.items())))
    group.addoption("--changed", action="append", metavar="PATH", help="with ci: assume that only these files changed")
    group.addoption("--budget", type=float, default=BUDGET_S, metavar="SECONDS", help="with ci: for the slow cases")
    group.addoption("--record-costs", action="store_true", help=f"write the costs to {FOLDER}/costs.json")
    group.addoption("--resume", metavar="LOG", help="log each outcome, and leave out the cases that have passed")


def pytest_configure(config: pytest.Config) -> None:
    if log := config.option.resume:
        config.pluginmanager.register(Resumer(Path(log).absolute(), hasattr(config, "workerinput")))
    if config.option.record_costs:
        config.pluginmanager.register(Recorder(config.rootpath / FOLDER / "costs.json"))


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """If only the quick tests are selected, import no other test file, and no `conftest.py` of another folder."""
    if config.option.select != "quick" or not collection_path.is_relative_to(config.rootpath):
        return None
    return None if collection_path in _quick_files_and_folders(config.rootpath) else True


@cache
def _quick_files_and_folders(root: Path) -> set[Path]:
    _, table = _read_rule(root)
    files = {root / file for file in table.quick_files}
    return files | {folder for file in files for folder in file.parents}


@cache
def _read_rule(root: Path) -> tuple[Costs, Table]:
    return Costs.read(root / FOLDER / "costs.json"), read_table(root / FOLDER / "paths.toml")


@pytest.hookimpl(tryfirst=True)  # Hypothesis's plugin would parse every module of the project for a deselected test
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if config.option.select is None:
        return
    costs, table = _read_rule(config.rootpath)
    tiers: dict[Tier, list[str]] = defaultdict(list)
    for item in items:
        tiers[tier_of(item.nodeid, costs, table)].append(item.nodeid)
    match config.option.select:
        case "quick":
            selected = set(tiers[Tier.QUICK])
        case "fast":
            selected = {*tiers[Tier.QUICK], *tiers[Tier.FAST]}
        case "new":
            selected = {case for case in (*tiers[Tier.QUICK], *tiers[Tier.FAST]) if not costs.is_known(case)}
        case _:
            selected = _select_for_ci(config, tiers, costs, table)
    config.hook.pytest_deselected(items=[item for item in items if item.nodeid not in selected])
    items[:] = [item for item in items if item.nodeid in selected]


def _select_for_ci(config: pytest.Config, tiers: dict[Tier, list[str]], costs: Costs, table: Table) -> set[str]:
    """Return the selected cases, and keep a report of them for the summary."""
    commit = costs.verified_commit[:8]
    if config.option.changed:
        ages = dict.fromkeys(config.option.changed, 0)
        basis = f"Assumed to have changed: {', '.join(ages)}."
    elif (ages := ages_of_changes(config.rootpath, costs.verified_commit)) is not None:
        basis = f"Files changed since {commit}, the last recorded `make verify`: {len(ages)}."
    else:
        ages = UNKNOWN_CHANGE
        basis = f"git does not know {commit}, the last recorded `make verify`, so every test counts as affected."
    choice = choose_slow_cases(tiers[Tier.SLOW], ages, costs, table, config.option.budget)
    groups = {
        "quick, run by `make test`": tiers[Tier.QUICK],
        "fast, always run": tiers[Tier.FAST],
        "slow, affected and run": choice.chosen,
        "slow, affected but LEFT OUT": choice.left_out,
        "slow, not affected": set(tiers[Tier.SLOW]).difference(choice.chosen, choice.left_out),
        "only in `make verify`": tiers[Tier.VERIFY_ONLY],
    }
    report = [*_left_out_by_file(choice.left_out, costs), basis]
    report += [_row(cases, costs, label) for label, cases in groups.items()]
    config.stash[REPORT] = report
    if hasattr(config, "workeroutput"):
        config.workeroutput["selection"] = report
    return {*tiers[Tier.FAST], *choice.chosen}


def _row(cases: Iterable[str], costs: Costs, label: str) -> str:
    seconds = [costs.cost_s(case) for case in cases]
    return f"{len(seconds):7,} cases {sum(seconds):7,.0f} CPU s  {label}"


def _left_out_by_file(left_out: list[str], costs: Costs) -> Iterator[str]:
    files: dict[str, list[str]] = defaultdict(list)
    for case in left_out:
        files[case.partition("::")[0]].append(case)
    if files:
        yield "Left out to keep the total budget or that of a function, the most urgent first. `pytest FILE` runs them:"
    yield from (_row(cases, costs, file) for file, cases in files.items())


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: pytest.Item) -> None:
    """Receive the report from a worker of pytest-xdist, since only workers collect tests. All send the same."""
    if report := getattr(node, "workeroutput", {}).get("selection"):
        node.config.stash[REPORT] = report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    if report := config.stash.get(REPORT, None):
        terminalreporter.section("selection by recorded costs")
        terminalreporter.line("\n".join(report))
    if config.option.select in ("quick", "ci"):
        _point_out_expensive_new_tests(terminalreporter, _read_rule(config.rootpath)[0])


def _point_out_expensive_new_tests(terminalreporter: pytest.TerminalReporter, costs: Costs) -> None:
    wall_s = Counter[str]()
    for report in terminalreporter.stats.get("passed", ()):
        if not costs.is_known(report.nodeid):
            wall_s[function_of(report.nodeid)] += report.duration
    for function, seconds in wall_s.most_common():
        if seconds > NOTICEABLE_S:
            terminalreporter.line(f"{function} took {seconds:.0f} s and has no recorded cost; run make costs")
