"""Reads the record of a step without the annotation of its function."""

from typing import Any

import msgspec

from acemq.codec import Codecs, Reader
from acemq.errors import DecodeError
from acemq.jobs.formats.notes import Stamp
from acemq.jobs.tasks.arguments import from_stored
from acemq.jobs.values import EncodedResult


class _Result(msgspec.Struct):
    result: Any = None
    stamp: str = ""


class RecordReader:
    """Decodes records into JSON types, as the reader may lack the program's classes."""

    def __init__(self, codecs: Codecs) -> None:
        self._reader: Reader[_Result] = Reader(codecs, _Result)

    def read(self, entry: EncodedResult) -> tuple[Any, Stamp | None]:
        """Return the value and its stamp. Both are `None` if the codec cannot read the record."""
        try:
            record = self._reader.read(*from_stored(entry.payload, entry.content_type))
        except DecodeError:
            return None, None
        return record.result, msgspec.json.decode(record.stamp, type=Stamp) if record.stamp else None
