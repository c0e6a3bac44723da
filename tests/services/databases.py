"""PostgreSQL, MariaDB and MySQL servers of one's own. Everybody on this machine may log in: they hold only test data.

`ACEMQ_POSTGRES_BIN` names the `bin` folder of another PostgreSQL than the installed one. `ACEMQ_MYSQL_BIN` names that
of MySQL, which then takes the place of MariaDB in every test.
"""

import grp
import os
import pwd
import shutil
import signal
import subprocess
from abc import abstractmethod
from pathlib import Path
from typing import ClassVar

from tests.services.docker import DockerServer
from tests.services.server import LOOPBACK, CannotBeHad, Identity, LocalServer, Server, free_ports, nearest


class Database(Server):
    """A database server; `url` names its first database, which tests may share."""

    @abstractmethod
    def url_of(self, database: str) -> str: ...

    @abstractmethod
    def execute(self, statement: str, database: str | None = None) -> str:
        """Run one statement by the server's own client, as its superuser; rows as lines, columns parted by tabs."""

    @abstractmethod
    def create_database(self, name: str) -> str:
        """A new, empty database; its URL. Rows of other tests are not seen there and not waited for."""

    def drop_database(self, name: str) -> None:
        self.execute(f"DROP DATABASE {self._quoted(name)}")

    @abstractmethod
    def dump(self, database: str) -> str:
        """Write a backup as the server's own program does it, with the statements that drop the tables before."""

    @abstractmethod
    def restore(self, database: str, dump: str) -> None:
        """Put it back while others may use the database."""

    @property
    def url(self) -> str:
        return self.url_of(self._first_database)

    _first_database: ClassVar[str]

    @abstractmethod
    def _quoted(self, name: str) -> str: ...


class PostgreSQL(Database):
    """A PostgreSQL server, superuser `test` without a password."""

    _first_database = "postgres"

    @classmethod
    def obtain(cls, **settings: str) -> PostgreSQL:
        """A server, not yet started, by the nearest route; `settings` as in `postgresql.conf`."""

        if os.environ.get("ACEMQ_POSTGRES_BIN"):
            return LocalPostgreSQL(settings)

        return nearest("PostgreSQL", lambda: LocalPostgreSQL(settings), lambda: DockerPostgreSQL(settings))

    def create_database(self, name: str) -> str:
        self.execute(f"CREATE DATABASE {self._quoted(name)}")
        return self.url_of(name)

    def drop_database(self, name: str) -> None:
        self.execute(f"DROP DATABASE {self._quoted(name)} WITH (FORCE)")

    def _quoted(self, name: str) -> str:
        return f'"{name}"'


class MariaDB(Database):
    """A MariaDB server, user `root` without a password; or MySQL in its place, user `test` with a password."""

    scheme: ClassVar[str] = "mysql" if os.environ.get("ACEMQ_MYSQL_BIN") else "mariadb"
    """Which of the two it is, as URLs name it."""
    title: ClassVar[str] = "MySQL" if scheme == "mysql" else "MariaDB"

    _first_database = "test"

    @classmethod
    def obtain(cls, **settings: str) -> MariaDB:
        """A server, not yet started, by the nearest route; `settings` as options of `mariadbd`."""

        if cls.scheme == "mysql":
            return LocalMySQL(settings)

        return nearest("MariaDB", lambda: LocalMariaDB(settings), lambda: DockerMariaDB(settings))

    def create_database(self, name: str) -> str:
        self.execute(f"CREATE DATABASE IF NOT EXISTS {self._quoted(name)} CHARACTER SET utf8mb4")
        return self.url_of(name)

    @staticmethod
    def numbers(count: int) -> str:
        """SQL for a table with the numbers from 1 to `count` in column `seq`."""
        if MariaDB.scheme == "mariadb":
            return f"seq_1_to_{count}"
        digits = " UNION ALL ".join(f"SELECT {digit} AS n" for digit in range(10))
        places = range(len(str(count - 1)))
        number = " + ".join(f"{10**place} * d{place}.n" for place in places)
        tables = ", ".join(f"({digits}) AS d{place}" for place in places)
        return f"(SELECT 1 + {number} AS seq FROM {tables} WHERE {number} < {count} ORDER BY seq LIMIT {count}) AS seq"

    def _quoted(self, name: str) -> str:
        return f"`{name}`"


class LocalDatabase(LocalServer, Database):
    """From the binaries of this machine, on a data folder made at the first start."""

    runs_as: ClassVar[str]
    """The user that the server wants in place of root."""

    def __init__(self, settings: dict[str, str]) -> None:
        super().__init__()
        (self.port,) = free_ports(1)
        self._settings = settings
        self.data = self.home / "data"
        if os.geteuid() == 0:
            self.data.mkdir()
            for folder in (self.home, self.data):
                shutil.chown(folder, *account_of(self.runs_as))

    def start(self) -> None:
        if not (self.home / "made").exists():
            self._run(self._initialise(), **self._identity())
            (self.home / "made").touch()
        super().start()

    @abstractmethod
    def _initialise(self) -> list[str]:
        """The command that makes the data folder."""

    @abstractmethod
    def _client(self, *arguments: str) -> list[str]:
        """A command of the server's own client."""

    def _identity(self) -> Identity:
        if os.geteuid() != 0:
            return {}
        user, group = account_of(self.runs_as)
        return {"user": user, "group": group, "extra_groups": []}

    def _run(self, command: list[str], stdin: str = os.devnull, **identity: object) -> str:
        """Clients run without an `identity`: to change the user, Python has to fork the large process of the tests."""
        with Path(stdin).open("rb") as given:
            done = subprocess.run(
                command,
                cwd=self.home,
                stdin=given,
                capture_output=True,
                text=True,
                timeout=60,
                check=False,
                **identity,
            )
        if done.returncode != 0:
            raise RuntimeError(f"{command[0]} ended with {done.returncode}: {done.stderr or done.stdout}")
        return done.stdout


class LocalPostgreSQL(LocalDatabase, PostgreSQL):
    runs_as = "postgres"
    stop_signal = signal.SIGINT  # SIGTERM waits for every client to leave

    def __init__(self, settings: dict[str, str]) -> None:
        debian = sorted(Path("/usr/lib/postgresql").glob("*/bin"), reverse=True)
        named = _named_folder("ACEMQ_POSTGRES_BIN", "postgres")
        self._binaries = named or _folder_of("postgres", *debian, package="postgresql")
        super().__init__(settings)

    def url_of(self, database: str) -> str:
        return f"postgresql://test@{LOOPBACK}:{self.port}/{database}"

    def execute(self, statement: str, database: str | None = None) -> str:
        return self._run(self._client("-d", database or self._first_database, "-c", statement))

    def dump(self, database: str) -> str:
        file = str(self.home / f"{database}.sql")
        program = str(self._binaries / "pg_dump")
        self._run([program, "--clean", "--if-exists", "-f", file, *self._where(), database])
        return file

    def restore(self, database: str, dump: str) -> None:
        self._run(self._client("-d", database, "--single-transaction", "-f", dump))

    def make_standby(self) -> LocalPostgreSQL:
        """Start a synchronous replica. The caller discards it."""
        replica = LocalPostgreSQL(self._settings)
        backup = [str(self._binaries / "pg_basebackup"), *self._where(), "-R", "-N", "-c", "fast"]
        replica._run([*backup, "-D", str(replica.data)], **self._identity())
        replica.data.chmod(0o700)
        (replica.home / "made").touch()
        replica.start()
        self.execute("ALTER SYSTEM SET synchronous_standby_names = '*'")
        self.execute("SELECT pg_reload_conf()")
        return replica

    def take_over(self, frozen: LocalPostgreSQL) -> None:
        self.execute("SELECT pg_promote()")

    def _initialise(self) -> list[str]:
        made_by = str(self._binaries / "initdb")
        return [
            made_by,
            "-D",
            str(self.data),
            "-U",
            "test",
            "-A",
            "trust",
            "--no-sync",
            "-E",
            "UTF8",
            "--locale=C.UTF-8",
        ]

    def _command(self) -> list[str]:
        settings = {"listen_addresses": LOOPBACK, "unix_socket_directories": str(self.home)} | self._settings
        options = [option for name, value in settings.items() for option in ("-c", f"{name}={value}")]
        return [str(self._binaries / "postgres"), "-D", str(self.data), "-p", str(self.port), *options]

    def _answers(self) -> bool:
        look = [str(self._binaries / "pg_isready"), "-q", "-h", LOOPBACK, "-p", str(self.port), "-U", "test"]
        return subprocess.run(look, check=False).returncode == 0

    def _where(self) -> list[str]:
        return ["-h", LOOPBACK, "-p", str(self.port), "-U", "test"]

    def _client(self, *arguments: str) -> list[str]:
        return [str(self._binaries / "psql"), "-XAtq", "-F", "\t", "-v", "ON_ERROR_STOP=1", *self._where(), *arguments]


class LocalMariaDB(LocalDatabase, MariaDB):
    runs_as = "mysql"

    def __init__(self, settings: dict[str, str]) -> None:
        self._server = _folder_of("mariadbd", Path("/usr/sbin"), package="mariadb-server") / "mariadbd"
        super().__init__(settings)

    def url_of(self, database: str) -> str:
        return f"mariadb://root@{LOOPBACK}:{self.port}/{database}"

    def execute(self, statement: str, database: str | None = None) -> str:
        return self._run(self._client(*(["-D", database] if database else []), "-e", statement))

    def dump(self, database: str) -> str:
        file = str(self.home / f"{database}.sql")
        self._run(["mariadb-dump", "--no-defaults", *self._where(), f"--result-file={file}", database])
        return file

    def restore(self, database: str, dump: str) -> None:
        self.execute(f"source {dump}", database)

    def make_standby(self) -> LocalMariaDB:
        """Return a server that will take over this one's disk. The caller discards it."""
        return LocalMariaDB(self._settings)

    def take_over(self, frozen: LocalMariaDB) -> None:
        self._run(["cp", "-a", f"{frozen.data}/.", str(self.data)])
        (self.home / "made").touch()
        self.start()

    def start(self) -> None:
        super().start()
        self.create_database(self._first_database)

    def _initialise(self) -> list[str]:
        return [
            "mariadb-install-db",
            "--no-defaults",
            f"--datadir={self.data}",
            f"--tmpdir={self.home}",  # a server removes the temporary tables of all others in the folder as it starts
            "--auth-root-authentication-method=normal",
            "--skip-test-db",
        ]

    def _command(self) -> list[str]:
        return [
            str(self._server),
            "--no-defaults",
            f"--datadir={self.data}",
            f"--tmpdir={self.home}",
            f"--port={self.port}",
            f"--bind-address={LOOPBACK}",
            f"--socket={self.home / 's.sock'}",
            f"--pid-file={self.home / 'pid'}",
            "--skip-name-resolve",
            "--innodb-buffer-pool-size=128M",
            *(f"--{name.replace('_', '-')}={value}" for name, value in self._settings.items()),
        ]

    def _answers(self) -> bool:
        look = ["mariadb-admin", "--no-defaults", "-h", LOOPBACK, "-P", str(self.port), "-u", "root", "ping"]
        return subprocess.run(look, capture_output=True, check=False).returncode == 0

    def _where(self) -> list[str]:
        return ["-h", LOOPBACK, "-P", str(self.port), "-u", "root"]

    def _client(self, *arguments: str) -> list[str]:
        return ["mariadb", "--no-defaults", "--batch", "--skip-column-names", *self._where(), *arguments]


class LocalMySQL(LocalDatabase, MariaDB):
    """MySQL with its default login, `caching_sha2_password`.

    Each start logs `test` in once, so that engines which a test makes itself need no option. A new user is not in the
    server's cache of logins, and no user is after `FLUSH PRIVILEGES`.
    """

    runs_as = "mysql"
    _USER, _PASSWORD = "test", "Tq7-of-tests"

    def __init__(self, settings: dict[str, str]) -> None:
        self._binaries = _named_folder("ACEMQ_MYSQL_BIN", "mysqld") or _folder_of("mysqld", package="mysql-server")
        super().__init__(settings)

    def url_of(self, database: str) -> str:
        return f"mysql://{self._USER}:{self._PASSWORD}@{LOOPBACK}:{self.port}/{database}"

    def execute(self, statement: str, database: str | None = None) -> str:
        return self._run(self._client(*(["-D", database] if database else []), "-e", statement))

    def dump(self, database: str) -> str:
        file = str(self.home / f"{database}.sql")
        self._run(self._program("mysqldump", "--set-gtid-purged=OFF", f"--result-file={file}", database))
        return file

    def restore(self, database: str, dump: str) -> None:
        self._run(self._client("-D", database), stdin=dump)  # from version 9 on, the client refuses `source`

    def start(self) -> None:
        super().start()
        self.create_database(self._first_database)
        self.execute(
            f"CREATE USER IF NOT EXISTS {self._USER} IDENTIFIED BY '{self._PASSWORD}';"
            f"GRANT ALL ON *.* TO {self._USER} WITH GRANT OPTION"
        )
        self._run(self._client("-u", self._USER, f"--password={self._PASSWORD}", "-e", "DO 1"))

    def _mysqld(self, *options: str) -> list[str]:
        files = (f"--datadir={self.data}", f"--tmpdir={self.home}")
        return [str(self._binaries / "mysqld"), "--no-defaults", *files, "--innodb-flush-method=nosync", *options]

    def _initialise(self) -> list[str]:
        return self._mysqld("--initialize-insecure")

    def _command(self) -> list[str]:
        return self._mysqld(
            f"--port={self.port}",
            f"--bind-address={LOOPBACK}",
            "--mysqlx=OFF",  # its port would listen on every interface
            f"--socket={self.home / 's.sock'}",
            f"--pid-file={self.home / 'pid'}",
            *(f"--{name.replace('_', '-')}={value}" for name, value in self._settings.items()),
        )

    def _answers(self) -> bool:
        return subprocess.run(self._program("mysqladmin", "ping"), capture_output=True, check=False).returncode == 0

    def _program(self, name: str, *arguments: str) -> list[str]:
        where = (f"--socket={self.home / 's.sock'}", "-u", "root", "--default-character-set=utf8mb4")
        return [str(self._binaries / name), "--no-defaults", *where, *arguments]

    def _client(self, *arguments: str) -> list[str]:
        return self._program("mysql", "--batch", "--skip-column-names", *arguments)


class DockerPostgreSQL(DockerServer, PostgreSQL):
    image = "postgres:15"
    listens_on = 5432
    environment = {"POSTGRES_USER": "test", "POSTGRES_HOST_AUTH_METHOD": "trust", "POSTGRES_DB": "postgres"}  # noqa: RUF012

    def __init__(self, settings: dict[str, str]) -> None:
        super().__init__(settings)
        options = [option for name, value in settings.items() for option in ("-c", f"{name}={value}")]
        self._container.with_command(["postgres", *options])

    def url_of(self, database: str) -> str:
        return f"postgresql://test@{LOOPBACK}:{self.port}/{database}"

    def execute(self, statement: str, database: str | None = None) -> str:
        where = ("-U", "test", "-d", database or self._first_database)
        return self.demand("psql", "-XAtq", "-F", "\t", "-v", "ON_ERROR_STOP=1", *where, "-c", statement)

    def dump(self, database: str) -> str:
        self.demand("pg_dump", "--clean", "--if-exists", "-U", "test", "-f", f"/tmp/{database}.sql", database)
        return f"/tmp/{database}.sql"

    def restore(self, database: str, dump: str) -> None:
        where = ("-U", "test", "-d", database)
        self.demand("psql", "-Xq", "-v", "ON_ERROR_STOP=1", *where, "--single-transaction", "-f", dump)

    def _answers(self) -> bool:
        code, _ = self.run("pg_isready", "-q", "-h", LOOPBACK, "-U", "test")
        return code == 0


class DockerMariaDB(DockerServer, MariaDB):
    image = "mariadb:10.11"
    listens_on = 3306
    environment = {"MARIADB_ALLOW_EMPTY_ROOT_PASSWORD": "1", "MARIADB_DATABASE": "test"}  # noqa: RUF012

    def __init__(self, settings: dict[str, str]) -> None:
        super().__init__(settings)
        options = [f"--{name.replace('_', '-')}={value}" for name, value in settings.items()]
        self._container.with_command(["mariadbd", *options])

    def url_of(self, database: str) -> str:
        return f"mariadb://root@{LOOPBACK}:{self.port}/{database}"

    def execute(self, statement: str, database: str | None = None) -> str:
        where = ("-u", "root", *(["-D", database] if database else []))
        return self.demand("mariadb", "--batch", "--skip-column-names", *where, "-e", statement)

    def dump(self, database: str) -> str:
        self.demand("mariadb-dump", "-u", "root", f"--result-file=/tmp/{database}.sql", database)
        return f"/tmp/{database}.sql"

    def restore(self, database: str, dump: str) -> None:
        self.execute(f"source {dump}", database)

    def _answers(self) -> bool:
        code, _ = self.run("mariadb-admin", "-h", LOOPBACK, "-u", "root", "ping")
        return code == 0


def with_login(url: str, login: str) -> str:
    """The URL with another `user:password`, or with none."""
    scheme, _, rest = url.partition("://")
    return f"{scheme}://{login and f'{login}@'}{rest.rpartition('@')[2]}"


def account_of(wanted: str) -> tuple[str, str]:
    """User and group of a server that root starts. Only the system's own package creates the user `wanted`."""
    try:
        user = pwd.getpwnam(wanted)
    except KeyError:
        user = pwd.getpwnam("nobody")
    return user.pw_name, grp.getgrgid(user.pw_gid).gr_name


def _named_folder(variable: str, program: str) -> Path | None:
    """The folder that the variable names, if it is set. No other server may stand in for the one that was asked for."""
    if not (named := os.environ.get(variable)):
        return None
    if not (Path(named) / program).exists():
        raise CannotBeHad(f"{variable} names {named}, which has no {program}")
    return Path(named).absolute()


def _folder_of(program: str, *elsewhere: Path, package: str) -> Path:
    """Where a server and its helpers lie: Debian keeps them off the PATH."""
    for folder in elsewhere:
        if (folder / program).exists():
            return folder
    found = shutil.which(program)
    if found is None:
        raise CannotBeHad(f"no {program} on this machine", packages=[package])
    return Path(found).resolve().parent
