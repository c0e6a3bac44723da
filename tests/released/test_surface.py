"""Programs written against a released version keep working: nothing that they can use is gone."""

import asyncio
import json
import pickle
import shutil
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

import pytest

import acemq
from acemq import Ack, Topology
from acemq._util import released as _released
from tests.released import surface
from tests.waiting import until

SCRIPT = Path(surface.__file__)
ROOT = Path(__file__).parents[2]

URLS = [
    "memory://",
    "memory://name",
    "amqp://guest:guest@host:5672/vhost",
    "amqp://one,two:5673/",
    "amqps://host/%2Fvhost?heartbeat=30",
    "sqlite:///messages.db",
    "sqlite:////absolute/messages.db?durability=process",
    "sqlite:///messages.db?create_schema=false",
    "postgresql://user@host/database?schema=mq&prefix=mq_&create_schema=true",
    "postgresql+asyncpg://user@host:5433/database?listen=false&pool=20",
    "postgresql+psycopg://user@host/database?lease=60&poll=0.5",
    "mariadb://user@host/database?max_message=1048576&keep_dead_letters=604800",
    "mysql+asyncmy://user@host/database",
    "mysql://user@host/database",
    "postgres://user@host/database",
    "redis://host",
    "redis://user:password@host:6380/1?prefix=shop&lease=60&max_message=1048576",
    "rediss://:password@host/0?replicas=1&replica_wait=2&allow_eviction=true",
    "redis+sentinel://one,two:26380/service/1",
    "rediss+sentinel://one/service",
    "redis+cluster://one,two:7001",
    "rediss+cluster://one",
]
"""Every scheme, form and option of the released versions."""

JOB_URLS = [
    "sqlite:///jobs.db",
    "postgresql://user@host/database",
    "postgresql+psycopg://user@host/database",
    "mariadb://user@host/database",
    "mysql://user@host/database?allow_public_key_retrieval=true",
    "redis://host/1?prefix=shop&allow_eviction=true",
    "rediss+sentinel://one/service",
    "redis+cluster://one,two:7001",
]


def surface_in(folder):
    shutil.copy(SCRIPT, folder)
    ran = subprocess.run(
        [sys.executable, "-W", "ignore", SCRIPT.name],
        cwd=folder,
        capture_output=True,
        text=True,
        check=False,
        timeout=60,
    )
    assert ran.returncode == 0, ran.stderr
    return json.loads(ran.stdout)


@pytest.fixture(scope="module")
def new(tmp_path_factory):
    this = tmp_path_factory.mktemp("this")
    (this / "acemq").symlink_to(ROOT / "acemq")
    return surface_in(this)


@pytest.mark.full
def test_nothing_that_programs_use_is_gone(each_release, new):
    old = surface_in(each_release)

    assert old["modules"]["acemq"]["connect"]["arguments"]
    assert old["metrics"]["acemq.publish.total"]
    assert old["commands"]["acemq replay"]
    assert surface.losses(old, new) == []
    assert new["modules"].keys() == set(surface.MODULES)
    assert new["metrics"]["acemq.job.lag"]


PICKLED = """
import pickle, sys, acemq
from acemq import Envelope, Finding, Plan
classes = {name: thing for name in acemq.__all__ if isinstance(thing := getattr(acemq, name), type)}
values = [
    Envelope.of("t", id="m-1", headers={"a": 1}),
    acemq.DriftError(Plan((Finding(verdict="drift", kind="queue", name="q"),)), "q differs"),
    acemq.MessageTooLargeError("large", size=2, limit=1, exchange="e"),
    acemq.Sweep(given_back=5),
]
sys.stdout.buffer.write(pickle.dumps([pickle.dumps(value) for value in (*classes.items(), *values)]))
"""


@pytest.mark.short(1)
def test_what_the_released_version_pickled_is_read(each_release):
    pickled = subprocess.run(
        [sys.executable, "-W", "ignore", "-c", PICKLED], cwd=each_release, capture_output=True, check=True, timeout=60
    ).stdout
    *classes, envelope, drift, too_large, sweep = [pickle.loads(value) for value in pickle.loads(pickled)]

    assert len(classes) > 100
    for name, found in classes:
        assert found is getattr(acemq, name)
    assert (envelope.id, envelope.headers) == ("m-1", {"a": 1})
    assert drift.plan.drifted
    assert (too_large.limit, too_large.exchange) == (1, "e")
    assert sweep == acemq.RelaySweep(given_back=5)


PATHS_OF_CLASSES = """
import importlib, json, surface
modules = [importlib.import_module(path) for path in surface.MODULES if surface.exists(path) and "contrib" not in path]
things = [getattr(module, name) for module in modules for name in getattr(module, "__all__", ())]
print(json.dumps(sorted({(each.__module__, each.__qualname__) for each in things if isinstance(each, type)})))
"""

READ_EACH_PATH_ALONE = """
import itertools, json, os, pickle, sys, acemq
for path, classes in itertools.groupby(json.load(sys.stdin), key=lambda each: each[0]):
    if os.fork():
        os.wait()
        continue
    for _, name in classes:
        try:
            pickle.loads(f"c{path}\\n{name}\\n.".encode())
        except (ImportError, AttributeError):
            print(path, name, flush=True)
    os._exit(0)
"""


@pytest.mark.full
def test_each_public_class_is_found_by_its_released_path_before_its_module_is_loaded(each_release):
    shutil.copy(SCRIPT, each_release)
    paths = subprocess.check_output([sys.executable, "-W", "ignore", "-c", PATHS_OF_CLASSES], cwd=each_release)

    missing = subprocess.check_output([sys.executable, "-c", READ_EACH_PATH_ALONE], cwd=ROOT, input=paths)

    assert len(json.loads(paths)) > 100
    assert missing.decode().splitlines() == []


def test_pickled_values_of_job_stores_are_read_by_a_process_that_has_imported_nothing(releases):
    write = (
        "import pickle, sys; from acemq.stores import job_values as v; "
        "sys.stdout.buffer.write(pickle.dumps([c for n in v.__all__ if isinstance(c := getattr(v, n), type)]))"
    )
    read = "import pickle, sys; print(*(each.__name__ for each in pickle.load(sys.stdin.buffer)))"
    run = partial(subprocess.run, capture_output=True, check=True, timeout=60)

    pickled = run([sys.executable, "-c", write], cwd=releases["f29e087"]).stdout
    names = run([sys.executable, "-c", read], cwd=ROOT, input=pickled).stdout.split()

    assert b"job_values.outcomes" in pickled
    assert {b"Retry", b"JobState", b"FetchedJob"} <= set(names)


@pytest.mark.parametrize(("former", "name"), _released.NAMES.items())
def test_a_former_name_is_another_name_of_the_same_object(former, name):
    assert getattr(acemq, former) is getattr(acemq, name)
    assert former not in dir(acemq)


def test_every_public_name_is_exported_once():
    assert acemq.__all__ == sorted({*acemq.__all__, *_released.NAMES})


def test_former_names_are_in_the_modules_that_had_them():
    from acemq.adapters.sql import DbOutboxStore
    from acemq.blocking import Pulled
    from acemq.claim_check import FileClaimStore
    from acemq.errors import ClaimStoreError
    from acemq.patterns.outbox.relay import Sweep

    assert DbOutboxStore is acemq.DbOutboxStore
    assert (Pulled, Sweep) == (acemq.PulledMessage, acemq.RelaySweep)
    assert (FileClaimStore, ClaimStoreError) == (acemq.FilePayloadStore, acemq.PayloadStoreError)


@pytest.mark.parametrize("option", ["set_aside", "dead_letter_queue_of"])
async def test_both_names_of_an_option_choose_the_dead_letter_queue(option):
    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("q").queue("home", dead_letter=True))
        await mq.send("q", 1)
        async with mq.consume("q", int, lambda message: Ack.reject("no"), **{option: "home"}):
            assert await mq.pull("home.dlq", int, wait=timedelta(seconds=5))


@pytest.mark.parametrize("option", ["turn", "lower_lane_every"])
async def test_both_names_of_an_option_share_the_handlers_among_lanes(option):
    handled, all_are_fetched = [], asyncio.Event()

    async def handle(message):
        handled.append(message.payload)
        await all_are_fetched.wait()

    async with acemq.connect("memory://") as mq:
        await mq.declare(Topology().queue("q", priorities="lanes"))
        for priority in (1, 2):
            await mq.send_many("q", [priority] * 4, priority=priority)
        async with mq.consume("q", int, handle, concurrency=1, **{option: 2}) as consumer:
            await until(lambda: consumer.held == 7)  # and one is being handled
            all_are_fetched.set()
            await until(lambda: len(handled) == 8)
    assert handled == [2, 1, 2, 1, 2, 1, 2, 1]


@pytest.mark.parametrize(("former", "name"), _released.CONSUME_OPTIONS.items())
async def test_an_option_under_both_names_is_refused(former, name):
    async with acemq.connect("memory://") as mq:
        with pytest.raises(acemq.ConfigurationError, match=f"{former}= is the former name of {name}="):
            mq.consume("q", int, print, **{former: 5, name: 5})


def test_a_held_key_takes_the_number_of_its_messages_in_the_released_position():
    held = acemq.HeldKey(0, "m-1", "amy", "closed", 1, datetime.now(UTC), False, False, 7)
    assert (held.messages, held.raised_in) == (7, None)
    assert pickle.loads(pickle.dumps(held)) == held


def test_a_constructor_takes_an_argument_by_both_names():
    class Part:
        @_released.also_takes(mover="settler")
        def __init__(self, queue, *, settler):
            self.given = queue, settler

    assert Part("q", mover=1).given == Part("q", settler=1).given == ("q", 1)


@pytest.mark.parametrize("url", URLS)
def test_urls_are_still_taken(url):
    opening = acemq.connect(url)
    assert "not opened yet" in repr(opening)
    opening.drop()


@pytest.mark.short
@pytest.mark.parametrize("url", JOB_URLS)
async def test_urls_of_job_stores_are_still_taken(url):
    jobs = acemq.Jobs(url)
    assert isinstance(jobs.store, acemq.RedisJobStore if url.startswith("redis") else acemq.DbJobStore)
    await jobs.close()


def old_call(first, second=1, *, option=None): ...
def gone(first, second=1): ...
def by_keyword(first, *, second=1, option=None): ...
def needed(first, second, *, option=None): ...
def more(first, second=1, *, option=None, further): ...
def turned(second=1, first=2, *, option=None): ...


@pytest.mark.parametrize(
    ("new", "lost"),
    [
        (gone, "option is gone"),
        (by_keyword, "second is taken by keyword only"),
        (needed, "second is required"),
        (more, "further is new and required"),
        (turned, "by position"),
    ],
)
def test_a_call_that_no_longer_works_is_found(new, lost):
    (found,) = [
        line
        for line in surface.losses({"call": surface.described(old_call)}, {"call": surface.described(new)})
        if lost in line
    ]

    assert found.startswith("acemq: call")


def test_a_missing_name_member_option_or_metric_is_found():
    class Old:
        attribute = 1

    class New: ...

    old = {"modules": {"acemq": {"Old": surface.described(Old)}}, "commands": {"a": {"-x": {}}}, "metrics": {"m": {}}}

    assert surface.losses(old, {"modules": {"acemq": {}}, "commands": {"a": {}}, "metrics": {}}) == [
        "acemq: modules: acemq: Old is gone",
        "acemq: commands: a: -x is gone",
        "acemq: metrics: m is gone",
    ]
    assert surface.losses({"Old": surface.described(Old)}, {"Old": surface.described(New)}) == [
        "acemq: Old: attribute is gone"
    ]


@pytest.mark.parametrize(
    ("path", "name"),
    [
        ("acemq.stores.jobs.port", "JobStore"),
        ("acemq.stores.job_values.schedules", "ScheduleRecord"),
        ("acemq.stores.memory", "MemoryJobStore"),
    ],
)
def test_a_class_is_found_by_the_path_that_it_has_in_older_pickles(path, name):
    assert pickle.loads(f"c{path}\n{name}\n.".encode()).__name__ == name
