"""The value of a signal that an operator types. Only the JSON Schema that the job's wait has stored tells its type."""

from collections.abc import Mapping, Sequence
from typing import Any, cast

import msgspec

from acemq._util.json_schema import Subschema, find_misfit, subschemas_at
from acemq.errors import ConfigurationError
from acemq.jobs import Jobs
from acemq.jobs.formats.notes import name_of_wait
from acemq.jobs.jobs import opened_store
from acemq.jobs.stores.signals import SignalType, begun_waits, is_open
from acemq.ops.base.typed_numbers import check_none_is_rounded, decode_typed


async def awaited_type(jobs: Jobs, job_id: str, name: str) -> SignalType | None:
    """Return the type with which the job waits for this signal now."""
    steps = await (await opened_store(jobs)).steps(job_id)
    for key, wait in begun_waits(steps).items():
        if is_open(key, steps) and name in wait.signals:
            return wait.signals[name]
        if is_open(key, steps) and not wait.signals and wait.type is not None and name_of_wait(key) == name:
            return SignalType(wait.type, wait.schema)
    return None


def read_value(json: str, kind: SignalType | None) -> object:
    """Return the typed JSON in plain types. A `Decimal` is a text there, as its own encoding would be."""
    try:
        value = msgspec.json.decode(text := json.encode())
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        raise ConfigurationError(f'the value is not JSON: {error}; a text needs double quotes: "yes"') from None
    if kind is None or not (kind.schema or kind.name == "Any"):
        check_none_is_rounded(text)
        return value
    if find_misfit(value, kind.schema):
        return value  # The store refuses it, and says why.
    return _with_decimals(decode_typed(json), [Subschema(kind.schema, {})])


def _with_decimals(value: object, schemas: Sequence[Subschema]) -> object:
    """Turn each number that a `float` would change into a text, if its place is that of a `Decimal`."""
    if isinstance(value, dict):
        fields = cast("dict[str, object]", value)
        return {name: _with_decimals(each, subschemas_at(schemas, name)) for name, each in fields.items()}
    if isinstance(value, list):
        items = cast("list[object]", value)
        return [_with_decimals(each, subschemas_at(schemas, at)) for at, each in enumerate(items)]
    if not isinstance(value, msgspec.Raw):
        return value
    digits = bytes(value)
    forms = [{str(rules.get(word)) for rules, _ in each.branches() for word in ("type", "format")} for each in schemas]
    if any("decimal" in each or {"number", "string"} <= each for each in forms):
        # Pydantic reads a `Decimal` as it reads `str | float`. Only the form in which it is written has no number.
        taken = {frozenset(each & {"number", "string"}) for each in forms}
        if frozenset({"string"}) in taken and frozenset({"number"}) not in taken:
            return digits.decode()
        check_none_is_rounded(digits)
    return float(digits)


def field_names(schema: Mapping[str, Any]) -> Sequence[str]:
    """Return the outermost fields of a type. Of a union, these are the fields of its first class."""
    named = schema.get("$defs", {})
    rules = named.get(schema["$ref"].rpartition("/")[2], {}) if "$ref" in schema else schema
    branches = (field_names({"$defs": named, **each}) for each in rules.get("anyOf", ()))
    return tuple(rules.get("properties", ())) or next(filter(None, branches), ())
