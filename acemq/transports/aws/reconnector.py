"""Makes the calls to AWS, and knows whether AWS can be reached.

HTTP has no lasting connection. The transport counts as connected from an answered probe until SQS does not answer or
the credentials are refused. Meanwhile only the probe is tried, so attempts do not grow with the number of callers.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, AsyncExitStack, suppress
from itertools import count
from typing import Any, Literal
from urllib.parse import urlsplit

from botocore import xform_name
from botocore.exceptions import BotoCoreError, ClientError

from acemq._drivers.aws import AwsSession
from acemq._drivers.credentials import Source, as_source
from acemq._drivers.untraced import untraced
from acemq.core.clock import SYSTEM
from acemq.core.security import Credentials
from acemq.core.transport import AccessDenied, Blocked, NotConnected, Phase, QueueMissing, TimedOut, TransportError
from acemq.errors import SecurityError
from acemq.transports.base.events import TimedEvent
from acemq.transports.base.reconnecting import BaseReconnector, FailureLog

from .errors import CredentialsRefused, no_credentials, silent, translate
from .options import AwsOptions

type Service = Literal["sqs", "sns", "sts"]
type Answer = dict[str, Any]

CALL_SECONDS = 10.0
"""Time limit of a call with its repetitions, where the caller gives none."""
REQUEST_SECONDS = 30.0
"""Time limit of one request. Those of the client cover neither the upload of a body nor the wait for its pool."""
MAX_FAILURE_PAUSE_SECONDS = 10.0
"""Longest pause after AWS has answered with an error of its own, such as 503."""
POLL_MARGIN_SECONDS = 5
"""Time that a long poll may take beyond its wait."""
PROBED_QUEUE = "acemq-probe"
"""It need not exist: "no such queue" also shows that AWS answers and accepts the credentials."""

log = logging.getLogger("acemq.aws")


def server_name(region: str, endpoint: str | None) -> str:
    return f"sqs.{region}" if endpoint is None else f"{urlsplit(endpoint).netloc}/{region}"


class AwsClients:
    """The clients of one session. Each is made at its first use."""

    def __init__(self, session: AwsSession, wait_seconds: int) -> None:
        self._session = session
        self._wait_seconds = wait_seconds
        self._made: dict[tuple[Service, bool], Any] = {}
        self._stack = AsyncExitStack()
        self._making = asyncio.Lock()
        self._is_closed = False

    async def get(self, service: Service, *, for_polls: bool = False) -> Any:
        """Long polls have a client of their own, so that they never take the connections of other calls."""
        if (service, for_polls) not in self._made:
            async with self._making:
                if (service, for_polls) not in self._made and not self._is_closed:
                    self._made[service, for_polls] = await self._make(service, for_polls)
        if self._is_closed:
            raise NotConnected("the session has ended")
        return self._made[service, for_polls]

    async def close(self) -> None:
        self._is_closed = True
        await self._stack.aclose()

    async def _make(self, service: Service, for_polls: bool) -> Any:
        limits: dict[str, Any] = {"connections": 0, "answer_seconds": self._wait_seconds + POLL_MARGIN_SECONDS}
        try:
            return await self._stack.enter_async_context(self._session.client(service, **limits if for_polls else {}))
        except (BotoCoreError, ClientError, ValueError) as error:
            raise no_credentials(error) from None


class AwsReconnector(BaseReconnector):
    def __init__(self, region: str, options: AwsOptions, on_change: Callable[[], None]) -> None:
        super().__init__(
            server_name(region, options.endpoint),
            clock=options.clock,
            pause_clock=SYSTEM,
            backoff=options.reconnect,
            on_change=on_change,
            failures=FailureLog(log),
        )
        self.region = region
        self.options = options
        self.time = self._loop.time
        self.answered_at = options.clock.monotonic()
        self.partition = "aws"
        self._credentials = as_source(options.credentials)
        self._session_credentials: Credentials | None = None
        self._clients: AwsClients | None = None
        self._needs_new_session = True
        self._has_server_error = False
        self._lost = TimedEvent()
        self._setbacks = FailureLog(log, "%s: %d calls were throttled or have failed so far: %s")
        self._setback_count = 0

    # Calls

    async def call(self, service: Service, operation: str, /, **parameters: object) -> Answer:
        """Make one call. `errors.py` says what its errors mean."""
        generation = self.generation
        try:
            return await untraced(self._request, service, operation, parameters)
        except (CredentialsRefused, SecurityError) as error:
            self._report_loss(error, generation)
            raise NotConnected(str(error), hosts=(self.name,)) from None
        except (NotConnected, TimedOut, Blocked) as error:
            if error.code is None and service == "sqs":  # an unreachable SNS must not stop the consumers
                self._report_loss(error, generation)
            else:
                self.report_setback(error)
            raise

    async def ask(self, service: Service, operation: str, /, **parameters: object) -> Answer:
        """Make a call that can be repeated without harm."""
        return await self.retry(lambda: self.call(service, operation, **parameters), self.time() + CALL_SECONDS)

    async def retry[T](self, work: Callable[[], Awaitable[T]], until: float) -> T:
        """Run work once connected, and again after passing failures. `until`: by the event loop's clock."""
        seconds = until - self.time()
        tries = count()
        while True:
            await self.wait_connected(until)
            try:
                async with asyncio.timeout_at(until):
                    return await work()
            except TimeoutError:
                raise silent(self.name, round(seconds, 1)) from None
            except NotConnected, TimedOut, Blocked:
                if self.time() + (pause := self._backoff.pause(next(tries))) >= until:
                    raise
            await asyncio.sleep(pause)

    def client_apart(self) -> AbstractAsyncContextManager[Any]:
        """Return a client of SQS for the event loop of another thread. It raises the errors of botocore."""
        return AwsSession(self.region, self.options.endpoint, self._session_credentials).client("sqs")

    def report_setback(self, error: TransportError) -> None:
        """Show in the state and the log that AWS has throttled a call, or has failed."""
        self._setback_count += 1
        self._setbacks.log(self.name, self._setback_count, str(error), self.time())
        self._record_error(str(error), is_permanent=self.has_failed_permanently)
        self._on_change()

    async def _request(self, service: Service, operation: str, parameters: dict[str, object]) -> Answer:
        if self._clients is None:
            raise NotConnected("the session has ended")
        client = await self._clients.get(service, for_polls=operation == "ReceiveMessage")
        self.partition = client.meta.partition
        limit = asyncio.timeout(REQUEST_SECONDS)
        try:
            async with limit:
                answer: Answer = await getattr(client, xform_name(operation))(**parameters)
        except Exception as error:
            if limit.expired():
                raise silent(self.name, REQUEST_SECONDS) from None
            raise translate(error, service, operation, self.name) from None
        self.answered_at = self._clock.monotonic()
        return answer

    # The connection

    def _report_loss(self, error: TransportError | SecurityError, generation: int) -> None:
        if self.is_connected and generation == self.generation:
            log.warning("%s: connection lost: %s", self.name, str(error).removeprefix(f"{self.name}: "))
            self._needs_new_session = isinstance(error, CredentialsRefused | SecurityError)
            self._connection_lost(str(error))
            self._lost.set()

    async def _try_connect(self, deadline: float | None) -> bool:
        self.attempts += 1
        try:
            await self._probe()
        except (TransportError, SecurityError) as error:
            self._needs_new_session |= isinstance(error, CredentialsRefused | SecurityError)
            self._has_server_error = isinstance(error, TimedOut) and error.code is not None
            self._attempt_failed(error, deadline)
            return False
        if self.generation:
            log.info("%s: connected again", self.name)
        self._lost.clear()
        return True

    def _pause_after(self, rounds: int) -> float:
        pause = super()._pause_after(rounds)
        return min(pause, MAX_FAILURE_PAUSE_SECONDS) if self._has_server_error else pause

    async def _wait_for_loss(self) -> None:
        """Probe after a time without answers. It is longer than a poll, so an idle consumer needs no probes."""
        interval = self.options.wait_seconds + min(self.options.wait_seconds, POLL_MARGIN_SECONDS)
        while self.is_connected:
            if (left := self.answered_at + interval - self._clock.monotonic()) > 0:
                await self._lost.wait(left)
                continue
            try:
                await self._probe()
            except (TransportError, SecurityError) as error:
                self._report_loss(error, self.generation)

    async def _probe(self) -> None:
        try:
            async with asyncio.timeout(CALL_SECONDS):
                if self._needs_new_session:
                    await self._start_session()
                await self._request("sqs", "GetQueueUrl", {"QueueName": self.options.prefix + PROBED_QUEUE})
        except TimeoutError:
            raise silent(self.name, CALL_SECONDS) from None
        except CredentialsRefused:
            raise
        except QueueMissing, AccessDenied, Blocked:
            self.answered_at = self._clock.monotonic()

    async def _start_session(self) -> None:
        """A new session reads the credentials again. botocore refreshes only those whose end it knows."""
        given = self._credentials
        credentials = await given() if isinstance(given, Source) else given
        await self._end_session()
        try:
            session = AwsSession(self.region, self.options.endpoint, credentials)
        except BotoCoreError as error:
            raise no_credentials(error) from None
        self._session_credentials = credentials
        self._clients = AwsClients(session, self.options.wait_seconds)
        self._needs_new_session = False

    async def _end_session(self) -> None:
        if self._clients is not None:
            await self._clients.close()
            self._clients = None

    # Closing

    async def finish_tasks(self, until: float) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout_at(until):
                while self._unfinished and self.is_connected:
                    await self._unfinished.wait()

    async def close(self) -> None:
        self.phase = Phase.CLOSED
        await self._stop_reconnecting()
        while self._unfinished:
            for task in self._unfinished:
                task.cancel()
            await self._unfinished.wait()
        await self._end_session()
