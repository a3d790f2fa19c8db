"""What a Compose project's settings, drivers and client code say about its calls."""

import pytest

from tests.importers.manifests.test_platforms import Fitted, project, write_files

PAIR = "cart: {build: cart, ports: ['80:80']}, stock: {image: x}"
FEIGN = '@FeignClient(name = "${peer.name}")'


@pytest.mark.parametrize(
    "files",
    [
        {"main.go": "pb.NewStockServiceClient(conn)"},
        {"a.py": "shop_pb2_grpc.StockStub(channel)"},
        {"A.java": "StockServiceGrpc.newBlockingStub(channel)"},
        {"a.ts": "@Inject('STOCK_SERVICE') client"},
        {"A.java": '@Value("${peer.url:http://stock:81}")'},
        {"A.java": FEIGN, "application.yml": "peer: {name: stock}"},
        {"application.yml": "peer: {name: stock, url: 'http://${peer.name}/a'}"},
        {"config/prod.yaml": "peer: http://stock"},
    ],
)
def test_a_client_names_its_service(tmp_path, files) -> None:
    assert project(tmp_path, PAIR, {f"cart/{name}": text for name, text in files.items()}).calls == {"cart": ["stock"]}


@pytest.mark.parametrize(
    "keys, folder",
    [("build: .", "."), ("build: {args: {APP: basket}}", "apps/basket"), ("image: x, volumes: ['./www:/app']", "www")],
)
def test_where_the_sources_of_a_service_are(tmp_path, keys, folder) -> None:
    files = {f"{folder}/go.mod": "", f"{folder}/a.go": 'Get("http://stock")', "stock/a.go": 'Get("http://tax")'}
    services = f"cart: {{{keys}, ports: ['1']}}, stock: {{build: stock}}, tax: {{image: y}}"
    assert project(tmp_path, services, files).calls == {"cart": ["stock"], "stock": ["tax"]}


@pytest.mark.parametrize(
    "address, callees",
    [
        ("Data Source=cart.db", None),
        ("Endpoint=stock", ["stock"]),
        ("Server=tcp:sql.example.com,1433;Database=stock;User Id=sa;", ["mssql"]),
        ("mongodb://db.example.com/a?authSource=stock", ["mongo"]),
    ],
)
def test_only_the_host_of_a_connection_string_is_called(tmp_path, address, callees) -> None:
    services = PAIR.replace("build: cart", f"image: y, environment: {{ConnectionStrings__Main: '{address}'}}")
    assert project(tmp_path, services).calls.get("cart") == callees


@pytest.mark.parametrize("host, callees", [("db.example.com", ["mysql"]), ("localhost", None)])
def test_a_managed_store_in_a_configuration_file(tmp_path, host, callees) -> None:
    files = {"cart/application.properties": f"spring.datasource.url=jdbc:mysql://me:hunter2@{host}/a"}
    fitted = project(tmp_path, PAIR, files)
    assert fitted.calls.get("cart") == callees and "hunter2" not in fitted.text and host not in fitted.text


def test_a_template_and_a_driver_suggest_a_database(tmp_path) -> None:
    files = {"cart/.env.sample": "MONGO_URI=", "cart/requirements.txt": "pymongo"}
    assert project(tmp_path, PAIR, files).calls == {"cart": ["mongo"]}


def test_zuul_routes_to_registered_services_and_the_registry_is_a_tool(tmp_path) -> None:
    services = ", ".join(f"{name}: {{build: {name}, ports: ['1']}}" for name in ("door", "book", "cart", "user"))
    files = {f"{name}/application.yml": f"spring.application.name: {name}" for name in ("book", "cart", "user")}
    files |= {"door/A.java": '@EnableZuulProxy @FeignClient("user")', "book/A.java": "@EnableEurekaServer"}
    fitted = project(tmp_path, services, files)
    assert (fitted.entries, fitted.calls) == (["door"], {"door": ["cart", "user"]})


def test_a_gateway_reaches_every_replica_of_a_registered_name(tmp_path) -> None:
    services = "gateway: {build: gateway, ports: ['1']}, one: {build: cart}, two: {build: cart}"
    files = {"gateway/application.yml": "uri: lb://cart", "cart/application.yml": "spring.application.name: cart"}
    assert project(tmp_path, services, files).calls == {"gateway": ["one", "two"]}


def test_a_call_back_through_the_gateway_is_kept(tmp_path) -> None:
    services = """gateway: {image: a, ports: ['1'], environment: {CART_URL: 'http://cart'}},
        cart: {image: b, environment: {GATEWAY_URL: 'http://gateway'}}"""
    assert "call: gateway.callback" in project(tmp_path, services).text


def test_a_publisher_whose_topic_matches_no_queue_still_publishes(tmp_path) -> None:
    services = """mq: {image: rabbitmq}, worker: {image: w, depends_on: [mq], environment: [INPUT_QUEUE=a]},
        cart: {image: c, ports: ['1'], depends_on: [mq], environment: [OUTPUT_QUEUE=a]},
        blog: {image: b, ports: ['2'], depends_on: [mq], environment: [OUTPUT_TOPIC=b]}"""
    assert sorted(project(tmp_path, services).publishers["worker"]) == ["blog", "cart"]


def test_kong_without_known_routes_reaches_the_services(tmp_path) -> None:
    fitted = project(tmp_path, PAIR + ", door: {image: kong, ports: ['1']}")
    assert (fitted.entries, fitted.calls) == (["door"], {"door": ["cart", "stock"]})


def test_a_worker_uses_the_database_of_the_application_that_it_waits_for(tmp_path) -> None:
    services = """web: {image: a, ports: ['1'], depends_on: [pg, kv]}, pg: {image: postgres}, kv: {image: redis},
        jobs: {image: b, command: celery worker, depends_on: [web, kv]}"""
    assert project(tmp_path, services).calls["jobs"] == ["pg"]


def test_a_compose_file_for_the_parent_directory(tmp_path) -> None:
    files = {"ops/compose.yaml": f"services: {{{PAIR.replace('build: cart', 'build: b')}}}", "b/Dockerfile": "FROM go"}
    write_files(tmp_path, files | {"b/a.go": 'Get("http://stock")'})
    assert Fitted(tmp_path / "ops/compose.yaml").calls == {"cart": ["stock"]}


def test_a_host_in_the_namespace_db_is_not_a_sqlite_file(tmp_path) -> None:
    services = "cart: {image: a, ports: ['1'], environment: [MYSQL_HOST=main.db]}"
    assert project(tmp_path, services).calls == {"cart": ["mysql"]}


@pytest.mark.parametrize("count", [10, 11])
def test_stores_beyond_the_limit_are_reported(tmp_path, count) -> None:
    settings = "".join(f"shard{n}_mysql_host: h{n}.example.com\n" for n in range(count))
    fitted = project(tmp_path, PAIR, {"cart/config.yaml": settings})
    assert len(fitted.calls["cart"]) == 10 and ("only the first 10" in fitted.text) == (count > 10)


def test_a_driver_for_development_suggests_no_database(tmp_path) -> None:
    files = {"cart/.env.sample": "MONGO_URI=", "cart/package.json": '{"devDependencies": {"mongodb": "^6"}}'}
    assert not project(tmp_path, PAIR, files).calls


@pytest.mark.parametrize("folder", ["Cart/shop-code", "apps/cart-go"])
@pytest.mark.parametrize("name", ["Dockerfile", "dockerfile", "Containerfile"])
def test_where_the_sources_of_a_published_image_are(tmp_path, folder, name) -> None:
    files = {f"{folder}/go.mod": "", f"{folder}/{name}": "FROM golang", f"{folder}/config.yaml": "a: http://stock"}
    assert project(tmp_path, PAIR.replace("build: cart", "image: y"), files).calls == {"cart": ["stock"]}


@pytest.mark.parametrize("setting, callees", [("CORS_ALLOWED_ORIGINS", None), ("BACKENDS", ["stock"])])
def test_a_list_keeps_its_meaning_after_a_formatted_string(tmp_path, setting, callees) -> None:
    code = f"""{setting} = [\n    f"https://{{os.getenv('IP')}}",\n    "https://stock",\n]"""
    assert project(tmp_path, PAIR, {"cart/settings.py": code}).calls.get("cart") == callees


@pytest.mark.parametrize("others, calls", [("build: all", {}), ("image: y", {"cart": ["stock", "tax", "pay"]})])
def test_a_shared_file_with_the_addresses_of_all_services_implies_no_call(tmp_path, others, calls) -> None:
    names = "cart", "stock", "tax", "pay"
    services = ", ".join(["cart: {build: all, ports: ['80:80']}", *(f"{name}: {{{others}}}" for name in names[1:])])
    found = project(
        tmp_path, services, {"all/config.yaml": "".join(f"{name}: http://{name}\n" for name in names)}
    ).calls
    assert {name: sorted(own) for name, own in found.items()} == {name: sorted(own) for name, own in calls.items()}


@pytest.mark.parametrize("name, folder", [("api", "backend"), ("ollama", "chat-ollama")])
def test_a_published_image_does_not_take_the_sources_of_another_service(tmp_path, name, folder) -> None:
    files = {f"{folder}/go.mod": "", f"{folder}/Dockerfile": "FROM golang", f"{folder}/config.yaml": "a: http://stock"}
    services = f"{PAIR.replace('build: cart', f'build: {folder}')}, {name}: {{image: y, ports: ['81:81']}}"
    assert project(tmp_path, services, files).calls == {"cart": ["stock"]}


@pytest.mark.parametrize("command, callees", [("uvicorn main", ["registry"]), ("java -jar a.jar", None)])
def test_an_application_may_have_the_name_of_a_tool(tmp_path, command, callees) -> None:
    services = f"{PAIR}, registry: {{image: y, command: {command}}}"
    assert project(tmp_path, services, {"cart/config.yaml": "a: http://registry"}).calls.get("cart") == callees


@pytest.mark.parametrize("code, callees", [("import pika\nchannel.basic_consume(q)", ["stock"]), ("tick()", None)])
def test_a_scheduler_that_consumes_is_kept(tmp_path, code, callees) -> None:
    services = (
        "web: {image: x, ports: ['80:80'], depends_on: [mq]}, mq: {image: rabbitmq}, stock: {image: y}, "
        "scheduler: {build: scheduler, depends_on: [mq], environment: {STOCK_URL: 'http://stock'}}"
    )
    assert project(tmp_path, services, {"scheduler/main.py": code}).calls.get("scheduler") == callees
