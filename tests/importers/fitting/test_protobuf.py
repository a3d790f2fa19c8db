"""OTLP in Protocol Buffers gives the same spans as in JSON, however it is framed and packed."""

import gzip
import json
from collections.abc import Callable
from functools import cache
from pathlib import Path

import pyarrow as pa
import pytest
from google.protobuf.json_format import MessageToDict
from opentelemetry.proto.metrics.v1.metrics_pb2 import MetricsData
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

from sim.core.errors import DsimError
from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.telemetry.reading import read_spans
from tests.importers.fitting.test_real_traces import table, zstd

RECORDED = Path(__file__).parents[2] / "validation/real/data" / "django" / "sampled.otlp.pb.zst"


@cache
def messages() -> list[bytes]:
    """Return the first messages of the Django site's recording."""
    data, found = pa.CompressedInputStream(str(RECORDED), "zstd").read(), []
    for _ in range(3):
        size = int.from_bytes(data[:4])
        found.append(data[4 : 4 + size])
        data = data[4 + size :]
    return found


def framed(parts: list[bytes]) -> bytes:
    return b"".join(len(part).to_bytes(4) + part for part in parts)


SAVED: dict[str, Callable[[list[bytes]], bytes]] = {
    "one message": b"".join,
    "one message in gzip": lambda parts: gzip.compress(b"".join(parts)),
    "framed": framed,
    "framed in zstd": lambda parts: zstd(framed(parts)),
    "each frame in zstd": lambda parts: framed(list(map(zstd, parts))),
}


@pytest.mark.parametrize("how", SAVED)
def test_protobuf_gives_the_same_spans_as_json(how: str, tmp_path: Path) -> None:
    (binary := tmp_path / "traces.binpb").write_bytes(SAVED[how](messages()))
    (text := tmp_path / "traces.json").write_text(
        json.dumps(MessageToDict(TracesData.FromString(b"".join(messages()))))
    )
    assert len(messages()) > 1 and table(binary) == table(text)
    from_binary, from_text = read_spans([binary]), read_spans([text])
    assert from_binary.processes == from_text.processes and (from_binary.root_ids == from_text.root_ids).all()


def test_the_recording_of_a_real_site_is_read_from_a_folder_beside_a_schema(tmp_path: Path) -> None:
    (tmp_path / "traces.proto").write_bytes(RECORDED.read_bytes())
    (tmp_path / "api.proto").write_text('syntax = "proto3";\n')
    spans = read_spans(read_sources([tmp_path]).traces)
    assert len(spans) == 1974 and [process.language for process in spans.processes.values()] == ["python"] * 3


@pytest.mark.parametrize("how", ["one message", "framed"])
def test_a_file_that_is_cut_off_is_read_up_to_there(how: str, tmp_path: Path) -> None:
    (file := tmp_path / "traces.pb").write_bytes(SAVED[how](messages())[:-10])
    assert "ends in the middle of a message of OTLP in Protocol Buffers" in read_spans([file]).notes[0]


def test_corrupt_data_and_metrics_are_refused(tmp_path: Path) -> None:
    metrics = MetricsData(resource_metrics=[{"resource": {}, "scope_metrics": [{"metrics": [{"name": "requests"}]}]}])
    for data in (
        framed([messages()[0][:40] + b"\xff" * 500]),
        messages()[0] + b"\xff" * 9,
        metrics.SerializeToString(),
    ):
        (file := tmp_path / "traces.pb").write_bytes(data)
        with pytest.raises(DsimError, match="not a valid message of traces as OTLP in Protocol Buffers"):
            read_spans([file])
