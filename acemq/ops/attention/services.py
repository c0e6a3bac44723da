"""Joins the attention lists of several services. No I/O."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from msgspec.structs import replace

from acemq.jobs.jobs import declared_queues
from acemq.ops.attention.entries import Entry, Overview, by_urgency
from acemq.ops.base.sources import SourceName, Sources
from acemq.ops.explain.receivers import Receivers
from acemq.ops.jobs.jobs import address_of
from acemq.stores.outbox_names import full_outbox_name


def joined_overview(services: Sequence[Sources], overviews: Sequence[Overview]) -> Overview:
    """The first service is the one that was asked."""
    found = {sources.service: overview for sources, overview in zip(services, overviews, strict=True)}
    entries = [replace(entry, service=name) for name, each in found.items() for entry in each.entries]
    return Overview(
        entries=by_urgency(_each_once(entries, services)),
        sources=tuple(replace(status, service=name) for name, each in found.items() for status in each.sources),
        notes=_named({name: each.notes for name, each in found.items()}),
        broker=overviews[0].broker,
        holds=_named({name: each.holds for name, each in found.items()}),
    )


def _each_once(entries: Sequence[Entry], services: Sequence[Sources]) -> Iterator[Entry]:
    """All services on a broker hear the same processes, and some share a store.

    A trouble goes to the service that handles its queue, or else to the first one that has found it.
    """
    receivers = Receivers(services, ())
    by_name = {each.service: each for each in services}
    troubles = [_trouble_of(each, by_name[each.service]) for each in entries]
    finders = defaultdict[object, list[str | None]](list)
    for entry, trouble in zip(entries, troubles, strict=True):
        finders[trouble].append(entry.service)
    for entry, trouble in zip(entries, troubles, strict=True):
        owners = [each for each in _owners_of(entry, services, receivers) if each in finders[trouble]]
        if entry.service in (owners or finders[trouble][:1]):
            yield entry


def _trouble_of(entry: Entry, service: Sources) -> object:
    """Each service keeps its own silence. The numbers in a detail may change between two readings."""
    if entry.what == "no answer":
        return entry.what, entry.service
    return _place_of(entry.source, service), entry.what, entry.subject or entry.detail


def _place_of(source: SourceName, service: Sources) -> object:
    """Return a value that is equal for the services that share this source."""
    match source:
        case "broker":
            return source
        case "job store":
            all_jobs = (service.jobs, *(each for each, _ in service.further_jobs))
            return tuple(address_of(each.store) or id(each.store) for each in all_jobs if each is not None)
        case "outbox":
            outboxes = (service.outbox, *service.further_outboxes)
            return tuple(full_outbox_name(each) if hasattr(each, "location") else id(each) for each in outboxes)


def _owners_of(entry: Entry, services: Sequence[Sources], receivers: Receivers) -> list[str | None]:
    """Any service can act on a store that it shares, but only its own workers can run its jobs."""
    if entry.source == "broker":
        return receivers.owners_of(entry.subject)
    if entry.what == "unserved":
        return [each.service for each in services if each.jobs and entry.subject in declared_queues(each.jobs)]
    return []


def _named(sentences: Mapping[str | None, Sequence[str]]) -> tuple[str, ...]:
    """Name the service in each sentence that does not hold for all."""
    named = (
        text if all(text in each for each in sentences.values()) else f"Service {name}: {text}"
        for name, texts in sentences.items()
        for text in texts
    )
    return tuple(dict.fromkeys(named))
