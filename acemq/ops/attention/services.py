"""Joins the attention lists of several services. No I/O."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from msgspec.structs import replace

from acemq.ops.attention.entries import Entry, Overview, by_urgency
from acemq.ops.base.sources import Sources
from acemq.ops.explain.receivers import Receivers


def joined_overview(services: Sequence[Sources], overviews: Sequence[Overview]) -> Overview:
    """The first service is the one that was asked."""
    found = {sources.service: overview for sources, overview in zip(services, overviews, strict=True)}
    entries = [replace(entry, service=name) for name, each in found.items() for entry in each.entries]
    return Overview(
        entries=by_urgency(_each_once(entries, Receivers(services, ()))),
        sources=tuple(replace(status, service=name) for name, each in found.items() for status in each.sources),
        notes=_named({name: each.notes for name, each in found.items()}),
        broker=overviews[0].broker,
        holds=_named({name: each.holds for name, each in found.items()}),
    )


def _each_once(entries: Sequence[Entry], receivers: Receivers) -> Iterator[Entry]:
    """All services on a broker hear the same processes. Their troubles go to the service that handles the queue."""
    finders = defaultdict[object, list[str | None]](list)
    for entry in entries:
        finders[_trouble_of(entry)].append(entry.service)
    for entry in entries:
        found_by = finders[_trouble_of(entry)]
        owners = [each for each in receivers.owners_of(entry.subject) if each in found_by]
        if entry.source != "broker" or entry.what == "no answer" or entry.service in (owners or found_by[:1]):
            yield entry


def _trouble_of(entry: Entry) -> object:
    """The numbers in a detail may change between two readings."""
    return entry.source, entry.what, entry.subject or entry.detail


def _named(sentences: Mapping[str | None, Sequence[str]]) -> tuple[str, ...]:
    """Name the service in each sentence that does not hold for all."""
    named = (
        text if all(text in each for each in sentences.values()) else f"Service {name}: {text}"
        for name, texts in sentences.items()
        for text in texts
    )
    return tuple(dict.fromkeys(named))
