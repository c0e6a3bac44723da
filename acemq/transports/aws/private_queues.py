"""Emulates exclusive queues.

SQS has none, so the transport deletes its own at the end, and those of crashed processes later.
"""

import asyncio
import logging
from contextlib import suppress

from acemq.core.headers import integer
from acemq.core.transport import QueueMissing
from acemq.errors import AcemqError

from .bindings import AwsBindings
from .directory import AwsTarget, all_of, with_legal_characters
from .reconnector import AwsReconnector

OWNER_TAG = "acemq:owner"
UNTIL_TAG = "acemq:until"
RENEWAL_SECONDS = 3_600
ABANDONED_AFTER_SECONDS = 86_400
MAX_STEM_LENGTH = 24
"""This many characters of a name are never cut."""

log = logging.getLogger("acemq.aws")


class PrivateQueues:
    def __init__(self, server: AwsReconnector, bindings: AwsBindings) -> None:
        self._server = server
        self._bindings = bindings
        self._owner = with_legal_characters(server.options.name.rpartition("@")[0] or server.options.name)[:128]
        """The name of the client, without its host."""
        self.urls: dict[str, str] = {}
        self._tasks: dict[str, asyncio.Task[None]] = {}

    def tags(self) -> dict[str, str]:
        return {OWNER_TAG: self._owner, UNTIL_TAG: str(self._now() + 2 * RENEWAL_SECONDS)}

    def add(self, name: str, url: str) -> None:
        if "renewal" not in self._tasks:
            self._tasks["renewal"] = self._server.track(self._keep_renewing())
        self.urls[name] = url
        # Such names end with the id of their process.
        stem = self._server.options.prefix + with_legal_characters(name.rpartition(".")[0])[:MAX_STEM_LENGTH]
        if (key := f"sweep {stem}") not in self._tasks:
            self._tasks[key] = self._server.track(self._delete_abandoned(stem))

    async def adopt(self, queue: AwsTarget) -> None:
        """Take over a queue that an earlier process of this client has left."""
        if queue.name not in self.urls and (await self._tags_of(queue.address)).get(OWNER_TAG) == self._owner:
            await self._server.ask("sqs", "TagQueue", QueueUrl=queue.address, Tags=self.tags())
            self.add(queue.name, queue.address)

    def stop(self) -> None:
        for task in self._tasks.values():
            task.cancel()

    async def delete_all(self) -> None:
        await all_of([self._delete(url) for url in self.urls.values()])

    async def _keep_renewing(self) -> None:
        while True:
            await asyncio.sleep(RENEWAL_SECONDS)
            for name, url in list(self.urls.items()):
                try:
                    await self._server.ask("sqs", "TagQueue", QueueUrl=url, Tags=self.tags())
                except AcemqError as error:
                    log.warning("queue %r was not marked as in use: %s; tried again in an hour", name, error)

    async def _delete_abandoned(self, stem: str) -> None:
        try:
            answer = await self._server.ask("sqs", "ListQueues", **{"QueueNamePrefix": stem} if stem else {})
            for url in set(answer.get("QueueUrls", ())) - set(self.urls.values()):
                with suppress(QueueMissing):
                    tags = await self._tags_of(url)
                    until = integer(tags.get(UNTIL_TAG))
                    if tags.get(OWNER_TAG) == self._owner and until and until + ABANDONED_AFTER_SECONDS < self._now():
                        await self._delete(url)
        except AcemqError as error:
            log.warning("the exclusive queues of ended processes were not deleted: %s", error)

    async def _delete(self, url: str) -> None:
        with suppress(QueueMissing):
            await self._bindings.delete_with_queue(url)

    async def _tags_of(self, url: str) -> dict[str, str]:
        return dict((await self._server.ask("sqs", "ListQueueTags", QueueUrl=url)).get("Tags", {}))

    def _now(self) -> int:
        return int(self._server.options.clock.now().timestamp())
