"""One run of a handler under `once`: its session, the claim, the other dependencies, the call, and the commit."""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack, suppress
from datetime import timedelta
from typing import Any

from sqlalchemy.ext.asyncio import AsyncSession

from acemq._drivers.sql.errors import is_lock_timeout, is_rolled_back
from acemq.core.ack import DUPLICATE, UNCLAIMED, Ack
from acemq.core.consuming import CURRENT_CLAIM_FAILURES, MAX_STORE_CALL_SECONDS, HandlerTimeLimit, in_time, is_accepted
from acemq.core.message import Message
from acemq.errors import FatalError
from acemq.patterns.unit_of_work.database import OnceDatabase
from acemq.patterns.unit_of_work.function import UNIT, OnceFunction
from acemq.patterns.unit_of_work.other_sessions import OtherSessions
from acemq.patterns.unit_of_work.outages import is_connection_lost, is_unreachable
from acemq.patterns.unit_of_work.transaction import ClaimTransaction
from acemq.patterns.unit_of_work.unit import UnitOfWork
from acemq.stores import IdempotencyClaim
from acemq.stores.sql import DbIdempotencyStore


class OnceRun:
    """The dependency of the session begins first and ends last, so all others work within the transaction."""

    def __init__(
        self, function: OnceFunction, database: OnceDatabase, message: Message[Any], key: str, retention: timedelta
    ) -> None:
        self._function, self._database = function, database
        self._message, self._key, self._retention = message, key, retention
        self._stages = function.stages()
        self._values: list[Any] = [message, None]
        self._failures = CURRENT_CLAIM_FAILURES.get()
        self._others = OtherSessions(function.name, is_lenient=database.is_session_given)
        self._exit = AsyncExitStack()
        self._has_sessions = False
        self._is_waiting = False
        self._session: AsyncSession | None = None
        self._to_commit: ClaimTransaction | None = None

    async def run(self) -> Ack | None:
        async with self._exit:
            self._exit.enter_context(self._others)
            self._begin_wait()
            self._exit.callback(self._end_wait)
            try:
                await self._purge_before_session()
            except Exception as error:
                return await self._put_off(error)
            try:
                answer: Ack | None = await self._function.injection.run(
                    self._claim_and_work, (), self._values, self._may_commit, plan=self._stages.before
                )
                if self._to_commit is not None:
                    await self._commit(self._to_commit)
            except Exception as error:
                if not self._has_sessions and is_unreachable(error):
                    return await self._put_off(error)
                if self._to_commit is not None:
                    # After a failed commit, SQLite keeps the transaction open. The next attempt would find its claim.
                    await self._roll_back(self._to_commit)
                raise
        return answer

    async def _purge_before_session(self) -> None:
        """On SQLite, a purge would wait for the run's own session. So a tenant's file is left to the next run."""
        with HandlerTimeLimit.paused():
            if self._stages.has_fixed_session:
                await _purge(self._database.inbox)
            elif self._database.files_to_purge:
                with suppress(Exception):  # this message may be that of another tenant
                    await _purge(self._database.files_to_purge.pop())

    def _begin_wait(self) -> None:
        """Count the claim as unanswered from now on, because the session's dependency may already connect."""
        if self._failures is not None:
            self._is_waiting = True
            self._failures.unanswered += 1
            self._failures.store = self._database.inbox  # the outage of one tenant is no fault of this process

    def _end_wait(self) -> None:
        if self._failures is not None and self._is_waiting:
            self._is_waiting = False
            self._failures.unanswered -= 1

    def _may_commit(self, *_: object) -> bool:
        return self._to_commit is not None

    async def _claim_and_work(self, **_: object) -> Ack | None:
        self._has_sessions = True
        with HandlerTimeLimit.paused():
            try:
                chosen = self._database.choose_session(self._function.name, self._stages, self._values)
                session = self._session = await self._exit.enter_async_context(chosen)
                claim = await self._claim(session)
            except Exception as error:
                return await self._put_off(error)
        self._end_wait()
        if claim.answer == "claimed":
            return await self._work(session, claim.token)
        await session.rollback()
        return DUPLICATE if claim.answer == "duplicate" else UNCLAIMED

    async def _claim(self, session: AsyncSession) -> IdempotencyClaim:
        inbox = self._database.inbox_of(session)
        if not self._stages.has_fixed_session:
            if inbox.engine.dialect.name == "sqlite":
                self._database.files_to_purge.append(inbox)
            else:
                await _purge(inbox)
        async with asyncio.timeout(MAX_STORE_CALL_SECONDS):
            claim = await inbox.claim_within(self._key, session, retention=self._retention)
        if self._failures is not None:
            self._failures.add_answer(self._message, self._key, claim.answer)
        return claim

    async def _put_off(self, error: Exception) -> Ack:
        """Let a message wait whose claim has failed. It is not at fault, so it uses up no attempt."""
        if is_lock_timeout(error):
            if self._failures is not None:
                self._failures.add_wait(self._message, self._key)
            return UNCLAIMED
        if self._failures is None or is_rolled_back(error):
            raise error
        self._failures.add(self._message, "claim", error)
        if self._session is not None and is_connection_lost(error):
            await self._session.invalidate()  # after a failover, the connection may lead to a read-only server
        return UNCLAIMED

    async def _work(self, session: AsyncSession, token: int) -> Ack | None:
        name = self._function.name
        transaction = await session.run_sync(ClaimTransaction, name)
        self._exit.callback(transaction.close)
        self._others.begin(session.sync_session, transaction.connection)
        self._values[UNIT] = UnitOfWork(session, token, self._database.outbox_of(session))
        succeeded = in_time(is_accepted)
        try:
            answer: Ack | None = await self._function.injection.run(
                self._call, (), self._values, succeeded, plan=self._stages.after
            )
            transaction.check_open()
            if succeeded(self._message, answer):
                self._others.check()
                transaction.allow_commit()
                if not transaction.outlives_dependency:
                    await self._commit(transaction)
                self._to_commit = transaction
                return answer
            if not isinstance(answer, Ack):  # a responder would send it as the reply, for work that is undone
                raise FatalError(f"{name!r} returned {type(answer).__name__}, expected Ack or None")
        except Exception:
            await self._roll_back(transaction)
            raise
        await self._roll_back(transaction)
        return answer

    async def _call(self, /, **dependencies: object) -> object:
        self._others.add_dependencies(self._values)
        try:
            answer = await self._function.call(self._message, self._values[UNIT], **dependencies)
        except BaseException:
            self._others.end()
            raise
        if is_accepted(answer):
            self._others.check()
        else:
            self._others.end()
        return answer

    async def _commit(self, transaction: ClaimTransaction) -> None:
        """A crash before this leaves nothing. After it, or if the answer is lost, the next delivery finds the claim."""
        assert self._session is not None
        if transaction.needs_commit():
            await self._session.commit()

    async def _roll_back(self, transaction: ClaimTransaction) -> None:
        assert self._session is not None
        self._others.end()
        await self._session.rollback()
        transaction.note_rollback()


async def _purge(inbox: DbIdempotencyStore) -> None:
    """Delete expired claims from time to time."""
    if hasattr(inbox, "purge_periodically"):  # a program may have an inbox of its own
        async with asyncio.timeout(MAX_STORE_CALL_SECONDS):
            await inbox.purge_periodically()
