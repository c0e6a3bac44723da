"""What a project that comes from Celery needs: the calls of its views, and a hook at each death."""

import re
import signal

import pytest

from tests.contrib.django_depot import SERVERS, SITE, labels, manage, shell
from tests.jobs.databases import execute, new_database

OPTIONS = {"imports": ["depot.moved"]}
MOVED = "from depot.moved import *\nfrom acemq.contrib.django import *\n"


@pytest.mark.full
@pytest.mark.parametrize("database", ["sqlite", *(pytest.param(each, marks=pytest.mark.full) for each in SERVERS)])
def test_the_calls_of_views_pass_the_tests_of_the_project(database, request):
    output = manage(new_database(request, database), "test", "depot.view_tests", "--noinput")
    assert f"Ran {len(re.findall(r'def test_', (SITE / 'depot' / 'view_tests.py').read_text()))} tests" in output


@pytest.mark.full
def test_hook_and_receiver_see_each_death_once_also_after_a_kill(postgres_url):
    url = postgres_url
    manage(url, "migrate", "--run-syncdb")
    shell(url, MOVED + "in_thread.enqueue('crashes its worker')")
    manage(url, "acemq_worker", "--until-idle", code=-signal.SIGKILL, **OPTIONS)
    execute(url, "UPDATE acemq_jobs SET lease_until = 0")
    execute(url, "DELETE FROM acemq_job_workers")
    program = "[in_child.enqueue(how) for how in ('raises apart', 'hangs', 'crashes', 'succeeds')]\n"
    shell(url, MOVED + program + "in_thread.enqueue('raises'); cancel(in_thread.enqueue('cancelled'))")
    for _ in range(2):
        manage(url, "acemq_worker", "--until-idle", **OPTIONS)
    deaths = ("crashes its worker", "raises apart", "hangs", "crashes", "raises", "cancelled")
    assert labels(url) == sorted(f"{hook}: {how}" for hook in ("died", "failed") for how in deaths)


@pytest.mark.full
def test_flush_deletes_the_jobs_and_another_sender_of_its_signal_does_not(postgres_url):
    manage(postgres_url, "migrate", "--run-syncdb")
    emit = "from django.core.management.sql import emit_post_migrate_signal as emit; emit(0, False, 'default')"
    shell(postgres_url, f"pack.enqueue('kept'); {emit}")
    assert execute(postgres_url, "SELECT count(*) FROM acemq_jobs") == [1]
    manage(postgres_url, "flush", "--noinput")
    assert execute(postgres_url, "SELECT count(*) FROM acemq_jobs") == [0]


@pytest.mark.full
@pytest.mark.parametrize("database", SERVERS)
def test_an_open_transaction_with_a_cancel_and_a_schedule_holds_up_no_worker(database, request):
    manage(url := new_database(request, database), "migrate", "--run-syncdb")
    lines = shell(url, "from depot.open_views import main; main()").splitlines()
    assert [line for line in lines if not line.startswith("acemq")] == ["succeeded", "at the commit", "by a worker"]


@pytest.mark.full
@pytest.mark.parametrize("database", ["sqlite", *SERVERS])
def test_a_view_waits_for_the_lock_of_sqlite_and_locks_no_fetched_job(database, request):
    call = "save_beside_a_writer" if database == "sqlite" else "cancel_and_pause_fetched_jobs"
    migrate = "from django.core.management import call_command; call_command('migrate')"
    shell(new_database(request, database), f"{migrate}; from depot import locks; locks.{call}()")


PARENT = """
from acemq.contrib.django import *
from acemq.jobs import BlockingJobs, JobContext
from django.db import transaction

jobs = get_jobs()
child = jobs.task("child")(lambda: None).options(delay=3600)

@jobs.task("parent")
def parent(job: JobContext):
    job.wait_for_jobs_sync("all", [job.step_sync("start", child.enqueue_sync)])

def work():
    BlockingJobs(jobs).run(lambda _: jobs.run("default", until_idle=True))
    print("dead", len(call_jobs(lambda jobs: jobs.dead.page()).rows))

handle = enqueue(parent)
work()
print("waits for", call_jobs(lambda jobs: jobs.read.waits(handle.id))[0].jobs)
for rolls_back in (True, False):
    with transaction.atomic():
        cancel(handle, children=True)
        transaction.set_rollback(rolls_back)
    work()
"""


@pytest.mark.full
def test_a_cancel_with_children_commits_with_the_view(request):
    manage(url := new_database(request, "sqlite"), "migrate", "--run-syncdb")
    lines = [line for line in shell(url, PARENT).splitlines() if line.startswith(("dead", "waits"))]
    assert lines == ["dead 0", "waits for 1", "dead 0", "dead 2"]
