"""`TaskHarness` and the option `eager`, in a project whose processes are real ones."""

import pytest

from tests.contrib.django_depot import EACH_DATABASE, labels, manage, shell
from tests.jobs.databases import execute, new_database

THREADS = """
import threading
from django.db import connection, transaction

def serve(name):
    for number in range(5):
        with transaction.atomic():
            pack.enqueue(f"{name}{number}")
    connection.close()

print(flaky.enqueue(2).attempts)
threads = [threading.Thread(target=serve, args=[name]) for name in "abc"]
[thread.start() for thread in threads], [thread.join() for thread in threads]
"""


@pytest.mark.full
@pytest.mark.parametrize("database", EACH_DATABASE)
def test_the_harness_and_eager_tasks_pass_the_tests_of_the_project(database, request):
    output = manage(new_database(request, database), "test", "--noinput", "depot.inline_tests", eager=True)
    assert "Ran 0 tests" not in output


@pytest.mark.full
@pytest.mark.parametrize("database", ["sqlite", "postgresql"])
def test_eager_tasks_run_in_a_server_with_threads_and_without_a_worker(database, request):
    url = new_database(request, database)
    manage(url, "migrate", "--run-syncdb")
    assert "3" in shell(url, f"exec({THREADS!r}, dict(locals()))", eager=True).splitlines()
    assert labels(url) == [f"{name}{number}" for name in "abc" for number in range(5)]
    assert execute(url, "SELECT name FROM acemq_job_schedules") == []
    assert execute(url, "SELECT id FROM acemq_job_workers") == []


@pytest.mark.full
def test_eager_tasks_run_from_redis(tmp_path, redis_url):
    url, options = f"sqlite:///{tmp_path}/depot.db", {"store": redis_url, "eager": True}
    manage(url, "migrate", "--run-syncdb", **options)
    output = shell(url, "print([flaky.enqueue(2).attempts, pack.enqueue('redis').is_finished])", **options)
    assert "[3, True]" in output
