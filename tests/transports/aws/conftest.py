"""No test here can reach AWS: each has dummy credentials, and none of the machine's settings."""

import os

import pytest
import trustme

from acemq.transports.aws import bindings, capabilities
from tests.services import free_ports
from tests.services.moto import Moto, aws_environment
from tests.transports.aws.client import client_of
from tests.transports.aws.stub import Stub


@pytest.fixture(scope="session")
def closed_endpoint():
    """For a client that a test forgets to give its endpoint."""
    return f"http://127.0.0.1:{free_ports(1)[0]}"


@pytest.fixture(scope="session")
def one_authority(tmp_path_factory):
    """Each client reads the certificates that it trusts, also for HTTP. All usual ones take longer than most tests."""
    path = str(tmp_path_factory.mktemp("aws") / "ca.pem")
    trustme.CA().cert_pem.write_to_path(path)
    return path


@pytest.fixture(autouse=True)
def only_loopback(monkeypatch, closed_endpoint, one_authority):
    for variable in [each for each in os.environ if each.startswith("AWS_")]:
        monkeypatch.delenv(variable)
    for variable, value in aws_environment(closed_endpoint).items():
        monkeypatch.setenv(variable, value)
    monkeypatch.setenv("AWS_CA_BUNDLE", one_authority)


@pytest.fixture(autouse=True)
def short_pauses(monkeypatch):
    """The servers of the tests apply a change at once."""
    monkeypatch.setattr(capabilities, "NEW_QUEUE_SECONDS", 0)
    monkeypatch.setattr(bindings, "READ_BACK_SECONDS", 0.01)


@pytest.fixture(scope="session")
def moto():
    """The server that all tests share."""
    with Moto.obtain() as server:
        yield server


@pytest.fixture
def moto_url(moto, name):
    """A URL whose queues and topics no other test sees."""
    return f"{moto.url}&wait=1&prefix={name[-8:]}-"


@pytest.fixture
def stub():
    with Stub() as server:
        server.sqs.longest_poll = 0.1
        yield server


@pytest.fixture
async def client(stub):
    """A transport on the stub, with the standard queue `q`."""
    async with client_of(stub.url) as opened:
        await opened.queue()
        stub.calls.clear()
        yield opened
