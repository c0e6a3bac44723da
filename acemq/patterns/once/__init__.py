"""`once`: the claim on a message and all that its handler writes, in one transaction.

A message enters at `handler`. `run` has the steps of one run: `message_claim` claims the keys, in a transaction of
`session_work` or `django_work`. `other_sessions` refuses writes outside of it, and `refusals` stores a final failure.

Only `unit` can be imported without SQLAlchemy.
"""

from acemq.patterns.once.unit import OnceDecorator, UnitOfWork, marked_as_once

__all__ = ["OnceDecorator", "UnitOfWork", "marked_as_once"]
