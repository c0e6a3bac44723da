"""A step refuses with `raise`. If Python raises, it has crashed, and its outcome is unknown."""

import enum
import gzip
import importlib
import json
import zlib
from datetime import date
from decimal import Decimal
from unittest.mock import Mock
from xml.etree import ElementTree

import pydantic
import pytest
import requests

from acemq import (
    BatchPublishError,
    DecodeError,
    MemoryJobStore,
    PublishFailedError,
    ResponderError,
    RetryPolicy,
    Saga,
    StoreUnavailableError,
    Topology,
    UnroutableError,
    connect,
)
from acemq.jobs import Jobs
from acemq.testing import JobsHarness

Status = enum.Enum("Status", {"PAID": "paid"})
StatusCode = enum.Enum("StatusCode", ["DEADLINE_EXCEEDED", "FAILED_PRECONDITION"])


class Charge(pydantic.BaseModel):
    id: str


class NoSuchArticle(LookupError): ...


class RpcError(Exception):
    def code(self):
        return self.args[0]


def raising(error):
    def step():
        raise error

    return step


def look_up(refusal=None):
    try:
        return {}["id"]
    except KeyError:
        if refusal is None:
            raise
        raise refusal from None


def read_page():
    response = requests.Response()
    response._content = b"<html>Gateway Time-out</html>"
    return response.json()


CRASHES = {
    "no JSON": lambda: json.loads("<html>"),
    "no JSON, by requests": read_page,
    "no gzip": lambda: gzip.decompress(b"<html>"),
    "no zlib": lambda: zlib.decompress(b"<html>"),
    "a late import": lambda: importlib.import_module("no_such_client"),
    "a missing key": look_up,
    "a model": lambda: Charge(id=17),
    "a new value of an enum": lambda: Status("pending"),
    "an empty number": lambda: int(""),
    "an empty amount": lambda: Decimal(""),
    "another form of a date": lambda: date.fromisoformat("8.1.2027"),
    "no first item": lambda: next(iter(())),
    "no XML": lambda: ElementTree.fromstring("Gateway Time-out"),
    "an unreadable reply": raising(DecodeError("no JSON")),
    "a publish without a confirm": raising(PublishFailedError("lost")),
    "a batch without a confirm": raising(BatchPublishError([PublishFailedError("lost")])),
    "an enqueue without an answer": raising(StoreUnavailableError("silent", job_ids=["j-1"])),
    "a deadline of gRPC": raising(RpcError(StatusCode.DEADLINE_EXCEEDED)),
}
REFUSALS = {
    "a ValueError": raising(ValueError("over the limit")),
    "a KeyError": raising(KeyError("no such article")),
    "its own error for a KeyError": lambda: look_up(NoSuchArticle()),
    "a mock": Mock(side_effect=ValueError("declined")),
    "an unmarked reply": raising(ResponderError("out of stock")),
    "a publish without a queue": raising(UnroutableError("no queue", exchange="", routing_key="q")),
    "a refusal of gRPC": raising(RpcError(StatusCode.FAILED_PRECONDITION)),
}
CASES = CRASHES | REFUSALS


async def charge(case: str) -> None:
    CASES[case]()


@pytest.mark.parametrize("case", CASES)
async def test_only_a_crash_leaves_doubt(case):
    result = await Saga("order", str).step("charge", charge).run(case)
    assert (result.failed_step, result.is_in_doubt) == ("charge", case in CRASHES)


@pytest.mark.parametrize(
    ("case", "policy", "reason"),
    [
        ("a missing key", RetryPolicy.fixed(2, 1), "unresolved"),
        ("an unreadable reply", RetryPolicy.fixed(2, 1), "unresolved"),
        ("a missing key", RetryPolicy.none().except_for(KeyError), "compensated"),
        ("a KeyError", RetryPolicy.fixed(2, 1), "compensated"),
    ],
)
async def test_the_job_of_a_crashed_saga_is_unresolved_and_its_earlier_steps_are_undone(case, policy, reason):
    jobs, undone = Jobs(MemoryJobStore()), []

    async def reserve(case: str) -> None: ...

    async def release(case: str, reserved: None) -> None:
        undone.append(case)

    saga = Saga("order", str).step("reserve", reserve).undo(release).step("charge", charge)
    order = jobs.saga(saga, retry=policy)
    async with JobsHarness(jobs) as harness:
        ended = await harness.run(await order.enqueue(case))
    assert (ended.reason, undone) == (reason, [case])


@pytest.mark.parametrize(
    ("asked", "is_in_doubt"),
    [
        ("a missing key", True),
        ("an unreadable reply", True),
        ("an unwritable reply", True),
        ("a KeyError", False),
        (17, False),
    ],
)
async def test_a_responder_judges_its_own_error(asked, is_in_doubt):
    async def answer(case: str) -> object:
        return CASES.get(case, object)()

    async with connect("memory://") as mq:
        await mq.declare(Topology().queue("payments"))

        async def ask(_: str) -> None:
            await mq.request("", "payments", asked, int)

        async with mq.respond("payments", str, answer):
            result = await Saga("order", str).step("charge", ask).run("o-1")
    assert (type(result.error), result.is_in_doubt) == (ResponderError, is_in_doubt)
