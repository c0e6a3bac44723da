"""Steps without `once` within `atomic()`: those that are refused, and those that a rollback does not repeat."""

from collections import Counter
from contextlib import suppress

from django.db import DatabaseError, connection, transaction
from django.db.models import Q
from django.db.models.functions import ExtractYear, Now
from django.tasks import task
from django.test import TestCase
from django.test.utils import CaptureQueriesContext
from django.utils.encoding import force_str
from psycopg.sql import SQL, Identifier

from acemq.contrib.django import get_job, get_jobs, task_options
from acemq.contrib.django.testing import TaskHarness
from acemq.jobs import BlockingJobs, current_job
from depot.models import Parcel, labels
from depot.steps import AT_ONCE, once, receipt, step, write

runs = Counter()

REFUSAL = (
    "step {!r} leaves a write or a lock in the transaction of its task, so a rollback could lose it; "
    "give the step once(), and call other services in another step; then requeue the job"
)
INSERT = "INSERT INTO depot_parcel (label) VALUES ('lost')"
FUNCTIONS = {
    "book(OUT id bigint)": f"{INSERT} RETURNING id",
    "count_parcels(OUT total bigint)": "SELECT count(*) FROM depot_parcel",
}


def query(statement):
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.description and cursor.fetchall()


def copy():
    with connection.cursor() as cursor, cursor.copy("COPY depot_parcel (label) FROM STDIN") as rows:
        rows.write_row(["lost"])


def catching(call, *, in_block=False):
    with suppress(BaseException):
        transaction.atomic(call)() if in_block else call()


def lock():
    list(Parcel.objects.select_for_update())


WRITES = {
    "row": lambda: Parcel.objects.create(label="lost"),
    "no row": lambda: Parcel.objects.filter(label="none").delete(),
    "table": lambda: query("CREATE TABLE scratch (id int)"),
    "after a comment": lambda: query(f"/* SELECT */ {INSERT}"),
    "enqueue": lambda: receipt.enqueue().id,
    "hook": lambda: transaction.on_commit(lambda: query(INSERT)),
    "caught": lambda: catching(lambda: query(INSERT), in_block=True),
    "inner step with once": lambda: step("inner"),
}
WRITES_BY_VENDOR = {
    "mysql": {"lock": lock, "named lock": lambda: query("SELECT GET_LOCK('seven', 0)")},
    "postgresql": {
        "lock": lock,
        "named lock": lambda: query("SELECT pg_advisory_xact_lock(7)"),
        "copy": copy,
        "caught copy": lambda: catching(copy),
        "function": lambda: query("SELECT id FROM book()"),
        "caught function": lambda: catching(lambda: query("SELECT 1, book()"), in_block=True),
        "callproc": lambda: connection.cursor().callproc("book"),
        "driver": lambda: connection.connection.execute(INSERT),
    },
}
READS = {
    "year": lambda: list(Parcel.objects.annotate(year=ExtractYear(Now()))),
    "constraint": lambda: Q(label="a").check({"label": "a"}),
    "words of a lock": lambda: query("SELECT 'for update; delete it' FROM depot_parcel -- lock nothing"),
    "caught error": lambda: catching(lambda: query("SELECT * FROM missing"), in_block=True),
    "iterator": lambda: list(Parcel.objects.iterator()),
    "inner step": lambda: current_job().step_sync("inner", Parcel.objects.count),
}
READS_BY_VENDOR = {
    "postgresql": {
        "stored function": lambda: query("SELECT total FROM count_parcels()"),
        "composed": lambda: query(SQL("SELECT {} FROM depot_parcel").format(Identifier("label"))),
        "lateral": lambda: query("SELECT 1 FROM depot_parcel JOIN LATERAL (SELECT 1) AS latest ON true"),
    },
}


def writes():
    return WRITES | WRITES_BY_VENDOR.get(connection.vendor, {})


def reads():
    return READS | READS_BY_VENDOR.get(connection.vendor, {})


def counted(name, call):
    runs[name] += 1
    call()


@task
@task_options(atomic=True, retry=AT_ONCE)
def writing(name):
    with suppress(Exception):
        current_job().step_sync(name, counted, name, writes()[name])
    write("goes on")


@task
@task_options(atomic=True, retry=AT_ONCE)
def reading():
    write("first")
    for name, read in reads().items():
        current_job().step_sync(name, counted, name, read)
    with CaptureQueriesContext(connection) as queries:
        current_job().step_sync("count", Parcel.objects.count)
    assert len(queries) <= 1, "the program sees a query of acemq"
    write("flaky")


def check(work):
    runs.clear()
    if connection.vendor == "postgresql":
        for signature, body in FUNCTIONS.items():
            query(f"CREATE FUNCTION {signature} LANGUAGE sql AS $${body}$$")
    refused = {name: writing.enqueue(name) for name in writes()}
    read = reading.enqueue()
    work()
    for name, result in refused.items():
        job = get_job(result)
        assert (job.state, job.reason, job.attempt) == ("dead", "fatal", 1), (name, job.state, job.last_error)
        assert job.last_error.endswith(REFUSAL.format(name)), job.last_error
        assert name not in recorded_steps(job.id)
    assert get_job(read).state == "succeeded", get_job(read).last_error
    assert "count" in recorded_steps(read.id)
    assert sorted(labels()) == ["reading: first", "reading: flaky"], labels()
    assert runs == dict.fromkeys(writes() | reads(), 1), runs


def recorded_steps(job_id):
    return [force_str(name) for (name,) in query(f"SELECT name FROM acemq_job_steps WHERE job_id = '{job_id}'")]


@get_jobs().task("depot.parcel")
def parcel() -> None:
    write("delivered")


def enqueue_beside_block():
    with transaction.atomic():
        BlockingJobs(get_jobs()).enqueue(parcel)
    current_job().progress(50)
    assert connection.vendor != "postgresql" or query("SHOW transaction_read_only") == [("on",)]


@task
@task_options(atomic=True)
def enqueueing_beside_block():
    current_job().step_sync("start", enqueue_beside_block)


class Harness(TestCase):
    def test_it_refuses_the_steps_that_a_worker_refuses(self):
        with TaskHarness() as harness:
            check(harness.run_until_idle)

    def test_a_step_may_enqueue_on_the_connection_of_the_store(self):
        with TaskHarness() as harness:
            result = enqueueing_beside_block.enqueue()
            harness.run_until_idle()
            assert labels() == ["parcel: delivered"], get_job(result).last_error


@task
@task_options(atomic=True, retry=AT_ONCE)
def locking():
    lock()
    current_job().step_sync("charge", counted, "charge", Parcel.objects.count)
    current_job().step_sync("pick", once(counted), "pick", lock)
    write("flaky")


def check_locks(work):
    locking.enqueue()
    work()
    assert (runs, labels()) == ({"charge": 1, "pick": 2}, ["locking: flaky"]), runs


def fail():
    with suppress(DatabaseError):
        query("SELECT 1 / 0")


@task
@task_options(atomic=True, retry=AT_ONCE)
def broken(how):
    if how == "before" and not runs[how]:
        fail()
    call = {"before": int, "within": fail, "lost": lambda: connection.connection.close()}[how]
    current_job().step_sync("charge", counted, how, call)
    write(how)


def check_broken_blocks(work):
    cases = ["before", "lost", "within"]
    for how in cases:
        broken.enqueue(how)
    work()
    assert (runs, sorted(labels())) == (dict.fromkeys(cases, 1), [f"broken: {how}" for how in cases]), (runs, labels())
