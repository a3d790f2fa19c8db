"""Lessons: their Markdown, and whether the simulation confirms what the bundled ones say."""

import json
import math
from pathlib import Path

import pytest
from scipy.stats import poisson

import sim
from sim.ui.page.serving.session import Line
from sim.ui.site.content import read_entries, stored_content
from sim.ui.site.lesson import BUNDLED, read_lesson
from sim.ui.site.lesson_media import formula_element
from sim.ui.site.lesson_text import checked_steps
from sim.ui.site.markdown import parse_blocks, plain_text, to_prose

SCENARIO = """run: {duration: 5s, warmup: 1s, replications: 2}
services: {api: {cpu: 30ms}}
traffic: {users: {to: api, arrivals: constant(5/s)}}
variants: {slow: {}, fast: {services.api.cpu: 10ms}}
"""
LESSON = """# Speed

## A faster server

```dsim
variant: fast
until: 4s
open: api
expect: mean < 50% of slow
```

It took {{mean of
slow}}. And now?

- [ ] Longer
- [x] {{ users.mean }}

Because.
"""


def steps_of(text: str, folder: Path, encoding: str = "utf-8") -> list[Line]:
    (folder / "speed.yaml").write_text(SCENARIO)
    (folder / "speed.md").write_bytes(text.encode(encoding))
    return checked_steps(read_lesson(folder / "speed.md"))


@pytest.mark.parametrize("newline, encoding", [("\n", "utf-8"), ("\r\n", "utf-8-sig"), ("\r\n", "utf-16")])
def test_figures_come_from_the_simulation(newline: str, encoding: str, tmp_path: Path) -> None:
    (step,) = steps_of(LESSON.replace("\n", newline), tmp_path, encoding)
    assert step["text"] == [{"tag": "p", "children": ["It took 30\xa0ms. And now?"]}]
    assert step["answers"] == [{"text": "Longer", "is_right": False}, {"text": "10\xa0ms", "is_right": True}]
    times = {"at": 0, "until": 4, "speed": 4 / 12}
    shown = {"open": ["api"], "messages": False, "show": "services", "latency_of": []}
    assert step["view"] == {"variant": "fast", **times, **shown}


@pytest.mark.parametrize("text", ["<script>alert(1)</script>", "<img src=x onerror=a>", "[a](javascript:alert(1))"])
def test_html_and_scripts_stay_text(text: str, tmp_path: Path) -> None:
    assert steps_of(LESSON.replace("Because.", text), tmp_path)[0]["explanation"] == [{"tag": "p", "children": [text]}]


@pytest.mark.parametrize(
    "right, wrong, problem",
    [
        ("50%", "20%", ":3: the simulation does not confirm this step: mean 10 ms"),
        ("# Speed", "Speed", "starts with “# Title”"),
        ("# Speed", "# Speed\n```dsim\nscenario: other\n```", "no scenario other"),
        ("variant: fast", "variant: fsat", ":5: .*fast"),
        ("until: 4s", "untill: 4s", ":5: .*until"),
        ("until: 4s", "until: 9s", "within 0s to 5s"),
        ("until: 4s", "until: soon", ":5: .*soon"),
        ("until: 4s", "speed: 0", "speed: got 0"),
        ("until: 4s", "until: [", ":5: "),
        ("open: api", "scenario: other", ":3: there is no scenario other"),
        ("open: api", "picture: 3", ":5: picture: got 3"),
        ("open: api", "picture: false", "until: has no effect"),
        ("open: api", "axis: straight", "must be logarithmic or linear"),
        ("open: api", "open: db", "open: .*db"),
        ("open: api", "show: nodes", "show: got .*nodes.*must be services or machines"),
        ("until: 4s", "show: machines", "open: has no effect with show: machines"),
        ("open: api", "latency_of: usres", "latency_of: .*usres.*users"),
        ("open: api", "latency_of: [users, users, users]", "must be at most 2"),
        ("users.mean", "downtime", ":16: .*fast has no long-run estimate"),
        ("% of slow", "% of other", "other"),
        ("users.mean", "meen", ":16: .*meen"),
        ("[x]", "[ ]", "the right one"),
        ("Because.", "![a](a.png)", ":18: image a.png: cannot be read"),
        ("Because.", "![a](../a.png)", "in the lesson's folder"),
        ("Because.", "![a](https://example.org/a.png)", "in the lesson's folder"),
        ("Because.", "![a](speed.yaml)", "must end in one of .png"),
        ("open: api", "slider: [slow, fast]", ":5: slider: .*must have a label"),
        ("open: api", "slider: {lable: CPU}", "slider: .*label"),
        ("open: api", "slider: {label: CPU, variants: {fast: 1, slwo: 2}}", ":5: .*slow"),
        ("Because.", "[a](notes.html)", "must start with https://"),
    ],
)
def test_a_mistake_is_named_with_its_line(right: str, wrong: str, problem: str, tmp_path: Path) -> None:
    with pytest.raises(sim.DsimError, match=problem):
        steps_of(LESSON.replace(right, wrong), tmp_path)


DEEP_TEXTS = {
    "emphasis": "*a **b " * 500 + "c" + " b** a*" * 500,
    "stars": "*" * 1500 + "a" + "*" * 1500,
    "quotes": ">" * 1500 + " a",
    "lists": "- " * 1500 + "a",
    "emphasis in quotes": ">" * 30 + " " + "*" * 30 + "a" + "*" * 30,
    "emphasis in an image": "![" + "*" * 1500 + "a" + "*" * 1500 + "](a.png)",
}


@pytest.mark.parametrize("kind", DEEP_TEXTS)
def test_deep_nesting_is_refused_with_its_line(kind: str, tmp_path: Path) -> None:
    with pytest.raises(sim.DsimError, match=r"speed\.md:18: is nested more than 40 deep"):
        steps_of(LESSON.replace("Because.", DEEP_TEXTS[kind]), tmp_path)


def test_deep_nesting_in_a_slider_is_refused(tmp_path: Path) -> None:
    slider = f"slider: {{label: '{DEEP_TEXTS['stars']}', variants: {{slow: 1, fast: 2}}}}"
    with pytest.raises(sim.DsimError, match=r"speed\.md:3: is nested more than 40 deep"):
        steps_of(LESSON.replace("open: api", slider), tmp_path)


def test_no_text_is_lost_below_the_limit_of_nesting() -> None:
    assert list(map(plain_text, parse_blocks(">" * 38 + " deep\n\nafter"))) == ["deep", "after"]


def test_a_deeply_nested_formula_is_shown_as_text() -> None:
    formula = "$" + r"\frac{1}{1+" * 100 + "x" + "}" * 100 + "$"
    with pytest.warns(UserWarning, match="nested too deeply; it is shown as text"):
        assert to_prose(parse_blocks(formula), plain_text, Path())[0]["children"] == [formula]


@pytest.mark.parametrize("text", ["From $5 to $10.", "$5-$10", "5$ or 6$", "$HOME/$USER", r"\$x\$"])
def test_prices_are_not_formulas(text: str) -> None:
    assert to_prose(parse_blocks(text), plain_text, Path())[0]["children"] == [text.replace("\\", "")]


def test_formulas_are_typeset_or_reported() -> None:
    with pytest.warns(UserWarning, match=r"a.md:1: cannot typeset \\nope"):
        (paragraph,) = to_prose(parse_blocks("$a*b*c$ $$\n\\frac{1}{2}\n$$ $\\nope$"), plain_text, Path("a.md"))
    inline, display, unknown = paragraph["children"][::2]
    assert (inline["aria-label"], display["class"], unknown) == ("a*b*c", "formula display", r"$\nope$")


@pytest.mark.parametrize(
    "tex, equivalent",
    [
        (
            r"0\le1 \ge b \lt c \gt d \ne e \to \left(f\right)",
            r"0\leq 1 \geq b < c > d \neq e \rightarrow\left(f\right)",
        ),
        (r"\lnot a \land b \lor c \implies d", r"\neg a \wedge b \vee c \Longrightarrow d"),
        (r"\displaystyle\sum\limits_i \bigl(\tfrac{a}{b}\bigr)", r"\sum_i (\frac{a}{b})"),
        (r"\tfrac12 + \frac1m + \frac a\mu", r"\frac{1}{2} + \frac{1}{m} + \frac{a}{\mu}"),
        (r"k \bmod n \textrm{ at most}", r"k \;\mathrm{mod}\; n \text{ at most}"),
    ],
)
def test_common_tex_commands_are_typeset(tex: str, equivalent: str) -> None:
    assert formula_element(tex, is_display=False)["style"] == formula_element(equivalent, is_display=False)["style"]


def test_formulas_in_a_caption_are_typeset_or_reported(tmp_path: Path) -> None:
    slider = r"slider: {label: CPU, variants: {slow: old, fast: new}, caption: '{{mean}} at $\mu$ $\nope$'}"
    with pytest.warns(UserWarning, match=r"speed.md:3: cannot typeset \\nope"):
        (step,) = steps_of(LESSON.replace("open: api", slider), tmp_path)
    text, formula, *_ = step["slider"]["positions"][0]["caption"]
    assert (text, formula["aria-label"]) == ("30\xa0ms at ", r"\mu")


@pytest.mark.parametrize("place", ["Speed", "server", "Longer", "CPU", "old"])
def test_a_formula_in_plain_text_is_reported(place: str, tmp_path: Path) -> None:
    lesson = LESSON.replace("open: api", "slider: {label: CPU, variants: {slow: old, fast: new}}")
    with pytest.warns(UserWarning, match=r"speed.md:\d+: \$x\$ is shown as text"):
        steps_of(lesson.replace(place, "$x$"), tmp_path)


def test_an_image_is_embedded(tmp_path: Path) -> None:
    (tmp_path / "my plot.SVG").write_text("<svg/>")
    (image,) = to_prose(parse_blocks("![A *plot*](<my plot.SVG>)"), plain_text, tmp_path / "a.md")[0]["children"]
    assert (image["src"], image["alt"]) == ("data:image/svg+xml;base64,PHN2Zy8+", "A plot")


@pytest.mark.slow
def test_each_position_of_a_slider_has_its_own_run_and_figures(tmp_path: Path) -> None:
    slider = 'slider: {label: CPU, variants: {slow: old, fast: new}, caption: "{{mean}}"}'
    steps_of(LESSON.replace("open: api", slider), tmp_path)
    lesson = stored(str(tmp_path / "speed"))
    variants = [run["start"]["opening"]["baseline"] for run in lesson["runs"]]
    shown = [(one["label"], one["caption"], variants[one["run"]]) for one in lesson["steps"][0]["slider"]["positions"]]
    assert shown == [("old", ["30\xa0ms"], "slow"), ("new", ["10\xa0ms"], "fast")] and len(variants) == 2


def test_a_quotation_below_an_answer_is_its_reply(tmp_path: Path) -> None:
    (step,) = steps_of(LESSON.replace("Longer", "Longer\n  > It takes {{mean}}."), tmp_path)
    assert step["answers"][0]["text"] == "Longer"
    assert step["replies"] == [[{"tag": "p", "children": ["It takes 10\xa0ms."]}], []]


def test_a_step_can_have_its_own_scenario_or_no_picture(tmp_path: Path) -> None:
    (tmp_path / "other.yaml").write_text(SCENARIO.replace("30ms", "70ms"))
    more = "".join(f"## More\n```dsim\n{key}\n```\n{{{{mean}}}}\n" for key in ("picture: false", "scenario: other"))
    steps = steps_of(LESSON + more, tmp_path)
    assert [step["text"][0]["children"] for step in steps[1:]] == [["30\xa0ms"], ["70\xa0ms"]]
    runs = stored(str(tmp_path / "speed"))["runs"]
    assert [run and run["start"]["opening"]["file"]["name"] for run in runs] == ["speed.yaml", None, "other.yaml"]


def stored(name: str) -> Line:
    return stored_content(read_entries([f"{name}.md"])[0])[0]


@pytest.mark.slow
@pytest.mark.parametrize("name", BUNDLED)
def test_a_bundled_lesson_is_confirmed_and_has_the_events_of_each_step(name: str) -> None:
    lesson = stored(name)
    assert "{{" not in json.dumps(lesson["steps"]) and all(step["answers"] for step in lesson["steps"][1:-1])
    assert lesson["steps"][-1]["title"] == "Summary"
    for step in lesson["steps"]:
        assert all(answer["is_right"] or reply for answer, reply in zip(step["answers"], step["replies"], strict=True))
    for step, run in zip(lesson["steps"], lesson["runs"][: len(lesson["steps"])], strict=True):
        view, log = step["view"], run and run["events"]
        assert log["from_s"] <= view["at"] < view["until"] <= log["until_s"] if view["messages"] else log is None


@pytest.mark.slow
def test_the_roles_are_those_that_the_raft_lesson_names() -> None:
    lesson, leaders = stored("raft"), []
    for step, run in zip(lesson["steps"], lesson["runs"], strict=True):
        if not step["view"]["messages"]:
            continue
        view, log = step["view"], run["events"]
        roles = {e[2]: e[-1]["role"] for e in log["events"] if e[0] <= view["until"] and "role" in (e[-1] or ())}
        down = {name for name, from_s, to_s, *_ in run["ask"]["out"] if from_s <= view["until"] < to_s}
        leaders.append([name for name, role in roles.items() if role == "leader" and name not in down])
    assert leaders == [["etcd-1"], [], ["etcd-2"], ["etcd-2"], []]


@pytest.mark.parametrize("name, event, delay_s", [("raft", "elected", 1), ("discovery", "expired", 7)])
def test_the_stated_delay_is_that_of_the_run_shown(name: str, event: str, delay_s: int) -> None:
    run = sim.run(read_lesson(BUNDLED[name]).scenario, replications=1, workers=1).runs[0]
    crash_s, reaction_s = (next(e.time_s for e in run.logged(kind) if e.time_s > 0) for kind in ("down", event))
    assert round(reaction_s - crash_s) == delay_s and f"about {delay_s} s" in BUNDLED[name].read_text("utf-8")


@pytest.mark.slow
def test_the_chart_of_regions_has_the_latency_of_each_continent() -> None:
    (europe, near_s), (america, far_s) = stored("regions")["runs"][0]["ask"]["course"]["means_s"]
    assert (europe, america) == ("europe", "america")
    assert max(filter(None, near_s)) < 0.015 and min(filter(None, far_s)) > 0.1


@pytest.mark.slow
@pytest.mark.parametrize("variant, check_timeout_s", [("ttl", 0.0), ("machine_dies", 4.0)])
def test_the_formula_for_dns_gives_the_mean_time_of_a_stale_view(variant: str, check_timeout_s: float) -> None:
    checks, interval_s, ttl_s, runs = 3, 10.0, 10.0, 40
    results = sim.run(
        BUNDLED["discovery"].with_name("discovery-dns.yaml"), variants=[variant], replications=runs, workers=1
    )
    expected_s = (checks - 0.5) * interval_s + ttl_s / 2 + checks * check_timeout_s
    standard_error_s = math.sqrt((interval_s**2 + ttl_s**2) / 12 / runs)  # of two uniform phases
    assert results.registry("view")["converge_s"].mean() == pytest.approx(expected_s, abs=3 * standard_error_s)
    assert f"is {expected_s:g} s" in BUNDLED["discovery"].read_text("utf-8")


@pytest.mark.slow
def test_the_figures_of_an_error_budget_follow_from_the_faults(tmp_path: Path) -> None:
    scenario = SCENARIO.replace("constant(5/s)", "constant(5/s), slo: {availability: 99.9%, per: 30d}")
    faults = """failures:
  short faults: {errors: api, mtbf: exponential(10d), mttr: 10min}
  long faults: {errors: api, mtbf: exponential(30d), mttr: 20min}
"""
    (tmp_path / "speed.yaml").write_text(scenario + faults)
    lesson = "# Speed\n\n## Budget\n\n{{downtime}}, {{downtime from short\nfaults of fast}}, {{missed_periods}}"
    (tmp_path / "speed.md").write_text(lesson)
    (step,) = checked_steps(read_lesson(tmp_path / "speed.md"))
    missed = 1 - sum(poisson.pmf(long, 1) * poisson.cdf(4 - 2 * long, 3) for long in range(3))
    figures = [float(text.split()[0]) for text in step["text"][0]["children"][0].split(", ")]
    assert figures == pytest.approx([50, 30, 100 * missed], abs=1.5)
    (tmp_path / "speed.md").write_text(lesson.replace("short", "shrot"))
    with pytest.raises(sim.DsimError, match=r"unknown fault .*short faults"):
        checked_steps(read_lesson(tmp_path / "speed.md"))
