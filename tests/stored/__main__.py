"""Freezes the data that the release in `tests/released` writes: `python -m tests.stored`."""

import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.released import unpack
from tests.services import Kafka, MariaDB, PostgreSQL, RedisServer
from tests.stored import DATA, LAST_RELEASE, dumps, kafka_dumps
from tests.transports.kafka.client import OtherProgram


def freeze(package: Path, folder: Path) -> None:
    def run(module: str, *arguments: object) -> None:
        subprocess.run([sys.executable, "-m", module, *arguments], cwd=package, check=True)

    # The programs run from a copy, so that stored tracebacks show no path of the checkout.
    shutil.copytree(DATA.parent, package / "tests" / "stored", ignore=shutil.ignore_patterns(DATA.name))
    (package / "tests" / "__init__.py").touch()
    shutil.rmtree(folder, ignore_errors=True)
    (payloads := folder / "payloads").mkdir(parents=True)
    with PostgreSQL.obtain() as postgresql, MariaDB.obtain() as mariadb, RedisServer.obtain() as redis:
        urls = {"sqlite": f"sqlite:///{package}/shop.db", "postgresql": postgresql.url, "mariadb": mariadb.url}
        for kind, url in (urls | {"redis": redis.url}).items():
            run("tests.stored.programs", url, payloads)
            if kind != "redis":
                run("tests.stored.programs.in_django", url, "leave")
            (folder / dumps.FILES[kind]).write_text(dumps.dump(kind, url), "utf-8")
    with Kafka.obtain() as kafka:
        run("tests.stored.programs", kafka_dumps.url_on(kafka), payloads)
        (folder / kafka_dumps.FILE).write_text(kafka_dumps.dump(OtherProgram(kafka.address, kafka_dumps.PREFIX)))


if __name__ == "__main__":
    with TemporaryDirectory(prefix="acemq-") as unpacked:
        freeze(unpack(Path(unpacked)), DATA / LAST_RELEASE)
    print(f"Wrote {DATA / LAST_RELEASE}")
