"""Runs a client on a new database."""

import itertools
from collections.abc import Mapping
from pathlib import Path

from msgspec.structs import replace

from benches.running import Figures, Task, python_client, run_client
from tests.services import Database

POSTGRESQL, SQLITE = "PostgreSQL", "SQLite"


class Places:
    """Gives each run a new database, so that it is not slowed down by rows of earlier runs."""

    def __init__(self, servers: Mapping[str, Database], folder: Path) -> None:
        self._servers, self._folder = servers, folder
        self._numbers = itertools.count()

    def fresh(self, database: str) -> str:
        number = next(self._numbers)
        if database == SQLITE:
            return f"sqlite:///{self._folder / f'{number}.db'}"
        return self._servers[database].create_database(f"bench{number}")

    def forget(self, database: str, url: str) -> None:
        if database == SQLITE:
            for left in self._folder.glob(f"{Path(url).name}*"):
                left.unlink()
        else:
            self._servers[database].drop_database(url.rpartition("/")[2])


def run_on(places: Places, database: str, client: str, task: Task) -> Figures:
    url = places.fresh(database)
    try:
        return run_client(python_client(client, replace(task, url=url)), 2 * task.limit + 60)
    finally:
        places.forget(database, url)
