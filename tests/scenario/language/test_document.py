"""The pages of the scenario language name every key and every registered kind, and their examples load."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.core.distributions import DISTRIBUTIONS
from sim.core.traffic import ARRIVALS
from sim.engine import simulate
from sim.model.forms import STEP_FORMS, Form
from sim.scenario import load_text
from sim.scenario.sections.document import ScenarioForm
from tools.reference import keys as tables

DOCS = Path(__file__).parents[3] / "docs"
FOLDER = DOCS / "reference/scenario"
SUBJECTS = [
    "balancing", "calls", "correctness", "deployments", "experiments", "failures", "networks", "nodes", "profiles",
    "queues", "regions", "registries", "services", "sharding", "stores", "traffic",
]  # fmt: skip
PAGES = [*sorted(FOLDER.glob("*.md")), *(DOCS / f"guide/{subject}.md" for subject in SUBJECTS)]
TEXT = "\n".join(page.read_text("utf-8") for page in PAGES)
EXAMPLES = [example for example in re.findall(r"```yaml\n(.*?)```", TEXT, re.DOTALL) if "\ninclude:" not in example]
"""An example that includes another one needs its file; tests/ui/cli/test_examples.py loads those."""
REST = {
    "scenario": "scenario: s\n",
    "nodes": "nodes: {app: {count: 3, zones: [a, b, c]}}\n",
    "services": "services: {api: {nodes: app, instances: 3, cpu: 1ms}}\n",
    "traffic": "traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(1/s)}}\nvariants: {plain: {}}\n",
}


def all_forms(form: type[Form] = Form) -> Iterator[type[Form]]:
    for below in form.__subclasses__():
        yield below
        yield from all_forms(below)


def names() -> set[str]:
    ours = [form for form in all_forms() if form.__module__.startswith("sim.")]
    keys = {info.alias or name for form in ours for name, info in form.model_fields.items()}
    parameters = {key for entry in (*DISTRIBUTIONS.values(), *ARRIVALS.values()) for key in entry.parameters}
    parameters -= {key for key in parameters if re.fullmatch(r"p[\d.]+", key)}  # one row tells of all percentiles
    return keys | parameters | {*DISTRIBUTIONS, *ARRIVALS, *STEP_FORMS}


def test_every_name_is_documented() -> None:
    told = {word for code in re.findall(r"`([^`\n]+)`", TEXT) for word in re.findall(r"\w+", code)}
    told |= set(re.findall(r"^ *(\w+):", TEXT, re.MULTILINE))
    assert names() <= told, sorted(names() - told)


@pytest.mark.parametrize("example", EXAMPLES)
def test_examples_load(example: str) -> None:
    section = example.partition(":")[0]
    missing = "".join(text for key, text in REST.items() if key != section and not example.startswith("scenario"))
    load_text(missing + example, "example")


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_each_page_opens_with_an_example_that_runs(page: Path) -> None:
    title, question, example = r"(?:<!--.*-->\s+)?# .*\n\n", r"(?:(?:\w.*\n)+\n)?", r"```yaml\n([^`]*)```"
    opening = re.match(rf"{title}{question}{example}(\s+```console)?", page.read_text("utf-8"))
    assert opening, "put a complete scenario below the title, after at most one paragraph"
    if opening[2]:
        return  # tests/ui/cli/test_examples.py runs the command, and compares its output
    scenario = load_text(opening[1], "example")
    assert not scenario.notes
    for variant in scenario.variants:
        run = simulate(scenario.resolve(variant))
        assert run.stopped is None and all(one.total.outcomes["ok"] for one in run.scopes if one.kind == "source")


def test_keys_called_unsupported_are_refused_so() -> None:
    told = (FOLDER / "index.md").read_text("utf-8").partition("## Unsupported combinations")[2]
    for key in ("sweep",):
        assert f"`{key}`" in told
        assert key in ScenarioForm.later


def test_the_tables_are_those_of_the_declarations() -> None:
    assert tables.rewritten(TEXT) == TEXT, "run `make reference`"


def test_a_key_that_the_page_lacks_gets_its_row() -> None:
    page = "| key<!-- keys: ChannelForm MirrorForm --> | default | meaning |\n| --- | --- | --- |\n"
    assert tables.rewritten(f"{page}| `share`, `buffer` | 7 | stale. The page's own |\n") == (
        f"{page}| `share`, `buffer` | `100%`, 0 | the share of calls that are copied to the mirror; "
        "the channel's capacity: the number of items that it can buffer. The page's own |\n"
        "| `to` | required | the endpoint that gets the copies |\n"
    )
