"""Reads tables from CSV files, also as spreadsheets save them. An empty field and `NA` mean unknown."""

import codecs
import csv
import io
import re
import unicodedata
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

type Column = Callable[[str], str]
"""Returns a field in its usual spelling. Raises `ValueError` with what the field should be."""


class UnreadableTable(Exception):
    """A file is not the table that it should be. The text names the place and the cause."""


@dataclass(frozen=True)
class Airport:
    code: str
    name: str
    latitude: float
    longitude: float
    time_zone: str | None


def read_airports(path: Path) -> dict[str, Airport]:
    """Return the airports by code."""
    airports = (
        Airport(line["faa"], line["name"], float(line["lat"]), float(line["lon"]), known(line["tzone"]))
        for line in read(path, {"faa": code, "name": str, "lat": degrees, "lon": degrees, "tzone": str})
    )
    return {airport.code: airport for airport in airports}


# Files


def read(path: Path, columns: Mapping[str, Column]) -> Iterator[dict[str, str]]:
    """Yield these columns of each row below the header. Raises `UnreadableTable`."""
    header, rows = _find_header(path, columns)
    for number, fields in rows:
        if len(fields) < len(header) or any(fields[len(header) :]):
            raise UnreadableTable(
                f"{path}, line {number}: the row has {len(fields)} fields, and the header {len(header)}; "
                "check its separators and quotes"
            )
        line: dict[str, str] = {}
        for name, spell in columns.items():
            field = fields[header.index(name)]
            try:
                line[name] = spell(field)
            except ValueError as wanted:
                raise UnreadableTable(f"{path}, line {number}: {name} is {field!r}; write {wanted}") from None
        yield line


def _find_header(path: Path, columns: Collection[str]) -> tuple[list[str], Iterator[tuple[int, list[str]]]]:
    """Return the first row that names all columns, and the rows below it."""
    text = _decode(path)
    lacking = list(columns)
    for separator in ",;\t":
        rows = _rows(path, text, separator)
        for number, fields in rows:
            header = [field.lower().replace(" ", "_") for field in fields]
            lacking = min(lacking, [name for name in columns if name not in header], key=len)
            if lacking:
                continue
            if twice := [name for name in columns if header.count(name) > 1]:
                raise UnreadableTable(f"{path}, line {number}: two columns are named {twice[0]}; remove one")
            return header, rows
    raise UnreadableTable(f"{path}: no header has the columns {', '.join(lacking)}; add them, and save the file as CSV")


def _rows(path: Path, text: str, separator: str) -> Iterator[tuple[int, list[str]]]:
    """Yield each row that is not empty, with the number of its line."""
    reader = csv.reader(io.StringIO(text, newline=""), delimiter=separator, skipinitialspace=True)
    try:
        for row in reader:
            fields = [" ".join(field.split()) for field in row]
            if any(fields):
                yield reader.line_num, fields
    except csv.Error as error:
        raise UnreadableTable(f"{path}, line {reader.line_num}: {error}; look above it for an open quote") from None


def _decode(path: Path) -> str:
    content = path.read_bytes()
    is_utf_16 = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    try:
        return content.decode("utf-16" if is_utf_16 else "utf-8-sig")
    except UnicodeDecodeError as error:
        number = content.count(b"\n", 0, error.start) + 1
        raise UnreadableTable(f"{path}, line {number}: the text is not UTF-8; save the file as CSV in UTF-8") from None


# Fields


def known(text: str) -> str | None:
    return None if text in ("", "NA") else text


def code(text: str) -> str:
    return _match(r"([A-Z0-9]{2,4})", text.upper(), "a code of two to four letters or digits")


def whole(text: str) -> str:
    """Three digits after a point or a comma may be thousands, so they are refused."""
    return str(int(_match(r"([+-]?\d+)(?:[.,]00?)?", text, "a whole number without separators")))


def whole_or_unknown(text: str) -> str:
    return "NA" if known(text) is None else whole(text)


def degrees(text: str) -> str:
    """Degrees have no thousands, so a comma is a decimal one."""
    return _match(r"([+-]?\d{1,3}(?:\.\d+)?)", text.replace(",", "."), "degrees such as -73.78")


def utc_time(text: str) -> str:
    """A time without a zone is refused, because other copies of this data have local times in that column."""
    try:
        time = datetime.fromisoformat(text)
    except ValueError:
        time = None
    if time is None or time.tzinfo is None:
        raise ValueError("a time with its zone, such as 2013-01-01T10:00:00Z")
    return f"{time.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}"


def _match(pattern: str, text: str, wanted: str) -> str:
    text = unicodedata.normalize("NFKC", text).replace("\N{MINUS SIGN}", "-")
    if (found := re.fullmatch(pattern, text)) is None:
        raise ValueError(wanted)
    return found[1]
