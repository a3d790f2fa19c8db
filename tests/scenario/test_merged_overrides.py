"""`--set` merges a mapping as a variant's nested changes do. Elsewhere a dotted key replaces a setting's mapping."""

import shlex
from functools import reduce

import pytest
import yaml
from typer.testing import CliRunner

import sim
from sim.core.overrides import from_option
from sim.scenario.editing.editing import with_overrides
from sim.scenario.editing.overrides import option_values
from sim.search.linting.suspects import format_set_options
from sim.ui.cli import app

pytestmark = pytest.mark.quick

SHOP = """\
scenario: shop
run: {duration: 2s, replications: 2}
stores: {jobs: {sqs: {queues: {mail: {}}}}}
services:
  api:
    instances: 2
    limit: {fixed: {concurrent: 8, queue: 5}}
    steps: [{cpu: {lognormal: {mean: 1ms, cv: 2}}}, {call: db, timeout: 50ms}, {publish: jobs.mail}]
  db: {cpu: 1ms, cores: 2}
  mailer: {io: 1ms, consume: {jobs.mail: {prefetch: 50, retry: {attempts: 9, backoff: {initial: 1s, max: 9s}}}}}
traffic: {users: {to: api, arrivals: poisson(20/s), timeout: 1s, retry: {attempts: 2, backoff: 10ms}}}
failures: {stall: {at: 1s, pause: db, for: 100ms}}
"""
COMPLETE = [
    "traffic.users.retry={attempts: 3}",
    "services.mailer.consume={jobs.mail: {retry: {attempts: 20}}}",
    "services.api.limit={fixed: {concurrent: 4}}",
    "services.api.limit={codel: {target: 4ms}}",
    "services.db={steps: [{io: 1ms}]}",
    "failures.stall={at: 1s, crash: db}",
]
"""Changes that are valid whether they merge or replace."""
PARTIAL = ["services.api={replicas: 3}", "traffic.users.retry={backoff: null}", "services.db=cores: 4"]


def load(*overrides, more=""):
    return sim.load_text(SHOP + more, "shop.yaml", overrides)


@pytest.mark.parametrize("change", COMPLETE + PARTIAL)
def test_an_option_equals_the_nested_variant(change):
    key, _, value = change.partition("=")
    patch = reduce(lambda inner, part: {part: inner}, reversed(key.split(".")), yaml.safe_load(value))
    expected = load(more=yaml.safe_dump({"variants": {"baseline": patch}})).models
    merged = load(from_option(change))
    assert merged.models == expected == load(*merged.overrides).models
    assert with_overrides(merged, "baseline", {}).models == expected


@pytest.mark.parametrize(
    "key, given, whole",
    [
        ("0", "{io: 2ms}", "{io: 2ms}"),
        ("1", "{io: 2ms}", "{io: 2ms}"),
        ("1", "{timeout: 9ms}", "{call: db, timeout: 9ms}"),
        ("0.cpu", "{exponential: {mean: 2ms}}", "exponential(2ms)"),
        ("0.cpu", "{lognormal: {cv: 3}}", "{lognormal: {mean: 1ms, cv: 3}}"),
    ],
)
def test_an_item_of_a_list_is_merged_unless_its_kind_changes(key, given, whole):
    key = f"services.api.steps.{key}"
    assert load(from_option(f"{key}={given}")).models == load(f"{key}={whole}").models


def test_each_variant_keeps_its_own_keys():
    variants = "variants: {a: {}, b: {traffic.users.retry.backoff: 1s}}"
    merged = load(from_option(COMPLETE[0]), more=variants)
    assert merged.models == load("traffic.users.retry.attempts=3", more=variants).models


def test_an_empty_mapping_empties():
    assert load(from_option("failures={}")).models == load("failures=null").models


def test_a_merge_pins_only_its_own_unknowns():
    unknowns = "unknowns: {services.db.cores: {pessimistic: 1}, services.db.cpu: {pessimistic: 2ms}}"
    (left,) = load(from_option("services.db={cores: 4}"), more=unknowns).unknowns_in("baseline")
    assert left.key == "services.db.cpu"


@pytest.mark.parametrize("change", COMPLETE)
def test_printed_changes_reproduce_the_model(change):
    without_context = shlex.split(format_set_options(dict([change.split("=", 1)])))[1]
    for printed in (*option_values(load(), [change]), without_context):
        assert load(from_option(printed)).models == load(printed).models == load(change).models


def test_a_printed_change_stays_plain_if_it_drops_nothing():
    change = "services.db.limit={fixed: {concurrent: 4}}"
    assert option_values(load(), [change]) == (change,)
    assert ":=" in option_values(load(), [change], after=["services.db.limit={fixed: {concurrent: 1, queue: 1}}"])[0]


def test_dotted_keys_name_what_they_drop():
    key, _, value = COMPLETE[1].partition("=")
    lost = f"{key} replaces the whole mapping, which drops jobs.mail.prefetch and jobs.mail.retry.backoff"
    for scenario in (load(COMPLETE[1]), load(more=f"variants: {{baseline: {{{key}: {value}}}}}")):
        assert [note.what for note in scenario.notes] == [lost]
        assert scenario.models == load(f"{key}:={value}").models != load(f"{key}+={value}").models
    with pytest.warns(UserWarning, match=lost):
        sim.System.load(load()).set({key: yaml.safe_load(value)})


@pytest.mark.parametrize(
    "change",
    ["traffic.users.retry:={attempts: 3}", "services.api.steps.1={call: db, timeout: 9ms}", from_option(COMPLETE[0])],
)
def test_no_warning_if_nothing_is_lost_by_accident(change):
    assert not load(change).notes


@pytest.mark.parametrize("command", ["explain --set", "run --set", "run --change", "compare --change"])
def test_commands_merge(command, tmp_path):
    (file := tmp_path / "shop.yaml").write_text(SHOP, "utf-8")
    name, option = command.split()
    quick = [] if name == "explain" else ["--workers", "1", "--no-reruns"]
    result = CliRunner().invoke(app, [name, str(file), *quick, option, "traffic.users={timeout: 2s}"])
    assert result.exit_code == 0, result.output  # a replaced traffic class would lack its target
