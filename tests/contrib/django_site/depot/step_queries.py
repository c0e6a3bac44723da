"""Steps within `atomic()` whose queries take locks or call functions. Each task fails once after its steps."""

from collections import Counter
from unittest import TestCase

from django.db import connection
from django.db.models import Q
from django.db.models.functions import ExtractYear, Now
from django.test.utils import CaptureQueriesContext

from acemq.contrib.django import get_job, task_options
from acemq.jobs import current_job
from depot.api import task
from depot.models import Parcel, labels
from depot.steps import AT_ONCE, once, write

runs = Counter()

WRITES = {
    "columns": "SELECT id FROM book(%s)",
    "second": "SELECT 1, book(%s)",
    "with": "WITH booked AS (SELECT book(%s)) SELECT * FROM booked",
    "subquery": "SELECT * FROM (SELECT book(%s)) AS booked",
    "join": "SELECT b.id FROM depot_parcel p JOIN public.book(%s) b ON true WHERE p.label = 'functions: first'",
    "lateral": "SELECT b.id FROM depot_parcel p, LATERAL book(%s) b WHERE p.label = 'functions: first'",
}
READS = {
    "stored function": lambda: query("SELECT total FROM count_parcels()"),
    "temporary table": lambda: query("SELECT id FROM use_scratch()"),
    "lateral subquery": lambda: query("SELECT 1 FROM depot_parcel JOIN LATERAL (SELECT 1) AS latest ON true"),
    "year": lambda: list(Parcel.objects.annotate(year=ExtractYear(Now()))),
    "constraint": lambda: Q(label="a").check({"label": "a"}),
}


def query(statement, *values):
    with connection.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.description and cursor.fetchall()


def counted(name, call):
    runs[name] += 1
    call()


def book(name):
    with CaptureQueriesContext(connection) as queries:
        assert query(WRITES[name], name), "the result is lost"
    assert len(queries) == 1, "the program sees a query of acemq"


@task
@task_options(atomic=True, retry=AT_ONCE)
def functions():
    write("first")
    query("CREATE TEMPORARY TABLE scratch (id int) ON COMMIT DROP")
    for name in WRITES:
        current_job().step_sync(name, book, name)
    for name, read in READS.items():
        current_job().step_sync(name, counted, name, read)
    write("flaky")


def check_functions(work):
    result = functions.enqueue()
    work()
    assert get_job(result).state == "succeeded", get_job(result).last_error
    assert sorted(labels()) == sorted([*WRITES, "functions: first", "functions: flaky"]), labels()
    assert runs == dict.fromkeys(READS, 1), runs


def lock(name: str) -> None:
    runs[name] += 1
    list(Parcel.objects.select_for_update())


def lock_and_write(name: str) -> None:
    lock(name)
    write(name)


def lock_by_name(name: str) -> None:
    runs[name] += 1
    query("SELECT pg_advisory_xact_lock(7)" if connection.vendor == "postgresql" else "SELECT GET_LOCK('seven', 0)")


@task
@task_options(atomic=True, retry=AT_ONCE)
def locking():
    lock("before")
    current_job().step_sync("read", Parcel.objects.count)
    for name, function in {"charge": lock, "number": lock_by_name, "pick": once(lock), "sell": lock_and_write}.items():
        current_job().step_sync(name, function, name)
    write("flaky")


def check_locks(work):
    with TestCase().assertLogs("acemq", "WARNING") as logs:
        for _ in range(2):
            locking.enqueue()
            work()
    warned = [each.args for each in logs.records if "takes a lock" in each.msg]
    assert warned == [("charge", locking.module_path), ("number", locking.module_path)], warned
    assert runs == {"before": 3, "charge": 2, "number": 2, "pick": 3, "sell": 3}, runs
