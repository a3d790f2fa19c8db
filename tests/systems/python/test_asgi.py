"""Unmodified ASGI applications, and httpx."""

import asyncio
import os
import sys

import httpx
import pytest

import sim
from tests.systems.data.programs import run_once

MAIN = """
import asyncio, os
from concurrent.futures import ThreadPoolExecutor
from logging.handlers import QueueListener
from queue import Queue
from contextlib import asynccontextmanager
from fastapi import BackgroundTasks, FastAPI, Request
from pydantic import BaseModel
from redis.asyncio import from_url
from . import state

cache = from_url(os.environ["CACHE_URL"])

@asynccontextmanager
async def lifespan(app):
    yield {"start": await cache.incr("starts")}

app = FastAPI(lifespan=lifespan)

@app.middleware("http")
async def stamp(request, call_next):
    response = await call_next(request)
    response.headers["x-stamp"] = "yes"
    return response

class Order(BaseModel):
    count: int

@app.post("/orders/{name}")
def order(name: str, order: Order, factor: int = 1):
    return {name: order.count * factor}

@app.get("/visits")
async def visits(request: Request):
    from web_shop.state import visits
    state.visits.append(1)
    return len(visits), request.state.start

async def mark():
    await asyncio.sleep(1)
    await cache.set("marked", 1)

@app.get("/later")
async def later(tasks: BackgroundTasks):
    tasks.add_task(mark)

@app.get("/slow")
async def slow():
    assert await asyncio.to_thread(len, 'a') == ThreadPoolExecutor().submit(len, 'b').result()
    QueueListener(Queue()).start()
    await asyncio.sleep(1)

@app.get("/refused")
async def refused():
    await cache.lpush("starts", 1)

@app.get("/bug")
async def bug():
    return 1 / 0
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    (package := (root := tmp_path_factory.mktemp("application")) / "web_shop").mkdir()
    (package / "main.py").write_text(MAIN)
    (package / "state.py").write_text("visits = []")
    return root


def visit(folder, program, name="web_shop.main:app", **sections):
    """Return the result of `await program(client, process)`."""
    results = []

    class WebShop(sim.AsgiProcess):
        app, app_dir, environment = name, folder, {"CACHE_URL": "redis://cache"}

    class Visitor(sim.Process):
        async def on_start(self):
            async with httpx.AsyncClient(base_url="http://shop") as client:
                results.append(await program(client, self))

    services = {
        "shop": {"instances": 2, "process": WebShop},
        "visitor": {"process": Visitor},
        "bank": {"endpoints": {"charge": [{"io": "300ms"}], "refund": [{"io": "1ms"}]}},
    }
    run_once({"run": {"duration": "6s"}, "stores": {"cache": "redis"}, "services": services} | sections)
    return results[0]


def test_routing_validation_middleware_and_plain_functions_work(folder):
    async def program(client, process):
        good = await client.post("/orders/café au lait", params={"factor": 2}, json={"count": 3})
        others = await client.post("/orders/tea", json={}), await client.get("/missing"), await client.get("/refused")
        return good.json(), good.headers["x-stamp"], [response.status_code for response in others]

    assert visit(folder, program) == ({"café au lait": 6}, "yes", [422, 404, 500])
    assert "web_shop.state" not in sys.modules and "CACHE_URL" not in os.environ


def test_each_life_of_each_instance_has_its_own_modules_and_lifespan(folder):
    async def program(client, process):
        before = [(await client.get(f"http://shop-{number}/visits")).json() for number in (1, 1, 2)]
        await asyncio.sleep(1.5)
        with pytest.raises(httpx.ConnectError):
            await client.get("http://shop-1/visits")
        await asyncio.sleep(1)
        return [*before, (await client.get("http://shop-1/visits")).json()]

    crash = {"f": {"at": "1s", "crash": "shop-1", "for": "1s"}}
    assert visit(folder, program, failures=crash) == [[1, 1], [2, 1], [1, 2], [1, 3]]


def test_a_startup_that_an_outage_prevents_is_tried_again(folder):
    async def program(client, process):
        statuses = []
        for _ in range(2):
            await asyncio.sleep(2)
            statuses.append((await client.get("http://shop-1/visits")).status_code)
        return statuses

    faults = {"a": {"at": "1s", "crash": "cache-1", "for": "1.5s"}, "b": {"at": "1s", "crash": "shop-1", "for": "0.2s"}}
    assert visit(folder, program, failures=faults) == [500, 200]


def test_background_tasks_run_after_the_response(folder):
    async def program(client, process):
        await client.get("/later")
        at_once = await process.redis("cache").get("marked")
        await asyncio.sleep(1.1)
        return at_once, await process.redis("cache").get("marked")

    assert visit(folder, program) == (None, "1")


def test_the_timeouts_and_the_pool_of_httpx_apply_and_it_reaches_built_in_services(folder):
    async def program(client, process):
        with pytest.raises(httpx.ReadTimeout):
            await client.get("/slow", timeout=0.5)
        narrow = httpx.AsyncClient(limits=httpx.Limits(max_connections=1))
        responses = await asyncio.gather(*(narrow.post("http://bank/charge/7") for _ in range(2)))
        return [response.json() for response in responses], round(process.now, 1)

    assert visit(folder, program) == ([{}, {}], 1.1)


@pytest.mark.parametrize(
    "name, url, text",
    [
        ("web_shop.main:app", "/bug", r"(?s)ZeroDivisionError.*main\.py:\d+, in bug"),
        ("web_shop.main:app", "http://elsewhere/", "unknown destination 'elsewhere'"),
        ("web_shop.main:app", "http://cache/", "cache is a store"),
        ("web_shop.mane:app", "/", "no module web_shop.mane"),
        ("web_shop.main", "/", "must be a text such as"),
    ],
)
def test_mistakes_end_the_run(folder, name, url, text):
    with pytest.raises(sim.DsimError, match=text):
        visit(folder, lambda client, process: client.get(url), name)


def test_a_bare_application_without_a_lifespan_serves_traffic():
    async def application(scope, receive, send):
        assert scope["type"] == "http"
        await asyncio.sleep(0.25)
        await send({"type": "http.response.start", "status": 200})
        await send({"type": "http.response.body", "body": b"hello"})

    class Bare(sim.AsgiProcess):
        def create_app(self):
            return application

        async def main(self):
            assert (await self.request("GET", "/")).text == "hello"

    traffic = {"users": {"to": "app", "arrivals": "constant(5/s)"}}
    scenario = {
        "run": {"duration": "2s", "replications": 1},
        "services": {"app": {"process": Bare}},
        "traffic": traffic,
    }
    assert sim.run(sim.load(scenario), workers=1).summary()["latency_mean_s"].item() == pytest.approx(0.25, rel=0.02)


@pytest.mark.slow
@pytest.mark.parametrize("variant, is_safe", [("trust_redis", False), ("ask_ledger", True)])
def test_the_search_finds_the_bug_of_the_gallery_example_and_passes_its_fix(variant, is_safe):
    result = sim.break_(sim.load("box_office"), variant=variant, faults="failover", budget=150, workers=1)
    assert bool(result.findings) != is_safe, result
    assert not is_safe or "box_office_app.py:14" in str(result)  # the lines of the other route never ran


def test_an_edited_application_invalidates_the_event_log_of_earlier_results(tmp_path):
    class Edited(sim.AsgiProcess):
        app, app_dir = "edited:app", tmp_path

    (tmp_path / "edited.py").write_text("async def app(*asgi): pass")
    results = sim.run(sim.load({"run": {"duration": "1s"}, "services": {"app": {"process": Edited}}}), workers=1)
    results.events(from_s=0, until_s=1)
    (tmp_path / "edited.py").write_text("async def app(*asgi): return")
    with pytest.raises(sim.DsimError, match="has changed"):
        results.events(from_s=0, until_s=1)
