"""A step that writes shares the fate of the `atomic()` block around it, and has a block of its own under `once`."""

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
def test_a_step_that_writes_by_a_stored_function_is_rolled_back_with_its_block(postgres_url):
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


SEND_ON_CONNECTION_OF_DRIVER = """
import os
import acemq
from django.db import connection
from acemq.contrib.django import enqueue, get_jobs

with acemq.blocking.connect(os.environ["DEPOT_URL"] + "?create_schema=true") as mq:
    mq.declare(acemq.Topology().queue("orders"))

    def send():
        mq.send("orders", 7, transaction=connection.connection)

    @get_jobs().task("order", retry=steps.AT_ONCE)
    @steps.transaction.atomic
    def order():
        steps.current_job().step_sync("send", send)
        steps.write("flaky")

    enqueue(order)
    work()
    assert mq.depth("orders").ready == 1, "the message is lost"
"""


@pytest.mark.full
def test_a_step_that_sends_on_the_connection_of_the_driver_is_repeated_after_a_rollback(postgres_url):
    run(postgres_url, f"exec({SEND_ON_CONNECTION_OF_DRIVER!r}, {{'steps': steps, 'work': work}})")


@pytest.mark.full
def test_postgresql_says_which_queries_with_a_function_have_written(postgres_url):
    for signature, body in {
        "book(text, OUT id bigint)": "INSERT INTO depot_parcel (label) VALUES ($1) RETURNING id",
        "count_parcels(OUT total bigint)": "SELECT count(*) FROM depot_parcel",
        "use_scratch(OUT id int)": "INSERT INTO scratch VALUES (1) RETURNING id",
    }.items():
        definition = f"CREATE FUNCTION {signature} LANGUAGE sql AS '{body}'"
        execute(postgres_url, f"DO $$ BEGIN SET LOCAL check_function_bodies = off; {definition}; END $$")
    run(postgres_url, "from depot import step_queries; step_queries.check_functions(work)")


@pytest.mark.full
@pytest.mark.parametrize("database", SERVERS)
def test_a_step_that_only_locks_stays_recorded_with_a_warning_and_runs_again_under_once(database, request):
    run(new_database(request, database), "from depot import step_queries; step_queries.check_locks(work)")
