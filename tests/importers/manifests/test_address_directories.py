"""A service that receives the addresses of all services calls only those that its code uses."""

from pathlib import Path

from tests.importers.manifests.test_platforms import project

NAMES = ("cart", "stock", "price", "tax")


def test_only_an_injected_entry_of_a_copied_directory_is_a_call(tmp_path: Path) -> None:
    variables = ", ".join(f"{name.upper()}_URL: 'http://{name}'" for name in NAMES)
    services = [f"{name}: {{build: {name}, ports: [80], environment: {{{variables}}}}}" for name in NAMES]
    files = {"cart/pom.xml": "<project/>", "cart/src/main/java/Cart.java": '@Value("${stock.url}") String stock;'}
    assert project(tmp_path, ",\n  ".join(services), files).calls == {"cart": ["stock"]}


def test_the_only_entry_point_uses_its_whole_directory(tmp_path: Path) -> None:
    variables = ", ".join(f"{name.upper()}_URL: 'http://{name}'" for name in NAMES)
    services = [f"{name}: {{image: {name}, environment: {{{variables}}}}}" for name in NAMES]
    services.append(f"api: {{image: api, ports: [80], environment: {{{variables}}}}}")
    assert project(tmp_path, ",\n  ".join(services)).calls == {"api": sorted(NAMES)}


def test_a_directory_on_the_host_network_makes_no_calls(tmp_path: Path) -> None:
    text = "".join(f"{n.upper()}_PORT={p}\n{n.upper()}_URL=http://localhost:{p}\n" for p, n in enumerate(NAMES, 5001))
    services = ", ".join(f"{name}: {{image: {name}, network_mode: host, env_file: all.env}}" for name in NAMES)
    assert not project(tmp_path, services, {"all.env": text}).calls
