"""The faults of dead letters, and the tracebacks that they carry."""

import weakref
from contextlib import asynccontextmanager

import pytest

import acemq
from acemq import ConfigurationError, Topology
from acemq.core import headers as h
from acemq.core.faults import fault_id
from acemq.core.message import failure_of
from acemq.core.transport import MessageTooLarge, Published, PublishResult
from acemq.engine.publishing.producer import Producer
from acemq.ops.messages import filters
from acemq.patterns.replay import faults, run
from tests.patterns.replay.failed_orders import CarrierError, address_of, fail_orders, ship


@asynccontextmanager
async def failed(count, handler=ship, url="memory://", **options):
    async with acemq.connect(url, **options) as mq:
        await fail_orders(mq, count, handler)
        yield mq


async def letter_of(handler=ship, **options):
    async with failed(1, handler, **options) as mq:
        return await mq.pull("orders.dlq", bytes)


async def test_three_causes_are_three_faults_and_one_is_replayed_alone():
    async with failed(20) as mq:
        replay = mq.replay("orders.dlq")
        found = await replay.faults()
        assert [(each.count, each.raised_in, each.text) for each in found] == [
            (12, f"{ship.__module__}:address_of", "'postcode'"),
            (6, f"{ship.__module__}:ship", "503 from the carrier: try again later"),
            (2, f"{ship.__module__}:ship", "409 from the carrier: a label for order # exists already"),
        ]
        assert (await replay.run(fault=found[1].fault)).replayed == 6
        assert await replay.faults() == [found[0], found[2]]
        assert h.FAILED_TRACE not in (await mq.pull("orders", int)).wire_headers
        with pytest.raises(ConfigurationError, match="not the id of a fault"):
            await replay.run(fault=found[0].fault[:8])


@pytest.mark.parametrize(
    ("one", "other", "is_same"),
    [
        ("no order 7", "no order 0b1c2d3e-abcd-4def-8123-456789abcdef", True),
        ("amy@example.org owes -1,200.50.", "ben.b@example.com owes 3.", True),
        ("duplicate key\n[parameters: amy]", "duplicate key\n[parameters: ben]", True),
        ("away: 'https://a.example/users/amy'", "away: 'https://a.example/users/ben/cards?x=y'", True),
        ("away: 'https://a.example/users/amy'", "away: 'https://b.example/users/amy'", False),
        ("'postcode'", "'street'", False),
        ("订单7已存在", "订单7已取消", False),
    ],
)
def test_only_numbers_ids_and_addresses_are_ignored(one, other, is_same):
    assert (fault_id(text=one) == fault_id(text=other)) is is_same


async def test_messages_beyond_the_most_faults_are_still_counted(monkeypatch):
    monkeypatch.setattr(faults, "MAX_FAULTS", 1)
    async with failed(10) as mq:
        replay = mq.replay("orders.dlq")
        await replay.run(5)
        found = await replay.faults()
    assert [(each.count, bool(each.fault)) for each in found] == [(1, True), (4, False)]


@pytest.mark.parametrize("error_text", [True, False])
async def test_a_traceback_has_no_text_but_the_reason(error_text):
    address = "amy@example.org"

    async def refuse(_):
        error = ValueError(address)
        error.add_note(address)
        raise error from KeyError(address)

    letter = await letter_of(refuse, error_text=error_text)
    assert "in refuse" in letter.failure.traceback
    assert str(letter.wire_headers).count(address) == (2 if error_text else 0)


async def test_a_replaced_error_shows_its_class_and_frames_but_not_its_text():
    salary = "91.500,00"

    async def refuse(_):
        try:
            float(salary)
        except ValueError as error:
            raise CarrierError("no number") from error

    letter = await letter_of(refuse)
    assert all(each in letter.failure.traceback for each in ("float(salary)", "ValueError", "CarrierError: no number"))
    assert salary not in str(letter.wire_headers)


async def test_a_long_traceback_keeps_its_causes_with_their_first_and_last_frames():
    def there(depth):
        return back(depth) if depth else address_of({})

    def back(depth):
        return there(depth - 1)

    async def descend(_):
        try:
            there(40)
        except KeyError as error:
            raise CarrierError("ü" * 5_000) from error

    traceback = (await letter_of(descend)).failure.traceback
    assert len(traceback.encode()) <= 4_000
    assert all(each in traceback for each in ("in descend", "[...]", "in address_of", "KeyError", "CarrierError: ü"))


async def test_a_copy_that_is_too_large_loses_only_its_traceback(monkeypatch):
    async def refuse_tracebacks(producer, copy, publish=Producer.publish_copy):
        if h.FAILED_TRACE in copy.headers:
            return PublishResult(outcome=Published.REFUSED, error=MessageTooLarge("too large", size=2, limit=1))
        return await publish(producer, copy)

    monkeypatch.setattr(Producer, "publish_copy", refuse_tracebacks)
    failure = (await letter_of()).failure
    assert (failure.reason, failure.traceback) == ("'postcode'", None)


async def test_a_traceback_of_an_earlier_failure_is_not_shown():
    headers = (await letter_of()).wire_headers
    again = failure_of({**headers, h.FAILED_AT: headers[h.FAILED_AT] + 1})
    assert (again.raised_in, again.traceback) == (None, None)


async def test_the_class_in_a_filter_needs_no_module():
    letter = await letter_of()
    tests = ("=KeyError", "=builtins.KeyError", "=Error", "=", "!=KeyError")
    assert [filters.parse(f"error-type{each}")(letter) for each in tests] == [True, True, False, False, False]


async def test_a_run_keeps_no_contents_of_the_messages_that_it_has_passed(tmp_path, monkeypatch):
    alive, counts = weakref.WeakSet(), []

    def refuse(message):
        alive.add(message.delivery)
        counts.append(len(alive))
        return False

    monkeypatch.setattr(run, "_SEARCH_BATCH_SIZE", 1)
    async with failed(10, url=f"sqlite:///{tmp_path}/mq.db") as mq:
        await mq.replay("orders.dlq").run(where=refuse)
        assert max(counts) <= 2
        assert sorted(each.payload for each in await mq.pull_many("orders.dlq", int, most=10)) == [*range(10)]


@pytest.fixture
def pulls(monkeypatch):
    pulls = []

    async def counted(*arguments, pull=run.pull_with_low_counts):
        pulls.append(arguments)
        return await pull(*arguments)

    monkeypatch.setattr(run, "pull_with_low_counts", counted)
    return pulls


async def test_a_run_pulls_ahead_although_it_selects_a_message_now_and_then(pulls):
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("orders", dead_letter=True))
        await mq.send_many("orders.dlq", range(400))
        await mq.replay("orders.dlq").run(where=lambda message: int(message.body) % 20 == 0)
        assert len(pulls) < 15
        replayed, left = [await mq.pull_many(queue, int, most=400) for queue in ("orders", "orders.dlq")]
        assert [each.payload for each in replayed] == [*range(0, 400, 20)]
        assert [each.payload for each in left] == [number for number in range(400) if number % 20]


async def test_a_run_pulls_ahead_among_refused_messages_and_keeps_its_limit(pulls):
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("orders", dead_letter=True))
        await mq.send_many("orders.dlq", range(300))
        result = await mq.replay("orders.dlq").run(1, where=lambda message: int(message.body) >= 250)
        assert (result.replayed, result.looked_at, len(pulls)) == (1, 251, 10)
        left = await mq.pull_many("orders.dlq", int, most=300)
        assert [each.payload for each in left] == [*range(250), *range(251, 300)]


async def test_many_faults_of_one_class_and_place_are_folded_and_selected_together():
    async def greet(message):
        if message.payload >= 60:
            address_of({})
        raise CarrierError(f"no answer for {'a' * (message.payload + 1)} today")

    async with failed(62, greet) as mq:
        replay = mq.replay("orders.dlq")
        folded, other = await replay.faults()
        assert (folded.count, folded.text, other.count) == (60, "no answer for # today", 2)
        assert (await replay.dry_run(where=filters.parse(f"fault!={folded.fault}"))).replayed == 2
        assert (await replay.run(fault=folded.fault)).replayed == 60
