"""The keys under which `once` claims a message."""

from collections.abc import Callable
from typing import Any

import msgspec
from msgspec.structs import replace

from acemq.core.claims.claim_fingerprints import KeyKind
from acemq.core.claims.idempotency import check_claim_key
from acemq.core.envelope import inherited_id
from acemq.core.message import Message
from acemq.engine.telemetry import text_of
from acemq.errors import FatalError
from acemq.stores.sql.claims.refusals import claimant_for, with_claimant

type KeyFunction = Callable[[Message[Any]], str]
type RunKeyFunction = Callable[[Message[Any]], str | None]


class MessageKeys(msgspec.Struct, frozen=True):
    key: KeyFunction
    kind: KeyKind
    has_claimants: bool
    """False for an inbox of the program's own, which keeps neither refusals nor notes."""
    inherits_id: bool = False
    """Whether the key is `queue_and_inherited_id`. The duplicates of a refused input are then refused, too."""
    run_key: RunKeyFunction | None = None
    """Gives a second key to the message of a pipeline's run, if its id may have changed on the way."""

    @property
    def is_default(self) -> bool:
        """Whether the key comes from the id of the message, and not from `key=`."""
        return self.kind is KeyKind.DEFAULT

    def of(self, message: Message[Any]) -> list[str]:
        """Return the keys of a message. It is a duplicate if any of them is."""
        try:
            key = check_claim_key(self.key(message))
            run_key = None if self.run_key is None else self.run_key(message)
        except Exception as error:  # a later attempt would fail in the same way
            raise FatalError(f"no idempotency key: {text_of(error)}") from error
        if not self.has_claimants:
            return [key] if run_key is None else [run_key, key]
        claimant = claimant_for(message, self.kind)
        if self.inherits_id:
            claimant = replace(claimant, id=inherited_id(message.wire_headers) or claimant.id)
        if run_key is None:
            return [with_claimant(key, claimant)]
        return [with_claimant(run_key, replace(claimant, id=run_key)), with_claimant(key, claimant)]
