"""Two files are compared on the same requests, comments keep text as text, and the GitHub Action's steps run."""

import json
import os
import shlex
import subprocess
import sys
from html import unescape
from pathlib import Path

import pytest
import yaml
from markdown_it import MarkdownIt

import sim
from sim.core.grid import TextTable
from sim.core.markdown import code_span, escape_markdown, markdown_table
from sim.scenario.editing.pairing import pair_scenarios
from tests.ui.cli.command import Command

ROOT = Path(__file__).resolve().parents[3]
ACTION_STEPS = yaml.safe_load((ROOT / "action.yml").read_text("utf-8"))["runs"]["steps"]
OLD = """\
scenario: shop
title: "@team <b>a|b</b>"
run: {duration: 10s, replications: 4}
prices: {core: 10/month}
services: {api: {instances: 2, cores: 1, steps: [{cpu: 1ms}, {io: 10ms}]}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
"""
NEW = OLD.replace("instances: 2", "instances: 1").replace("io: 10ms", "io: 30ms")
FILES = {"old.yaml": OLD, "new.yaml": NEW + "expect: [p99 < 20ms, errors < 10%]\n"}
compare, check, lint = Command("compare"), Command("check"), Command("lint")
render = MarkdownIt("commonmark").enable(["table", "strikethrough"]).render


def pair(old, new, **chosen):
    return pair_scenarios(sim.load_text(old, "old"), sim.load_text(new, "new"), **chosen)


@pytest.mark.slow
def test_the_first_line_gives_the_loss_and_the_saving():
    for options in ([], ["--markdown"]):
        result = compare("old.yaml", "new.yaml", *options)
        assert result.exit_code == 0, result.output
        first = result.stdout.splitlines()[0]
        assert first.strip("*").startswith("Trade-off: monthly cost falls from 20 to 10") and ", but p9" in first
        assert "services.api.instances: 2 → 1" in result.stdout
    assert "@team" not in result.stdout and "<b>" not in result.stdout
    changes = json.loads(compare("old.yaml", "new.yaml", "--json").stdout)["changes"]
    assert {"path": ["services", "api", "instances"], "old": 2, "new": 1} in changes


def test_other_run_settings_give_the_same_requests_and_a_note():
    Path("other.yaml").write_text(OLD.replace("10s, replications: 4", "5s, replications: 2, seed: 9"))
    comparison = sim.compare("old.yaml", "other.yaml")
    assert comparison.replications == 2
    assert comparison.of("now", "users", "throughput_per_s").difference.value == 0.0
    assert "run.seed 9 instead of" in comparison.notes[0] and "run.duration 5s instead of 10s" in comparison.notes[0]
    assert compare("old.yaml", "other.yaml").stdout.startswith("No difference: both files describe the same system.")


def test_an_automatic_warmup_yields_to_a_fixed_one():
    paired = pair(OLD + "failures: {f: {at: 5s, crash: api-1}}", OLD.replace("10s,", "10s, warmup: auto,"))
    assert paired.models["before"].run == paired.models["now"].run
    assert "new file is read with run.warmup 1s instead of auto" in paired.comparison_notes[0]


def test_a_new_variant_is_compared_with_the_old_baseline():
    new = OLD + "variants: {a: {}, b: {services: {api: {instances: 5}}}}"
    assert pair(OLD, new).has_equal_models and "Not compared: b" in pair(OLD, new).comparison_notes[-1]
    assert list(map(str, pair(OLD, new, variant="b").key_changes)) == ["services.api.instances: 2 → 5"]


def test_each_file_keeps_its_own_unknowns():
    unknown = "unknowns: {services.api.instances: {pessimistic: %d, optimistic: 9}}"
    corner = pair(OLD.replace("instances: 2", "instances: 5") + unknown % 4, OLD + unknown % 1).corner("pessimistic")
    counts = {name: (model.variant, len(model.services[0].instances)) for name, model in corner.models.items()}
    assert counts == {"before": ("before", 4), "now": ("now", 1)}


@pytest.mark.parametrize(
    "arguments, message",
    [
        (["."], "is a folder"),
        (["new.yaml", "--change", "run.seed=1"], "--change compares one file"),
        (["new.yaml", "--variant", "a", "--variant", "b"], "one variant at a time"),
        (["new.yaml", "--variant", "absent"], "absent"),
        (["new.yaml", "--json", "--markdown"], "give only one"),
    ],
)
def test_bad_options_are_refused(arguments, message):
    assert message in compare.refused("old.yaml", *arguments)


def test_check_and_lint_start_with_the_answer_and_keep_their_exit_status():
    checked = check("new.yaml", "--markdown")
    assert checked.exit_code == 1 and checked.stdout.startswith("**Failed: p99 ")
    linted = lint("new.yaml", "--markdown", "--rule", "single_replica")
    assert linted.exit_code == 1 and linted.stdout.startswith("**1 finding") and "Reproduce: `dsim" in linted.stdout


@pytest.mark.parametrize(
    "text",
    ["*a* _b_ a_b __c__ ~~d~~ `e` $f$", "[a](b) ![c](d) <img src=x> &amp;", "a|b \\| \\", "# a", "- a", "1. a", "> a",
     "@team #12 GH-3 :smile: https://example.com www.example.com", "a\n\n# b\r| c", "---"],
)  # fmt: skip
def test_text_stays_text(text):
    expected = " ".join(text.split())
    cell = render(markdown_table(TextTable("", ["name"], [[text]]))).split("<td>")[1].split("</td>")[0]
    paragraph = render(escape_markdown(text)).removeprefix("<p>").removesuffix("</p>\n")
    for html in (cell, paragraph):
        assert "<" not in html and unescape(html).replace("\u200b", "") == expected
        assert not any(trigger in html for trigger in ("@t", "#1", "GH-3", ":s", "://", "www."))
    assert unescape(render(code_span(text))) == f"<p><code>{expected}</code></p>\n"


def test_no_expression_is_expanded_inside_a_script_of_the_action():
    assert not any("${{" in step.get("run", "") for step in ACTION_STEPS)


def git(*arguments):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
    return subprocess.run(["git", *identity, *arguments], check=True, capture_output=True, text=True).stdout.strip()


def run_action(temporary: Path, **inputs: str) -> tuple[int, str, dict[str, str]]:
    """Run the shell steps with this interpreter as the installed one. Return the status, summary and all outputs."""
    python, summary, output = temporary / "dsim-venv/bin/python", temporary / "summary", temporary / "output"
    python.parent.mkdir(parents=True, exist_ok=True)
    python.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} "$@"\n')
    python.chmod(0o755)
    summary.write_text("")
    runner = {"RUNNER_TEMP": temporary, "GITHUB_ACTION_PATH": ROOT, "PYTHONPATH": ROOT}
    runner |= {"GITHUB_STEP_SUMMARY": summary, "GITHUB_OUTPUT": output}
    context = {f"inputs.{name}": value for name, value in ({"replications": "", "plugins": ""} | inputs).items()}
    for step in (step for step in ACTION_STEPS if "run" in step and step["id"] != "install"):
        own = {
            name: context[text[3:-2].strip()] if "${{" in text else text for name, text in step.get("env", {}).items()
        }
        output.write_text("")
        shell = ["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", step["run"]]
        status = subprocess.run(shell, env=os.environ | runner | own, check=False, timeout=300).returncode
        assert status == 0 or step is ACTION_STEPS[-1]
        written = (line.split("=", 1) for line in output.read_text("utf-8").splitlines())
        context |= {f"steps.{step['id']}.outputs.{name}": value for name, value in written}
    return status, summary.read_text("utf-8"), context


@pytest.mark.slow
@pytest.mark.skipif(sys.platform == "win32", reason="the action supports Linux and macOS")
def test_the_action_reports_changed_new_and_deleted_scenarios(folder, monkeypatch):
    origin = folder / "origin"
    (origin / "my plans").mkdir(parents=True)
    monkeypatch.chdir(origin)
    git("init", "--initial-branch=main")
    Path("shared.yaml").write_text(OLD)
    Path("my plans/shop.yaml").write_text("include: ../shared.yaml\nexpect: [p99 < 20ms]\n")
    Path("my plans/gone.yaml").write_text(OLD)
    git("add", "."), git("commit", "-m", "base"), git("checkout", "-b", "change")
    base = git("rev-parse", "HEAD")
    Path("shared.yaml").write_text(NEW)
    Path("my plans/gone.yaml").rename("my plans/$HOME @new.yaml")
    git("add", "."), git("commit", "-m", "head"), git("clone", "--depth=1", origin.as_uri(), "../head")
    monkeypatch.chdir(folder / "head")

    status, summary, outputs = run_action(folder / "runner", scenarios="my plans/*.yaml\n", base=base, replications="3")
    assert status == 1, summary
    verdict = "**Trade-off: monthly cost falls from 20 to 10, but p"
    for text in ("`my plans/$HOME @new.yaml`", "is new", "was deleted", verdict, "instances: 2 → 1", "**Failed"):
        assert text in summary, summary
    assert Path(outputs["steps.compare.outputs.comment-file"]).read_text("utf-8") == summary
    assert outputs["steps.compare.outputs.key"].startswith(outputs["steps.kernel.outputs.key"])
    assert git("status", "--porcelain") == ""

    status, summary, _ = run_action(folder / "runner", scenarios="absent.yaml", base="main")
    assert status == 2 and "no file matches absent.yaml" in summary
