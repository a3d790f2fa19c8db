"""What a file states is used, or named as unread."""

import json
import math
from pathlib import Path

import numpy as np
import pytest
import yaml

import sim
from sim.engine import simulate
from sim.importers.loadtests.reading import read_load_test
from tests.importers.manifests.test_platforms import Fitted, project, write_files

DATA = Path(__file__).parent / "data" / "stated"
SHOPS = "a: {image: shop}, b: {image: shop, scale: 2}"


def failures_after_crash(fit, instance: str) -> int:
    scenario = fit.changed([f"failures={{x: {{at: 10s, crash: {instance}}}}}", "run={duration: 60s, warmup: 12.1s}"])
    users = simulate(scenario.resolve("baseline")).scope("source", "users")
    assert users.cohort.offered > 300
    return users.unsuccessful_count


def proxied(folder: Path, product: str, file: str, text: str) -> Fitted:
    proxy = f"lb: {{image: {product}, ports: [80], volumes: ['./{file}:/etc/{product}/{file}']}}"
    return project(folder, f"{proxy}, {SHOPS}", {file: text})


def test_the_pool_of_haproxy_fails_over() -> None:
    fit = sim.fit(DATA / "haproxy-pool")
    services = yaml.safe_load(fit.text)["services"]
    policy = services["lb"]["calls"]["shop1"]
    assert list(services) == ["lb", "shop1"] and services["shop1"]["instances"] == 3
    assert (policy["balance"], policy["read_timeout"]) == ("haproxy_leastconn", "4s")
    assert failures_after_crash(fit, "shop1-1") == 0


def test_haproxy_inherits_defaults_and_names_what_is_unread(tmp_path: Path) -> None:
    text = """defaults
        timeout server 2500
        retries 2
        option redispatch
        default-server check inter 500 maxconn 8
    listen shops
        stats auth me:hunter2
        balance source
        server one a:80 weight 3
        server-template shop 2 b:80
        server spare hunter2.example.com:80"""
    fitted = proxied(tmp_path, "haproxy", "haproxy.cfg", text)
    policy, notes = fitted.services["lb"]["calls"]["a"], " ".join(fitted.notes)
    assert (policy["read_timeout"], policy["health"]) == ("2.5s", {"haproxy@2.6": {"interval": "500ms"}})
    assert (policy["retry"], policy["limit"]) == ({"haproxy": {"attempts": 3}}, {"haproxy": {"maxconn": 8}})
    assert all(f"{name} at" in notes for name in ("balance", "weight", "an unknown host"))
    assert "hunter2" not in notes + fitted.text and "retries at" not in notes


def test_an_upstream_of_nginx_is_one_service(tmp_path: Path) -> None:
    text = "upstream shops { server a; server b; }\nserver { location / { proxy_pass http://shops; } }"
    assert proxied(tmp_path, "nginx", "nginx.conf", text).services["a"]["instances"] == 3
    assert failures_after_crash(sim.fit(tmp_path), "a-1") == 0


def test_the_pool_of_another_proxy_is_a_question(tmp_path: Path) -> None:
    assert "Not read: the pools" in str(proxied(tmp_path, "caddy", "Caddyfile", "reverse_proxy a:80 b:80").notes)
    assert "--same b=a" in [one.flag for one in sim.fit(tmp_path).assumptions]


@pytest.mark.parametrize("same", [{"green": "red", "blue": "red"}, dict.fromkeys(("red", "green", "blue"), "shop")])
def test_same_adds_up_the_instances(same: dict[str, str]) -> None:
    rows = sim.fit(DATA / "same-splits.compose.yml", same=same).services
    assert {row.name: row.instances for row in rows} == {"lb": 1, same["blue"]: 3}


def test_the_members_of_etcd_are_one_registry() -> None:
    fit = sim.fit(DATA / "etcd-members.compose.yml")
    assert yaml.safe_load(fit.text)["registry"] == {"etcd": {"members": 3}}
    assert [row.calls for row in fit.services] == [()] and failures_after_crash(fit, "etcd-1") == 0


@pytest.mark.parametrize(
    "member, variable",
    [
        ("image: mongo", "MONGO_URL: 'mongodb://x:27017,y:27017,z:27017/shop'"),
        ("image: etcd", "ETCD_ENDPOINTS: 'x:2379,y:2379,z:2379'"),
        ("image: cockroach, command: 'start --join=x,y,z'", "DB_HOST: y"),
        ("image: elasticsearch, environment: {discovery.seed_hosts: 'x,y'}", "SEARCH_URL: 'http://z:9200'"),
    ],
)
def test_a_cluster_survives_the_loss_of_a_member(tmp_path: Path, member: str, variable: str) -> None:
    members = ", ".join(f"{name}: {{{member}}}" for name in "xyz")
    fitted = project(tmp_path, f"web: {{image: a, ports: [80], environment: {{{variable}}}}}, {members}")
    assert fitted.calls == {"web": ["x"]} and fitted.services["x"]["instances"] == 3
    assert "elections are not modelled" in str(fitted.notes) and failures_after_crash(sim.fit(tmp_path), "x-1") == 0


def test_databases_that_a_service_waits_for_are_no_cluster(tmp_path: Path) -> None:
    services = "web: {image: a, environment: {WAIT_HOSTS: 'x:1,y:1'}}, x: {image: mongo}, y: {image: mongo}"
    assert project(tmp_path, services).services.keys() == {"web", "x", "y"}


def test_the_start_order_prompts_a_question_and_creates_no_call(tmp_path: Path) -> None:
    services = "lb: {image: nginx, ports: [80], depends_on: [a]}, a: {image: a, depends_on: [db]}"
    assert project(tmp_path, services + ", b: {image: b, links: [db]}, db: {image: mysql}").calls == {"b": ["db"]}
    assert {"--call lb=a", "--call a=db"} <= {one.flag for one in sim.fit(tmp_path).assumptions}


@pytest.mark.parametrize("server", ["unicorn", "pitchfork", "gunicorn"])
def test_other_servers_ignore_the_threads_of_puma(tmp_path: Path, server: str) -> None:
    text = (DATA / "unicorn.compose.yml").read_text("utf-8").replace("exec unicorn", f"exec {server}")
    write_files(tmp_path, {"compose.yml": text})
    assert Fitted(tmp_path).services["web"]["concurrency"] == {"threads": {"workers": 4}}


def test_an_event_loop_does_not_limit_the_jobs() -> None:
    assert "How many jobs does worker run at once?" in str(sim.fit(DATA / "worker-concurrency").assumptions)


@pytest.mark.parametrize(
    "kind, values, expected",
    [
        ("aws_db_instance", {"engine": "mysql", "multi_az": True}, "instances: 1 "),
        ("aws_db_instance", {"engine": "postgres", "multi_az": True}, "replicas: 1, synchronous: on"),
        ("aws_rds_cluster", {"engine": "postgres", "db_cluster_instance_class": "a"}, "replicas: 2, synchronous: on"),
    ],
)
def test_a_standby_of_rds_serves_nothing(tmp_path: Path, kind: str, values: dict, expected: str) -> None:
    resources = [
        {"address": f"{kind}.db", "type": kind, "name": "db", "values": values},
        {"address": "aws_lambda_function.web", "type": "aws_lambda_function", "name": "web", "values": {}},
    ]
    write_files(tmp_path, {"state.json": json.dumps({"values": {"root_module": {"resources": resources}}})})
    fitted = Fitted(tmp_path)
    assert expected in fitted.text and "standby" in str(fitted.notes)


def lambda_traces(latency_s: float) -> str:
    random, traces = np.random.default_rng(1), []

    def span(name: str, start_s: float, end_s: float, **more) -> dict:
        return {"id": random.bytes(8).hex(), "name": name, "start_time": start_s, "end_time": end_s, **more}

    for start_s in 1.79e9 + np.cumsum(random.exponential(10 * latency_s, 100)):
        end_s, trace = start_s + latency_s, f"1-{int(start_s):08x}-{random.bytes(12).hex()}"
        service = span("pay", start_s, end_s, origin="AWS::Lambda", trace_id=trace)
        function = span("pay", start_s, end_s + 0.2, origin="AWS::Lambda::Function", trace_id=trace)
        function |= {"parent_id": service["id"], "subsegments": [span("Overhead", end_s, end_s + 0.2)]}
        traces.append({"Segments": [service, function]})
    return json.dumps({"Traces": traces})


@pytest.mark.slow
@pytest.mark.usefixtures("all_agreement_runs")
def test_callers_do_not_wait_for_the_overhead_of_lambda(tmp_path: Path) -> None:
    write_files(tmp_path, {"traces.json": lambda_traces(0.024)})
    assert sim.fit(tmp_path).agreements[0].simulated.p50_s == pytest.approx(0.024, rel=0.1)


def test_artillery_measures_the_first_byte() -> None:
    assert "first byte" in str(read_load_test(DATA.parent / "artillery.txt")[0].notes)


def test_a_rate_limit_is_not_saturation() -> None:
    fit = sim.fit(DATA / "rate-limit-as-saturation")
    assert not fit.calibration.is_near_saturation and fit.calibration.saturation.high == math.inf
    users = simulate(fit.changed(["traffic.users.arrivals=poisson(50/s)"]).resolve("baseline")).scope("source", "users")
    assert users.unsuccessful_count / users.cohort.offered == pytest.approx(0.7, abs=0.02)
    assert users.latency.quantile_s(0.5) < 0.009


@pytest.mark.parametrize("status, share", [(429, 0.5), (503, 0.0)])
@pytest.mark.parametrize(
    "header, row",
    [
        ("time_s,latency_ms,status", "{s},5,{code}"),
        ("timeStamp,elapsed,label,responseCode,success", "{ms},5,items,{code},{ok}"),
        ("metric_name,timestamp,metric_value,status", "http_req_duration,{ms},5,{code}"),
        ("response-time,DNS+dialup,status-code,offset", "0.005,0,{code},{s}"),
    ],
)
def test_testers_count_status_429(tmp_path: Path, header: str, row: str, status: int, share: float) -> None:
    rows = [
        row.format(s=n / 10, ms=179 * 10**10 + n * 100, code=(200, status)[n % 2], ok=not n % 2) for n in range(600)
    ]
    write_files(tmp_path, {"test.csv": "\n".join([header, *rows, ""])})
    assert read_load_test(tmp_path / "test.csv")[0].rate_limited_share == pytest.approx(share, abs=0.01)


def inputs_with(factor: int) -> dict[str, str]:
    entry = {"method": "GET", "path": "/", "status": 200, "duration_ms": 40 * factor}
    metric = "http_request_duration_seconds"
    return {
        "traces.json": lambda_traces(0.04 * factor),
        "test.csv": f"rate,p50_ms,errors_pct\n1,{40 * factor},0\n",
        "access.log": "".join(json.dumps(entry | {"time": f"2026-01-01T00:{n:02}:00Z"}) + "\n" for n in range(60)),
        "web.prom": f"{metric}_count 100\n{metric}_sum {4 * factor}\n",
        "cpus.yaml": f"services: {{web: {{image: a, cpus: {0.5 * factor}}}}}",
        "memory.yaml": f"services: {{web: {{image: a, mem_limit: {512_000 // factor}k}}}}",
        "timeout.yaml": f"services: {{web: {{image: a, environment: [HTTP_TIMEOUT_SECONDS={30 * factor}]}}}}",
    }


@pytest.mark.parametrize("factor", [1, 1000])
@pytest.mark.parametrize("name", inputs_with(1))
def test_every_kind_of_input_is_checked_for_wrong_units(tmp_path: Path, name: str, factor: int) -> None:
    write_files(tmp_path, {name: inputs_with(factor)[name]})
    fit = sim.fit(tmp_path / name)
    assert ("check its unit" in str(fit.warnings + fit.notes)) == (factor > 1)
