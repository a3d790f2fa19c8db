"""Calls, consumers and workers that only a project's source folders show."""

from pathlib import Path

import pytest

from sim.core.confinement import confined
from sim.importers.manifests.cloud.procfile import read_procfiles
from sim.importers.manifests.roles.source_code import search_source_code
from sim.importers.manifests.syntax.dockerfiles import parse_dockerfile
from tests.importers.manifests.test_platforms import project, write_files
from tests.platforms.features import needs_symlinks

PAIR = "cart: {build: cart, ports: ['80:80']}, stock: {image: x}"


@pytest.mark.parametrize(
    "file, text, is_call",
    [
        ("app.py", 'get(f"http://me:hunter2@stock:80/{item}")', True),
        ("main.go", 'grpc.Dial("stock:50051")', True),
        ("src/main/java/com/example/A.java", '@FeignClient(\n  name = "STOCK-SERVICE")', True),
        ("a.js", "const url = process.env.STOCK_SERVICE_URL ||\n  'http://localhost:81';", True),
        ("a.js", "// fetch('http://stock:80')", False),
        ("a.js", "const allowedOrigins = [\n  'http://a',\n  'http://stock:80',\n]", False),
        ("a.test.js", "fetch('http://stock:80')", False),
        ("node_modules/a/a.js", "fetch('http://stock:80')", False),
    ],
)
def test_an_address_in_code(file: str, text: str, is_call: bool, tmp_path: Path) -> None:
    fitted = project(tmp_path, PAIR, {f"cart/{file}": text})
    assert fitted.calls == ({"cart": ["stock"]} if is_call else {})
    assert "hunter2" not in fitted.text


def test_code_for_browsers_makes_no_calls(tmp_path: Path) -> None:
    files = {"cart/package.json": '{"dependencies": {"vue": "3"}}', "cart/src/a.js": "fetch('http://stock:80')"}
    assert not project(tmp_path, PAIR, files).calls


def test_a_shared_address_counts_for_those_who_read_it(tmp_path: Path) -> None:
    services = ", ".join(f"{name}: {{build: {name}, env_file: e, ports: ['1']}}" for name in ("cart", "user", "stock"))
    files = {
        "e": "STOCK_URL=http://stock\nUSER_URL=http://user",
        "cart/a.py": "environ['STOCK_URL']",
        "user/a.py": "pass",
        "stock/a.py": "pass",
    }
    assert project(tmp_path, services, files).calls == {"cart": ["stock"]}


def test_code_tells_consumers_from_publishers(tmp_path: Path) -> None:
    services = ", ".join(f"{name}: {{build: {name}, links: [mq], ports: ['1']}}" for name in ("cart", "stock"))
    files = {"cart/a.js": "publishEvent(1)", "stock/a.js": "consumeEvent(f)"}
    helpers = "function publishEvent(m) { channel.publish(m) }\nconst consumeEvent = (f) => channel.consume(f)"
    fitted = project(
        tmp_path, services + ", mq: {image: rabbitmq}", files | {"cart/mq.js": helpers, "stock/mq.js": helpers}
    )
    assert (fitted.entries, fitted.publishers) == (["cart"], {"stock": ["cart"]})


@needs_symlinks
def test_the_search_stays_in_its_confinement(tmp_path: Path) -> None:
    write_files(tmp_path, {"outside.py": "get('http://stock')", "cart/a.py": ""})
    (tmp_path / "cart/b.py").symlink_to(tmp_path / "outside.py")
    assert search_source_code(tmp_path / "cart").addresses
    with confined(tmp_path / "cart"):
        assert not search_source_code(tmp_path / "cart").addresses


@pytest.mark.parametrize(
    "keys, files, workers",
    [
        ("command: bundle exec puma", {}, 5),
        (
            "command: rails server, environment: [WEB_CONCURRENCY=2]",
            {"config/puma.rb": 'n = ENV.fetch("RAILS_MAX_THREADS", 3)\nthreads n, n'},
            6,
        ),
        ("command: puma -C p.rb, environment: [RAILS_MAX_THREADS=9]", {"p.rb": "workers 2\nthreads 1, 4"}, 8),
        ("command: sh -c 'nc -w 30 db 1 && gunicorn app'", {}, 1),
        ("command: gunicorn -k sync -w 2 app, environment: [GUNICORN_CMD_ARGS=-k gevent]", {}, 2),
        ("", {"Dockerfile": 'FROM x\nCMD ["/app/go.sh"]', "go.sh": "exec gunicorn \\\n -w ${N:-3} app"}, 3),
        ("command: []", {"Dockerfile": 'FROM x\nENTRYPOINT ["gunicorn", "a"]\nCMD ["-w", "4"]'}, 1),
        ("environment: [SERVER_TOMCAT_THREADS_MAX=9, SPRING_THREADS_VIRTUAL_ENABLED=true]", {}, None),
    ],
)
def test_the_workers_of_a_server(keys: str, files: dict[str, str], workers: int | None, tmp_path: Path) -> None:
    service = project(tmp_path, f"web: {{build: ., {keys}}}", files).services["web"]
    assert service.get("concurrency") == (workers and {"threads": {"workers": workers}})


def test_copies_follow_the_working_folder_and_arguments() -> None:
    stage = parse_dockerfile("FROM x\nARG E=pr\\\nod\nWORKDIR /etc/nginx\nCOPY $E.conf .", "Dockerfile", "", {})
    assert stage.copies == [("prod.conf", "/etc/nginx/")]


def test_a_prefixed_project_is_found(tmp_path: Path) -> None:
    services = "shop-cart: {image: a, ports: ['1']}, shop-stock: {image: b}, shop-grafana: {image: c, ports: ['2']}"
    files = {"server/apps/cart/A.java": '@FeignClient("shop-stock")', "server/apps/cart/Dockerfile": ""}
    fitted = project(tmp_path, services, files)
    assert (fitted.entries, fitted.calls) == (["shop-cart"], {"shop-cart": ["shop-stock"]})


def test_each_service_takes_its_own_database_from_a_shared_list(tmp_path: Path) -> None:
    names = "cart", "user", "stock"
    services = ", ".join(f"{name}: {{image: {name}, env_file: e}}, {name}db: {{image: mysql}}" for name in names)
    files = {"e": "\n".join(f"{name.upper()}_DB_HOST={name}db" for name in names)}
    assert project(tmp_path, services, files).calls == {name: [f"{name}db"] for name in names}


def test_the_template_of_a_missing_env_file_names_stores(tmp_path: Path) -> None:
    fitted = project(tmp_path, "cart: {image: a, env_file: cart/.env}", {"cart/.env.example": "MONGO_URI="})
    assert fitted.calls == {"cart": ["mongo"]}


def test_limits_of_the_search_do_not_make_a_variable_look_unused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_files(tmp_path, {"a.py": "a = 1; " * 99 + "environ['STOCK_URL']", "b/b.py": "pass"})
    code = search_source_code(tmp_path)
    assert code.is_complete and "STOCK_URL" in code.words
    monkeypatch.setattr("sim.importers.manifests.roles.source_code.MAX_FOLDERS", 1)
    assert not search_source_code(tmp_path).is_complete


def test_gunicorn_takes_the_name_of_its_file_from_its_variable(tmp_path: Path) -> None:
    service = "web: {build: ., command: gunicorn a, environment: {GUNICORN_CMD_ARGS: -c live.py}}"
    fitted = project(tmp_path, service, {"live.py": "workers = 7", "gunicorn.conf.py": "workers = 2"})
    assert "live.py:1" in fitted.text and "gunicorn.conf.py" not in fitted.text


@pytest.mark.parametrize("other, callers", [("front", {"api"}), ("worker", {"api", "worker"}), ("stock", set())])
def test_an_uncalled_database_belongs_to_the_only_backend(other: str, callers: set[str], tmp_path: Path) -> None:
    services = (
        f"api: {{image: a, ports: ['1']}}, {other}: {{image: b}}, db: {{image: postgres}}, mq: {{image: rabbitmq}}"
    )
    assert {name for name, callees in project(tmp_path, services).calls.items() if "db" in callees} == callers


def test_an_egress_gateway_routes_no_users(tmp_path: Path) -> None:
    assert not project(tmp_path, "egress-gateway: {image: a, ports: ['1']}, cart: {image: b, ports: ['2']}").calls


def test_a_source_folder_with_the_prefix_service(tmp_path: Path) -> None:
    files = {"service_cart/a.py": "get('http://stock:80')"}
    assert project(tmp_path, PAIR.replace("build", "image"), files).calls == {"cart": ["stock"]}


def test_a_publisher_in_rust(tmp_path: Path) -> None:
    write_files(tmp_path, {"main.rs": "use rdkafka::producer::FutureProducer;"})
    assert search_source_code(tmp_path).publishes


def test_the_code_beside_a_procfile_names_its_stores(tmp_path: Path) -> None:
    write_files(tmp_path, {"Procfile": "web: gunicorn a", "a.py": "getenv('REDIS_URL', 'redis://:hunter2@h')"})
    assert not read_procfiles([tmp_path / "Procfile"]).links
    write_files(tmp_path, {"requirements.txt": ""})
    facts = read_procfiles([tmp_path / "Procfile"])
    assert [link.callee for link in facts.links] == ["redis"] and "hunter2" not in repr(facts)


def test_a_gateway_that_consumes_does_not_also_call_the_consumers(tmp_path: Path) -> None:
    services = ", ".join(f"{name}: {{build: {name}, links: [mq], ports: ['1']}}" for name in ("gateway", "stock"))
    code = "channel.basic_consume()\nchannel.basic_publish()\napp.post('/a')"
    fitted = project(tmp_path, services + ", mq: {image: rabbitmq}", {"gateway/a.py": code, "stock/a.py": code})
    assert fitted.calls["gateway"] == ["mq"]


def test_the_server_of_a_ui_calls_the_service_in_a_variables_name(tmp_path: Path) -> None:
    files = {"shop-ui/a.js": "fetch(process.env.STOCK_URL)"}
    assert project(tmp_path, PAIR.replace("cart", "shop-ui"), files).calls == {"shop-ui": ["stock"]}


def test_a_service_without_an_image_is_not_taken_for_a_store(tmp_path: Path) -> None:
    services = "front: {build: a, ports: ['1'], links: [api]}, api: {build: b}, db: {image: mongo}"
    assert project(tmp_path, services).calls == {"front": ["api"], "api": ["db"]}


@pytest.mark.parametrize(
    "text, is_worker",
    [
        ("r.blpop('jobs')", True),
        ("r.xreadgroup(g)", True),
        ("r.lpop('a')", False),
        ("app.get('/a'); r.blpop(a)", False),
    ],
)
def test_code_that_waits_for_a_redis_list_is_a_worker(text: str, is_worker: bool, tmp_path: Path) -> None:
    services = "web: {image: x, ports: [80], links: [kv]}, planner: {build: planner, links: [kv]}, kv: {image: redis}"
    assert ("consume:" in project(tmp_path, services, {"planner/a.py": text}).text) == is_worker


def test_a_server_that_waits_for_a_redis_list_is_no_worker(tmp_path: Path) -> None:
    services = "cart: {build: cart, ports: [80], links: [kv]}, kv: {image: redis}"
    assert "consume:" not in project(tmp_path, services, {"cart/a.py": "r.blpop('replies')"}).text


@pytest.mark.parametrize(
    "dockerfile, runs", [("FROM node", False), ("FROM node\nCMD node a.js", True), ("FROM php:8-fpm", True)]
)
def test_a_service_that_only_builds_a_base_image_does_not_run(dockerfile: str, runs: bool, tmp_path: Path) -> None:
    services = "core: {build: core, image: core, links: [db]}, web: {build: web, ports: [80]}, db: {image: postgres}"
    files = {"core/Dockerfile": dockerfile, "web/Dockerfile": "FROM core"}
    assert ("\n  core:" in project(tmp_path, services, files).text) == runs


def test_a_variable_may_name_the_protocol_after_the_service(tmp_path: Path) -> None:
    files = {"cart/a.ts": "config.get('MS_STOCK_TCP_HOST')"}
    assert project(tmp_path, PAIR.replace("stock", "ms-stock"), files).calls == {"cart": ["ms-stock"]}
