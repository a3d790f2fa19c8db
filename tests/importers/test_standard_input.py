"""Piped input is recognized by its content, also when it is compressed."""

import gzip
import io
import sys

import pytest

from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.telemetry.reading import read_spans
from tests.importers.fitting.test_real_traces import SAVED, shop, zstd

COMPOSE = b"services:\n  web: {image: shop, ports: ['80:80']}\n"


def pipe(monkeypatch, data: bytes) -> None:
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(data)))


@pytest.mark.parametrize("compress", [bytes, gzip.compress, zstd])
def test_a_piped_manifest_is_recognized(monkeypatch, compress) -> None:
    pipe(monkeypatch, compress(COMPOSE))
    sources = read_sources(["-"])
    assert len(sources.known) == 1 and not sources.traces


@pytest.mark.parametrize("is_piped", [True, False])
@pytest.mark.parametrize("saved", SAVED)
def test_traces_need_no_file_name(monkeypatch, tmp_path, saved, is_piped) -> None:
    (file := tmp_path / "export").write_bytes(data := SAVED[saved](shop()))
    pipe(monkeypatch, data)
    assert len(read_spans(read_sources(["-" if is_piped else file]).traces).start_s) == len(shop())
