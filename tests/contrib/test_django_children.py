"""Tasks of a Django project in child processes: they find what a task in a thread finds."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.jobs.databases import execute

ROOT = Path(__file__).parents[2]

SETTINGS = """
from tests.contrib.django_site.depot.settings import *

INSTALLED_APPS, ROOT_URLCONF, TIME_ZONE = ["acemq.contrib.django", "shop"], "shop.views", "Asia/Tokyo"
TASKS["default"]["OPTIONS"] = {"imports": ["shop.hooks"], "on_child_start": "shop.start.start"}
LOGGING = {"version": 1, "disable_existing_loggers": True}
"""
MODELS = """
from django.db import models

class Note(models.Model):
    id = models.CharField(primary_key=True, max_length=100)
    text = models.TextField(default="")
"""
HOOKS = """
from django.dispatch import receiver
from django.tasks.signals import task_finished
from shop.models import Note

@receiver(task_finished)
def record(task_result, **_):
    Note.objects.create(id=f"{task_result.task.name} is {task_result.status}")
"""
START = """
import sys
from shop.models import Note

def start():
    Note.objects.get_or_create(id=f"start after the imports: {'shop.hooks' in sys.modules}")
"""
TASKS = """
import asyncio, json, logging, os, signal, sys, time
from asgiref.sync import sync_to_async
from django.db import connection
from django.utils import timezone
from django.tasks import task
from acemq import SoftTimeoutError
from acemq.jobs import current_job
from acemq.contrib.django import enqueue, get_jobs, task_options, with_options
from shop.models import Note

def look(name):
    current_job().progress(50)
    logging.getLogger("acemq").warning("a line of %s", name)
    facts = {
        "modules": [each for each in ("shop.hooks", "shop.views") if each in sys.modules],
        "zone": [timezone.get_current_timezone_name(), time.strftime("%Z")],
        "job": [current_job().attempt, current_job().queue],
    }
    Note.objects.create(id=name, text=json.dumps(facts))
    enqueue(follow, name)

@get_jobs().task("follow")
def follow(name: str):
    Note.objects.create(id=f"after {name}")

@task
def in_thread():
    look("thread")

@task
@task_options(process=True)
def in_child():
    look("child")

@get_jobs().task("own", process=True)
def own():
    look("own")

@task
@task_options(process=True, soft_timeout=1)
def sleeps():
    time.sleep(600)

import acemq

@acemq.App("memory://", database=connection).once()  # This wraps each query of the process.
def book(cents: int) -> None: ...

@task
@task_options(process=True, soft_timeout=1, timeout=10)
def queries():
    try:
        connection.cursor().execute("SELECT pg_sleep(600)")
    except SoftTimeoutError:
        Note.objects.create(id="cleaned up")

@task
@task_options(process=True, soft_timeout=1, timeout=10)
def calls():
    try:
        sleeps.call()
    except SoftTimeoutError:
        Note.objects.create(id="cleaned up")

def stop_worker(pid):
    Note.objects.create(id=f"{current_job().task} has begun")
    os.kill(pid, signal.SIGTERM)

@task
def stopped_thread():
    stop_worker(os.getpid())
    while True:
        current_job().raise_if_cancelled()
        time.sleep(0.01)

@task
async def stopped_coroutine():
    await sync_to_async(stop_worker)(os.getpid())
    await asyncio.sleep(600)

@task
@task_options(process=True)
def stopped_child():
    stop_worker(os.getppid())
    time.sleep(600)

@task
@task_options(redact=["kwargs"])
def resets(code):
    raise KeyError(code) from OSError(f"503 for /today?appid={code[::-1]}")

@task
@task_options(redact=["kwargs"], process=True)
def resets_in_child(code):
    resets.call(code)

@task
@task_options(redact=["kwargs"])
async def resets_on_loop(code):
    resets.func(code)

@task
def counts(quantities, names: dict[str, int], quoted: 'dict[str, int] | None' = None): ...

@task
def tomorrow():
    Note.objects.create(id="too early")

@task
@task_options(process=True)
def counts_marks():
    with connection.cursor() as cursor:
        cursor.execute("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()")
        Note.objects.create(id="marks", text=cursor.fetchone()[0])

@task
@task_options(process=True)
def enqueues():
    from django.conf import settings
    from django.test import override_settings

    with override_settings(TASKS=dict(default=dict(settings.TASKS["default"], OPTIONS=dict(eager=True)))):
        with_options(tomorrow, delay=86_400).enqueue()
"""


@pytest.fixture
def work(tmp_path):
    """Returns a function that runs a program and then workers, and returns the notes and the log."""
    (tmp_path / "shop").mkdir()
    files = {"__init__": "", "settings": SETTINGS, "models": MODELS, "hooks": HOOKS, "start": START, "tasks": TASKS}
    for name, text in {**files, "views": "urlpatterns = []"}.items():
        (tmp_path / "shop" / f"{name}.py").write_text(text)

    def work(url, program, *options, workers=1):
        environment = {**os.environ, "PYTHONPATH": str(ROOT), "DEPOT_URL": url}
        program = f"from django.core.management import *; call_command('migrate', run_syncdb=True)\n{program}"
        worker = ["acemq_worker", "--until-idle", *options]
        output = ""
        for words in (["shell", "-c", f"from shop.tasks import *\n{program}"], *[worker] * workers):
            done = subprocess.run(
                [sys.executable, "-m", "django", *words, "--settings=shop.settings"], cwd=tmp_path, env=environment,
                text=True, timeout=120, check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            )  # fmt: skip
            assert done.returncode == 0, done.stdout
            output += done.stdout
        ids, texts = (execute(url, f"SELECT {column} FROM shop_note ORDER BY id") for column in ("id", "text"))
        return dict(zip(ids, texts, strict=True)), output

    return work


@pytest.mark.full
@pytest.mark.ci
def test_a_task_finds_the_same_in_a_child_as_in_a_thread(work, tmp_path):
    program = "enqueue(own); in_thread.enqueue(); in_child.enqueue(); sleeps.enqueue()"
    notes, log = work(f"sqlite:///{tmp_path}/shop.db", program, "--concurrency", "1", "-v", "0")
    facts = {"modules": ["shop.hooks", "shop.views"], "zone": ["Asia/Tokyo", "JST"], "job": [1, "default"]}
    for name in ("thread", "child", "own"):
        assert json.loads(notes.pop(name)) == facts
        assert notes.pop(f"after {name}") == ""
        assert log.count(f"a line of {name}") == 1
    assert sorted(notes) == [
        "in_child is SUCCESSFUL", "in_thread is SUCCESSFUL", "sleeps is FAILED", "start after the imports: True"
    ]  # fmt: skip
    assert "state=SUCCESSFUL" not in log


@pytest.mark.full
def test_neither_django_nor_acemq_logs_the_secrets_of_an_error(work, tmp_path):
    # Without DEBUG, Django's own handlers would discard the lines of `django.tasks`.
    logging = {"version": 1, "disable_existing_loggers": False, "loggers": {"django": {"handlers": []}}}
    (tmp_path / "shop" / "settings.py").write_text(f"{SETTINGS}\nLOGGING = {logging}")
    program = "for each in (resets, resets_in_child, resets_on_loop): each.enqueue(code='c0de' + '-42')"
    _, log = work(f"sqlite:///{tmp_path}/shop.db", program)
    assert log.count("state=FAILED") == 3
    assert log.count("\nKeyError: '•••'") == log.count("\nOSError: 503 for /today?appid=…") == 3
    assert "c0de-42" not in log
    assert "24-ed0c" not in log


@pytest.mark.full
def test_a_key_that_would_arrive_as_text_is_refused(work, tmp_path):
    program = (
        "counts.enqueue({'17': (1, 2)}, {17: 3}, {17: 3})\n"
        "try: counts.enqueue({17: 3}, {})\n"
        "except TypeError as error: Note.objects.create(id='refusal', text=str(error))"
    )
    notes, _ = work(f"sqlite:///{tmp_path}/shop.db", program)
    assert "a key of `quantities` is int, and would arrive as text" in notes["refusal"]
    assert "counts is SUCCESSFUL" in notes


@pytest.mark.full
def test_a_task_can_use_the_database_after_its_soft_timeout_has_interrupted_a_query(work, postgres_url):
    notes, _ = work(postgres_url, "queries.enqueue()")
    assert {"cleaned up", "queries is SUCCESSFUL"} <= notes.keys()
    assert execute(postgres_url, "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == []


@pytest.mark.full
def test_a_soft_timeout_interrupts_the_direct_call_of_another_task(work, tmp_path):
    notes, _ = work(f"sqlite:///{tmp_path}/shop.db", "calls.enqueue()")
    assert {"cleaned up", "calls is SUCCESSFUL"} <= notes.keys()


@pytest.mark.full
@pytest.mark.parametrize("name", ["stopped_thread", "stopped_coroutine", "stopped_child"])
def test_a_task_that_a_stop_interrupts_fails_once_and_is_not_repeated(work, tmp_path, name):
    notes, log = work(url := f"sqlite:///{tmp_path}/shop.db", f"{name}.enqueue()", "--drain", "5.1s", workers=2)
    assert notes.keys() - {"start after the imports: True"} == {f"shop.tasks.{name} has begun", f"{name} is FAILED"}
    assert "IntegrityError" not in log  # A second run or signal would write its note again.
    assert execute(url, "SELECT reason FROM acemq_jobs_dead") == ["interrupted"]


@pytest.mark.full
def test_a_child_leaves_eager_tasks_to_its_worker(work, tmp_path):
    notes, _ = work(f"sqlite:///{tmp_path}/shop.db", "enqueues.enqueue()")
    assert "enqueues is SUCCESSFUL" in notes
    assert "too early" not in notes


@pytest.mark.full
def test_the_connection_of_a_child_has_a_watch(work, postgres_url):
    notes, _ = work(postgres_url, "counts_marks.enqueue()")
    assert notes["marks"] == "1"
