"""A step with `once` shares the fate of the `atomic()` block around it. No other step may write or lock there."""

import pytest

from tests.contrib.django_depot import EACH_DATABASE, SERVERS, labels, manage, shell
from tests.jobs.databases import execute, new_database


def run(url, program):
    migrate = "from django.core.management import call_command; call_command('migrate', run_syncdb=True)"
    shell(url, f"{migrate}; from depot.steps_tests import *; {program}")


@pytest.mark.parametrize("database", EACH_DATABASE)
def test_a_worker_leaves_each_row_once(database, request):
    run(new_database(request, database), "check(work)")


@pytest.mark.full
@pytest.mark.parametrize("database", EACH_DATABASE)
def test_the_harness_leaves_the_same_rows(database, request):
    assert "Ran 2 tests" in manage(new_database(request, database), "test", "--noinput", "depot.steps_tests")


@pytest.mark.full
@pytest.mark.parametrize("database", EACH_DATABASE)
def test_schedules_and_edits_are_rolled_back_with_a_task(database, request):
    run(new_database(request, database), "import depot.schedule_tests as tests; tests.check(tests.work_until_ended)")


@pytest.mark.full
def test_the_harness_rolls_back_schedules_and_edits(request):
    assert "Ran 1 test" in manage(new_database(request, "sqlite"), "test", "--noinput", "depot.schedule_tests")


@pytest.mark.full
def test_a_deadlock_repeats_a_task_unless_the_program_has_given_it_a_single_attempt(postgres_url):
    run(postgres_url, "from depot import deadlocks; deadlocks.check(work)")


@pytest.mark.full
@pytest.mark.parametrize("database", EACH_DATABASE)
def test_the_harness_simulates_crashes_of_tasks(database, request):
    assert "Ran 4 tests" in manage(new_database(request, database), "test", "--noinput", "depot.crash_tests")


@pytest.mark.full
@pytest.mark.parametrize("database", SERVERS)
def test_a_block_with_a_step_may_outlast_the_lease(database, request):
    run(url := new_database(request, database), "steps.long.enqueue(9); work(heartbeat=1, heartbeat_timeout=5)")
    assert labels(url) == ["long: charge", "long: ship"]


@pytest.mark.full
def test_once_is_refused_for_jobs_in_another_store(tmp_path):
    output = shell(
        f"sqlite:///{tmp_path}/depot.db", "import depot.steps", code=1, store=f"sqlite:///{tmp_path}/jobs.db"
    )
    assert "these jobs are not in the SQL database of the program" in output


@pytest.mark.full
def test_a_step_with_once_that_writes_by_a_stored_function_is_rolled_back_with_its_block(postgres_url):
    function = (
        "CREATE FUNCTION add_parcel(text) RETURNS void LANGUAGE plpgsql AS "
        "$$ BEGIN INSERT INTO depot_parcel (label) VALUES ($1); END $$"
    )
    execute(postgres_url, function)
    run(postgres_url, "steps.procedural.enqueue(); work()")
    assert labels(postgres_url) == ["procedural: booked", "procedural: flaky"]


@pytest.mark.full
def test_a_step_that_changes_settings_and_reads_stays_recorded(postgres_url):
    run(postgres_url, "steps.of_tenant.enqueue(); work()")
    assert labels(postgres_url) == ["of_tenant: flaky after charge 1"]


SUM_IN_STEP = """
from decimal import Decimal
from django.db.models import Count, DecimalField, Sum, Value
from acemq.contrib.django import enqueue, get_jobs
from depot.models import Parcel

def totals() -> dict:
    return Parcel.objects.aggregate(parcels=Count("pk"), cents=Sum(Value(Decimal(400), DecimalField())))

@get_jobs().task("statement")
def statement():
    steps.write(repr(steps.current_job().step_sync("totals", totals)))

Parcel.objects.bulk_create([Parcel(label="a"), Parcel(label="b")])
enqueue(statement)
work()
"""


@pytest.mark.full
def test_the_sum_that_a_step_returns_in_a_dict_stays_a_decimal(tmp_path):
    run(url := f"sqlite:///{tmp_path}/depot.db", f"exec({SUM_IN_STEP!r})")
    assert "statement: {'parcels': 2, 'cents': Decimal('800')}" in labels(url)


SEND_ON_CONNECTION_OF_DRIVER = """
import os
import acemq
from django.db import connection
from acemq.contrib.django import enqueue, get_job, get_jobs

with acemq.blocking.connect(os.environ["DEPOT_URL"] + "?create_schema=true") as mq:
    mq.declare(acemq.Topology().queue("orders"))

    def send():
        mq.send("orders", 7, transaction=connection.connection)

    @get_jobs().task("order", retry=steps.AT_ONCE)
    @steps.transaction.atomic
    def order(has_once: bool):
        steps.current_job().step_sync("send", steps.once(send) if has_once else send)
        steps.write("flaky")

    refused, repeated = enqueue(order, False), enqueue(order, True)
    work()
    assert "step 'send' leaves a write" in get_job(refused.id).last_error
    assert (get_job(repeated.id).state, mq.depth("orders").ready) == ("succeeded", 1)
"""


@pytest.mark.full
def test_a_step_that_sends_on_the_connection_of_the_driver_needs_once(postgres_url):
    run(postgres_url, f"exec({SEND_ON_CONNECTION_OF_DRIVER!r}, {{'steps': steps, 'work': work}})")


@pytest.mark.parametrize("database", EACH_DATABASE)
def test_a_step_that_writes_or_locks_in_a_block_is_refused_and_one_that_reads_is_not_repeated(database, request):
    run(new_database(request, database), "from depot import step_queries; step_queries.check(work)")


@pytest.mark.full
@pytest.mark.parametrize("database", EACH_DATABASE)
def test_the_harness_refuses_the_same_steps(database, request):
    assert "Ran 2 tests" in manage(new_database(request, database), "test", "--noinput", "depot.step_queries")


@pytest.mark.full
@pytest.mark.parametrize("database", SERVERS)
def test_the_task_takes_the_lock_for_a_step_that_charges_and_once_for_one_that_picks(database, request):
    run(new_database(request, database), "from depot import step_queries; step_queries.check_locks(work)")


@pytest.mark.full
def test_a_step_is_recorded_although_its_block_is_aborted_or_lost(postgres_url):
    run(postgres_url, "from depot import step_queries; step_queries.check_broken_blocks(work)")


@pytest.mark.full
def test_a_step_reads_in_a_block_if_the_driver_prepares_each_statement(postgres_url):
    program = """from django.db import connection
from depot import step_queries
connection.close()
connection.settings_dict["OPTIONS"] |= {"server_side_binding": True, "prepare_threshold": 0}
step_queries.check(work)"""
    run(postgres_url, program)


IN_ANOTHER_DATABASE = """
from django.core.management import call_command
from django.db import connections, transaction
from acemq.contrib.django import enqueue, get_jobs
from acemq.jobs import BlockingJobs, current_job

call_command("migrate", run_syncdb=True)
connections.settings["archive"] = {**connections.settings["default"], "NAME": %r}

def write():
    connections["archive"].cursor().execute("CREATE TABLE notes (text)")

step = get_jobs().once()(write) if %r else write

@get_jobs().task("archive")
@transaction.atomic("archive")
def archive():
    current_job().step_sync("note", step)

async def run(jobs):
    async with jobs.work("default"):
        print((await (await archive.enqueue()).wait(30)).last_error)

with BlockingJobs(get_jobs()) as blocking:
    blocking.run(run)
"""


@pytest.mark.full
@pytest.mark.parametrize("has_once", [True, False], ids=["with once", "with another store"])
def test_a_block_without_the_jobs_refuses_each_step_that_writes(tmp_path, has_once):
    program = IN_ANOTHER_DATABASE % (f"{tmp_path}/archive.db", has_once)
    options = {} if has_once else {"store": f"sqlite:///{tmp_path}/jobs.db"}
    output = shell(f"sqlite:///{tmp_path}/depot.db", f"exec({program!r}, {{}})", **options)
    assert "so a rollback could lose it; give the step a transaction of its own" in output
