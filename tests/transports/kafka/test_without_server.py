"""URLs, the notes of commits, and what other transports make of the options for Kafka."""

import socket

import pytest
from hypothesis import given
from hypothesis import strategies as st

import acemq
from acemq import AcemqError, App, CapabilityError, ConfigurationError, From, Message, Topology, TopologyError
from acemq.transports.kafka import transport
from acemq.transports.kafka.admin import Commit
from acemq.transports.kafka.feed import MAX_NOTE_BYTES, FeedProgress, is_for_deleted_topic
from tests.services import free_ports
from tests.support.secret import PASSWORD
from tests.support.waiting import until


def test_a_url_names_several_nodes_and_settings_of_the_client():
    made = transport(f"kafkas://amy:{PASSWORD}@one,[::1]:9093/?sasl=SCRAM-SHA-512&compression.type=zstd")
    assert made.state.endpoint == "one:9092,[::1]:9093"
    assert made.address.settings == {"compression.type": "zstd"}


@pytest.mark.parametrize(
    ("rest", "text"),
    [
        ("", "has hosts"),
        ("one/orders", "no path"),
        ("one:port", "must be a number"),
        ("amy@one", "lacks a user or a password"),
        (f"amy:{PASSWORD}?x@one", "%3F"),
        ("one?acks=1", "could be lost"),
        ("one?enable.auto.commit=true", "only what is handled"),
        ("one?group.id=mine", "a group for each queue"),
        ("one?partitioner=random", "Java"),
        ("one?transactional.id=a", "Use an outbox"),
        ("one?sasl=plain", "needs a login"),
        ("one?sasl=kerberos", "must be one of"),
        *(
            (f"amy:{PASSWORD}@one?sasl=oauthbearer&sasl.oauthbearer.extensions={listed}", "must be a list")
            for listed in ("cluster", "auth%3Dx", "a%3D1,", "a_b%3D1", "a%3D%01")
        ),
        ("one?prefix=a:b", "letters of ASCII"),
        ("one?partitions=0", "between 1"),
        ("one?tls_verify=false", "kafkas://"),
        ("one?prefx=a", "known are prefix"),
    ],
)
def test_a_wrong_url_is_refused_with_its_reason(rest, text):
    with pytest.raises(AcemqError, match=text):
        transport(f"kafka://{rest}")


@given(st.dictionaries(st.integers(0, 300), st.integers(0, 20)), st.booleans())
def test_a_commit_keeps_the_open_records_and_their_counts(counts, is_owned):
    progress = FeedProgress(301, counts, is_owned)
    commit = progress.to_commit("id", "cluster")
    assert commit.offset == min(counts, default=301)
    assert FeedProgress.from_commit(commit, "id") == progress
    assert FeedProgress.from_commit(commit, "new") == FeedProgress(commit.offset)
    assert is_for_deleted_topic(commit, "new", "cluster")
    assert not is_for_deleted_topic(commit, "new", "mirror")
    assert not is_for_deleted_topic(commit, "id", "cluster")


def test_a_note_that_would_be_too_long_calls_no_open_record_finished():
    counts = dict.fromkeys(range(0, 20_000, 2), 1)
    commit = FeedProgress(20_000, counts).to_commit("id", "cluster")
    read = FeedProgress.from_commit(commit, "id")
    assert len(commit.note) <= MAX_NOTE_BYTES
    assert 0 < len(read.open) < len(counts)
    assert all(offset in read.open or offset >= read.end for offset in counts)


@pytest.mark.parametrize(
    "note",
    ["", "host-7", "acemq2 id [1,9]", "acemq1 id [1]", "acemq1 id [1,9,0]", "acemq1 id [1,-9]", "acemq1 id [1,9]"],
)
def test_of_another_programs_commit_only_the_offset_counts(note):
    assert FeedProgress.from_commit(Commit(7, note), "id") == FeedProgress(7)


async def test_in_memory_a_reader_of_a_topic_is_an_ordinary_ordered_queue():
    app, handled = App("memory://"), []
    app.declare(Topology().queue("orders", partitions=3).exchange("news", partitions=3, outside_readers=True))
    fraud = app.ordered("fraud.payments", int).reading("payments")

    @fraud.consume()
    async def check(message: Message[int]) -> None:
        handled.append(message.payload)

    async with app.lifespan():
        await fraud.send(1, key="a")
        await until(lambda: handled == [1])


async def test_other_transports_take_an_external_name_for_an_ordinary_one(tmp_path):
    for url in ("memory://", f"sqlite:///{tmp_path}/broker.db"):
        async with acemq.connect(url) as mq:
            for external in (True, False, True):
                await mq.declare(Topology().queue("alerts", external=external).exchange("news", external=external))
            await mq.send("alerts", 1)
            assert (await mq.pull("alerts", int)).payload == 1
            with pytest.raises(TopologyError, match="leave out its other options"):
                await mq.declare(Topology().queue("alerts", external=True, dead_letter=True))


async def test_reading_is_refused_on_a_broker_without_topics(tmp_path):
    async with acemq.connect(f"sqlite:///{tmp_path}/broker.db") as mq:
        with pytest.raises(CapabilityError, match=r"reading\('payments'\)"):
            await mq.ordered("fraud", int).reading("payments").declare()
        with pytest.raises(ConfigurationError, match="set the group's offsets"):
            await mq.ordered("fraud", int).reading("payments", start=From.offset(7)).declare()


@pytest.mark.full
async def test_the_pauses_do_not_grow_while_the_cluster_is_silent():
    """A pause of 30 s would keep a service standing for so long after a frozen cluster is back."""
    asked = []

    class Watched(acemq.Backoff, frozen=True):
        def pause(self, tries):
            asked.append(tries)
            return super().pause(tries)

    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"kafka://127.0.0.1:{silent.getsockname()[1]}"
        async with acemq.connect(url, wait=False, reconnect=Watched()):
            await until(lambda: len(asked) >= 2)
    assert set(asked) == {0}


async def test_an_identity_provider_that_is_away_is_not_taken_for_a_wrong_password():
    provider, broker = free_ports(2)
    oidc = f"sasl.oauthbearer.method=oidc&sasl.oauthbearer.token.endpoint.url=http://127.0.0.1:{provider}/token"
    with pytest.raises(acemq.AuthenticationError, match="Check that the identity provider") as raised:
        await acemq.connect(f"kafka://shop:{PASSWORD}@127.0.0.1:{broker}?sasl=oauthbearer&{oidc}")
    assert "password" not in str(raised.value)
    assert PASSWORD not in str(raised.value)
