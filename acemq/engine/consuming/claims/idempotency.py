"""Claims each message before its handler runs, so that a duplicate is not handled.

See fixtures/wire/CONTRACT.md section 13.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from itertools import islice
from typing import Any, Protocol, runtime_checkable

import msgspec
from msgspec.structs import replace

from acemq._util.aio import TaskSet, run_in_driver_loop
from acemq._util.inspection import implements
from acemq.codec import Reader
from acemq.codec.opaque import note_for
from acemq.core.ack import Ack, Verdict
from acemq.core.claims.arrivals import MessageArrival
from acemq.core.claims.claim_fingerprints import LEASED_BODY, KeyKind, doubt_about, plain_notes
from acemq.core.claims.idempotency import (
    MAX_STORE_CALL_SECONDS,
    ClaimRequest,
    Fingerprint,
    Idempotency,
    IdempotencyClaim,
    LateRepeat,
    RepeatCheck,
    TooOld,
    claim_in,
    parks_late_repeats,
)
from acemq.core.claims.keys import key_forms, kind_of_key
from acemq.core.claims.replay_marks import LATE_REPEAT, TOO_OLD, Doubt
from acemq.core.clock import Clock, Timer, sleep
from acemq.core.headers import DERIVED_FROM
from acemq.core.lease_standby import LeaseStandby
from acemq.core.message import Message
from acemq.core.routes import is_result_of_step
from acemq.engine.consuming.claims.claim_failures import ClaimFailures
from acemq.engine.consuming.environment import Environment
from acemq.engine.consuming.settling.outcomes import OUTCOMES, Case, Decision, give_up, park_in_doubt
from acemq.engine.telemetry import LEASE_LOST, Diagnostic
from acemq.errors import IdempotencyConflictError, LeaseLostError, PayloadStoreError

_CLOSE_SECONDS = 0.5
"""Seconds that a stop waits for claims to be confirmed or released. The others end with their lease."""

_MIN_CALL_SECONDS = 0.05
"""Shortest time limit of a call. A handler that blocks the event loop may have used up the lease."""

_MAX_UNRELEASED_CLAIMS = 1_000
"""Claims to remember whose release has failed. With more, all are forgotten and end with their lease."""


_MAX_STANDBY_CONNECTIONS = 4


class HeldClaim(msgspec.Struct, eq=False):
    """An idempotency claim that this consumer has."""

    message: Message[Any]
    key: str
    token: int
    lease_until: float
    """End of the lease by the connection's clock, counted from before the call to the store."""
    is_lost: bool = False
    has_accepted: bool = False
    """Whether its handler has accepted the message too late to settle it. The broker delivers the message again."""


class IdempotencyGuard:
    """Makes, renews, confirms and releases the idempotency claims of one consumer."""

    def __init__(self, given: Idempotency, env: Environment, reader: Reader[Any], failures: ClaimFailures) -> None:
        self._options = given
        self._key_kind = kind_of_key(given.key, shared=given.shared)
        self._parks_late_repeats = parks_late_repeats(self._key_kind, given.retention)
        self._store = given.store
        self._reader = reader
        self._failures = failures
        failures.store = given.store
        self._telemetry = env.telemetry
        self._report = env.report
        self._clock = env.clock
        self._tasks = TaskSet(lambda name, error: None)  # the caller gets the error, unless it is gone
        """Calls to the store, which go on when their handler is cancelled."""
        self._keepers = TaskSet()
        """Renew the claims of threads that have outlived a stop."""
        self._unreleased: dict[str, int] = {}
        """Fencing tokens of claims whose release the store has not confirmed, by key."""
        self._standby: ClaimStandby | None = None
        if implements(given.store, RenewsClaimsApart):
            self._standby = ClaimStandby(given.store, given.lease, env.clock)

    async def claim(self, message: Message[Any]) -> HeldClaim | Decision:
        """Claim a message. Return the claim, or the decision about a message whose handler must not run."""
        given = self._options
        try:
            key, legacy = key_forms(given.key, message)
            body_note = note_for(message, self._key_kind, LEASED_BODY) if given.fingerprint is None else None
            note = None if self._may_vary(message) else body_note
            fingerprint = note if given.fingerprint is None else await self._fingerprint(message, given.fingerprint)
        except PayloadStoreError as error:
            self._failures.add(message, "claim", error)
            return self._try_later()
        except Exception as error:  # a later attempt would fail in the same way
            return give_up(Case.FATAL, error)
        if DERIVED_FROM in message.delivery.headers and self._key_kind is KeyKind.DEFAULT:
            self._failures.add_derived(message)
        lease_until = self._clock.monotonic() + given.lease.total_seconds()
        check = RepeatCheck(body_note, message.plain_hashes) if self._parks_late_repeats else None
        request = ClaimRequest(key, legacy, MessageArrival.of(message, self._key_kind), repeat_check=check)
        self._failures.unanswered += 1
        try:
            claim = await self._claim_by_any_note(message, request, fingerprint, lease_until)
        except IdempotencyConflictError as error:
            self._failures.clear()
            return give_up(Case.FATAL, error) if note is None else park_in_doubt(doubt_about(note))
        except Exception as error:
            # It is unknown whether this is a duplicate, so it is neither handled nor dropped.
            self._failures.add(message, "claim", error)
            return self._try_later()
        finally:
            self._failures.unanswered -= 1
        self._failures.clear()
        if isinstance(claim, TooOld):
            return park_in_doubt(Doubt(TOO_OLD, message.reader))
        if isinstance(claim, LateRepeat):
            return park_in_doubt(Doubt(LATE_REPEAT, message.reader))
        self._count(message, claim.answer)
        match claim.answer:
            case "claimed":
                held = HeldClaim(message, key, claim.token, lease_until)
                if self._standby is not None:
                    self._standby.add(held)
                return held
            case "duplicate":
                return Decision(outcome=OUTCOMES[Case.DUPLICATE])
            case "in_progress":
                if (token := self._unreleased.pop(key, None)) is not None:
                    # Otherwise the message would wait until the lease of its former handler ends.
                    self._tasks.start(self._release(HeldClaim(message, key, token, lease_until)))
                return self._try_later()

    def _may_vary(self, message: Message[Any]) -> bool:
        """Whether a duplicate can have another body, so that the store must find no conflict in that."""
        return self._key_kind is KeyKind.DEFAULT and is_result_of_step(message.wire_headers)

    async def _claim_by_any_note(
        self, message: Message[Any], request: ClaimRequest, fingerprint: bytes | None, lease_until: float
    ) -> IdempotencyClaim:
        """Claim a message. After a conflict, try the notes of its plain body by the other keys of the keyring."""
        try:
            return await self._claim(message, request, fingerprint, lease_until)
        except IdempotencyConflictError:
            if self._options.fingerprint is None and self._key_kind is KeyKind.DEFAULT:
                for note in islice(plain_notes(message.plain_hashes, LEASED_BODY), 1, None):
                    with suppress(IdempotencyConflictError):
                        return await self._claim(message, request, note, lease_until)
            raise

    async def _fingerprint(self, message: Message[Any], fingerprint: Callable[[Message[Any]], bytes]) -> bytes:
        delivery = message.delivery
        travelled = fingerprint(message)
        body = await self._reader.unwrapped(delivery.body, delivery.content_type)
        if body is delivery.body:
            return travelled
        unwrapped = Message(message.payload, replace(delivery, body=body), self._clock)
        return Fingerprint(fingerprint(unwrapped), travelled)

    async def _claim(
        self, message: Message[Any], request: ClaimRequest, fingerprint: bytes | None, lease_until: float
    ) -> IdempotencyClaim:
        claiming = self._tasks.start(claim_in(self._store, request, lease=self._options.lease, fingerprint=fingerprint))
        try:
            return await _result_within(claiming, self._options.lease.total_seconds())
        except asyncio.CancelledError, TimeoutError:

            def let_go(made: asyncio.Task[IdempotencyClaim]) -> None:
                if not made.cancelled() and made.exception() is None and made.result().answer == "claimed":
                    self._tasks.start(self._release(HeldClaim(message, request.key, made.result().token, lease_until)))

            claiming.add_done_callback(let_go)
            raise

    async def renew_while(self, held: HeldClaim, handling: asyncio.Task[object]) -> object:
        """Return the handler's result, and renew the claim meanwhile. `LeaseLostError`: the claim was lost."""
        task = asyncio.current_task()
        assert task is not None
        every = self._options.lease.total_seconds() / 3
        keeper: asyncio.Task[None] | None = None

        def begin() -> None:
            nonlocal keeper
            keeper = asyncio.create_task(self._renew(held, every, task))

        # Most handlers end before the timer fires, and so cost no task.
        timer: Timer = self._clock.call_later(held.lease_until - 2 * every - self._clock.monotonic(), begin)
        try:
            answer = await handling
        except asyncio.CancelledError:
            if held.is_lost and task.uncancel() == 0:
                return LeaseLostError(held.key, held.token)
            held.has_accepted = _has_accepted(handling)
            raise
        else:
            if held.is_lost:
                task.uncancel()
                return LeaseLostError(held.key, held.token)
            return answer
        finally:
            timer.cancel()
            if keeper is not None:
                keeper.cancel()

    async def _renew(self, held: HeldClaim, every: float, handling: asyncio.Task[Any]) -> None:
        """Renew the claim until cancelled. Cancel the handler if the claim is lost."""
        while True:
            asked = self._clock.monotonic()
            renewing = self._tasks.start(self._store.renew(held.key, held.token, lease=self._options.lease))
            try:
                # A call that hangs leaves time for another one, which may find a connection that works.
                ours = await _result_within(renewing, min(every, held.lease_until - asked))
            except Exception as error:
                # The store may have renewed it. The claim holds until its lease ends.
                self._failures.add(held.message, "renew", error)
                ours = self._clock.monotonic() < held.lease_until
            else:
                held.lease_until = max(held.lease_until, asked + 3 * every)
            finally:
                renewing.cancel()
            if not ours:
                break
            await sleep(self._clock, min(asked + every, held.lease_until) - self._clock.monotonic())
        held.is_lost = True
        if self._standby is not None:
            self._standby.remove(held)
        if self._telemetry.metering:
            self._telemetry.claim_lost(held.message.queue)
        message = held.message
        text = "its idempotency claim expired while its handler ran; the handler is cancelled"
        self._report(
            Diagnostic(LEASE_LOST, "error", text, message.queue, message_id=message.id, attempt=message.attempt)
        )
        handling.cancel()

    async def finish(self, held: HeldClaim, decision: Decision) -> Decision:
        """Confirm the claim of an accepted message, release any other claim, and return the decision to apply."""
        if held.is_lost:
            return self._try_later()
        accepted = decision.outcome.case is Case.ACCEPTED
        ending = self._tasks.start(self._confirm(held) if accepted else self._release(held))
        try:
            await _result_within(ending, MAX_STORE_CALL_SECONDS)
        except (TimeoutError, _CallCancelledError) as error:
            ending.cancel()
            self._failures.add(held.message, "confirm" if accepted else "release", error)
            if accepted:
                self._count(held.message, "confirm_failed")
        return decision

    def abandon(self, held: HeldClaim) -> None:
        """Confirm or release the claim of a cancelled handler in the background, as its own task must end."""
        self._tasks.start(self._confirm(held) if held.has_accepted else self._release(held))

    def keep_until_end(self, held: HeldClaim, thread: asyncio.Future[object], *, may_confirm: bool) -> None:
        """Renew the claim of a thread that cannot be cancelled, and confirm or release it when the thread ends.

        If the event loop ends first, the claim ends with its lease.
        """

        async def keep() -> None:
            await self.renew_while(held, asyncio.ensure_future(asyncio.wait({thread})))
            if not held.is_lost:
                held.has_accepted = may_confirm and _has_accepted(thread)
                self.abandon(held)

        if not held.is_lost:
            self._keepers.start(keep(), f"keeps the idempotency claim {held.key}")

    async def wait_for_threads(self) -> None:
        """Return when no claim is kept for a thread, and the store has answered."""
        await self._keepers.wait()
        await self.wait_until_idle()

    async def wait_until_idle(self) -> None:
        """Return when no call to the store is left, or half a second passes without an answer."""
        while self._tasks and (await asyncio.wait(self._tasks, timeout=_CLOSE_SECONDS))[0]:
            pass
        if self._standby is not None:
            self._standby.stop_if_idle()

    async def _confirm(self, held: HeldClaim) -> None:
        try:
            confirmed = await self._store.confirm(held.key, held.token, retention=self._options.retention)
        except Exception as error:
            self._failures.add(held.message, "confirm", error)
            confirmed = False
        finally:
            if self._standby is not None:
                self._standby.remove(held)
        if not confirmed:
            # The work is done, so the message is acknowledged anyway.
            self._count(held.message, "confirm_failed")

    async def _release(self, held: HeldClaim) -> None:
        if self._standby is not None:
            self._standby.remove(held)
        if len(self._unreleased) >= _MAX_UNRELEASED_CLAIMS:
            self._unreleased.clear()
        self._unreleased[held.key] = held.token
        try:
            await self._store.release(held.key, held.token)
        except Exception as error:
            self._failures.add(held.message, "release", error)
        else:
            self._unreleased.pop(held.key, None)

    def _try_later(self) -> Decision:
        return Decision(outcome=OUTCOMES[Case.IN_PROGRESS], delay=self._options.put_back_after)

    def _count(self, message: Message[Any], answer: str) -> None:
        if self._telemetry.metering:
            self._telemetry.claimed(message.queue, answer)


def _has_accepted(handling: asyncio.Future[object]) -> bool:
    if not handling.done() or handling.cancelled() or handling.exception() is not None:
        return False
    answer = handling.result()
    return answer is None or (isinstance(answer, Ack) and answer.verdict is Verdict.ACCEPT)


class _CallCancelledError(Exception):
    """A store has ended a call with `CancelledError`, as something that it shares with other callers was cancelled."""


async def _result_within[R](asked: asyncio.Task[R], limit: float) -> R:
    """Return the answer of a store. `TimeoutError`: there was none within `limit` seconds, and the call goes on.

    A store that hangs may also ignore a cancellation, so this never waits for its end.
    """
    limit = min(max(limit, _MIN_CALL_SECONDS), MAX_STORE_CALL_SECONDS)
    # This is cheaper than `asyncio.timeout` around `shielded`: each message waits here twice.
    loop = asyncio.get_running_loop()
    over: asyncio.Future[None] = loop.create_future()

    def end(_: object = None) -> None:
        if not over.done():
            over.set_result(None)

    asked.add_done_callback(end)
    timer = loop.call_later(limit, end)
    try:
        await over
    finally:
        timer.cancel()
    if not asked.done():
        raise TimeoutError(f"no answer within {limit:.3g} s")
    if asked.cancelled():
        raise _CallCancelledError("the call was cancelled, but not by the consumer")
    return asked.result()


# While the event loop is blocked


@runtime_checkable
class RenewsClaimsApart(Protocol):
    """Optional part of an idempotency store, with which a thread can renew its claims."""

    async def renew_apart(self, key: str, token: int, /, *, lease: timedelta) -> bool:
        """Renew a claim on a new connection, in the event loop of another thread."""
        ...


class ClaimStandby:
    """Renews idempotency claims from a thread while the event loop is blocked.

    Unlike the lease of a message, a claim is kept for the whole block. Its handler is still running, and the claim
    keeps a second one from starting.
    """

    def __init__(self, store: RenewsClaimsApart, lease: timedelta, clock: Clock) -> None:
        self._store = store
        self._lease = lease
        self._clock = clock
        self._claims: set[HeldClaim] = set()
        self._thread: LeaseStandby | None = None

    def add(self, held: HeldClaim) -> None:
        self._claims.add(held)
        if self._thread is None:
            self._thread = LeaseStandby(self._clock, self._lease.total_seconds, self._renew_overdue)

    def remove(self, held: HeldClaim) -> None:
        self._claims.discard(held)

    def stop_if_idle(self) -> None:
        if self._thread is not None and not self._claims:
            self._thread.close()
            self._thread = None

    def _renew_overdue(self, loop_ran_at: float) -> None:
        """Renew the claims that have passed half of their lease. The event loop does it after a third."""
        soon = self._clock.monotonic() + self._lease.total_seconds() / 2
        if overdue := [held for held in self._claims.copy() if held.lease_until < soon]:
            run_in_driver_loop(self._renew_all(overdue))

    async def _renew_all(self, overdue: list[HeldClaim]) -> None:
        seconds = self._lease.total_seconds()
        room = asyncio.Semaphore(_MAX_STANDBY_CONNECTIONS)

        async def renew(held: HeldClaim) -> None:
            async with room, asyncio.timeout(min(seconds / 4, MAX_STORE_CALL_SECONDS)):
                if held not in self._claims:  # A renewal would take a released claim again.
                    return
                asked = self._clock.monotonic()
                if await self._store.renew_apart(held.key, held.token, lease=self._lease):
                    held.lease_until = asked + seconds
                else:
                    self.remove(held)

        await asyncio.gather(*map(renew, overdue))
