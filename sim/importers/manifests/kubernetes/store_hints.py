"""Recognize stores by the ports of pods and by the names of Secrets."""

from sim.importers.known import SystemPart
from sim.importers.manifests.calls.calls import address_stem
from sim.importers.manifests.calls.store_addresses import guess_store_product, store_addresses
from sim.importers.manifests.roles.containers import (
    Container,
    describe_store,
)
from sim.importers.manifests.syntax.documents import ManifestMap


def identify_store_by_port(part: SystemPart, container: Container) -> None:
    """Recognize a custom image of a store by the store's default port together with its product in a name."""
    product = guess_store_product("", part.ports)
    is_named = product in (guess_store_product(name, []) for name in (part.name, container.image_short_name))
    is_client = any(store_addresses(container))
    if (
        product
        and not part.product
        and (part.role == "database" or (part.role == "service" and is_named and not is_client))
    ):
        part.consumer = part.background = None
        part.keys.pop("concurrency", None)
        describe_store(part, product, "", container.where)


def products_of_secrets(body: ManifestMap) -> dict[str, str]:
    """Return the products that only the Secret or key of an address names, as `DB_URL` from `mongo-secret` does."""
    sources = (
        entry.map("valueFrom", "secretKeyRef")
        for entry in body.maps("env")
        if address_stem(entry.text("name")) and not guess_store_product(entry.text("name"), [])
    )
    return {
        guess_store_product(f"{source.text('key')} {source.text('name')}", []): source.where()
        for source in sources
        if source
    }
