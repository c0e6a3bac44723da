"""The counts of `benches.traffic`, against a server that the test plays itself."""

import socket
from contextlib import ExitStack
from urllib.parse import urlsplit

import pytest

from benches.traffic import Traffic


@pytest.fixture
def link():
    """Give a function that opens connections through a `Traffic`, each as the client's and the server's socket."""
    with ExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))

        def open_links(scheme, count=1):
            traffic = stack.enter_context(Traffic(f"{scheme}://127.0.0.1:{listener.getsockname()[1]}"))
            address = ("127.0.0.1", urlsplit(traffic.url).port)
            pairs = [(socket.create_connection(address), listener.accept()[0]) for _ in range(count)]
            return traffic, *(tuple(map(stack.enter_context, pair)) for pair in pairs)

        yield open_links


def say(sender, receiver, *chunks):
    for chunk in chunks:
        sender.sendall(chunk)
        assert receiver.recv(len(chunk), socket.MSG_WAITALL) == chunk


def amqp_method(class_id, method_id):
    return b"\x01\0\x01\0\0\0\x04" + class_id.to_bytes(2) + method_id.to_bytes(2) + b"\xce"


def test_all_that_a_client_sends_before_an_answer_is_one_request(link):
    traffic, (client, server) = link("postgresql")
    for _ in range(3):
        say(client, server, b"parse", b"execute")
        say(server, client, b"rows", b"ready")

    assert (traffic.counts["requests"], traffic.connections) == (3, 1)
    client.close()
    assert server.recv(1) == b""


def test_on_rabbitmq_each_method_counts_however_it_is_split_and_no_heartbeat(link):
    traffic, (client, server) = link("amqp")
    opening, heartbeat = amqp_method(20, 10), b"\x08\0\0\0\0\0\0\xce"
    say(client, server, b"AMQP\0\0\x09\x01", opening[:5], opening[5:] + heartbeat + amqp_method(50, 10))
    say(server, client, amqp_method(20, 11) + amqp_method(20, 40))

    assert traffic.counts["requests"] == 3


def test_on_kafka_each_frame_counts(link):
    traffic, (client, server) = link("kafka")
    say(client, server, b"\0\0\0\x02ab\0\0", b"\0\x01c\0\0\0\x09unended")

    assert traffic.counts["requests"] == 2
