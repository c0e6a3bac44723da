"""A call that a user guesses from a similar object gets an error that names the right one."""

import copy
import inspect
import re
from contextlib import AbstractAsyncContextManager, AbstractContextManager

import pytest
from sqlalchemy import create_engine

import acemq
from acemq import DbIdempotencyStore, DbOutboxStore
from tests.support.handlers import double


@pytest.fixture
async def made(tmp_path):
    engine = create_engine(f"sqlite:///{tmp_path / 'shop.db'}")
    store = DbOutboxStore(engine)
    async with acemq.connect("memory://") as mq:
        yield {
            "ordered": mq.ordered("ledger", int).partitions(8),
            "pipeline": mq.pipeline("review", int).step("double", double),
            "outbox": mq.outbox(store),
            "store": store,
            "inbox": DbIdempotencyStore(engine),
            "ordered of an App": acemq.App().ordered("ledger", int),
            "pipeline of an App": acemq.App().pipeline("review", int),
        }


@pytest.mark.parametrize(
    ("kind", "guess", "right"),
    [
        *(("ordered", each, ".declare()") for each in ("send", "send_many", "consume", "declared", "start")),
        ("ordered", "hold_keys", "app.ordered(…).hold_keys()"),
        *(("pipeline", each, ".start()") for each in ("send", "declare", "declared")),
        ("ordered of an App", "declare", "its App does that"),
        ("pipeline of an App", "start", "its App does that"),
        ("outbox", "send", "outbox.bind(session).send(…)"),
        ("outbox", "start", "outbox.relay()"),
        ("outbox", "create_tables", "outbox.store.create()"),
        ("store", "create_tables", "store.create()"),
        ("inbox", "create_tables", "store.create()"),
        ("store", "bind", "mq.outbox(store).bind(session)"),
        ("store", "relay", "mq.outbox(store).relay()"),
    ],
)
async def test_a_guessed_method_names_the_right_call(made, kind, guess, right):
    with pytest.raises(AttributeError, match=f"has no attribute '{guess}': .*{re.escape(right)}"):
        getattr(made[kind], guess)
    assert not hasattr(made[kind], guess)


async def test_a_container_of_services_does_not_take_an_outbox_for_something_to_enter(made):
    assert not isinstance(made["outbox"], AbstractAsyncContextManager | AbstractContextManager)


async def test_a_framework_does_not_take_an_outbox_for_something_to_await(made):
    assert not inspect.isawaitable(made["outbox"])


@pytest.mark.parametrize("kind", ["ordered", "pipeline", "outbox", "store"])
async def test_another_name_gets_the_usual_error_and_a_copy_works(made, kind):
    with pytest.raises(AttributeError, match=r"object has no attribute 'partition'$") as raised:
        _ = made[kind].partition
    assert (raised.value.name, raised.value.obj) == ("partition", made[kind])  # Python suggests a name from these.
    assert type(copy.copy(made[kind])) is type(made[kind])
