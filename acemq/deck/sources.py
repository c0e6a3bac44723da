"""The sources that the arguments of a `Deck` stand for."""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import partial

from msgspec.structs import replace

from acemq._inspection import implements
from acemq.app.app import App, program_of
from acemq.app.no_broker import NO_BROKER_URL
from acemq.app.program import URL_VARIABLE, Program
from acemq.errors import ConfigurationError
from acemq.jobs import Jobs
from acemq.mq import AceMQ
from acemq.ops.sources import Sources
from acemq.stores import OutboxKeeper
from acemq.topology import Topology


def sources_of(source: object, topology: object, jobs: object, outbox: object) -> Callable[[], Sources]:
    """Return a function, as an `App` can get handlers and workers after its Deck is made."""
    if not isinstance(topology, Topology | None):
        raise ConfigurationError(f"topology= must be a Topology, not {type(topology).__name__}")
    if not isinstance(jobs, Jobs | None):
        raise ConfigurationError(f"jobs= must be a Jobs, not {type(jobs).__name__}; write Jobs(store)")
    if outbox is not None and not implements(outbox, OutboxKeeper):
        raise ConfigurationError(f"outbox= must be the store of an outbox, not {type(outbox).__name__}")
    given = Sources(topology=topology, jobs=jobs, outbox=outbox)
    if isinstance(source, App):
        return partial(_of_program, program_of(source), given)
    if isinstance(source, Sources):
        return lambda: source
    if isinstance(source, AceMQ):
        given = replace(given, broker=partial(_open_already, source))
    elif source is not None:
        raise ConfigurationError(f"a Deck shows an App or an open AceMQ, not {type(source).__name__}")
    elif jobs is None and outbox is None:
        raise ConfigurationError("this Deck has nothing to show; give it an App, an AceMQ, jobs= or outbox=")
    return lambda: given


async def _open_already(mq: AceMQ) -> AceMQ:
    return mq


def _of_program(program: Program, given: Sources) -> Sources:
    async def connection() -> AceMQ:
        return program.mq

    url = program.url or os.environ.get(URL_VARIABLE) or NO_BROKER_URL
    outboxes = (each for each in program.outbox_stores if implements(each, OutboxKeeper))
    return Sources(
        broker=connection if program.needs_broker or url != NO_BROKER_URL else None,
        topology=given.topology or program.topology,
        queues=tuple(each.source for each in program.handlers if not (each.is_private or each.partitions)),
        jobs=given.jobs or next(iter(program.jobs), None),
        outbox=next(outboxes, None) if given.outbox is None else given.outbox,
    )
