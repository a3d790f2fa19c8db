"""Small manifests of Kubernetes, as data."""

from pathlib import Path

import yaml

import sim
from sim.importers.manifests.kubernetes.objects import VERSIONS

MESHED = {
    "apiVersion": "v1",
    "kind": "Namespace",
    "metadata": {"name": "default", "labels": {"istio-injection": "enabled"}},
}


def thing(kind: str, name: str, namespace: str = "", api: str = "", **spec):
    meta = {"name": name} | ({"namespace": namespace} if namespace else {})
    return {"apiVersion": api or VERSIONS.get(kind, "v1"), "kind": kind, "metadata": meta, "spec": spec}


def deployment(
    name: str, namespace: str = "", *, labels=None, env=None, main=None, pod=None, kind="Deployment", **spec
):
    labels = labels or {"app": name}
    variables = [
        {"name": key} | (value if isinstance(value, dict) else {"value": value}) for key, value in (env or {}).items()
    ]
    container = {"name": "server", "image": f"me/{name}", "env": variables} | (main or {})
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]} | (pod or {})}
    return thing(kind, name, namespace, selector={"matchLabels": labels}, template=template, **spec)


def service(name: str, namespace: str = "", app: str = "", **spec):
    return thing("Service", name, namespace, selector={"app": app or name}, **spec)


def pair(**cart):
    """A front that calls a cart."""
    return [deployment("web", env={"CART_ADDR": "cart:80"}), deployment("cart", **cart), service("cart")]


def fitted(folder: Path, *objects):
    (folder / "app.yaml").write_text(yaml.safe_dump_all(objects))
    return sim.fit(folder / "app.yaml")


def tree(folder: Path, *objects):
    return yaml.load(fitted(folder, *objects).text.replace(" on:", " 'on':"), yaml.SafeLoader)
