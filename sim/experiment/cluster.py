"""The workers of a Dask cluster as an executor, with its failures in sentences."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from concurrent.futures import CancelledError, Executor
from contextlib import contextmanager
from socket import create_connection
from typing import Any
from urllib.parse import urlsplit

from sim.core.errors import DsimError

CONNECT_S = 5.0
OPTION = "--cluster"


AGAIN = "finished runs are stored: start the cluster again, and give the same command"


@contextmanager
def executor_of(address: str | None) -> Iterator[Executor | None]:
    """None without an address. Raises: DsimError where there is no cluster, or where it breaks down meanwhile."""
    if address is None:
        yield None
        return
    where = f"{OPTION} {address}"
    with _connected(address, where) as client:
        from distributed.scheduler import KilledWorker

        try:
            yield client.get_executor(pure=False)
        except CancelledError as error:
            raise DsimError(f"{where}: the scheduler has ended; {AGAIN}") from error
        except KilledWorker as error:
            raise DsimError(f"{where}: workers died again and again, perhaps for lack of memory; {AGAIN}") from error
        except (ImportError, RuntimeError) as error:
            if not isinstance(error.__cause__ or error, ImportError):
                raise
            raise DsimError(
                f"{where}: its scheduler or a worker lacks this version of dsim; install dsim there as it is here"
            ) from error


def _connected(address: str, where: str) -> Any:
    """Dask's client. Raises: DsimError."""
    try:
        from distributed import Client
    except ImportError:
        raise DsimError(f'{OPTION}: needs the package distributed; install it: pip install "dsim[dask]"') from None
    logging.getLogger("distributed").setLevel(logging.CRITICAL)  # it tells in tracebacks what is a sentence here
    try:
        _greet(address)
        return Client(address, timeout=CONNECT_S, set_as_default=False)
    except (OSError, ValueError) as error:
        raise DsimError(
            f"{where}: no scheduler answers there; start one with `dask scheduler`, and give the address that it "
            "prints, such as tcp://host:8786"
        ) from error


def _greet(address: str) -> None:
    """A scheduler speaks first. Dask's client would wait for ever for the greeting of anything else, such as the
    dashboard. Raises: OSError, ValueError."""
    place = urlsplit(address)
    if place.scheme not in ("tcp", "tls"):
        raise ValueError(place.scheme)
    with create_connection((place.hostname, place.port or 0), CONNECT_S) as scheduler:
        if place.scheme == "tcp" and not scheduler.recv(1):
            raise ConnectionError
