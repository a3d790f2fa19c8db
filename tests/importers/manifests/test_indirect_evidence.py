"""Calls and roles that follow from several files together, each with a similar case that must not count."""

import json

import pytest

import sim
from sim.core.errors import DsimError
from sim.importers.manifests.syntax.nginx_syntax import parse
from sim.scenario import load_text
from tests.importers.manifests.test_platforms import Fitted, project, write_files

ROUTE = "server { location / { proxy_pass http://cart; } }"
LUA = ["require('a')", "if #t > 0 then t = {1, {2}} end", "-- it's }\n", "x = [=[ ]] } ]=] --[[\n } ]]", r'x = "\"}"']


def ecs(folder, *containers, files=None) -> Fitted:
    """Fit one task for each (name, port, variables)."""
    for name, port, variables in containers:
        container = {"name": name, "image": name, "portMappings": [{"containerPort": port}] if port else []}
        container["environment"] = [{"name": key, "value": value} for key, value in variables.items()]
        write_files(folder, {f"ecs/{name}.json": json.dumps({"family": name, "containerDefinitions": [container]})})
    write_files(folder, files or {})
    return Fitted(folder / "ecs")


@pytest.mark.parametrize("code", LUA)
def test_lua_in_an_nginx_configuration_is_skipped(code) -> None:
    text = f"init_by_lua_block {{ {code} }}\n{ROUTE}"
    lua, server = parse(text, "a.conf")
    assert (lua.block, server.name, server.where) == ([], "server", f"a.conf:{len(text.splitlines())}")
    with pytest.raises(DsimError, match=r"a\.conf:1: .*not closed"):
        parse(f"init_by_lua_block {{ {code}", "a.conf")


@pytest.mark.parametrize(
    "build, source, callees",
    [
        ("WORKDIR /app\nCOPY . .", "/app/etc/site.conf", ["cart"]),
        ("COPY etc /x", "x/site.conf", ["cart"]),
        ("COPY etc/site.conf /x/", "/x/site.conf", ["cart"]),
        ("COPY etc/site.conf /x.conf\nCOPY lib /", "/x.conf", ["cart"]),
        ("COPY . /app", "/etc/site.conf", None),
    ],
)
def test_a_file_is_copied_through_a_build_stage(tmp_path, build, source, callees) -> None:
    dockerfile = f"FROM node AS b\n{build}\nFROM nginx\nCOPY --from=b {source} /etc/nginx/conf.d/"
    files = {"ui/Dockerfile": dockerfile, "ui/etc/site.conf": ROUTE}
    assert project(tmp_path, "ui: {build: ui, ports: [80]}, cart: {image: x}", files).calls.get("ui") == callees


@pytest.mark.parametrize(
    "variable, is_call",
    [
        ("STOCKSERVICEHOST: stock", True),
        ("INTERNAL_API_ORIGIN: 'http://stock'", True),
        ("CORS_API_ORIGIN: 'http://stock'", False),
        ("STOCK_HEALTHCHECK_URL: 'http://stock/up'", False),
        ("PATIENT_HEALTH_URL: 'http://stock'", True),
        ("STOCK_URL: 'http://192.168.1.5:8002/a'", False),
        ("STOCK_URL: 'http://a-1.us-east-1.elb.amazonaws.com:8002'", False),
        ("STOCK_URL: 'http://192.168.1.5:8003'", False),
        ("KEYCLOAK_URL: 'http://192.168.1.5:8002'", False),
        ("STOCK_URL: 'http://172.104.1.5:8002'", False),
        ("STOCK_URL: 'http://example.com:8002'", False),
    ],
)
def test_which_variables_are_calls(tmp_path, variable, is_call) -> None:
    services = f"cart: {{image: x, ports: [80], environment: {{{variable}}}}}, stock: {{image: y, ports: ['8002:80']}}"
    assert project(tmp_path, services).calls == ({"cart": ["stock"]} if is_call else {})


@pytest.mark.parametrize("name", ["cartdb", "cartdatabase", "db-cart", "mongo_cart", "cart-mongo-db", "cart-db-1"])
def test_a_database_is_named_after_its_owner(tmp_path, name) -> None:
    services = f"cart: {{image: x, ports: [1]}}, stock: {{image: y, ports: [2]}}, {name}: {{image: mongo}}"
    assert project(tmp_path, services + ", cartoon: {image: mysql}").calls == {"cart": [name]}


def test_a_queue_in_sqs_connects_its_publisher_and_its_worker(tmp_path) -> None:
    queue = {"QUEUE_URL": "https://sqs.eu-west-1.amazonaws.com/123456789012/jobs"}
    fitted = ecs(tmp_path, ("api", 80, queue), ("worker", None, queue))
    assert fitted.publishers == {"worker": ["api"]} and "sqs" in fitted.tree["stores"]["sqs"]
    assert "123456789012" not in fitted.text
    run = sim.run(load_text(fitted.text, "a.yaml").changed(["run.duration=10s"]), replications=1).runs[0]
    assert run.scope("endpoint", "worker.main").cohort.outcomes["ok"] > 50


@pytest.mark.parametrize(
    "variables, store", [({"QDRANT_HOST": "a.example.com"}, "qdrant"), ({"A_URI": "bolt://a.example.com"}, "neo4j")]
)
def test_further_stores_outside_the_files(tmp_path, variables, store) -> None:
    assert ecs(tmp_path, ("api", 80, variables)).calls == {"api": [store]}


@pytest.mark.parametrize(
    "names, folders, calls",
    [
        ("a", ["."], {"a": ["mysql"]}),
        ("a", ["src"], {"a": ["mysql"]}),
        ("ab", ["."], {}),
        ("a", ["src", "x"], {}),
        ("a", ["e2e"], {}),
    ],
)
def test_the_only_project_belongs_to_the_only_application(tmp_path, names, folders, calls) -> None:
    texts = {"Dockerfile": "FROM x", "pom.xml": "", "application.properties": "db.url=jdbc:mysql://a.example.com/a"}
    files = {f"{folder}/{name}": text for folder in folders for name, text in texts.items()}
    assert ecs(tmp_path, *((name, 80, {}) for name in names), files=files).calls == calls


@pytest.mark.parametrize("engine, calls", [("memory", {}), ("sqlite", {}), ("postgres", {"cart": ["postgres"]})])
def test_an_embedded_database_overrides_a_driver(tmp_path, engine, calls) -> None:
    files = {"cart/requirements.txt": "psycopg2", "cart/a.py": "os.environ['DB_HOST']"}
    services = f"cart: {{build: cart, ports: [1], environment: {{DB_BACKEND: {engine}}}}}"
    assert project(tmp_path, services, files).calls == calls


def test_locations_in_the_current_folder_are_relative(tmp_path, monkeypatch) -> None:
    write_files(tmp_path, {"Procfile": "web: puma", "Gemfile": "", "lib/a.rb": "ENV['REDIS_URL']"})
    monkeypatch.chdir(tmp_path)
    assert "(lib/a.rb:1 REDIS_URL)" in " ".join(Fitted("Procfile").notes)


@pytest.mark.parametrize(
    "file, text, callees",
    [
        ("vite.config.ts", "proxy: {\n'/a': { target: 'http://cart:81', changeOrigin: true }", ["cart"]),
        ("vite.config.ts", "proxy: {\ntarget: process.env.VITE_API_URL || 'http://localhost:81',", ["cart"]),
        ("vite.config.ts", "define: { API: 'http://cart' }", None),
        ("src/main.ts", "target: process.env.VITE_API_URL,", None),
    ],
)
def test_a_development_server_forwards_requests(tmp_path, file, text, callees) -> None:
    services = "ui: {build: ui, ports: [1], environment: {VITE_API_URL: 'http://cart'}}, cart: {image: x, ports: [2]}"
    assert (
        project(tmp_path, services, {"ui/package.json": '{"vue": "3"}', f"ui/{file}": text}).calls.get("ui") == callees
    )


def test_each_sqs_queue_has_its_own_publishers(tmp_path) -> None:
    a, b = ({"QUEUE_URL": f"https://sqs.eu-west-1.amazonaws.com/123456789012/{name}"} for name in "ab")
    fitted = ecs(tmp_path, ("a", 80, a), ("a-worker", None, a), ("b", 80, b), ("b-worker", None, b))
    assert fitted.publishers == {"a-worker": ["a"], "b-worker": ["b"]}


@pytest.mark.parametrize("image", ["elasticmq", "localstack"])
def test_an_emulator_replaces_sqs(tmp_path, image) -> None:
    cart = "cart: {image: x, ports: [1], environment: {QUEUE_URL: 'https://sqs.a.amazonaws.com/1/a'}}"
    assert project(tmp_path, f"{cart}, mq: {{image: {image}}}").calls == {"cart": ["mq"]}


def test_a_note_says_that_lua_was_not_read(tmp_path) -> None:
    services = "ui: {image: openresty, ports: [1], volumes: ['./a.conf:/etc/nginx/a.conf']}, cart: {image: x}"
    fitted = project(tmp_path, services, {"a.conf": f"access_by_lua_block {{ check() }} {ROUTE}"})
    assert fitted.calls == {"ui": ["cart"]} and "not read: access_by_lua_block" in " ".join(fitted.notes)


def test_a_note_locates_an_env_file_whose_variable_is_not_set(tmp_path) -> None:
    notes = project(tmp_path, "cart: {image: x, env_file: '${SETTINGS}'}").notes
    assert "The env_file of cart is not there" in notes[0]


@pytest.mark.parametrize("name, entries", [("bff", ["bff", "stock"]), ("cart", ["cart", "stock"])])
def test_a_published_port_counts_whatever_the_name_of_its_caller(tmp_path, name, entries) -> None:
    services = f"{name}: {{image: x, ports: [1], links: [stock]}}, stock: {{image: y, ports: [2]}}"
    assert project(tmp_path, services).entries == entries


def test_the_only_pod_gets_the_only_project(tmp_path) -> None:
    pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a, image: b}]}"
    settings = "db.url=jdbc:mysql://a.example.com/a"
    write_files(tmp_path, {"k8s/a.yaml": pod, "Dockerfile": "", "pom.xml": "", "application.properties": settings})
    assert Fitted(tmp_path / "k8s").calls == {"a": ["mysql"]}


@pytest.mark.parametrize(
    "upstream, server, callees",
    [
        ("cart_service", "${HOST}:1", ["cart"]),
        ("stock", "${CART_HOST}:1", ["cart"]),
        ("stock", "host.docker.internal:3001", ["cart"]),
        ("u", "${HOST}:1", None),
        ("cart_service", "example.com:3001", None),
    ],
)
def test_an_upstream_without_a_host_is_found_by_its_name_or_port(tmp_path, upstream, server, callees) -> None:
    text = f"upstream {upstream} {{ server {server}; }}\n" + ROUTE.replace("cart", upstream)
    services = "in: {image: nginx, ports: [80], volumes: ['./a.conf:/etc/nginx/conf.d/a.conf']}, "
    services += "cart: {image: c, ports: ['3001:80']}, stock: {image: s, ports: [3002]}"
    fitted = project(tmp_path, services, {"a.conf": text})
    assert fitted.calls.get("in") == callees
    assert ("call: cart  # guessed" in fitted.text) == bool(callees)


@pytest.mark.parametrize(
    "name, callees",
    [
        ("API_ORIGIN", ["cart"]),
        ("NEXT_PUBLIC_API", None),
        ("http_proxy", None),
        ("MAVEN_REPO_URL", None),
        ("OVERRIDDEN", None),
    ],
)
def test_an_address_in_a_build_argument(tmp_path, name, callees) -> None:
    build = f"{{args: {{{name}: '${{X:-http://me:pw@cart:80}}'}}}}"
    services = f"shop: {{build: {build}, environment: [OVERRIDDEN=x], ports: [80]}}, cart: {{image: c}}"
    assert project(tmp_path, services).calls.get("shop") == callees


@pytest.mark.parametrize("suffix, callees", [("prod", ["cart"]), ("test", None)])
def test_an_image_may_be_built_by_the_dockerfile_of_a_stage(tmp_path, suffix, callees) -> None:
    files = {f"web/Dockerfile.{suffix}": "FROM nginx\nCOPY a.conf /etc/nginx/conf.d/", "web/a.conf": ROUTE}
    assert project(tmp_path, "web: {image: w, ports: [80]}, cart: {image: c}", files).calls.get("web") == callees


@pytest.mark.parametrize(
    "variable, image, callees",
    [
        ("DYNAMODB_TABLE", "x", ["dynamodb"]),
        ("DDB_ORDERS_TABLE_NAME", "amazon/dynamodb-local", ["aws"]),
        ("DYNAMODB_TABLE", "localstack/localstack-pro", ["aws"]),
        ("ORDERS_TABLE", "x", None),
        ("DYNAMODB_CREATE_TABLE", "x", None),
        ("DYNAMODB_HOST=aws, DYNAMODB_TABLE", "x", ["aws"]),
    ],
)
def test_a_table_implies_dynamodb(tmp_path, variable, image, callees) -> None:
    services = f"web: {{image: w, ports: [80], environment: [{variable}=orders]}}, orders: {{image: o}}, "
    assert project(tmp_path, f"{services}aws: {{image: {image}}}").calls.get("web") == callees


def test_the_dockerfile_of_a_stage_does_not_hide_the_only_project(tmp_path) -> None:
    files = dict.fromkeys(("Dockerfile", "pom.xml", "nginx/Dockerfile.prod"), "")
    files["application.properties"] = "db.url=jdbc:mysql://a.example.com/a"
    assert ecs(tmp_path, ("a", 80, {}), files=files).calls == {"a": ["mysql"]}
