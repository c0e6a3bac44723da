"""Calls of a view beside the transactions of others."""

import sqlite3
import threading
from contextlib import closing

from django.db import connection, transaction

from acemq.contrib.django import call_jobs, cancel, get_job, save_schedule
from acemq.jobs.stores.sql.rows import FETCHED
from depot.tasks import pack


def save_beside_a_writer():
    connection.close()
    connection.settings_dict["OPTIONS"] = {"timeout": 30}
    with closing(sqlite3.connect(connection.settings_dict["NAME"], check_same_thread=False)) as other:
        other.execute("BEGIN IMMEDIATE")
        threading.Timer(2, other.commit).start()
        with transaction.atomic():
            save_schedule("daily", "0 3 * * *", pack, args=["daily"])


def cancel_and_pause_fetched_jobs():
    cancelled, paused = pack.enqueue("cancelled"), pack.enqueue("paused")
    connection.cursor().execute(f"UPDATE acemq_jobs SET state = {FETCHED}")
    with transaction.atomic(), closing(connection.copy()) as of_worker:
        cancel(cancelled)
        call_jobs(lambda jobs: jobs.queues.pause("default", by="amy"))
        of_worker.cursor().execute("SELECT id FROM acemq_jobs FOR UPDATE NOWAIT")
    assert [get_job(each).state for each in (cancelled, paused)] == ["dead", "pending"]
