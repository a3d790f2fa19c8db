"""Fitting the metrics of a known system recovers that system, despite the pitfalls of Prometheus formats."""

import json

import numpy as np
import pytest

import sim
from sim.core.errors import DsimError
from sim.importers.fitting.cpu.self_time import sample_distribution
from sim.importers.monitoring import metrics
from sim.importers.monitoring.families import classify_metric, has_failed, route_of, workload_of
from sim.importers.monitoring.latency import latency_from_buckets
from sim.importers.monitoring.spelling import are_alike
from tests.importers.fitting.recorded import scenario
from tests.importers.fitting.systems import traces_of
from tests.importers.monitoring.written import NOW_S, SHOP, fitted, histogram, misses, of_front, requests, tree

UP = "process_uptime_seconds 60\n"
COUNT = 'http_requests_total{{code="200"}} {}\n'


def istio() -> str:
    labelled = [
        (
            f'reporter="{reporter}",source_workload="{request.caller or "unknown"}",'
            f'destination_workload="{request.service}",'
            f'response_code="{503 if request.failed else 200}"',
            request.length_s,
        )
        for request in requests()
        for reporter in ("source", "destination")
    ]
    return histogram("istio_request_duration_milliseconds", labelled, 1e-3) + UP


def tempo() -> str:
    labelled = [
        (f'client="{request.caller or "user"}",server="{request.service}"', request.length_s) for request in requests()
    ]
    count = sum(request.failed for request in of_front())
    failed = f'traces_service_graph_request_failed_total{{client="user",server="front"}} {count}'
    return histogram("traces_service_graph_request_server_seconds", labelled) + UP + failed + "\n"


def by_service():
    return {name: [request for request in requests() if request.service == name] for name in ("front", "stock", "db")}


@pytest.mark.usefixtures("all_agreement_runs")
def test_a_histogram_gives_rates_latencies_and_errors_by_route(tmp_path) -> None:
    def scrape(times: int) -> str:
        labels = 'http_request_method="GET",http_route="/{}/{{id}}",http_response_status_code="{}"'
        labelled = [
            (labels.format(request.endpoint, 500 if request.failed else 404), request.length_s)
            for request in of_front()
        ]
        return histogram(
            "http_server_request_duration_seconds", labelled * times, stamp=f" {(NOW_S + 60 * times) * 1000}"
        )

    found = fitted(tmp_path, scrape(3), scrape(2))
    truth = {
        f"web.get_{name}": [request for request in of_front() if request.endpoint == name] for name in ("look", "buy")
    }
    assert not misses(found, truth) and not found.warnings
    assert "got0.txt: http_server_request_duration_seconds" in found.text


@pytest.mark.parametrize("written", [istio, tempo])
@pytest.mark.usefixtures("all_agreement_runs")
def test_a_service_graph_gives_the_calls_and_self_times(tmp_path, written) -> None:
    found = fitted(tmp_path, written())
    assert not misses(found, by_service())
    assert tree(found)["services"]["stock"]["steps"][1] == {"repeat": {"times": 2, "steps": [{"call": "db"}]}}


@pytest.mark.usefixtures("all_agreement_runs")
def test_counting_both_reporters_is_noticed(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(metrics, "_deduplicate_istio_reports", list)
    assert any("rate" in miss for miss in misses(fitted(tmp_path, istio()), by_service()))


@pytest.mark.parametrize("mean_s", [0.02, 0.05, 0.11])
def test_buckets_and_the_mean_both_hold(mean_s: float) -> None:
    sample_s = latency_from_buckets({0.1: 900, 0.2: 990, 1.0: 999}, 1000, mean_s).sample_s
    assert sample_s.mean() == pytest.approx(mean_s)
    assert [np.mean(sample_s <= bound_s) for bound_s in (0.1, 0.2, 1.0)] == pytest.approx([0.9, 0.99, 0.999], abs=0.003)


@pytest.mark.usefixtures("all_agreement_runs")
def test_a_summary_gives_its_quantiles(tmp_path) -> None:
    name = "http_server_requests_seconds"
    lines = [
        f'{name}{{uri="/a",quantile="{q}",}} {value}' for q, value in ((0.5, 0.04), (0.9, 0.1), (0.99, 0.2), (1, "NaN"))
    ]
    lines += [
        f'{name}_count{{uri="/a",}} 6000.0',
        f'{name}_sum{{uri="/a",}} 310',
        f'{name}_count{{uri="/actuator/health"}} 9',
    ]
    [got] = fitted(tmp_path, "\r\n".join([*lines, UP])).agreements
    assert (got.per_s, got.simulated.p50_s, got.simulated.p99_s) == pytest.approx((100, 0.04, 0.2), rel=0.08)


@pytest.mark.parametrize(
    "texts, options, arrivals, told",
    [
        ([COUNT.format(600)], {}, "poisson(10/s)", "cannot be derived from one scrape"),
        ([COUNT.format(600)], {"rate": "7/s"}, "poisson(7/s)", ""),
        ([COUNT.format(600) + f"process_start_time_seconds {NOW_S - 200}\n"], {}, "poisson(3/s)", "date of the file"),
        ([COUNT.format(600), COUNT.format(900)], {}, "poisson(5/s)", "60 s apart"),
        ([COUNT.format(600), COUNT.format(900), COUNT.format(180)], {}, "poisson(4/s)", ""),
        ([COUNT.format(600), COUNT.format(660) + 'http_requests_total{code="404"} 60\n'], {}, "poisson(2/s)", ""),
        (
            [COUNT.format(f"0 {NOW_S}.5") + COUNT.format(f'80 {NOW_S + 10}.5 # {{id="a"}} 1') + "# EOF"],
            {},
            "poisson(8/s)",
            "",
        ),
    ],
)
def test_where_a_rate_comes_from(tmp_path, texts, options, arrivals: str, told: str) -> None:
    found = fitted(tmp_path, *texts, **options)
    assert tree(found)["traffic"]["users"]["arrivals"] == arrivals
    assert told in " ".join([*found.warnings, *found.notes, *(assumption.assumed for assumption in found.assumptions)])


def matrix(labels: dict[str, str], values, step_s: float = 1800.0) -> str:
    points = [[NOW_S + step_s * number, str(value)] for number, value in enumerate(values)]
    return json.dumps(
        {"status": "success", "data": {"resultType": "matrix", "result": [{"metric": labels, "values": points}]}}
    )


@pytest.mark.parametrize("is_counter", [True, False])
def test_a_day_becomes_the_traffic_of_a_day(tmp_path, is_counter: bool) -> None:
    rates = np.repeat([0.1, 0.4, 0.2], 16)
    text = (
        matrix({"__name__": "http_requests_total"}, np.cumsum([0, *rates]) * 1800) if is_counter else matrix({}, rates)
    )
    found = tree(fitted(tmp_path, text))
    steps = found["traffic"]["users"]["arrivals"]["steps"]
    assert found["run"]["duration"] == "1440min"
    assert [steps[at] for at in (0, 16, 47)] == [
        {"at": at, "rate": f"{rate}/s"} for at, rate in (("0s", 0.1), ("480min", 0.4), ("1410min", 0.2))
    ]


@pytest.mark.usefixtures("all_agreement_runs")
def test_a_busy_day_passes_quickly_at_its_true_rates(tmp_path) -> None:
    found = fitted(tmp_path, matrix({"job": "api"}, np.repeat([500, 2000.5], 24)))
    assert tree(found)["run"]["duration"] == "24min" and "24 min" in " ".join(found.notes)
    assert tree(found)["traffic"]["users"]["arrivals"]["steps"][24]["at"] == "12min"
    assert found.agreements[0].simulated.count == pytest.approx(1250 * 1440, rel=0.01)


@pytest.mark.usefixtures("all_agreement_runs")
def test_cpu_seconds_split_the_self_time(tmp_path) -> None:
    lengths_s = np.random.default_rng(1).lognormal(np.log(0.04), 0.5, 12_000)
    text = histogram("http_request_duration_seconds", [('job="api"', length_s) for length_s in lengths_s]) + UP
    found = fitted(tmp_path, text + 'process_cpu_seconds_total{job="api"} 120\n')
    api = tree(found)["services"]["api"]
    assert [next(iter(step)) for step in api["steps"]] == ["cpu", "io"] and api["cores"] > 2
    assert mean_s(api["steps"][0]["cpu"]) == pytest.approx(0.01, rel=0.01)
    assert found.agreements[0].simulated.p99_s == pytest.approx(np.quantile(lengths_s, 0.99), rel=0.15)
    assert not any("CPU" in assumption.question for assumption in found.assumptions)


def mean_s(law) -> float:
    return sample_distribution(law).mean()


@pytest.mark.slow
@pytest.mark.usefixtures("all_agreement_runs")
def test_with_sampled_traces_metrics_give_the_rate_and_the_cpu(tmp_path) -> None:
    traces = traces_of(scenario(SHOP), tmp_path / "traces.json", 1)
    text = (
        histogram("http_request_duration_seconds", [('job="front"', request.length_s) for request in of_front()] * 10)
        + UP
    )
    text += histogram("http_request_duration_seconds", [('job="stock"', 1.0)] * len(of_front()) * 10)
    (tmp_path / "m.prom").write_text(text + 'container_cpu_usage_seconds_total{pod="db-0",container="db"} 180\n')
    found = sim.fit(traces, tmp_path / "m.prom")
    assert sum(agreement.per_s for agreement in found.agreements) == pytest.approx(len(of_front()) / 6, rel=0.01)
    cpu, io = tree(found)["services"]["db"]["steps"]
    assert (mean_s(cpu["cpu"]), mean_s(io["io"])) == pytest.approx((0.003, 0.006), rel=0.08)
    assert not any(agreement.difference for agreement in found.agreements)
    assert [warning.partition(" of ")[0] for warning in found.warnings] == ["stock: a mean"]
    assert sorted(assumption.path[1] for assumption in found.assumptions if "CPU" in assumption.question) == [
        "front",
        "stock",
    ]


@pytest.mark.parametrize(
    "text, told",
    [
        ("# TYPE go_goroutines gauge\ngo_goroutines 7\n", "has only go_goroutines; must count requests"),
        (COUNT.format(0), "counted no request"),
        (COUNT.format(1) + COUNT.format(2) + COUNT.format("1,5") + UP, "got0.txt:3: is not a valid sample"),
        (matrix({"interface": "eth0"}, [0.1, 0.2]), "it is unknown whether they count requests"),
        (matrix({}, ["NaN"]), "has no series"),
        (matrix({}, [1, 2])[:-9], "truncated"),
        ('{"status": "error", "errorType": "bad_data", "error": "parse error"}', "the query failed"),
    ],
)
def test_missing_information_is_reported(tmp_path, text: str, told: str) -> None:
    with pytest.raises(DsimError, match=told):
        fitted(tmp_path, text)


def test_names_and_labels_of_the_usual_libraries() -> None:
    served = [
        "grpc_server_handling_seconds",
        "nginx_ingress_controller_request_duration_seconds",
        "http_server_duration",
    ]
    assert [classify_metric(f"{name}_bucket").unit_s for name in served] == [1.0, 1.0, 1e-3]
    others = [
        "http_client_requests_seconds",
        "http_request_size_bytes",
        "go_gc_duration_seconds",
        "http_server_requests_active_seconds",
    ]
    assert not any(classify_metric(f"{name}_count") for name in others)
    outcomes = [{"grpc_code": "NotFound"}, {"grpc_code": "Unavailable"}, {"status": "5xx"}, {"code": "429"}, {}]
    assert list(map(has_failed, outcomes)) == [False, True, True, False, None]
    assert route_of({"method": "get", "path": "/a/17?token=1", "endpoint": "http"}) == "GET /a/*"
    pods = [
        {"pod": "cart-7d9f8b6c5d-x2x4z", "id": "/", "container": container}
        for container in ("app", "", "POD", "istio-proxy")
    ]
    assert [workload_of("container_cpu_usage_seconds_total", pod) for pod in pods] == ["cart", None, None, None]


def test_versions_share_the_calls_for_their_name_and_the_monitoring_is_left_out(tmp_path) -> None:
    line = 'istio_requests_total{{source_workload="{}",destination_service_name="{}",destination_workload="{}"}} {}\n'
    calls = ("unknown", "front", "front", 60), ("front", "cart", "cart-v1", 90), ("front", "cart", "cart-v2", 30)
    own = 'prometheus_http_requests_total{job="prometheus",handler="/api/v1/query"} 7\n'
    services = tree(fitted(tmp_path, "".join(line.format(*call) for call in calls) + own + UP))["services"]
    assert list(services) == ["front", "cart", "cart-v1", "cart-v2"]
    assert services["front"]["steps"][1]["repeat"] == {"times": 2, "steps": [{"call": "cart"}]}
    assert [branch["weight"] for branch in services["cart"]["steps"][1]["choose"]] == ["75%", "25%"]


COMPOSE = """
services:
  edge: {image: nginx, ports: ["80:80"], depends_on: [api]}
  api: {image: me/api, depends_on: [stock], deploy: {replicas: 2}}
  stock: {image: me/stock}
"""


def test_calls_that_a_manifest_suggests_are_counted_by_metrics(tmp_path) -> None:
    text = 'http_requests_total{job="api"} 120\nhttp_requests_total{job="stock"} 360\n' + UP
    found = fitted(tmp_path, COMPOSE, text)
    assert {service.name: service.per_s for service in found.services} == pytest.approx(
        {"edge": 2, "api": 2, "stock": 6}
    )
    assert tree(found)["services"]["api"]["instances"] == 2 and not found.warnings


def test_a_single_route_beside_the_endpoint_of_probes(tmp_path) -> None:
    pods = {"metadata": {"labels": {"app": "api"}}, "spec": {"containers": [{"livenessProbe": {"httpGet": {}}}]}}
    manifest = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "api"}, "spec": {"template": pods}}
    found = tree(fitted(tmp_path, json.dumps(manifest), 'http_requests_total{path="/a"} 60\n' + UP))
    assert list(found["services"]["api"]["endpoints"]) == ["a", "health"] and found["traffic"]["users"]["to"] == "api.a"


def test_a_sum_without_its_count_does_not_spoil_the_mean(tmp_path) -> None:
    lines = '_sum{code="200"} 2', '_count{code="200"} 100', '_sum{code="404"} 50'
    text = "".join(f"http_request_duration_seconds{line}\n" for line in lines)
    assert tree(fitted(tmp_path, text))["services"]["web"]["steps"] == [{"io": "exponential(20ms)"}]


def served(name: str, labels: str, count: int = 600, unit_s: float = 1.0) -> str:
    """Of 40 ms each."""
    return histogram(name, [(labels, 0.04)] * count, unit_s)


LIBRARIES = {
    "errors by view, and scrapes by a name": served("django_http_requests_latency_seconds_by_view_method", 'view="a"')
    + served("django_http_requests_latency_seconds_by_view_method", 'view="prometheus-django-metrics"', 100)
    + 'django_http_responses_total_by_status_view_method_total{view="a",status="200"} 540\n'
    + 'django_http_responses_total_by_status_view_method_total{view="a",status="500"} 60\n',
    "health checks of gRPC": served("grpc_server_handling_seconds", 'grpc_method="Get",grpc_code="OK"', 540)
    + served("grpc_server_handling_seconds", 'grpc_method="Get",grpc_code="Internal"', 60)
    + served("grpc_server_handling_seconds", 'grpc_method="Check",grpc_service="grpc.health.v1.Health"'),
    "clusters of Envoy": served("envoy_cluster_upstream_rq_time", 'envoy_cluster_name="api"', unit_s=1e-3)
    + served("envoy_cluster_upstream_rq_time", 'envoy_cluster_name="xds-grpc"', unit_s=1e-3)
    + 'envoy_cluster_upstream_rq_xx{envoy_cluster_name="api",envoy_response_code_class="2"} 540\n'
    + 'envoy_cluster_upstream_rq_xx{envoy_cluster_name="api",envoy_response_code_class="5"} 60\n',
    "span metrics without a namespace": served("duration_milliseconds", 'status_code="STATUS_CODE_UNSET"', 540, 1e-3)
    + served("duration_milliseconds", 'status_code="STATUS_CODE_ERROR"', 60, 1e-3),
    "calls that reached no pod": served(
        "istio_request_duration_seconds", 'reporter="destination",destination_workload="api",response_code="200"', 540
    )
    + served(
        "istio_request_duration_seconds",
        'reporter="source",destination_workload="unknown",destination_service_name="api",response_code="503"',
        60,
    ),
}
API = served("http_request_duration_seconds", 'service="api",code="200"', 540)
API += served("http_request_duration_seconds", 'service="api",code="500"', 60)
LIBRARIES |= {
    "calls that a sidecar passes out": API + served("response_latency_ms", 'service="api",direction="outbound"', 5000),
    "a client of Kafka": API + 'kafka_consumer_request_total{service="api"} 90000\n',
    "the sum of a proxy": API + "nginx_ingress_controller_nginx_process_requests_total 900\n",
}


@pytest.mark.parametrize("case", LIBRARIES)
@pytest.mark.usefixtures("all_agreement_runs")
def test_only_the_requests_that_were_served_count_and_each_once(tmp_path, case: str) -> None:
    (row,) = fitted(tmp_path, LIBRARIES[case] + UP).agreements
    assert (row.per_s, row.recorded.errors) == pytest.approx((10.0, 0.1))
    assert row.recorded.p50_s == pytest.approx(0.04, rel=0.1)


def test_which_names_may_denote_the_same_service() -> None:
    alike = "checkout chekout, checkout Check_Out, cart crat, cart cart-svc, order orders, cartservice cartservise"
    apart = "cart card, web-1 web-2, web1 web12, shard-a shard-b, shard shard-b, servicea serviceb, user users-db"
    assert all(are_alike(*pair.split()) for pair in alike.split(", "))
    assert not any(are_alike(*pair.split()) for pair in apart.split(", "))


def test_a_misspelt_service_is_reported_and_its_hint_adds_the_requests_up(tmp_path) -> None:
    text = 'http_requests_total{job="chekout"} 60\nhttp_requests_total{job="checkout"} 600\n' + UP
    (told,) = fitted(tmp_path, text).warnings
    assert "became two services" in told and "--same chekout=checkout." in told
    found = fitted(tmp_path, text, same={"chekout": "checkout"})
    assert [(service.name, service.per_s) for service in found.services] == [("checkout", 11.0)] and not found.warnings


def test_two_spellings_cut_a_graph_until_they_are_one(tmp_path) -> None:
    calls = ("user", "web"), ("web", "Cart"), ("cart", "db")
    text = "".join(f'traces_service_graph_request_total{{client="{a}",server="{b}"}} 600\n' for a, b in calls) + UP
    assert "--same cart=Cart" in fitted(tmp_path, text).warnings[0]
    found = tree(fitted(tmp_path, text, same={"cart": "Cart"}))
    assert list(found["traffic"]) == ["users"] and {"call": "db"} in found["services"]["Cart"]["steps"]


def test_a_label_is_compared_with_the_names_in_manifests(tmp_path) -> None:
    compose = "services:\n  orders: {image: a}\n  reader: {image: a}\n  leader: {image: a}\n"
    text = "".join(f'http_requests_total{{job="{job}"}} 60\n' for job in ("ordres", "reader", "leader")) + UP
    (told,) = fitted(tmp_path, compose, text).warnings
    assert "--same ordres=orders" in told


@pytest.mark.parametrize(
    "more, told",
    [
        (
            'http_requests_total{servcie="api"} 5',
            "the label servcie is not read. If it names the service, call it service.",
        ),
        ('http_requests_total{serviceName="api",job="all"} 5', "call it service_name"),
        ('http_requests_total{code="200"} 5', "has series that name no service"),
        (
            "\n".join(f'http_requests_total{{job="b",namespace="{namespace}"}} 5' for namespace in "xy"),
            "added up: b (x and y)",
        ),
        ('grpc_server_handled_total{service="api"} 5', "has requests in grpc_server_handled_total too"),
        ('http_latency_sum{job="b"} 200\nhttp_latency_count{job="b"} 5', "names no unit. As seconds its mean is 40 s"),
    ],
)
def test_ambiguous_metrics_are_reported(tmp_path, more: str, told: str) -> None:
    assert told in " ".join(fitted(tmp_path, f"{API}{more}\n{UP}").warnings)
