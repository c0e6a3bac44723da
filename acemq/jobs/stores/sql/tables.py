"""Tables of the job store, as SQLAlchemy metadata.

Times are microseconds since 1970, UTC. `rank_key` is the negative priority, so that indexes ascend.
"""

import re
from functools import lru_cache
from typing import Any

import sqlalchemy as sa
from sqlalchemy.dialects import mysql

from acemq._drivers.sql.upgrades import added_column
from acemq.errors import ConfigurationError
from acemq.jobs.stores.sql.rows import DELAY_VIEWS, DELAYED
from acemq.jobs.values import Place

MYSQL = ("mysql", "mariadb")
type Column = sa.Column[Any]


class KeyText(sa.TypeDecorator[str]):
    """Text that is compared byte by byte. MySQL's collations take a key with a trailing blank for the one without."""

    impl = sa.String
    cache_ok = True

    def __init__(self, length: int) -> None:
        super().__init__(length)
        self.length = length
        self.stored = _text(length).with_variant(mysql.VARBINARY(4 * length), *MYSQL)

    def load_dialect_impl(self, dialect: sa.Dialect) -> sa.types.TypeEngine[Any]:
        return self.stored.dialect_impl(dialect)

    def process_bind_param(self, value: str | None, dialect: sa.Dialect) -> Any:
        return value.encode() if value is not None and dialect.name in MYSQL else value

    def process_result_value(self, value: Any, dialect: sa.Dialect) -> str | None:
        return value.decode() if isinstance(value, bytes) else value


def _text(length: int) -> sa.types.TypeEngine[Any]:
    """Text in the order of its bytes, which needs no rules of a language."""
    plain = sa.String(length).with_variant(sa.String(length, collation="C"), "postgresql")
    return plain.with_variant(sa.Text(), "sqlite")


def _name(length: int = 128) -> sa.types.TypeEngine[Any]:
    """A name. Not in the character set ASCII, for which MySQL would refuse a search for other characters."""
    return _text(length).with_variant(mysql.VARCHAR(length, charset="utf8mb4", collation="utf8mb4_bin"), *MYSQL)


def _short_text(length: int) -> sa.types.TypeEngine[Any]:
    return sa.Text().with_variant(mysql.VARCHAR(length, charset="utf8mb4", collation="utf8mb4_bin"), *MYSQL)


LONG_TEXT = sa.Text().with_variant(mysql.MEDIUMTEXT(charset="utf8mb4", collation="utf8mb4_bin"), *MYSQL)
BIG = sa.BigInteger()
SMALL = sa.SmallInteger()
INT = sa.Integer()


def _key(name: str, kind: sa.types.TypeEngine[Any]) -> Column:
    return sa.Column(name, kind, primary_key=True, autoincrement=False, nullable=False)


def _set(name: str, kind: sa.types.TypeEngine[Any], default: str | None = None) -> Column:
    return sa.Column(name, kind, nullable=False, server_default=None if default is None else sa.text(default))


def _maybe(name: str, kind: sa.types.TypeEngine[Any]) -> Column:
    return sa.Column(name, kind, nullable=True)


def _kept_columns() -> list[Column]:
    """Columns that a job has wherever it is."""
    return [
        _key("id", _name(36)),
        _set("queue", _name()),
        _set("task", _name()),
        _set("node", _name(64), "''"),
        _set("rank_key", SMALL, "0"),
        _set("due_at", BIG),
        _set("created_at", BIG),
        _set("eligible_since", BIG),
        _set("fence", BIG, "0"),
        _set("attempt", INT, "0"),
        _set("interruptions", INT, "0"),
        _maybe("worker", _short_text(255)),
        _maybe("started_at", BIG),
        _maybe("cancel_at", BIG),
        _maybe("cancel_by", _short_text(128)),
        _maybe("cancel_note", LONG_TEXT),
        _maybe("requeued_by", _short_text(128)),
        _maybe("max_attempts", INT),
        _maybe("max_age", BIG),
        _set("retry_after_crash", SMALL, "0"),
        _maybe("progress", SMALL),
        _maybe("progress_note", LONG_TEXT),
        _maybe("last_reason", _name(32)),
        _maybe("last_error", LONG_TEXT),
        _maybe("schedule", _name()),
        _maybe("scope", _name(70)),
        _maybe("scheduled_for", BIG),
        _maybe("occurrence", _name(220)),
        _maybe("dedupe_key", KeyText(255)),
        _maybe("dedupe_until", SMALL),
        _maybe("lock_key", KeyText(255)),
        _maybe("after_ids", LONG_TEXT),
        _maybe("after_end", SMALL),
        _maybe("awaited", SMALL),  # set if it has dependants, so that the end of other jobs looks for none
        _maybe("created_by", _short_text(128)),
        _maybe("tags", LONG_TEXT),
        _set("payload", LONG_TEXT),
        _set("content_type", _short_text(100)),
        _maybe("headers", LONG_TEXT),
        _set("revision", INT, "1"),
    ]


KEPT = tuple(column.name for column in _kept_columns())


def _check_name(option: str, name: object) -> None:
    if not isinstance(name, str) or not re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]{0,30}", name):
        raise ConfigurationError(
            f"{option}={name!r} must be a name of 1 to 31 letters, digits and underscores, no digit first"
        )


class JobTables:
    """The tables of one store."""

    def __init__(self, dialect: str, prefix: str, schema: str | None, metadata: sa.MetaData) -> None:
        """`dialect`: name of SQLAlchemy's dialect, on which the indexes depend."""
        self.metadata = metadata
        self.dialect = dialect
        self._prefix = prefix
        self._schema = schema
        self.all: list[sa.Table] = []
        self.meta = self._table("job_meta", _key("name", _name()), _set("value", _short_text(255)))
        self.jobs = self._table(
            "jobs",
            *_kept_columns(),
            _set("state", SMALL),
            _set("waiting", SMALL, "0"),
            _maybe("fetch_id", _name(36)),
            _maybe("lease_until", BIG),
            # A heartbeat then stays on its page and changes no index.
            postgresql_with={"fillfactor": 70, "autovacuum_vacuum_scale_factor": 0.02},
        )
        self._index_jobs(dialect in MYSQL)
        self.done = self._table(
            "jobs_done",
            *_kept_columns(),
            _set("finished_at", BIG),
            _set("duration", BIG),
            _set("outcome", _name(16)),
            _maybe("note", LONG_TEXT),
        )
        self._index(self.done, "finished_at id", "queue finished_at id", "task finished_at id")
        self.dead = self._table(
            "jobs_dead",
            *_kept_columns(),
            _set("dead_at", BIG),
            _set("reason", _name(32)),
            _maybe("error_type", LONG_TEXT),
            _maybe("error", LONG_TEXT),
            _maybe("traceback", LONG_TEXT),
            _maybe("fault", _name(16)),
            _set("abandoned", SMALL, "0"),
            _maybe("original_payload", LONG_TEXT),
            _maybe("edited_by", _short_text(128)),
        )
        self._index(
            self.dead,
            "dead_at id",
            *(f"{each} dead_at id" for each in ("queue", "task", "reason", "fault")),
        )
        self._index_keys(self.done, "finished_at")
        self._index_keys(self.dead, "dead_at")
        self.places = {Place.ACTIVE: self.jobs, Place.ARCHIVE: self.done, Place.DEAD: self.dead}
        self.attempts = self._table(
            "job_attempts",
            _key("job_id", _name(36)),
            _key("fence", BIG),
            _set("attempt", INT),
            _set("counted", SMALL),
            _maybe("worker", _short_text(255)),
            _maybe("started_at", BIG),
            _set("ended_at", BIG),
            _set("outcome", _name(16)),
            _maybe("reason", _name(32)),
            _maybe("error_type", LONG_TEXT),
            _maybe("error", LONG_TEXT),
            _maybe("traceback", LONG_TEXT),
            _maybe("retry_at", BIG),
        )
        self._add_queues()
        self._add_order()
        self._add_keys()
        self._add_results()
        self._add_rates()
        self._add_schedules()
        self._add_records()
        self._add_groups()

    def in_schema(self, schema: str | None) -> JobTables:
        """Return these tables with the name of their schema, if it is given."""
        return _shared_tables(self.dialect, self._prefix, schema or self._schema)

    def add_to(self, metadata: sa.MetaData) -> list[sa.Table]:
        """Describe the tables in SQLAlchemy's own types, so that a migration needs no import of acemq."""
        tables = JobTables(self.dialect, self._prefix, self._schema, metadata).all
        for column in (column for table in tables for column in table.columns):
            if isinstance(column.type, KeyText):
                column.type = column.type.stored
        return tables

    def _index_jobs(self, is_mysql: bool) -> None:
        c = self.jobs.c
        order = (c.queue, c.task, c.node, c.rank_key, c.due_at, c.created_at, c.id)
        if is_mysql:  # has no partial indexes
            indexes: dict[str, tuple[Column, ...]] = {
                "pending": (c.state, *order),
                "leased": (c.lease_until, c.state),
                "cancelled": (c.worker, c.cancel_at),
                "fetched": (c.fetch_id,),
                "blocked": (c.lock_key, c.created_at, c.id),
                "scheduled": (c.schedule, c.scope),
            }
            for name, columns in indexes.items():
                sa.Index(f"{self.jobs.name}_{name}", *columns)
            return
        partial: dict[str, tuple[sa.ColumnElement[bool], *tuple[Column, ...]]] = {
            "pending": (c.state == 0, *order),
            "leased": (c.state > 0, c.queue, c.task),
            "cancelled": (c.cancel_at.is_not(None), c.worker),
            "blocked": (c.state < 0, c.lock_key, c.created_at, c.id),
            "blocked_in": (c.state < 0, c.queue, c.state, c.task),
            "scheduled": (c.schedule.is_not(None), c.schedule, c.scope),
        }
        for name, (where, *columns_) in partial.items():
            sa.Index(f"{self.jobs.name}_{name}", *columns_, postgresql_where=where, sqlite_where=where)

    def _index_keys(self, ended: sa.Table, time: str) -> None:
        """A signal finds the last job of its key by this index. Tables up to 0.9 lack it, and work without it."""
        has_key = ended.c.dedupe_key.is_not(None)
        columns = ended.c["dedupe_key", "task", time, "id"]
        sa.Index(f"{ended.name}_key", *columns, postgresql_where=has_key, sqlite_where=has_key)

    def _add_groups(self) -> None:
        self.jobs.append_column(added_column("turn", BIG))
        self.queues.append_column(added_column("group_cap", INT))
        c = self.jobs.c
        zero = sa.literal_column("0", sa.Integer)
        subqueue = (c.queue, c.task, c.node, c.rank_key)
        indexes = {"turns": (*subqueue, c.turn, c.due_at, c.created_at, c.id), "later": (*subqueue, c.due_at)}
        self.added_parts = {(self.jobs.name, "turn"), (self.queues.name, "group_cap")}
        """The names of the columns and indexes that version 2 lacks, each with that of its table."""
        self.added_parts |= {(self.jobs.name, f"{self.jobs.name}_{name}") for name in indexes}
        self.conditions: dict[str, tuple[sa.ColumnElement[bool], ...]]
        """The conditions on the jobs for which each index is read.

        No planner must confuse one of them with the index `pending`.
        """
        if self.dialect in MYSQL:
            is_later = c.waiting.in_([sa.literal_column(str(reason)) for reason in (DELAYED, *DELAY_VIEWS)])
            self.conditions = {"turns": (c.state == zero, c.waiting == zero), "later": (c.state == zero, is_later)}
            for name, columns in indexes.items():
                sa.Index(f"{self.jobs.name}_{name}", c.waiting, c.state, *columns)
            return
        has_turn = (c.state.between(zero, zero), c.turn.is_not(None))
        self.conditions = {"turns": (*has_turn, c.waiting == zero), "later": (*has_turn, c.waiting > zero)}
        for name, columns in indexes.items():
            where = sa.and_(*self.conditions[name])
            sa.Index(f"{self.jobs.name}_{name}", *columns, postgresql_where=where, sqlite_where=where)

    def _add_queues(self) -> None:
        self.subqueue_rows = self._table(
            "job_subqueues",
            _key("queue", _name()),
            _key("task", _name()),
            _key("node", _name(64)),
            _key("rank_key", SMALL),
            # Random. With one row for each sub-queue, all would wait for the open transaction that has inserted it.
            _key("nonce", BIG),
        )
        self.subqueues = sa.select(*self.subqueue_rows.c["queue", "task", "node", "rank_key"]).distinct().subquery()
        self.queues = self._table(
            "job_queues",
            _key("name", _name()),
            _maybe("cap", INT),
            _maybe("rate_starts", INT),
            _maybe("rate_per", BIG),
            _maybe("paused_at", BIG),
            _maybe("paused_by", _short_text(128)),
            _maybe("note", LONG_TEXT),
            _maybe("keep_done", BIG),
            _maybe("keep_dead", BIG),
            _set("revision", INT, "1"),
        )
        self.breakers = self._table(
            "job_breakers",
            _key("task", _name()),
            _set("state", SMALL, "0"),
            _set("generation", INT, "0"),
            _maybe("forced_by", _short_text(128)),
            _set("window_at", BIG, "0"),
            _set("failures", INT, "0"),
            _set("ended", INT, "0"),
            _maybe("until", BIG),
            _set("probes", INT, "1"),
            _set("good", INT, "0"),
        )
        self.workers = self._table(
            "job_workers",
            _key("id", _name(255)),
            _set("node", _name(64)),
            _set("host", _short_text(255)),
            _set("pid", BIG),
            _set("version", _short_text(64)),
            _set("queues", LONG_TEXT),
            _set("tasks", LONG_TEXT),
            _set("concurrency", INT),
            _set("in_flight", INT),
            _set("state", _name(16)),
            _set("started_at", BIG),
            _set("heartbeat_at", BIG),
            _set("alive_until", BIG),
            _set("longest_block", BIG, "0"),
        )

    def _add_order(self) -> None:
        self.locks = self._table("job_locks", _key("lock_key", KeyText(255)), _maybe("head", _name(36)))
        self.waits = self._table(
            "job_waits", _key("job_id", _name(36)), _key("parent", _name(36)), _set("failed", SMALL)
        )
        """The dependencies of a job that have not succeeded, until its wait ends."""
        # Both have all columns, so that each finds one wait of a wide fan at once.
        self._index(self.waits, "parent failed job_id", "job_id failed parent")
        self.followups = self._table(
            "job_followups", _key("at", BIG), _key("nonce", BIG), _set("kind", _name(16)), _set("name", KeyText(255))
        )
        """Locks and jobs that a transaction has left to the next fetch."""

    def _add_keys(self) -> None:
        self.dedupe_keys = self._table(
            "job_dedupe_keys",
            _key("task", _name()),
            _key("dedupe_key", KeyText(255)),
            _set("job_id", _name(36)),
            _set("until", SMALL),
            _maybe("expires_at", BIG),
        )
        self.claims = self._table(
            "job_claims",
            _key("task", _name()),
            _key("idempotency_key", KeyText(255)),
            _set("job_id", _name(36)),
            _set("fence", BIG),
            _set("state", SMALL),
            _maybe("expires_at", BIG),
        )
        self.tags = self._table("job_tags", _key("tag", KeyText(64)), _key("job_id", _name(36)))
        self._index(self.dedupe_keys, "job_id", "expires_at")
        self._index(self.claims, "job_id", "expires_at")
        self._index(self.tags, "job_id")

    def _add_schedules(self) -> None:
        self.schedules = self._table(
            "job_schedules",
            _key("name", _name()),
            _set("cron", _name(200)),
            _set("zone", _name(64)),
            _set("task", _name()),
            _set("queue", _name()),
            _set("rank_key", SMALL),
            _set("payload", LONG_TEXT),
            _set("content_type", _short_text(100)),
            _set("misfire", _name(16)),
            _set("window", BIG),
            _set("tolerance", BIG),
            _set("overlap", _name(16)),
            _set("scope", _name(16)),
            _set("node_timeout", BIG),
            _set("enabled", SMALL),
            _set("version", INT),
            _set("declared", _name(64)),
            _set("revision", INT),
            _maybe("edited_by", _short_text(128)),
            _maybe("edited_at", BIG),
            _maybe("job_options", LONG_TEXT),
        )
        self.ticks = self._table(
            "job_ticks", _key("name", _name()), _key("scope", _name(70)), _set("checked_until", BIG)
        )
        self.occurrences = self._table(
            "job_occurrences",
            _key("id", _name(220)),
            _set("name", _name()),
            _set("scope", _name(70)),
            _set("due_at", BIG),
            _set("outcome", _name(16)),
            _maybe("job_id", _name(36)),
            _set("count", INT),
            _set("made_at", BIG),
            _maybe("triggered_by", _short_text(128)),
        )
        self._index(self.occurrences, "name due_at", "made_at")

    def _add_results(self) -> None:
        self.results = self._table(
            "job_results",
            _key("job_id", _name(36)),
            _set("task", _name()),
            _set("payload", LONG_TEXT),
            _set("content_type", _short_text(100)),
            _set("expires_at", BIG),
        )
        self._index(self.results, "expires_at")
        self.steps = self._table(
            "job_steps",
            _key("job_id", _name(36)),
            _key("name", KeyText(128)),
            _set("payload", LONG_TEXT),
            _set("content_type", _short_text(100)),
        )

    def _add_rates(self) -> None:
        self.rates = self._table(
            "job_rates", _key("rate_key", _name(140)), _set("started", BIG, "0"), _maybe("held_until", BIG)
        )
        self.starts = self._table(
            "job_starts", _key("rate_key", _name(140)), _key("number", BIG), _set("at", BIG), _set("expires_at", BIG)
        )
        self._index(self.starts, "expires_at")

    def _add_records(self) -> None:
        self.series = self._table(
            "job_series",
            _key("minute", BIG),
            _key("queue", _name()),
            _key("task", _name()),
            _key("outcome", _name(16)),
            _key("stripe", SMALL),
            _set("n", BIG),
            _set("total_us", BIG),
            _set("max_us", BIG),
        )
        self.audit = self._table(
            "job_audit",
            _key("id", _name(36)),
            _set("at", BIG),
            _set("by", _short_text(128)),
            _set("via", _name(16)),
            _maybe("request", _short_text(255)),
            _set("action", _name(40)),
            _set("target", _short_text(255)),
            _maybe("filter", LONG_TEXT),
            _set("affected", INT),
            _set("skipped", INT),
            _maybe("sample", LONG_TEXT),
            _maybe("detail", LONG_TEXT),
        )
        self._index(self.audit, "at id", "target at")
        self.maintenance = self._table(
            "job_maintenance", _key("name", _name()), _set("worker", _short_text(128)), _set("lease_until", BIG)
        )

    def _table(self, name: str, *columns: Column, **options: Any) -> sa.Table:
        for dialect in MYSQL:
            options |= {f"{dialect}_engine": "InnoDB", f"{dialect}_charset": "utf8mb4"}
        table = sa.Table(self._prefix + name, self.metadata, *columns, schema=self._schema, **options)
        self.all.append(table)
        return table

    def _index(self, table: sa.Table, *indexes: str) -> None:
        for columns in indexes:
            names = columns.split()
            sa.Index(f"{table.name}_{'_'.join(names)}".removesuffix("_id"), *(table.c[name] for name in names))


def shared_tables(dialect: str, prefix: str, schema: str | None) -> JobTables:
    """Return the same objects for the same names, as SQLAlchemy keeps compiled statements by their tables."""
    _check_name("prefix", prefix)
    if schema is not None:
        _check_name("schema", schema)
        if dialect == "sqlite":
            raise ConfigurationError(f"schema={schema!r} is for a server; in a SQLite file use prefix=")
    return _shared_tables(dialect, prefix, schema)


@lru_cache(maxsize=32)
def _shared_tables(dialect: str, prefix: str, schema: str | None) -> JobTables:
    return JobTables(dialect, prefix, schema, sa.MetaData())
