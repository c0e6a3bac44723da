"""The backend for `django.tasks`, in a project whose processes are real ones."""

import re
import signal
import subprocess
import sys

import pytest

from tests.contrib.django_depot import ROOT, SITE, labels, manage, shell
from tests.jobs.databases import execute, new_database
from tests.support.tiers import in_ci

KEPT = ("without", "killed")


@pytest.mark.full
@pytest.mark.parametrize("database", ["sqlite", *in_ci("postgresql"), "mariadb"])
def test_the_backend_and_the_harness_pass_the_tests_of_the_project(database, request):
    output = manage(new_database(request, database), "test", "--noinput")
    written = len(re.findall(r"\btest_\w+(?=\(self| =)", (SITE / "depot" / "tests.py").read_text()))
    assert f"Ran {written} tests" in output


@pytest.mark.full
@pytest.mark.parametrize("database", ["sqlite", *in_ci("postgresql"), "mariadb"])
def test_a_job_exists_exactly_when_its_row_does_and_a_worker_runs_it(database, request):
    url = new_database(request, database)
    output = shell(url, "from depot.transactions import main; main()", code=-signal.SIGKILL)
    assert output.count("an older release; add 'acemq.contrib.django' to INSTALLED_APPS, and run `man") == 2
    assert labels(url) == sorted(KEPT)

    manage(url, "acemq_worker", "--until-idle", "--concurrency", "3")
    kinds = ("plain", "locked", *(f"{each} at attempt 1" for each in ("own", "first", "second")))
    ran = [f"{label}: {kind}" for label in KEPT for kind in kinds]
    assert labels(url) == sorted([*KEPT, *ran, "atomic", "after atomic"])
    assert execute(url, "SELECT name FROM acemq_job_schedules") == ["new-year"]


@pytest.mark.full
def test_the_commands_have_the_options_and_the_errors_of_acemq(tmp_path):
    url = f"sqlite:///{tmp_path}/depot.db"
    of_acemq = subprocess.check_output([sys.executable, "-m", "acemq", "jobs", "work", "--help"], cwd=ROOT, text=True)
    assert set(re.findall(r"--[a-z-]+", of_acemq)) <= set(re.findall(r"--[a-z-]+", manage(url, "acemq_worker", "-h")))
    assert "run `manage.py migrate`" in manage(url, "acemq_worker", code=1)
    assert "TASKS has no entry 'other'" in manage(url, "acemq_worker", "--backend", "other", code=2)
    assert "DATABASES has no alias 'jobs'" in manage(url, "acemq_worker", "--skip-checks", code=2, database="jobs")

    assert "Created the tables" in manage(url, "migrate", "--run-syncdb")
    execute(url, "DROP TABLE acemq_job_steps")
    assert "Created the tables" in manage(url, "migrate")
    shell(url, "pack.enqueue('default'); pack.using(queue_name='mail').enqueue('mail'); echo.enqueue()")
    for table in ("acemq_jobs", "acemq_job_subqueues"):
        execute(url, f"UPDATE {table} SET task = 'depot.tasks.no_task' WHERE task = 'depot.tasks.echo'")
    manage(url, "acemq_worker", "mail", "--until-idle", "--processes", "2")
    assert labels(url) == ["mail"]
    assert "depot.tasks.no_task" in manage(url, "acemq_worker", "--until-idle")
    assert labels(url) == ["default", "mail"]
    assert "depot.tasks.no_task" in manage(url, "acemq", "jobs", "ls", "--wide")


@pytest.mark.full
def test_the_jobs_can_be_in_redis(tmp_path, redis_url):
    url = f"sqlite:///{tmp_path}/depot.db"
    options = {"store": redis_url}
    manage(url, "migrate", "--run-syncdb", **options)
    job = shell(url, "print(pack_async.enqueue('redis').id)", **options).strip()
    manage(url, "acemq_worker", "--until-idle", **options)
    assert shell(url, f"print(pack_async.get_result({job!r}).return_value)", **options) == "redis\n"
    assert execute(url, "SELECT name FROM sqlite_master WHERE name LIKE 'acemq%'") == []


@pytest.mark.full
def test_a_task_that_sees_a_stop_and_returns_nothing_is_dead_and_rolled_back(tmp_path):
    url = f"sqlite:///{tmp_path}/depot.db"
    manage(url, "migrate", "--run-syncdb")
    program = "from django.core.management import call_command; from depot.stopped import load\n"
    program += "load.enqueue('half'); load.enqueue('handed on')\n"
    shell(url, program + "call_command('acemq_worker', '--until-idle', '--concurrency', '1')")
    assert (labels(url), execute(url, "SELECT reason FROM acemq_jobs_dead")) == (["handed on"], ["fatal"])


@pytest.mark.full
def test_a_task_runs_in_a_child_process_that_its_time_limit_kills(postgres_url, monkeypatch):
    manage(postgres_url, "migrate", "--run-syncdb")
    ids = shell(postgres_url, "print(pack_apart.enqueue('quick').id, pack_apart.enqueue('slow', 100).id)").split()
    monkeypatch.setenv("DEPOT_DEBUG", "1")  # Otherwise Django does not print the log lines of its tasks.
    output = manage(postgres_url, "acemq_worker", "--until-idle")
    program = f"quick, slow = map(pack_apart.get_result, {ids})\n"
    program += "print(quick.return_value, quick.worker_ids[0].split(':')[1], slow.errors[0].exception_class.__name__)"
    child, worker, error = shell(postgres_url, program).split()
    assert (labels(postgres_url), error) == (["quick"], "HandlerTimeoutError")
    assert child != worker
    assert "state=SUCCESSFUL" in output


@pytest.mark.full
def test_an_atomic_task_ends_with_its_result_in_one_statement_on_postgresql(postgres_url):
    assert "counted" in shell(postgres_url, "from depot.last_statements import main; main()")


FIRST_REQUESTS = """
import threading
from concurrent.futures import ThreadPoolExecutor

together = threading.Barrier(8)

def request(number):
    together.wait()
    return pack.enqueue(str(number)).id

with ThreadPoolExecutor(8) as threads:
    print(len(set(threads.map(request, range(8)))))
"""


@pytest.mark.full
@pytest.mark.ci
def test_the_first_requests_of_a_process_can_enqueue_at_once(postgres_url):
    manage(postgres_url, "migrate")
    assert shell(postgres_url, FIRST_REQUESTS) == "8\n"
