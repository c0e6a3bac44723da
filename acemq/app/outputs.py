"""What an `App` sends, as far as its declarations tell. Nothing declares a call of `send` or `publish` itself."""

from acemq.app.parts import AppOutput
from acemq.app.program import Program
from acemq.core.topology import union
from acemq.core.topology.names import DEAD_LETTER_SUFFIXES
lazy from acemq.app.notices import notice_queue_of


def outputs_of(program: Program) -> list[AppOutput]:
    """Return the outputs of its patterns, and then the queues and exchanges that it declares only to send to them."""
    consumed = {each.source for each in program.handlers}
    typed = [each for part in program.parts for each in part.outputs()]
    typed += [each for each in program.streams if each.target not in consumed]
    typed += _notices_of(program)
    return [*typed, *_only_declared(program, typed)]


def _notices_of(program: Program) -> list[AppOutput]:
    if not program.notice_senders:
        return []
    return [
        AppOutput(queue, each.payload, each.codec, summary=f"Notice of a message that has failed in {each.source}.")
        for each in program.handlers
        if (queue := notice_queue_of(each)) is not None
    ]


def _only_declared(program: Program, typed: list[AppOutput]) -> list[AppOutput]:
    declared = union([topology for topology, _ in program.topologies])
    handlers = program.handlers
    consumed = {each.source for each in handlers} | {
        queue.name for part in program.parts for queue in part.topology().queues
    }
    routes = [*(each.subscription for each in handlers), *(each.route for each in typed)]
    known_exchanges = {route[0] for route in routes if route is not None}
    # An exchange stands for the queues that are bound to it.
    known_queues = consumed | {each.target for each in typed}
    for binding in program.topology.bindings:
        known_queues.add(binding.queue)
        if binding.queue in consumed or binding.queue.endswith(DEAD_LETTER_SUFFIXES):
            known_exchanges.add(binding.exchange)
    exchanges = [each.name for each in declared.exchanges if each.name not in known_exchanges]
    queues = [each.name for each in declared.queues if each.name not in known_queues]
    return [
        *(AppOutput(name, route=(name, None)) for name in exchanges),
        *(AppOutput(name) for name in queues if not name.endswith(DEAD_LETTER_SUFFIXES)),
    ]
