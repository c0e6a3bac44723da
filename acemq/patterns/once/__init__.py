"""`once`: the claim on a message and all that its handler writes, in one transaction.

Only `unit` can be imported without SQLAlchemy. `handler` is the entry to the other modules.
"""

from acemq.patterns.once.unit import OnceDecorator, UnitOfWork, marked_as_once

__all__ = ["OnceDecorator", "UnitOfWork", "marked_as_once"]
