"""A worker whose queue has jobs of many tasks."""

from acemq.jobs import Jobs
from acemq.jobs.stores.sql import fetching
from tests.support.waiting import until


async def test_a_changing_number_of_tasks_needs_few_statements(tmp_path, monkeypatch):
    jobs, sizes, done, select = Jobs(f"sqlite:///{tmp_path}/jobs.db"), set(), [], fetching._select_firsts

    def note_size(tables, size, finds_groups):
        sizes.add(size)
        return select(tables, size, finds_groups)

    async def note(number: int):
        done.append(number)

    monkeypatch.setattr(fetching, "_SIZE_STEP", 4)
    monkeypatch.setattr(fetching, "_select_firsts", note_size)
    tasks = [jobs.task(f"t{number}")(note) for number in range(11)]
    async with jobs:
        for number, task in enumerate(tasks):
            await task.enqueue(number)
        async with jobs.work("default", concurrency=1):
            await until(lambda: len(done) == len(tasks))
    assert done == list(range(11))
    assert {12} <= sizes <= {1, 2, 3, 4, 8, 12}
