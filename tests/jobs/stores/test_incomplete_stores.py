"""A job store that lacks a part of the port is refused before any work, with the names of what it lacks."""

from typing import get_protocol_members
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

import acemq
from acemq import ConfigurationError, MemoryJobStore
from acemq.jobs import Jobs
from acemq.stores.jobs import JobStore
from acemq.testing import JobsHarness
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs.bench import Bench
from tests.contrib.django_depot import shell


class Without:
    """Forwards to a store, apart from some names."""

    def __init__(self, *lacking):
        self._store = MemoryJobStore()
        self._lacking = lacking

    def __getattr__(self, name):
        if name in self._lacking:
            raise AttributeError(name)
        return getattr(self._store, name)


@pytest.mark.parametrize("name", sorted(get_protocol_members(JobStore)))
def test_each_member_is_required(name):
    with pytest.raises(ConfigurationError, match=f"the job store Without lacks {name}; add"):
        Jobs(Without(name))


async def test_a_wrapper_that_forwards_everything_runs_jobs():
    async with Jobs(Without()) as jobs:
        handle = await jobs.task("nothing")(lambda: None).enqueue()
        await jobs.run("default", until_idle=True)
        assert (await handle.get()).state == "succeeded"


async def test_each_way_to_give_a_store_refuses_it():
    store = Without("signal", "hold_group")
    lacking = "lacks hold_group, signal;"
    async with acemq.connect("memory://") as mq:
        with pytest.raises(ConfigurationError, match=lacking):
            mq.jobs(store)
    with pytest.raises(ConfigurationError, match=lacking):
        JobsHarness(Jobs("memory://"), store=store)
    with pytest.raises(ConfigurationError, match=lacking):
        await Bench(JobStoreConformance()).begin(store)


IN_DJANGO = """
from acemq import ConfigurationError, MemoryJobStore
from acemq.contrib.django import get_jobs
from django.conf import settings

class Own(MemoryJobStore):
    signal = None

settings.TASKS["own"] = {"BACKEND": "acemq.contrib.django.TaskBackend", "OPTIONS": {"store": Own()}}
try:
    get_jobs("own")
except ConfigurationError as error:
    print(error)
"""


@pytest.mark.full
def test_django_refuses_it_with_its_settings(tmp_path):
    assert "the job store Own lacks signal;" in shell(f"sqlite:///{tmp_path}/depot.db", IN_DJANGO)


def test_what_a_subclass_inherits_from_the_protocol_is_lacking():
    class Own(JobStore):
        capabilities = MemoryJobStore().capabilities

        async def insert(self, jobs, *, repeated=False):
            return []

    lacking = sorted(get_protocol_members(JobStore) - {"capabilities", "insert"})
    with pytest.raises(ConfigurationError, match=f"lacks {', '.join(lacking)};"):
        Jobs(Own())


@pytest.mark.parametrize(
    ("capability", "lacking"),
    [
        ("transactional", "finish_in, finish_in_sync, insert_in, insert_in_sync, signal_in, signal_in_sync"),
        ("starts_at_fetch", "undo_starts"),
    ],
)
def test_a_capability_requires_its_methods(capability, lacking):
    store = MemoryJobStore()
    store.capabilities = replace(store.capabilities, **{capability: True})
    with pytest.raises(ConfigurationError, match=f"lacks {lacking};"):
        Jobs(store)


def test_another_kind_of_value_gets_no_list_and_is_not_shown():
    with pytest.raises(ConfigurationError, match="store must be a job store, not bytes") as refused:
        Jobs(b"postgresql://amy:secret@db/shop")
    assert "secret" not in str(refused.value)


def test_a_wrapper_is_told_that_the_protocol_hides_its_forwarding():
    class Wrapper(JobStore):
        def __getattr__(self, name):
            return getattr(MemoryJobStore(), name)

    with pytest.raises(ConfigurationError, match="Wrapper has only the empty methods"):
        Jobs(Wrapper())


def test_a_mock_is_accepted():
    assert Jobs(store := AsyncMock(spec=JobStore)).store is store
