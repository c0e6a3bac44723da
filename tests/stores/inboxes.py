"""Stand-ins for the inbox of `once`, and requests for its real one."""

from sqlalchemy import NullPool, create_engine
from sqlalchemy.orm import Session

from acemq.core.claims.idempotency import ClaimRequest
from acemq.core.claims.keys import LegacyForm, LegacyKey


class WithoutThread(Session):
    """Uses the synchronous driver, because the thread of aiosqlite would end the virtual time."""

    engine = create_engine("sqlite://", poolclass=NullPool)

    def get_bind(self, *args, **kwargs):
        return self.engine


class StandInInbox:
    """Has no table, so a test can keep its virtual time. A subclass adds `claim_request`."""

    def purges_due_after(self, claims):
        return 0

    def claim_new_on(self, connection, requests, retention):
        return {}

    async def refuse(self, *arguments):
        return "remembered"


def with_legacy(key, legacy, form=LegacyForm.ID):
    return ClaimRequest(key, LegacyKey(form, legacy))
