"""The table of confirms: every publish gets its own answer, and only one."""

import random

import pytest

from acemq.core.transport import Nacked, NotConnected, Outgoing, Published, PublishResult, TimedOut, Unroutable
from acemq.transports.rabbitmq.confirms import MAX_EXPIRED_PUBLISHES, PendingBatch, UnconfirmedPublishes

ROUTED, UNROUTABLE, FAILED, REFUSED = Published.ROUTED, Published.UNROUTABLE, Published.FAILED, Published.REFUSED


def message(message_id: str = "m", key: str = "k", mandatory: bool = True) -> Outgoing:
    return Outgoing(
        exchange="",
        routing_key=key,
        body=b"",
        headers={},
        message_id=message_id,
        content_type=None,
        mandatory=mandatory,
    )


def published(confirms: UnconfirmedPublishes, *batch: Outgoing, deadline: float = 10.0) -> PendingBatch:
    pending = PendingBatch(batch, deadline)
    for index in range(len(batch)):
        confirms.add(pending, index)
    return pending


def outcomes(pending: PendingBatch) -> list[Published | None]:
    return [result.outcome if result is not None else None for result in pending.results]


def test_multiple_answers_all_up_to_its_tag() -> None:
    confirms = UnconfirmedPublishes()
    pending = published(confirms, *[message()] * 5)
    confirms.on_confirm(3, multiple=True, positive=True)
    assert outcomes(pending) == [ROUTED] * 3 + [None] * 2
    assert (confirms.pending_count, pending.unresolved) == (2, 2)


def test_multiple_answers_all_up_to_a_tag_that_was_answered_itself() -> None:
    confirms = UnconfirmedPublishes()
    pending = published(confirms, *[message()] * 5)
    confirms.on_confirm(3, multiple=False, positive=True)
    confirms.on_confirm(3, multiple=True, positive=True)
    assert outcomes(pending) == [ROUTED] * 3 + [None] * 2
    confirms.on_confirm(0, multiple=True, positive=True)
    assert outcomes(pending) == [ROUTED] * 5
    assert confirms.pending_count == 0


def test_a_negative_answer_is_a_failure() -> None:
    confirms = UnconfirmedPublishes()
    pending = published(confirms, message(), message())
    confirms.on_confirm(2, multiple=False, positive=False)
    confirms.on_confirm(1, multiple=False, positive=True)
    assert outcomes(pending) == [ROUTED, FAILED]
    failed = pending.results[1]
    assert failed is not None
    assert isinstance(failed.error, Nacked)


def test_answers_in_any_order_are_each_their_own() -> None:
    order = random.Random(11)
    for _ in range(50):
        confirms = UnconfirmedPublishes()
        count = 40
        calls = [published(confirms, message()) for _ in range(count)]
        wanted: list[Published | None] = [None] * count
        tags = list(range(1, count + 1))
        order.shuffle(tags)
        while tags:
            tag, multiple, positive = tags.pop(), order.random() < 0.2, order.random() < 0.8
            for at in range(tag) if multiple else [tag - 1]:
                wanted[at] = wanted[at] or (ROUTED if positive else FAILED)
            confirms.on_confirm(tag, multiple, positive)
            assert [outcomes(pending)[0] for pending in calls] == wanted
            assert confirms.pending_count == wanted.count(None)


def test_answers_to_unknown_tags_change_nothing() -> None:
    confirms = UnconfirmedPublishes()
    pending = published(confirms, message())
    confirms.on_confirm(7, multiple=False, positive=True)
    assert outcomes(pending) == [None]
    confirms.on_confirm(1, multiple=False, positive=True)
    confirms.on_confirm(1, multiple=False, positive=False)
    assert outcomes(pending) == [ROUTED]


def test_a_return_is_its_own_publishs_of_one_id_and_place() -> None:
    confirms = UnconfirmedPublishes()
    good, bad = published(confirms, message("same", "good")), published(confirms, message("same", "bad"))
    silent = published(confirms, message("same", "bad", mandatory=False))
    confirms.on_return(Unroutable("one"), ("", "bad"), "same")
    confirms.on_confirm(3, multiple=True, positive=True)
    assert [outcomes(pending) for pending in (good, bad, silent)] == [[ROUTED], [UNROUTABLE], [ROUTED]]


def test_of_publishes_that_are_alike_each_return_takes_the_next() -> None:
    confirms = UnconfirmedPublishes()
    pending = published(confirms, *[message("same", "bad")] * 3)
    first, second = Unroutable("first"), Unroutable("second")
    confirms.on_return(first, ("", "bad"), "same")
    confirms.on_confirm(1, multiple=False, positive=True)
    confirms.on_return(second, ("", "bad"), "same")
    confirms.on_confirm(3, multiple=True, positive=True)
    assert outcomes(pending) == [UNROUTABLE, UNROUTABLE, ROUTED]
    assert [result.error for result in pending.results if result is not None] == [first, second, None]


def test_a_return_out_of_order_is_its_own_publishs_too() -> None:
    confirms = UnconfirmedPublishes()
    pending = published(confirms, message("a"), message("b"), message("c"))
    confirms.on_return(Unroutable("b"), ("", "k"), "b")
    confirms.on_return(Unroutable("a"), ("", "k"), "a")
    confirms.on_confirm(3, multiple=True, positive=True)
    assert outcomes(pending) == [UNROUTABLE, UNROUTABLE, ROUTED]


def test_a_return_that_fits_no_publish_changes_nothing() -> None:
    confirms = UnconfirmedPublishes()
    pending = published(confirms, message("a"))
    confirms.on_return(Unroutable("?"), ("", "k"), "b")
    confirms.on_return(Unroutable("?"), ("x", "k"), "a")
    confirms.on_return(Unroutable("?"), ("", "k"), None)
    confirms.on_confirm(1, multiple=False, positive=True)
    assert outcomes(pending) == [ROUTED]


def test_what_is_out_of_time_fails_once_and_a_late_answer_is_dropped() -> None:
    confirms = UnconfirmedPublishes()
    early, late = published(confirms, message("same"), deadline=5), published(confirms, message("same"), deadline=9)
    assert confirms.expire(5) == 9
    assert (outcomes(early), outcomes(late)) == ([FAILED], [None])
    assert (confirms.pending_count, confirms.expired_count) == (1, 1)
    result = early.results[0]
    assert result is not None
    assert isinstance(result.error, TimedOut)
    # Its return and its confirm come late, and are not taken for those of the publish behind it.
    confirms.on_return(Unroutable("late"), ("", "k"), "same")
    confirms.on_confirm(1, multiple=False, positive=True)
    confirms.on_confirm(2, multiple=False, positive=True)
    assert (outcomes(early), outcomes(late)) == ([FAILED], [ROUTED])
    assert (confirms.pending_count, confirms.expired_count) == (0, 0)
    assert confirms.expire(99) is None


def test_the_end_of_the_channel_answers_everything() -> None:
    confirms = UnconfirmedPublishes()
    pending = published(confirms, message("a"), message("b"))
    confirms.on_confirm(1, multiple=False, positive=True)
    confirms.fail_all(lambda message: PublishResult(FAILED, NotConnected(message.message_id)))
    assert outcomes(pending) == [ROUTED, FAILED]
    assert str(pending.results[1].error if pending.results[1] else "") == "b"
    assert confirms.pending_count == 0


async def test_a_call_wakes_once_its_last_message_is_answered() -> None:
    import asyncio

    confirms = UnconfirmedPublishes()
    pending = published(confirms, message(), message())
    waiting = asyncio.ensure_future(pending.wait(asyncio.get_running_loop()))
    await asyncio.sleep(0)
    confirms.on_confirm(1, multiple=False, positive=True)
    await asyncio.sleep(0)
    assert not waiting.done()
    confirms.on_confirm(2, multiple=False, positive=True)
    assert [result.outcome for result in await waiting] == [ROUTED, ROUTED]


async def test_a_cancelled_call_keeps_its_place_until_the_answer() -> None:
    import asyncio

    confirms = UnconfirmedPublishes()
    waiting = asyncio.ensure_future(published(confirms, message()).wait(asyncio.get_running_loop()))
    await asyncio.sleep(0)
    waiting.cancel()
    with pytest.raises(asyncio.CancelledError):
        await waiting
    assert confirms.pending_count == 1
    idle = asyncio.ensure_future(confirms.wait_until_idle())
    await asyncio.sleep(0)
    confirms.on_confirm(1, multiple=False, positive=True)
    await idle
    assert confirms.pending_count == 0


def test_what_was_refused_is_refused_for_good() -> None:
    pending = PendingBatch([message(key="a"), message(key="b")], 1)
    pending.refuse_from(1, NotConnected("no link"))
    assert (outcomes(pending), pending.unresolved) == ([None, REFUSED], 1)


def test_publishes_that_are_never_answered_keep_nothing_but_themselves_and_of_them_the_last() -> None:
    confirms, count = UnconfirmedPublishes(), 2 * MAX_EXPIRED_PUBLISHES
    for tag in range(1, 2 * count, 2):
        published(confirms, message("stuck"), deadline=1.0)
        published(confirms, message())
        confirms.on_confirm(tag + 1, multiple=False, positive=True)
        if tag % 1_000 == 1:
            confirms.expire(2.0)
            assert confirms.expired_in_row <= 500, "others are answered: the link is well"
    confirms.expire(2.0)
    assert (confirms.pending_count, confirms.expired_count) == (0, MAX_EXPIRED_PUBLISHES)
    for _ in range(MAX_EXPIRED_PUBLISHES):
        published(confirms, message("stuck"), deadline=1.0)
    confirms.expire(2.0)
    assert confirms.expired_in_row >= MAX_EXPIRED_PUBLISHES
