"""The conformance suite on the strict stub, on the same stub with throttling and disorder, and on moto."""

from datetime import timedelta
from importlib.metadata import version
from typing import ClassVar

import pytest

import acemq
from acemq.core.transport import Transport
from acemq.testing.conformance import TcpFaults, Timing, TransportConformance
from acemq.testing.conformance.hooks import Impossible
from acemq.transports.aws import transport
from tests.transports.aws.stub import REGION, Unruly

BROKEN = "what was meant to be there"
BROKEN_ENVELOPE = {"acemq.envelope": {"DataType": "String", "StringValue": "no envelope"}}
WRONG_SECRET = "not-the-secret"


def scenarios(*numbers: int) -> frozenset[str]:
    return frozenset(f"C-{number:03}" for number in numbers)


TIMED = scenarios(70, *range(79, 91), 122, 126)
"""Scenarios that measure delays and leases, which SQS counts in whole seconds."""
LOSE_RECEIVES = scenarios(78, 92, 99, 103, 104, 107)
"""Scenarios that wait for the lease of messages that a cut poll has taken."""
WAITING = TIMED | scenarios(10, 76, 78, 92, 99, 101, 102, 103, 104, 107, 111, 136, 137)
LARGE = scenarios(12, 19, 28, 40, 42, 45, 46, 47, 49, 50, 51, 57, 58, 59, 77, 109, 110, 125, 127, 134, 135)
"""Scenarios with many calls."""
WATCHING = scenarios(2, 21, 22, 27, 29, 35, 56, 61, 62, 72, 73, 74, 91)
"""Scenarios that spend most of their time to see that nothing more happens, or that measure a time."""


class AwsFaults(TcpFaults):
    async def wipe(self) -> None:
        raise Impossible("an account is not emptied by accident, so the transport declares nothing again")

    async def block(self, on: bool) -> None:
        raise Impossible("AWS throttles single calls, and blocks no publisher")


class OnAws(TransportConformance):
    version = acemq.__version__
    text_only = True
    documented: ClassVar = {
        "duplicates without a failure": "possible",
        "messages of one publisher stay in order": "FIFO queue, per key",
        "longest delay of a publish": "half the retention",
        "lost queues are declared again": "no",
        "consuming while publishing is blocked": "never blocked",
    }

    @pytest.fixture(autouse=True)
    def pace(self, request: pytest.FixtureRequest) -> None:
        self.scenario = scenario = request.function.scenario.id
        step = timedelta(seconds=1 if scenario in TIMED else 0.1)
        self.timing = Timing(step=step, late=timedelta(seconds=2), settle=timedelta(seconds=10))
        self.queues = {"lease": timedelta(seconds=5)} if scenario in LOSE_RECEIVES else {}

    def make(self, **options: object) -> Transport:
        if self.scenario == "C-114":
            raise Impossible("SQS also purges unacknowledged messages")
        return self.tcp.behind(lambda url: transport(f"sqs://{REGION}?wait=1&endpoint={url}", **options))

    def faults(self) -> TcpFaults:
        return self.tcp

    def unverified(self) -> Transport:
        raise Impossible("certificates are always checked")

    async def put_raw(self, queue: str, body: bytes) -> None:
        self.send(queue, MessageBody=body.decode())

    async def put_malformed(self, queue: str) -> bytes:
        self.send(queue, MessageBody=BROKEN, MessageAttributes=BROKEN_ENVELOPE)
        return BROKEN.encode()


class OnStub(OnAws):
    slow = WAITING | LARGE | WATCHING

    @pytest.fixture(autouse=True)
    def between(self, stub, request):
        self.stub = stub
        scenario = request.function.scenario.id
        if scenario == "C-010":
            stub.sqs.longest_poll = 20
        if scenario == "C-106":  # it declares a deleted queue again, which SQS allows after a minute
            stub.always["CreateQueue"] = self.a_minute_later
        with AwsFaults(stub.endpoint, restart=stub.cut) as self.tcp:
            yield

    async def a_minute_later(self, parameters, carry_out):
        self.stub.sqs.skipped_seconds += 60
        return await carry_out(parameters)

    def server(self) -> str:
        return "a strict stub of SQS and SNS"

    def no_access(self) -> tuple[Transport, str]:
        return self.make(credentials=acemq.Credentials("stranger", WRONG_SECRET)), WRONG_SECRET

    def send(self, queue: str, **message: object) -> None:
        self.stub.run(self.stub.sqs.SendMessage, queue, **message)


@pytest.mark.full
@pytest.mark.ci
class TestStub(OnStub):
    label = "aws"


@pytest.mark.full
class TestUnrulyStub(OnStub):
    label = "aws, unruly stub"

    @pytest.fixture(autouse=True)
    def unruly(self, stub, request):
        if request.function.scenario.id in WAITING - scenarios(80, 86, 88, 122):
            pytest.skip("it mostly waits, and the orderly stub runs it")
        Unruly(stub)


@pytest.mark.full
class TestMoto(OnAws):
    label = "aws, moto"

    @pytest.fixture(autouse=True)
    def between(self, moto):
        self.moto = moto
        with AwsFaults(moto.endpoint) as self.tcp:
            yield

    def make(self, **options: object) -> Transport:
        if self.scenario in scenarios(12, 58, 59, 77, 109):
            raise Impossible("moto is too slow for a queue of 200 messages")
        if self.scenario == "C-111":
            raise Impossible("its 100 empty polls last a second each, which only the stub shortens")
        if self.scenario in scenarios(92, 104):
            raise Impossible("moto loses its data at a restart")
        return super().make(**options)

    def server(self) -> str:
        return f"moto {version('moto')}"

    def no_access(self) -> tuple[Transport, str]:
        raise Impossible("moto accepts all credentials")

    def send(self, queue: str, **message: object) -> None:
        sqs = self.moto.client("sqs")
        sqs.send_message(QueueUrl=sqs.get_queue_url(QueueName=queue)["QueueUrl"], **message)
        sqs.close()
