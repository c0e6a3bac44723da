"""The Deck: a web page for the operator of queues, jobs and outboxes. It needs the extra `deck`."""

from acemq.errors import MissingExtraError

try:
    from acemq.deck.access import Operator
    from acemq.deck.deck import Deck
except ModuleNotFoundError as error:
    if (error.name or "").partition(".")[0] not in ("starlette", "jinja2", "markupsafe"):
        raise
    raise MissingExtraError("acemq.deck", "deck") from error

__all__ = ["Deck", "Operator"]
