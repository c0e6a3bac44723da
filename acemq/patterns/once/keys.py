"""The requests with which `once` claims a message."""

from collections.abc import Callable
from typing import Any

import msgspec
from msgspec.structs import replace

from acemq.codec.opaque import note_for
from acemq.core.claims.arrivals import MessageArrival
from acemq.core.claims.claim_fingerprints import BODY, KeyKind
from acemq.core.claims.idempotency import ClaimRequest, RepeatCheck
from acemq.core.claims.identity import Claimant
from acemq.core.claims.keys import KeyFunction, key_forms
from acemq.core.envelope import inherited_id, message_id_in
from acemq.core.message import Message
from acemq.engine.telemetry import text_of
from acemq.errors import FatalError

type RunKeyFunction = Callable[[Message[Any]], str | None]


class MessageKeys(msgspec.Struct, frozen=True):
    key: KeyFunction
    kind: KeyKind
    inherits_id: bool = False
    """Whether the key is `queue_and_inherited_id`. The duplicates of a refused input are then refused, too."""
    parks_late_repeats: bool = False
    run_key: RunKeyFunction | None = None
    """Gives a second key to the message of a pipeline's run, if its id may have changed on the way."""

    @property
    def is_default(self) -> bool:
        """Whether the key comes from the id of the message, and not from `key=`."""
        return self.kind is KeyKind.DEFAULT

    def requests_of(self, message: Message[Any]) -> list[ClaimRequest]:
        """Return a request for each key of a message. It is a duplicate if any of them is."""
        try:
            key, legacy = key_forms(self.key, message)
            run_key = None if self.run_key is None else self.run_key(message)
        except Exception as error:  # a later attempt would fail in the same way
            raise FatalError(f"no idempotency key: {text_of(error)}") from error
        arrival, claimant = MessageArrival.of(message, self.kind), self._claimant_for(message)
        check = RepeatCheck(claimant.note, claimant.plain_hashes) if self.parks_late_repeats else None
        request = ClaimRequest(key, legacy, arrival, claimant, check)
        if run_key is None:
            return [request]
        return [ClaimRequest(run_key, None, arrival, replace(claimant, id=run_key), check), request]

    def _claimant_for(self, message: Message[Any]) -> Claimant:
        delivery = message.delivery
        inherited = inherited_id(delivery.headers) if self.inherits_id else None
        id = inherited or message_id_in(delivery.headers, delivery.message_id) or ""
        note = note_for(message, self.kind, BODY)
        return Claimant(message.declared_queue, id, delivery.body, delivery.headers, note, message.plain_hashes)
