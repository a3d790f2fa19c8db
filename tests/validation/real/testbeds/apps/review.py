"""A code review site. It parses and compares source files itself, and has another service highlight them."""

import ast
import difflib
import os

import httpx
from fastapi import FastAPI
from fastapi.responses import HTMLResponse
from prometheus_fastapi_instrumentator import Instrumentator

FUNCTION = '''def total_{0}(orders, limit={1}):
    """Return the value of the first orders of customer {0}."""
    prices = [order.price * {1} for order in orders[:limit] if order.state != "cancelled"]
    return sum(prices) if prices else None

'''

app = FastAPI()
Instrumentator().instrument(app).expose(app)
highlighter = httpx.AsyncClient(base_url=os.environ["HIGHLIGHTER_URL"], timeout=30.0, trust_env=False)


def source_of(file: int, revision: int = 0) -> str:
    return "".join(FUNCTION.format(n, file + (revision if n % 7 == 0 else 0)) for n in range(25 + file * 37 % 50))


def outline_of(source: str) -> list[str]:
    return [node.name for node in ast.walk(ast.parse(source)) if isinstance(node, ast.FunctionDef)]


async def highlighted(source: str) -> str:
    response = await highlighter.post("/highlight", content=source, headers={"Content-Type": "text/plain"})
    return response.raise_for_status().text


@app.get("/outlines/{file}")
async def outline(file: int) -> list[str]:
    return outline_of(source_of(file))


@app.get("/files/{file}")
async def show(file: int) -> HTMLResponse:
    source = source_of(file)
    return HTMLResponse(f"<nav>{' '.join(outline_of(source))}</nav><pre>{await highlighted(source)}</pre>")


@app.get("/changes/{file}")
async def changes(file: int) -> HTMLResponse:
    old, new = source_of(file), source_of(file, revision=1)
    table = difflib.HtmlDiff().make_table(old.splitlines(), new.splitlines(), context=True)
    return HTMLResponse(f"{table}<pre>{await highlighted(old)}</pre><pre>{await highlighted(new)}</pre>")
