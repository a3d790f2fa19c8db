"""The assumptions that `dsim fit` prints are true of the scenario that it has written."""

import re
from pathlib import Path

import pytest
import yaml

import sim
from sim.importers.fitting.fit import Fit

SHOP = Path(__file__).parents[3] / "scenarios" / "traces" / "shop.jsonl.zst"
ROUTES = {
    "nginx": (
        "nginx.conf",
        "server { location / { proxy_pass http://web; } location /cart/ { proxy_pass http://cart; } }",
    ),
    "haproxy": ("haproxy.cfg", "backend a\n server a web:80\nbackend b\n server b cart:80\n"),
    "envoyproxy/envoy": (
        "envoy.yaml",
        "clusters:\n- socket_address: {address: web}\n- socket_address: {address: cart}",
    ),
    "caddy": ("Caddyfile", ":80 {\n reverse_proxy /cart/* cart:80\n reverse_proxy web:80\n}\n"),
}


def fit_behind(folder: Path, image: str, **corrections: object) -> Fit:
    file, text = ROUTES[image]
    (folder / file).write_text(text, "utf-8")
    services = {
        "edge": {"image": image, "ports": ["80:80"], "volumes": [f"./{file}:/etc/{image.split('/')[-1]}/{file}"]},
        "web": {"image": "shop/web", "environment": {"DB_HOST": "db", "CART_URL": "http://cart:80"}},
        "cart": {"image": "shop/cart"},
        "db": {"image": "mysql"},
    }
    (folder / "compose.yaml").write_text(yaml.safe_dump({"services": services}), "utf-8")
    return sim.fit(folder, corrections=corrections)


def answer(fit: Fit, question: str) -> str:
    [found] = [one.assumed for one in fit.assumptions if question in one.question]
    return found


@pytest.mark.parametrize("image", ROUTES)
def test_an_even_split_is_marked_and_asked_about(tmp_path: Path, image: str) -> None:
    fit = fit_behind(tmp_path, image)
    assert re.search(r"choose: +# assumed: an even split", fit.text)
    assert answer(fit, "How does edge split its requests").startswith("Equal shares were assumed")


def test_the_example_answers_the_question_about_the_split(tmp_path: Path) -> None:
    [question] = [one for one in fit_behind(tmp_path, "nginx").assumptions if "split" in one.question]
    fit = fit_behind(tmp_path, "nginx", set={"services.edge.steps": question.write.removeprefix("steps: ")})
    assert not any("split" in one.question for one in fit.assumptions)


@pytest.mark.parametrize("image", ["envoyproxy/envoy", "caddy"])
def test_the_calls_are_described_as_they_are_written(tmp_path: Path, image: str) -> None:
    fit = fit_behind(tmp_path, image)
    assert answer(fit, "Which services call which?").endswith(
        "a request to edge goes on to one backend; a request to web calls all its dependencies in turn."
    )
    assert "timeouts and retries of edge" in " ".join(fit.notes)


def test_the_assumed_times_are_those_that_are_written(tmp_path: Path) -> None:
    fit = fit_behind(tmp_path, "nginx")
    services = yaml.safe_load(fit.text)["services"]
    assert (services["edge"]["steps"][0], services["db"]["steps"][0]) == ({"cpu": "100us"}, {"io": "exponential(1ms)"})
    assert "for all but edge (100 µs of CPU) and db (1 ms of waiting)" in answer(fit, "self time")
    corrected = fit_behind(tmp_path, "nginx", set={"services.cart.steps": "[{cpu: 5ms}]"})
    assert answer(corrected, "self time").endswith("then set services.cart.steps.")


def test_the_assumed_rate_is_that_of_each_entry_point(tmp_path: Path) -> None:
    (tmp_path / "compose.yaml").write_text(
        "services: {a: {image: a, ports: [80]}, b: {image: b, ports: [81]}}", "utf-8"
    )
    fit = sim.fit(tmp_path)
    assert fit.text.count("poisson(10/s)") == 2 and "10/s were assumed for each entry point" in answer(fit, "rate")


def test_a_timeout_from_a_profile_is_not_called_missing(tmp_path: Path) -> None:
    (tmp_path / "compose.yaml").write_text("services: {front: {image: nginx, ports: [80]}}", "utf-8")
    fit = sim.fit(tmp_path, SHOP)
    assert answer(fit, "front wait for catalog").startswith("The default of nginx, 60s, was assumed")
