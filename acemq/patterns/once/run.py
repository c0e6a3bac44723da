"""One run of a handler under `once`: its session, the claim, the other dependencies, the call, and the commit."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from contextlib import AsyncExitStack, ExitStack, suppress
from datetime import timedelta
from functools import partial
from typing import Any

from acemq._guards import with_left_work
from acemq._util.aio.waits import waiting_in_block
from acemq.core.ack import DUPLICATE, UNCLAIMED, Ack
from acemq.core.consuming import (
    CURRENT_CLAIM_FAILURES,
    MAX_STORE_CALL_SECONDS,
    Batch,
    ClaimFailures,
    in_time,
    is_accepted,
)
from acemq.core.dependencies import DependencyPlan, Succeeded
from acemq.core.message import Message
from acemq.errors import FatalError
from acemq.patterns.once.function import UNIT, OnceFunction
from acemq.patterns.once.outages import is_connection_lost, is_locked_out, is_undone, is_unreachable
from acemq.patterns.once.place import Place, Step
from acemq.patterns.once.work import WorkSource
from acemq.stores import IdempotencyClaim
from acemq.stores.sql import DbIdempotencyStore


class OnceRun:
    """The dependency of the session begins first and ends last, so all others work within the transaction."""

    def __init__(
        self,
        function: OnceFunction,
        database: WorkSource,
        place: Place,
        given: Message[Any] | Batch[Any],
        by_key: Mapping[str, Message[Any]],
        retention: timedelta,
    ) -> None:
        self._function, self._database, self._place = function, database, place
        self._given, self._by_key, self._retention = given, by_key, retention
        self._key, self._message = next(iter(by_key.items()))
        self.claimed: list[Message[Any]] = []
        """The messages that are no duplicates, in their order."""
        self._stages = function.stages()
        self._values: list[Any] = [given, None]
        self._failures = CURRENT_CLAIM_FAILURES.get()
        self._has_sessions = False
        self._is_waiting = False
        self._may_commit = False
        self._until_claim = ExitStack()
        self._end = AsyncExitStack()

    async def run(self) -> Ack | None:
        async with self._end as end:
            self._work = self._database.new_work(self._function, self._stages, end)
            self._note(self._begin_wait)
            end.callback(self._note, self._end_run)
            # The dependency of the session may already wait for the pool, which must cost the message no attempt.
            end.enter_context(self._until_claim).enter_context(self._place.outside_time_limit())
            self._until_claim.enter_context(waiting_in_block("a connection to the database, or its claim there"))
            try:
                await self._purge_before_session()
            except Exception as error:
                return await self._put_off(error)
            try:
                answer = await self._inject(self._claim_and_work, self._stages.before, self._has_succeeded)
                if self._may_commit:
                    await self._work.commit()
            except Exception as error:
                if not self._has_sessions and is_unreachable(error):
                    return await self._put_off(error)
                if self._may_commit:
                    # After a failed commit, SQLite keeps the transaction open. The next attempt would find its claim.
                    await self._work.roll_back()
                raise
        return answer

    def _has_succeeded(self, *_: object) -> bool:
        return self._may_commit

    def _inject(self, step: Step, plan: DependencyPlan, succeeded: Succeeded) -> Awaitable[Ack | None]:
        return self._function.injection.run(self._place.step(step), (), self._values, succeeded, self._place.task, plan)

    def _note(self, change: Callable[[ClaimFailures], None]) -> None:
        if self._failures is not None:
            self._place.call_on_loop(partial(change, self._failures))

    def _begin_wait(self, failures: ClaimFailures) -> None:
        """Count the claim as unanswered from now on, because the session's dependency may already connect."""
        self._is_waiting = True
        failures.unanswered += 1
        failures.store = self._database.inbox  # the outage of one tenant is no fault of this process

    def _end_wait(self, failures: ClaimFailures) -> None:
        if self._is_waiting:
            self._is_waiting = False
            failures.unanswered -= 1

    def _end_run(self, failures: ClaimFailures) -> None:
        if self in failures.in_transaction:
            del failures.in_transaction[self]
        else:
            self._end_wait(failures)

    async def _claim_and_work(self, **_: object) -> Ack | None:
        self._has_sessions = True
        with self._until_claim:
            try:
                await self._purge_of_tenant(await self._work.choose(self._values))
                claims = await self._claim_all()
            except Exception as error:
                return await self._put_off(error)
        self._note(partial(self._count_answers, claims))
        self._note(self._end_wait)
        answers = {claim.answer for claim in claims.values()}
        if "in_progress" in answers or "claimed" not in answers:
            await self._work.roll_back()
            return UNCLAIMED if "in_progress" in answers else DUPLICATE
        keys = [key for key in self._by_key if claims[key].answer == "claimed"]
        self.claimed = [self._by_key[key] for key in keys]
        if self._failures is not None:
            self._failures.in_transaction[self] = self._message
        return await self._handle(claims[keys[0]].token)

    async def _claim_all(self) -> dict[str, IdempotencyClaim]:
        """Claim the keys, until one is found in another transaction."""
        first, *further = self._by_key
        latest = await self._work.claim(first, self._retention)
        claims = {first: latest}
        if further and latest.answer != "in_progress":
            claims |= await self._work.claim_new(further, self._retention)
        for key in further:
            if key not in claims and latest.answer != "in_progress":
                latest = claims[key] = await self._work.claim(key, self._retention)
        return claims

    def _count_answers(self, claims: Mapping[str, IdempotencyClaim], failures: ClaimFailures) -> None:
        for key, claim in claims.items():
            failures.add_answer(self._by_key[key], key, claim.answer)

    async def _put_off(self, error: Exception) -> Ack:
        """Let a message wait whose claim has failed. It is not at fault, so it uses up no attempt."""
        if is_locked_out(error):
            self._note(lambda failures: failures.add_wait(self._message, self._key))
            return UNCLAIMED
        if self._failures is None or is_undone(error):
            raise error
        self._note(lambda failures: failures.add(self._message, "claim", error))
        if is_connection_lost(error):
            await self._work.drop_connection()  # after a failover, the connection may lead to a read-only server
        return UNCLAIMED

    async def _handle(self, token: int) -> Ack | None:
        work = self._work
        self._values[UNIT] = await work.begin(token)
        succeeded = in_time(is_accepted)
        try:
            answer = await self._inject(self._call, self._stages.after, succeeded)
            work.check_open()
            if succeeded(self._given, answer):
                work.others.check()
                self._end.enter_context(waiting_in_block("the database to commit"))
                await work.prepare_commit()
                self._may_commit = True
                return answer
            if not isinstance(answer, Ack):  # a responder would send it as the reply, for work that is undone
                raise FatalError(f"{self._function.name!r} returned {type(answer).__name__}, expected Ack or None")
        except Exception:
            await work.roll_back()
            raise
        await work.roll_back()
        return answer

    async def _call(self, /, **dependencies: object) -> object:
        others = self._work.others
        others.add_dependencies(self._values)
        try:
            call = self._function.call(self.claimed, self._values[UNIT], **dependencies)
            answer = await (with_left_work(call, self._values, is_accepted) if self._function.is_async else call)
        except BaseException:
            others.end()
            raise
        if is_accepted(answer):
            others.check()
        else:
            others.end()
        return answer

    async def _purge_before_session(self) -> None:
        """On SQLite, a purge would wait for the run's own session. So a tenant's file is left to the next run."""
        if self._stages.has_fixed_session:
            await self._purge(self._database.inbox)
        elif self._database.files_to_purge:
            with suppress(Exception):  # this message may be that of another tenant
                await self._purge(self._database.files_to_purge.pop())

    async def _purge_of_tenant(self, inbox: DbIdempotencyStore) -> None:
        if self._stages.has_fixed_session:
            return
        if inbox.engine.dialect.name == "sqlite":
            self._database.files_to_purge.append(inbox)
        else:
            await self._purge(inbox)

    async def _purge(self, inbox: DbIdempotencyStore) -> None:
        """Delete expired claims from time to time."""
        claims = len(self._by_key)
        if hasattr(inbox, "count_unless_purge_is_due") and inbox.count_unless_purge_is_due(claims):
            return  # This spares a timer, and a thread its wait for the event loop.
        if hasattr(inbox, "purge_periodically"):  # a program may have an inbox of its own
            await self._place.await_on_loop(_purge_in_time(inbox, claims))


async def _purge_in_time(inbox: DbIdempotencyStore, claims: int) -> None:
    async with asyncio.timeout(MAX_STORE_CALL_SECONDS):
        for _ in range(claims):
            await inbox.purge_periodically()
