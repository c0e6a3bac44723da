"""All ways to send follow the same rules, with and without an interceptor."""

import asyncio
import re

import pytest

import acemq
from acemq import BatchPublishError, Draft, Envelope, MovableClock, PublishInterceptor, Topology
from acemq.engine.connection import runtime_of
from acemq.transports.memory import MemoryBroker, Profile
from acemq.transports.memory.faults import delay
from tests.engine.telemetry.recorded import points, reader, spans  # noqa: F401
from tests.support.tiers import full_after
from tests.support.waiting import until

ENVELOPE = Envelope.of("order", headers={"tenant": "a"})
OPTIONS = [
    {},
    {"headers": {"tenant": "a"}, "type": "order", "version": 2, "correlation_id": 7},
    {"headers": {"x-acemq-id": "mine"}},
    {"message_id": "m-1"},
    {"envelope": ENVELOPE},
    {"envelope": ENVELOPE, "type": "order"},
    {"type": 7},
    {"prioriy": 1},
    {"priority": 2},
    {"priority": 9},
    {"expires_in": 60},
    {"expires_in": 1, "delay": 5},
    {"delay": 0.5},
    {"delay": 5_000},
    {"delay": 5, "priority": 2},
    {"delay": 5, "headers": {"tenant": "a"}},
    {"content_type": "text/plain"},
    {"content_type": "application/unknown"},
    {"mandatory": False, "persistent": False},
    {"reply_to": "replies"},
    {"transaction": None},
    {"codec": None},
]
WAYS = {
    "send": lambda mq, queue, payload, options: mq.send(queue, payload, **options),
    "send_many": lambda mq, queue, payload, options: mq.send_many(queue, ["first", payload], **options),
    "publish_batch": lambda mq, queue, payload, options: mq.publish_batch([Draft("", queue, payload, **options)]),
}
RANDOM = re.compile(r"[0-9a-f-]{36,}|took=[^)]*")


class Watches(PublishInterceptor):
    def __init__(self):
        self.begun = []
        self.ended = []

    def before_publish(self, draft):
        self.begun.append(draft.envelope.id)

    def after_publish(self, draft, receipt):
        self.ended.append(draft.envelope.id)

    publish_failed = after_publish


def record_writes(mq):
    transport = runtime_of(mq).transport
    publish = transport.publish
    written = []

    def recording(batch, **options):
        written.extend(batch)
        return publish(batch, **options)

    transport.publish = recording
    return written


@pytest.mark.parametrize("profile", [Profile.FULL, Profile.RABBITMQ, Profile.AWS], ids=lambda profile: profile.name)
@pytest.mark.parametrize("way", full_after(1, WAYS))
async def test_an_interceptor_that_does_nothing_changes_no_result_message_or_span(name, spans, way, profile):  # noqa: F811
    cases = [("orders", "text", options) for options in OPTIONS]
    cases += [("orders", object(), {}), ("missing", "text", {}), ("", "text", {})]
    clock = MovableClock()
    watches = Watches()
    runs = []
    for number, interceptors in enumerate([[], [PublishInterceptor()], [watches]]):
        MemoryBroker.named(f"{name}-{number}", profile=profile)
        async with acemq.connect(f"memory://{name}-{number}", interceptors=interceptors, clock=clock) as mq:
            await mq.declare(Topology().queue("orders", priorities="lanes"))
            written = record_writes(mq)
            runs.append([])
            for case in cases:
                try:
                    result = await WAYS[way](mq, *case)
                except Exception as error:
                    result = (error, getattr(error, "results", None))
                ended = [(span.name, sorted(span.attributes.items())) for span in spans.get_finished_spans()]
                runs[-1].append(RANDOM.sub("", repr((result, written, ended, runtime_of(mq).producer.sent))))
                written.clear()
                spans.clear()

    assert "Outgoing(" in runs[0][0]
    assert runs[0] == runs[1] == runs[2]
    assert watches.begun == watches.ended


@pytest.fixture(params=[False, True], ids=["direct", "intercepted"])
async def mq(request, name):
    async with acemq.connect(f"memory://{name}", interceptors=[Watches()] if request.param else []) as mq:
        await mq.declare(Topology().queue("orders"))
        yield mq


@pytest.mark.parametrize("way", WAYS)
async def test_a_payload_that_cannot_be_encoded_counts_as_refused(reader, mq, way):  # noqa: F811
    with pytest.raises((acemq.EncodeError, BatchPublishError)):
        await WAYS[way](mq, "orders", object(), {})

    assert {tags["outcome"]: total for tags, total in points(reader)["acemq.publish.total"]}["refused"] == 1


@pytest.mark.parametrize("way", WAYS)
async def test_a_publish_that_is_cancelled_after_its_write_counts_as_failed(reader, mq, name, way):  # noqa: F811
    MemoryBroker.named(name).faults.next("publish", delay(60))
    written = record_writes(mq)
    sending = asyncio.create_task(WAYS[way](mq, "orders", 1, {}))
    await until(lambda: written)
    sending.cancel()
    with pytest.raises(asyncio.CancelledError):
        await sending

    assert [tags["outcome"] for tags, _ in points(reader)["acemq.publish.total"]] == ["failed"]


async def test_each_payload_is_encoded_before_the_next_one_is_read(mq):
    def rows():
        row = {}
        for row["n"] in range(3):
            yield row

    await mq.send_many("orders", rows())

    assert [each.payload["n"] for each in await mq.pull_many("orders", dict)] == [0, 1, 2]


async def test_a_question_without_an_answer_is_refused_with_that_reason(mq, monkeypatch):
    monkeypatch.setattr(runtime_of(mq).producer.lanes, "_exists", lambda _: asyncio.Future())

    with pytest.raises(acemq.PublishRefusedError, match="nothing was written: no answer within"):
        await mq.send("unknown", 1, priority=1)


async def test_a_draft_that_is_sent_again_keeps_its_id_and_gets_its_whole_lifetime(mq):
    written = record_writes(mq)
    draft = Draft("", "orders", 1, expires_in=60)
    await mq.publish_batch([draft])
    await asyncio.sleep(30)
    await mq.publish_batch([draft])

    first, again = written
    assert first.message_id == again.message_id == draft.envelope.id
    assert again.headers["x-acemq-published-at"] >= again.headers["x-acemq-first-seen"] + 29_000


async def test_a_cancellation_in_one_hook_ends_the_batch_and_is_told_to_the_hooks_of_the_others(mq):
    failed = []

    class Hangs(PublishInterceptor):
        async def after_publish(self, draft, receipt):
            sending.cancel()
            await asyncio.Future()

        def publish_failed(self, draft, error):
            failed.append((draft.payload, type(error)))

    mq.intercept(Hangs())
    sending = asyncio.create_task(mq.send_many("orders", range(3)))
    with pytest.raises(asyncio.CancelledError):
        await sending

    assert failed == [(1, asyncio.CancelledError), (2, asyncio.CancelledError)]


class Runs(PublishInterceptor):
    def __init__(self, before_publish):
        self.before_publish = before_publish


async def test_a_list_is_sent_as_it_was_at_the_call(mq):
    buffer = [1, 2, 3]
    mq.intercept(Runs(lambda draft: buffer.clear()))

    assert len(await mq.send_many("orders", buffer)) == 3


async def test_a_hook_may_make_the_bytes_for_a_content_type_without_a_codec(mq):
    with pytest.raises(acemq.ConfigurationError, match="no codec"):
        await mq.send_many("orders", [1], content_type="image/png")
    mq.intercept(Runs(lambda draft: setattr(draft, "payload", b"1")))

    assert len(await mq.send_many("orders", [1], content_type="image/png")) == 1


async def test_a_draft_with_the_envelope_of_the_handled_message_is_no_first_publish(mq):
    async def forward(message):
        draft = Draft("", "copies", 1)
        draft.envelope = message.envelope
        await mq.publish_batch([draft])

    await mq.declare(Topology().queue("copies"))
    written = record_writes(mq)
    await mq.send("orders", 1)
    async with mq.consume("orders", int, forward):
        await until(lambda: len(written) == 2)

    assert [each.is_first for each in written] == [True, False]
