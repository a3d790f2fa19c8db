"""A tool is the application if a proxy has nothing else to serve."""

import pytest

from sim.importers.fitting.inputs.sources import read_sources


@pytest.mark.parametrize(
    "others, is_application",
    [
        ("app: {image: grafana/grafana}", True),
        ("app: {image: 'adminer:4-fastcgi'}, db: {image: postgres}", True),
        ("app: {image: grafana/grafana}, shop: {image: shop}", False),
        ("app: {image: grafana/grafana, profiles: [debug]}", False),
        ("app: {image: grafana/grafana, deploy: {replicas: 0}}", False),
        ("app: {image: certbot/certbot}", False),
    ],
)
def test_the_only_backend_is_the_application(tmp_path, others: str, is_application: bool) -> None:
    proxy = "nginx: {image: nginx, ports: [80], depends_on: [app]}"
    (tmp_path / "compose.yaml").write_text(f"services: {{{proxy}, {others}}}")
    known = read_sources([tmp_path]).known[0]
    assert known.parts["app"].role == ("service" if is_application else "tool")


@pytest.mark.parametrize("server, is_application", [("app:3000", True), ("10.0.0.5:8000", False)])
def test_a_main_backend_outside_the_deployment_keeps_it_a_tool(tmp_path, server: str, is_application: bool) -> None:
    proxy = "nginx: {image: nginx, ports: [80], depends_on: [app], volumes: ['./nginx.conf:/etc/nginx/nginx.conf']}"
    (tmp_path / "compose.yaml").write_text(f"services: {{{proxy}, app: {{image: grafana/grafana}}}}")
    locations = "location / { proxy_pass http://web; } location /grafana/ { proxy_pass http://app:3000; }"
    (tmp_path / "nginx.conf").write_text(f"http {{\nupstream web {{ server {server}; }}\nserver {{ {locations} }} }}")
    known = read_sources([tmp_path]).known[0]
    assert known.parts["app"].role == ("service" if is_application else "tool")
    assert any("taken as the application" in note for note in known.notes) == is_application
