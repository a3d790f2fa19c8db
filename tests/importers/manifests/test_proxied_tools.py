"""A tool is the application if a proxy has nothing else to serve."""

import pytest

from sim.importers.fitting._inputs.sources import read_sources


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
