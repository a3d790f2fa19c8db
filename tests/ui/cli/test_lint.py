"""Output and exit status of `dsim lint`, and the findings that `dsim fit` prints at its end."""

import json
import re
import shlex
from pathlib import Path

import pytest

import sim
from sim.core.shell import quote_argument
from sim.search.linting.rule import RULES
from tests.marks import slow_except
from tests.search.linting.test_rules import USERS, WEAK
from tests.ui.cli.command import Command

SHOP = Path(__file__).resolve().parents[3] / "scenarios" / "traces"
ONE = "services: {web: {cpu: 5ms}}\n" + USERS + "variants: {one: {}, two: {services: {web: {instances: 2}}}}\n"
ESTIMATES = {"availability": "availability", "p99": "latency_p99_s"}
PRINTED = {
    "stale reads": (r"Stale reads ([\d.]+)", 0.01),
    "duplicates of charge": (r"Duplicates ([\d,.]+)", 1.0),
}
"""The pattern of each figure in the text of `dsim run`, and its unit. A figure that is 0 is not printed."""
QUEUE_COLUMNS = {"messages processed twice": "processed twice", "redeliveries": "delivered again"}

dsim = Command("lint")


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("my shop.yaml").write_text(ONE)


def pasted(command: str, *more: str) -> str:
    program, name, *arguments = shlex.split(command)
    result = Command(name)(*arguments, *more)
    assert program == "dsim" and result.exit_code in (0, 3), result.output
    return result.stdout


def shown(command: str, figure: str) -> float:
    if figure == "amplification":
        return float(pasted(command).split("Amplification")[1].split()[0])
    if figure in QUEUE_COLUMNS:
        table = re.search(r"^ (queue .*)\n─+\n (.*)", pasted(command), re.MULTILINE)
        cells = dict(zip(*(re.split(" {2,}", line.strip()) for line in table.groups()), strict=True)) if table else {}
        return float(cells.get(QUEUE_COLUMNS[figure], "0").replace(",", ""))
    if figure in PRINTED:
        pattern, unit = PRINTED[figure]
        match = re.search(pattern, " ".join(pasted(command).split()))
        return unit * float(match[1].replace(",", "")) if match else 0.0
    (variant,) = json.loads(pasted(command, "--json"))["variants"].values()
    return variant["all_traffic"][ESTIMATES[figure]]["value"]


@pytest.mark.slow
def test_a_finding_has_its_line_its_proof_and_commands_that_show_it() -> None:
    result = dsim("my shop.yaml", "--seed", "5", "--set", "services.web.cpu=6ms", "--full")
    assert result.exit_code == 1
    assert "1.  web has only one instance\n    my shop.yaml:1: " in result.stdout
    see, cure = (result.stdout.split(label)[1].splitlines()[0] for label in ("See it:", "Fix it:  add"))
    assert "--seed 5" in see and "services.web.cpu=6ms" in see
    assert f"availability {100 * shown(see, 'availability'):.1f} %" in result.stdout
    assert shown(see, "availability") < 0.8 and shown(see + cure, "availability") > 0.999


FAST_CASES = [
    "short_timeout", "cache_stampede", "visibility_timeout", "weak_quorum", "blind_retries", "overload", "throttling",
    "blind_balancing",
]  # fmt: skip


@pytest.mark.parametrize("case", slow_except(WEAK, FAST_CASES))
def test_each_command_shows_the_figure_of_its_finding(case: str) -> None:
    Path("weak.yaml").write_text(WEAK[case])
    (found,) = json.loads(dsim("weak.yaml", "--rule", case.split()[0], "--json", "--budget", "10min").stdout)[
        "findings"
    ]
    rel = 1e-9 if found["figure"] == "availability" else 0.005  # dsim run prints three digits
    if found["figure"] in (*PRINTED, *QUEUE_COLUMNS):
        rel = 0.03  # it rounds counts up, and prints fewer digits of an uncertain share
    assert shown(found["trial"]["command"], found["figure"]) == pytest.approx(found["under_trial"]["value"], rel=rel)
    if found["figure"] == "amplification":  # it is told only while there are layers of retries
        assert "Amplification" not in pasted(found["cure"]["command"])
        return
    assert shown(found["cure"]["command"], found["figure"]) == pytest.approx(found["with_cure"]["value"], rel=rel)


def test_exit_statuses_distinguish_a_clean_file_from_an_untested_one() -> None:
    clean, late = dsim("my shop.yaml", "--variant", "two"), dsim("my shop.yaml", "--budget", "1us")
    assert clean.exit_code == 0 and "No findings" in clean.stdout
    assert late.exit_code == 4 and "Not tried within 1 µs: web has only one instance" in late.stdout


def test_failures_that_no_rule_explains_are_reported() -> None:
    result = dsim("my shop.yaml", "--variant", "two", "--set", "services.web.fail=100%")
    assert "none was found among the design choices" in result.stdout and "Fix it" not in result.stdout
    result = dsim(
        "my shop.yaml", "--variant", "two", "--set", "services.web.fail=100%", "--set", "design.choices=[services.web]"
    )
    assert f"Fix it:  add --set {quote_argument('services.web.fail=0%')}" in result.stdout
    result = dsim("my shop.yaml", "--variant", "two", "--set", "services.web.fail=100%", "--rule", "overload")
    assert "its availability is 0 %. No rule has a fix" in result.stdout


def test_bad_input_is_refused() -> None:
    assert "did you mean probes" in dsim.refused("my shop.yaml", "--rule", "probe")
    assert "unknown variant" in dsim.refused("my shop.yaml", "--variant", "three")
    assert "--budget" in dsim.refused("my shop.yaml", "--budget", "0s")


def test_an_interrupt_ends_the_trials() -> None:
    def interrupt(_: str) -> None:
        raise KeyboardInterrupt

    found = sim.lint("my shop.yaml", progress=interrupt)
    assert found.is_interrupted and found.not_tried and not found.findings


def test_a_notebook_shows_the_findings_and_names_stay_text() -> None:
    html = sim.lint(sim.load_text(ONE, "<b>.yaml"))._repr_html_()
    assert "web has only one instance" in html and "&lt;b&gt;.yaml:1" in html and "<b>.yaml" not in html


def test_the_manual_names_every_rule() -> None:
    manual = (SHOP.parents[1] / "docs/guide/lint.md").read_text("utf-8")
    assert [name for name in RULES if f"| `{name}` |" not in manual] == []


def test_fit_ends_with_suspicions_and_their_commands() -> None:
    Path("compose.yaml").write_text("services:\n  web: {image: shop, ports: ['80:80']}\n")
    told = Command("fit")("compose.yaml", "--out", "web.yaml").stdout
    (first,) = json.loads(Command("fit")("compose.yaml", "--out", "web.yaml", "--force", "--json").stdout)["suspicions"]
    assert first["rule"] == "single_replica" and first["command"] in told and "dsim lint web.yaml" in told
    assert shown(first["command"], "availability") < 0.85
    assert first["title"] in sim.fit("compose.yaml")._repr_html_()


@pytest.mark.slow
def test_the_collapse_of_the_real_shop_is_the_first_finding() -> None:
    """Of six real runs at 56 and 60 requests a second, two never came back; stock can do 65."""
    suspected = json.loads(Command("fit")(str(SHOP), "--out", "shop.yaml", "--json").stdout)["suspicions"][0]
    first = json.loads(dsim("shop.yaml", "--json", "--budget", "10min").stdout)["findings"][0]
    assert (
        first["title"] == suspected["title"]
        and "retry of front after its timeout of 1 s towards stock" in first["title"]
    )
    assert 56 <= int(first["trial"]["text"].split()[2].removesuffix("/s")) <= 61
    assert "retry" in Path("shop.yaml").read_text("utf-8").splitlines()[int(first["place"].split(":")[1]) - 1]
    assert f"In {first['under_trial']['stuck']} of 8 runs it ends overloaded" in pasted(suspected["command"])
    assert first["cure"]["changes"] == {"services.front.calls.stock.retry": "none"}
    assert first["with_cure"]["stuck"] == 0 and first["with_cure"]["value"] > 0.97
