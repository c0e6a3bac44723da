"""Counts the statements between the return of a task with `atomic=True` and its commit, on PostgreSQL."""

from django.core.management import call_command
from django.db import connection, transaction
from django.tasks import task

from acemq.contrib.django import task_options

counts = []


@task
@task_options(atomic=True)
def weigh(grams):
    driver, sent = connection.connection, []

    class Counting(driver.cursor_factory):
        def execute(self, statement, *values, **options):
            sent.append(statement)
            return super().execute(statement, *values, **options)

    driver.cursor_factory = Counting
    transaction.on_commit(lambda: counts.append(len(sent)))
    return grams


def main():
    call_command("migrate", run_syncdb=True)
    results = [weigh.enqueue(grams) for grams in (None, 500)]
    call_command("acemq_worker", "--until-idle", "--concurrency", "1")
    for each in results:
        each.refresh()
    assert ([each.return_value for each in results], counts) == ([None, 500], [1, 1]), counts
    print("counted")
