"""Enqueues in transactions of each kind, and is killed right after its last commit."""

import os
import signal
from contextlib import suppress

from django.core.management import call_command
from django.db import IntegrityError, transaction

from acemq.contrib.django import enqueue, enqueue_many, with_options
from acemq.errors import SchemaMissingError
from depot.models import Parcel
from depot.tasks import book, count, pack, pack_async


def place(label):
    Parcel.objects.create(label=label)
    pack.enqueue(f"{label}: plain")
    with_options(pack_async, lock=label).enqueue(f"{label}: locked")
    enqueue(count, f"{label}: own")
    enqueue_many(count.call(f"{label}: {each}") for each in ("first", "second"))


def main():
    for call in (pack, with_options(pack, lock="early")):
        try:
            call.enqueue("early")
        except SchemaMissingError as error:
            print(error, flush=True)
    for _ in range(2):
        call_command("migrate", run_syncdb=True, verbosity=0)
    place("without")
    book.enqueue("atomic")
    with suppress(ZeroDivisionError), transaction.atomic():
        place("raised")
        raise ZeroDivisionError
    with transaction.atomic():
        with transaction.atomic():
            place("released, then rolled back")
        transaction.set_rollback(True)
    with transaction.atomic():
        place("before the error")
        with suppress(IntegrityError):
            Parcel.objects.create(label=None)
    with transaction.atomic():
        transaction.on_commit(lambda: os.kill(os.getpid(), signal.SIGKILL))
        with transaction.atomic():
            place("savepoint")
            transaction.set_rollback(True)
        place("killed")
