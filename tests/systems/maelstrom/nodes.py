"""Small Maelstrom nodes: a library with module-level state, and the programs that use it."""

from pathlib import Path
from textwrap import dedent

LIBRARY = """
import asyncio, json, os, random, select, selectors, sys, time
state, values, handlers = {}, set(), {}

def send(dest, **body):
    print(json.dumps({"src": state["node_id"], "dest": dest, "body": body}), flush=True)

def on(function):
    handlers[function.__name__] = function

def handle(line):
    message = json.loads(line)
    body = message["body"]
    fields = handlers[body["type"]](body | {"src": message["src"]}) or {}
    if "msg_id" in body:
        send(message["src"], **{"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]} | fields)

def call(dest, **body):
    send(dest, **body)
    response = json.loads(input())["body"]
    del response["in_reply_to"]
    return response

def serve():
    for line in sys.stdin:
        handle(line)

@on
def init(body):
    assert not state, "two nodes share this module"
    state.update(body)

handlers.update(topology=state.update, echo=lambda body: {"echo": body["echo"]})
"""
FLOOD = """
@on
def broadcast(body):
    if body["message"] not in values:
        values.add(body["message"])
        for neighbor in state["topology"][state["node_id"]]:
            if neighbor != body["src"]:
                send(neighbor, type="broadcast", message=body["message"])

handlers["read"] = lambda body: {"messages": list(values)}
serve()
"""
GOSSIP = """
handlers["broadcast"] = lambda body: values.add(body["message"])
handlers["gossip"] = lambda body: values.update(body["values"])
handlers["read"] = lambda body: {"messages": list(values)}

async def gossip():
    while True:
        await asyncio.sleep(random.Random().random() / 5)
        if state:
            send(random.choice(list(set(state["node_ids"]))), type="gossip", values=list(values))

async def main():
    task = asyncio.create_task(gossip())
    while True:
        handle(await asyncio.to_thread(input))

asyncio.run(main())
"""
PROXY = """
handlers.update(dict.fromkeys(["read", "write", "cas"], lambda body: call(sys.argv[1], **body)))
serve()
"""
COUNTER = """
def get():
    return call("lin-kv", type="read", key="sum").get("value", 0)

@on
def add(body):
    while True:
        old = get()
        new = old + body["delta"]
        fields = {"from": old, "to": new, "value": new, "create_if_not_exists": True}
        if call("lin-kv", type=sys.argv[1], key="sum", **fields)["type"] != "error":
            return

handlers["read"] = lambda body: {"value": get()}
serve()
"""


def write_node(folder: Path, source: str) -> str:
    (folder / "library.py").write_text(LIBRARY)
    (folder / "node.py").write_text("from library import *\n" + dedent(source))
    return str(folder / "node.py")
