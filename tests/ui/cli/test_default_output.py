"""The default output of `run` and `compare` says which design is better, why, and when."""

import io
import json
import re
from pathlib import Path

import pytest
from rich.console import Console

import sim
from sim.answer.tables import incident_table
from sim.core.grid import TextTable
from sim.ui.report import print_summary
from sim.ui.report.terminal.table_lines import table_lines
from sim.ui.report.terminal.wide_tables import print_tables
from tests.search.causes.candidates import known_cause
from tests.ui.cli.command import Command

FLOWS = range(30)
FILES = {
    "many.yaml": f"""
run: {{duration: 6s, warmup: 1s, replications: 2}}
services: {{api: {{endpoints: {{{", ".join(f"e{n}: [{{io: exponential(1s)}}]" for n in FLOWS)}}}}}}}
traffic: {{users: {{to: {{{", ".join(f"api.e{n}: 1" for n in FLOWS)}}}, arrivals: poisson(300/s), timeout: 1s}}}}
variants: {{one: {{}}, two: {{services.api.instances: 2}}}}
""",
    "order.yaml": """
run: {duration: 20s, replications: 2}
stores: {db: postgres}
services: {api: {steps: []}, psp: {io: exponential(1s)}}
traffic: {users: {to: api, arrivals: poisson(10/s), key: uniform(100000), timeout: 1s}}
""",
    "jobs.yaml": """
run: {duration: 30s, warmup: 2s, replications: 3}
stores: {mq: {rabbitmq: {queues: {mail: {}}}}}
services:
  api: {steps: [{cpu: exponential(5ms)}, {publish: mq.mail}]}
  mailer: {io: 5ms, consume: {mq.mail: {prefetch: 1}}}
traffic: {users: {to: api, arrivals: poisson(80/s)}}
variants: {today: {}, slow_api: {services.api.steps.0.cpu: exponential(10ms)}, slow_mailer: {services.mailer.io: 20ms}}
""",
    "disk.yaml": """
run: {duration: 100s, warmup: 10s, replications: 5}
nodes: {storage: {disk: {access: 1ms, iops: 3000, throughput: 125MB/s}}}
services: {files: {nodes: storage, endpoints: {small: [{disk: 16kB}], large: [{disk: 50MB}]}}}
traffic:
  editors: {to: files.small, arrivals: poisson(30/s), slo: {latency: 200ms}}
  copies: {to: files.large, arrivals: {spike: {base: 0.2/s, peak: 3/s, at: 30s, for: 40s}}}
""",
    "month.yaml": """
run: {duration: 30d, warmup: 0s, replications: 2}
nodes: {host: {count: 1}}
services: {api: {nodes: host, io: 100ms}}
traffic: {users: {to: api, arrivals: poisson(0.002/s), timeout: 1s}}
failures: {down: {crash: host-1, mtbf: exponential(10h), mttr: exponential(1h)}}
""",
    "slow.yaml": """
run: {duration: 30s, warmup: 2s, replications: 3}
services: {api: {cpu: exponential(5ms)}}
traffic: {users: {to: api, arrivals: poisson(80/s), timeout: 1s}}
failures: {throttled: {at: 10s, for: 8s, slow: api, factor: 0.25}}
variants: {one: {}, four: {services.api.instances: 4}}
""",
}
run, compare = Command("run"), Command("compare")


@pytest.mark.parametrize("command, options", [(run, ["--variant", "one"]), (run, []), (compare, [])])
def test_no_harmed_flow_is_left_out(command: Command, options: list[str]) -> None:
    output = command("many.yaml", *options).stdout
    assert all(f"users → api.e{number} " in output for number in FLOWS)


@pytest.mark.parametrize("command", [run, compare])
def test_the_output_says_which_why_and_when(command: Command) -> None:
    output = command("slow.yaml").stdout
    parts = ["throughput", "Why: where requests of users fail", "Resources", "Incident", "Events in run", "--why"]
    assert [output.index(part) for part in parts] == sorted(output.index(part) for part in parts)
    assert re.search(r"one: CPU of api saturated for [\d.]+ s, held by users", output)
    assert re.search(r"users +one +[\d,]+ \([\d,]+–[\d,]+\) +harm ", output)
    assert not re.search("[Bb]ottleneck|Overload|Fix|Worst hit|demand|estimated from a sample|±", output)
    assert max(map(len, output.splitlines())) <= 100


def test_a_fact_appears_once() -> None:
    output = compare("slow.yaml").stdout
    assert len(re.findall(r"^ (?:users)? +(availability|errors) +[\d>]", output, re.M)) == 1
    assert output.count("saturated") == output.count("“throttled”") == 1


def test_the_table_over_time_has_only_the_variants_that_are_harmed() -> None:
    when = compare("slow.yaml", "--full", "--no-reruns").stdout.split("Over time")[1].split("Events")[0]
    assert re.search("users errors +one ", when) and not re.search("(errors|utilization) +four", when)


def test_a_healthy_system_gets_one_line_about_resources_and_no_timeline() -> None:
    output = run("slow.yaml", "--variant", "one", "--set", "failures=null").stdout
    assert re.search(r"^Resources  none is saturated; busiest: CPU of api at (39|40|41) %$", output, re.M)
    assert "Over time" not in output and "Events" not in output and len(output.splitlines()) <= 14


@pytest.mark.slow
def test_full_has_the_default_output_and_everything_else() -> None:
    brief, full = (compare("slow.yaml", *options).stdout for options in ([], ["--full", "--no-reruns"]))
    assert full.startswith(brief.split("\n\n ")[0]) and full.count("\nOver time") == 1
    assert all(part in full and part not in brief for part in ("±", "interval of the difference", "mean wait"))
    assert "Worst hit" not in full and "calculated" not in full


@pytest.mark.parametrize("variant, has_own_harm", [("slow_api", False), ("slow_mailer", True)])
def test_jobs_appear_only_with_harm_of_their_own(variant: str, has_own_harm: bool) -> None:
    assert ("mq.mail → mailer.main" in compare("jobs.yaml", "--variant", variant).stdout) == has_own_harm


def test_jobs_that_still_wait_are_not_called_failed() -> None:
    output = run("jobs.yaml", "--variant", "slow_mailer", "--set", "run.drain=1s").stdout
    assert re.search(r"mailer.main errors \(unfinished\)", output) and "(failed" not in output
    assert "where a job of mq.mail → mailer.main spends its time" in output


def test_an_open_difference_has_its_interval() -> None:
    change = ["--change", "services.api.cpu=exponential(5.2ms)", "--set", "failures=null", "--replications", "2"]
    assert re.search(r"p99 .* ms +open: −?[\d.]+ to [\d.]+ ms", compare("slow.yaml", *change).stdout)


@pytest.mark.slow
def test_many_variants_become_rows() -> None:
    variants = ", ".join(f"n{count}: {{services.api.instances: {count}}}" for count in range(1, 7))
    Path("six.yaml").write_text(FILES["slow.yaml"].partition("variants:")[0] + f"variants: {{{variants}}}")
    output = compare("six.yaml").stdout
    assert len(re.findall(r"^ (?:users)? +n\d +[\d.]+/s ", output, re.M)) == 6 and output.count("throughput") == 1
    assert max(map(len, output.splitlines())) <= 100


def test_the_harm_of_a_random_fault_is_its_episode_although_windows_last_hours() -> None:
    results = sim.run("month.yaml", workers=1)
    lengths_s = [to_s - from_s for run in results.runs for _, from_s, to_s in run.faults]
    assert "Each episode of “down”" in str(results)
    assert results.select().table("harm_duration").value[0] == pytest.approx(sum(lengths_s) / len(lengths_s), rel=0.2)


def test_a_time_that_differs_between_runs_is_not_given_as_one() -> None:
    results = sim.run("disk.yaml", workers=1)
    assert "late requests spent" not in str(results)
    why = known_cause(results).sentence
    times = [text.replace(" ", "") for text in re.search(r"late requests spent (.+?) to (.+?) in files", why).groups()]
    shares = results.select(source="editors").table([*(f"within_{time}" for time in times), "availability"]).value
    faster = (shares[:2] - shares[2]) / (1.0 - shares[2])
    assert faster[0] < 0.5 < faster[1] + 0.15  # the median of the late requests lies in the range, or near it


@pytest.mark.parametrize(
    "inside, place", [("{call: psp}", "psp: timed out"), ("{io: exponential(1s)}", "api: timed out")]
)
def test_the_work_inside_a_transaction_is_not_blamed_on_its_database(inside: str, place: str) -> None:
    steps = f"services.api.steps=[{{lock: {{store: db, key: stock, steps: [{inside}]}}}}]"
    assert run("order.yaml", "--set", steps).stdout.split("(share of all)")[1].strip().startswith(place)


def test_an_added_traffic_class_is_reported_once() -> None:
    added = "traffic.bots={to: api, arrivals: poisson(5/s)}"
    output = compare("slow.yaml", "--variant", "four", "--change", added).stdout
    assert re.search(r"adds bots \(\d+ requests per run\)", output) and "is compared only" not in output


def test_a_period_has_its_own_resources() -> None:
    output = compare("slow.yaml", "--during", "throttled").stdout
    assert re.search(r"during throttled.*Why: .*one: CPU of api saturated for [\d.]+ s, at (99|100) %", output, re.S)
    assert "Over time" not in output and "Incident" not in output
    assert "--during" in compare.refused("slow.yaml", "--during", "throttled", "--why")


@pytest.mark.slow
def test_a_period_of_a_folder_is_replayed_only_on_request() -> None:
    run("slow.yaml", "--out", "both")
    brief, full = (compare("both", "--during", "throttled", *options).stdout for options in ([], ["--full"]))
    assert "Why: " not in brief and "--full replays" in brief and "Why: " in full


@pytest.mark.slow
def test_json_markdown_and_notebooks_have_the_tables() -> None:
    data = json.loads(compare("slow.yaml", "--json", "--no-reruns").stdout)["variants"]["one"]
    assert data["resources"][0]["calculated_demand"]["mean"] == pytest.approx(0.4)
    assert data["over_time"]["periods"][0]["label"] == "2–6 s" and data["incidents"]
    assert data["resources"][0]["resource"] == "CPU of api"
    results = sim.run("slow.yaml", workers=1)
    for text in (
        compare("slow.yaml", "--markdown", "--no-reruns").stdout,
        results._repr_html_(),
        results.compare()._repr_html_(),
    ):
        assert all(part in text for part in ("Incident", "CPU of api", "Why: where", "Events in run"))
    assert not results.causes


def test_run_saves_a_picture() -> None:
    assert "answer.png" in run("slow.yaml", "--variant", "one", "--out", "saved").stdout
    assert Path("saved/plots/answer.png").read_bytes().startswith(b"\x89PNG")


def test_a_wide_table_wraps_between_words() -> None:
    row = ["a_long_traffic_class → a_long_service.and_its_endpoint", "mean time until it is done", "1.5 s", "worse"]
    print_tables(console := Console(width=66, record=True), [TextTable("", ["flow", "measure", "now", ""], [row], 2)])
    words = console.export_text().split()
    assert words.count("flow") == 1 and set(" ".join(row).split()) <= set(words)


def test_a_table_that_must_be_split_keeps_its_labels_on_one_line() -> None:
    label, numbers = "workers of mapper-1 and 8 more", [f"{1_000_000 + column:,}" for column in range(8)]
    grid = TextTable("", ["resource", *"abcdefgh"], [[label, *numbers]])
    print_tables(console := Console(width=80, record=True), [grid])
    text = console.export_text()
    assert text.count(label) == text.count("resource") > 1 and all(number in text for number in numbers)


@pytest.mark.parametrize("width", [100, 70, 50])
def test_a_table_of_the_default_output_is_never_split(width: int) -> None:
    rows = [["a_long_traffic_class → a_long_service.and_its_endpoint", "mean time until it is done", "1.5 s", "12 ms"]]
    header, body = table_lines(TextTable("", ["", "", "today", "after\n10–20 s"], rows, names=2), width)
    assert max(map(len, [*header, *body])) <= width and header[-1].endswith("10–20 s")
    assert (
        " ".join(body).split()[:3] == rows[0][0].split()
        and sum("1.5 s" in line and "12 ms" in line for line in body) == 1
    )


def test_the_labels_of_an_incident_stay_beside_two_columns_of_figures() -> None:
    remark = "harm from 20 s until 334–389 s, with lulls; mean latency 3.0 s in 32–80 s, against 1.4 s before"
    rows = [["speakers", "12,842 (12,699–12,984)", "441,678 (439,082–444,275)", remark]]
    incident_table._break_last_column(rows)
    _, body = table_lines(TextTable("", ["", "failed", "disconnected", ""], rows), incident_table.WIDTH)
    assert body[0].split()[:2] == ["speakers", "12,842"] and len(body) == 4


@pytest.mark.parametrize("full", [False, True])
def test_long_lived_clients_have_no_empty_rows_for_their_regions(full: bool) -> None:
    text = """
    run: {duration: 30s, warmup: 2s, replications: 2}
    network: {regions: {eu: [eu-a], us: [us-a]}, across_regions: {latency: 40ms}}
    services: {gateway: {instances: {eu: 2, us: 2}, cpu: 1ms}}
    traffic:
      viewers:
        {to: gateway, from: {region: {eu: 50%, us: 50%}}, arrivals: {closed: {users: 2000, think: 1h}}, long_lived: {}}
    failures: {crash: {at: 10s, crash: gateway-1, for: 10s}}
    """
    console = Console(file=(file := io.StringIO()), width=100)
    print_summary(sim.run(sim.load_text(text, "viewers.yaml"), workers=1), console, full=full)
    assert re.search(r"viewers +[\d.]+ %", file.getvalue()) and not re.search(r"viewers from \w+ +–", file.getvalue())
