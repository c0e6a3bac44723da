"""The outbox: `outbox.py` writes records in the caller's transaction, and `relay.py` publishes them afterwards."""

from acemq.patterns.outbox.outbox import BoundOutbox, BoundSyncOutbox, Outbox, Target

__all__ = ["BoundOutbox", "BoundSyncOutbox", "Outbox", "Target"]
