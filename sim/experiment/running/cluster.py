"""Use a Dask cluster as an executor, and turn its failures into readable errors."""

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


RESTART_HINT = "finished runs are stored: restart the cluster and rerun the same command"


@contextmanager
def dask_executor(address: str | None) -> Iterator[Executor | None]:
    """Yield the cluster's executor, or None without an address. Raises: DsimError if the cluster is absent or fails."""
    if address is None:
        yield None
        return
    where = f"{OPTION} {address}"
    with _connect(address, where) as client:
        from distributed.scheduler import KilledWorker

        try:
            yield client.get_executor(pure=False)
        except CancelledError as error:
            raise DsimError(f"{where}: the scheduler has ended; {RESTART_HINT}") from error
        except KilledWorker as error:
            raise DsimError(f"{where}: workers died repeatedly, perhaps for lack of memory; {RESTART_HINT}") from error
        except (ImportError, RuntimeError) as error:
            if not isinstance(error.__cause__ or error, ImportError):
                raise
            raise DsimError(
                f"{where}: its scheduler or a worker lacks this version of dsim; install the same version there"
            ) from error


def _connect(address: str, where: str) -> Any:
    """Return a connected Dask client. Raises: DsimError."""
    try:
        from distributed import Client
    except ImportError:
        raise DsimError(f'{OPTION}: needs the package distributed; install it: pip install "dsim[dask]"') from None
    for library in "distributed", "tornado.application":  # their tracebacks would repeat our error message
        logging.getLogger(library).setLevel(logging.CRITICAL)
    try:
        _await_greeting(address)
        return Client(address, timeout=CONNECT_S, set_as_default=False)
    except (OSError, ValueError) as error:
        raise DsimError(
            f"{where}: no scheduler answers there; start one with `dask scheduler`, and give the address that it "
            "prints, such as tcp://host:8786"
        ) from error


def _await_greeting(address: str) -> None:
    """Check that a Dask scheduler listens at the address. Raises: OSError, ValueError.

    A scheduler sends the first message. Dask's client would wait forever for one from anything else, such as the
    dashboard.
    """
    url = urlsplit(address)
    if url.scheme not in ("tcp", "tls"):
        raise ValueError(url.scheme)
    with create_connection((url.hostname, url.port or 0), CONNECT_S) as scheduler:
        if url.scheme == "tcp" and not scheduler.recv(1):
            raise ConnectionError
