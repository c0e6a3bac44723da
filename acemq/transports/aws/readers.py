"""Shows whether an ordered queue has consumers. SQS does not count them, so each keeps a tag on partition 0.

The tags have a few fixed names, because removing a tag would need another right.
"""

import asyncio
import logging
import random
from contextlib import suppress

from acemq.core.headers import integer
from acemq.core.transport import AccessDenied
from acemq.errors import AcemqError

from .reconnector import AwsReconnector

READER_TAGS = tuple(f"acemq:reader:{number}" for number in range(8))
"""Each has the second of the epoch until which its consumer counts as running."""
RENEWAL_SECONDS = 60
VALID_SECONDS = 150

log = logging.getLogger("acemq.aws")


async def live_readers(server: AwsReconnector, url: str) -> set[str]:
    """Return the tags of running consumers. A user who may not read tags finds none."""
    try:
        tags = (await server.ask("sqs", "ListQueueTags", QueueUrl=url)).get("Tags", {})
    except AccessDenied:
        return set()
    return {tag for tag in READER_TAGS if (integer(tags.get(tag)) or 0) > _now(server)}


async def show_reader(server: AwsReconnector, url: str, ended: asyncio.Event) -> None:
    """Keep a tag on the queue until `ended` is set."""
    taken = set[str]()
    with suppress(AcemqError):
        taken = await live_readers(server, url)
    tag = random.choice([each for each in READER_TAGS if each not in taken] or READER_TAGS)
    try:
        while not ended.is_set():
            await _set(server, url, tag, _now(server) + VALID_SECONDS)
            with suppress(TimeoutError):
                async with asyncio.timeout(RENEWAL_SECONDS):
                    await ended.wait()
        await _set(server, url, tag, 0)
    except AccessDenied as error:
        log.info("a deploy with more partitions cannot see the consumer of %s: %s", url, error)


async def _set(server: AwsReconnector, url: str, tag: str, until: int) -> None:
    try:
        await server.ask("sqs", "TagQueue", QueueUrl=url, Tags={tag: str(until)})
    except AccessDenied:
        raise
    except AcemqError as error:  # the state shows an outage
        log.debug("%s was not tagged: %s", url, error)


def _now(server: AwsReconnector) -> int:
    return int(server.options.clock.now().timestamp())
