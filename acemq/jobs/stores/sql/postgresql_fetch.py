"""Fetches jobs on PostgreSQL in one statement, by the rules at the top of `postgresql_statements.py`.

Bookmarks and floors tell a fetch where to begin in the index of pending jobs. While any transaction keeps an old
snapshot, that index keeps the entries of finished jobs. A fetch skips them, and with them a job that becomes pending
among them. That waits for the next look: a job that is committed late for `BOOKMARK_SECONDS` at most, and one that was
released or whose queue was resumed for `LONGEST_PAUSE_SECONDS`. `acemq/_drivers/sql/looks.py` explains looks and
floors.
"""

import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import lru_cache
from operator import attrgetter, itemgetter
from typing import NamedTuple

import msgspec

from acemq._drivers.sql.looks import LONGEST_PAUSE_SECONDS, Durations, OpenWriters, find_writers, pause_after
from acemq.jobs.stores.rules import FENCE_EPOCH, FENCE_TICK
from acemq.jobs.stores.sql.fetching import in_order, rotated
from acemq.jobs.stores.sql.followups import RETRY_MICROSECONDS
from acemq.jobs.stores.sql.groups import TURNS, holds_key
from acemq.jobs.stores.sql.kept_connection import KeptDriverConnection
from acemq.jobs.stores.sql.postgresql_statements import HAS_TURN, NOW
from acemq.jobs.stores.sql.rows import Row, maybe_time, to_array, to_fetched, to_microseconds, to_text, to_time
from acemq.jobs.stores.sql.start_permits import stored_limits, valid_until
from acemq.jobs.stores.sql.turns import Turns
from acemq.jobs.values import Fetched, JobFetchRequest, StartPermit

# With these margins, few fetches from ten tasks in random order guess too low.
_DEPTH_DECAY = 0.9
_DEPTH_FACTOR = 1.3
_SPARE_DEPTH = 8

_PENDING = "{jobs} WHERE state = 0 AND queue = o.queue AND task = o.task AND node = o.node AND rank_key = o.rank_key"
_DUE = f"""{_PENDING} AND due_at <= {NOW} AND (due_at, created_at, id) >= (o.from_due, o.from_created, o.from_id)
  ORDER BY due_at, created_at, id"""

_OF_SUBQUEUE = "queue = o.queue AND task = o.task AND node = o.node AND rank_key = o.rank_key"
_TURNS = f"{HAS_TURN} AND waiting = 0 AND {_OF_SUBQUEUE} AND due_at <= {NOW}"
_IN_TURN = "ORDER BY turn, due_at, created_at, id"
_IS_LATER_DUE = f"""(
  SELECT due_at FROM {HAS_TURN} AND waiting > 0 AND {_OF_SUBQUEUE} ORDER BY due_at LIMIT 1) <= {NOW}"""
_HAS_TURNS = f"((SELECT turn FROM {_TURNS} {_IN_TURN} LIMIT 1) IS NOT NULL OR {_IS_LATER_DUE}) IS TRUE"

_PERMITTED = f"""(
  SELECT $10::text::text[] FROM {{workers}} w WHERE w.id = $7 AND alive_until = $11 AND alive_until > {NOW}
    AND clock_timestamp() < now() + interval '5 s' FOR UPDATE SKIP LOCKED)::text[]"""
"""The limits in a valid start permit. A statement that has waited, as behind a migration, may have lost its worker."""

_LEAST_FENCE = f"(SELECT ({NOW} - {FENCE_EPOCH}) / {FENCE_TICK} WHERE $1::bigint IS NULL)"

_HAS_HOLDS = f"(SELECT 1 FROM {{starts}} WHERE rate_key = concat('{holds_key('')}', s.queue) LIMIT 1) IS NOT NULL"

_OPEN = f"""open AS MATERIALIZED (
  SELECT s.*, subqueue, b.generation, coalesce(q.cap, q.group_cap) IS NOT NULL OR coalesce(b.state, 0) <> 0
      OR q.rate_starts IS NOT NULL OR s.task = ANY ($13::text[])
      OR (s.task = ANY ($15::text[]) AND {_HAS_HOLDS}) AS is_limited,
    coalesce((mark ->> 0)::bigint, $14::bigint) AS from_due, coalesce((mark ->> 1)::bigint, 0) AS from_created,
    coalesce(mark ->> 2, '') AS from_id, least($6::int, ((SELECT $16::text::jsonb) ->> subqueue)::int) AS depth
  FROM (SELECT DISTINCT queue, task, node, rank_key FROM {{subqueue_rows}}) s
    LEFT JOIN {{queues}} q ON q.name = s.queue LEFT JOIN {{breakers}} b ON b.task = s.task,
    LATERAL (SELECT concat_ws(' ', s.queue, s.task, s.node, s.rank_key) AS subqueue) named,
    LATERAL (SELECT (SELECT $5::text::jsonb) -> subqueue AS mark) marked
  WHERE s.queue = ANY ($2::text[]) AND s.task = ANY ($3::text[]) AND s.node IN ('', $4) AND q.paused_at IS NULL
    AND q.cap IS DISTINCT FROM 0 AND (coalesce(b.state, 0) = 0 OR b.until <= {NOW}))"""

_ARE_SEVERAL = "(SELECT count(*) FROM ready) > 1"
_DEPTH = f"CASE WHEN {_ARE_SEVERAL} THEN depth ELSE $6 END"

_HAS_FOLLOWUPS = "(SELECT FROM {followups} ORDER BY at LIMIT 1)"


def _taking(rows: str) -> str:
    """Return the end of a fetch. `rows`: a query that locks jobs and returns their `ctid`.

    It reads `needs`, which says how many of its listed jobs a sub-queue needed for the choice.
    """
    return f"""depths AS MATERIALIZED (
  SELECT subqueue, depth, coalesce(needed, 0) AS needed FROM ready LEFT JOIN needs USING (subqueue)
  WHERE {_ARE_SEVERAL}),
too_shallow AS MATERIALIZED (SELECT FROM depths WHERE needed >= depth AND depth < $6),
taken AS (
  UPDATE {{jobs}} SET fence = greatest(fence + 1, {_LEAST_FENCE}),
    worker = $7, fetch_id = $8, progress = NULL, progress_note = NULL,
    (state, attempt, started_at, lease_until) = (
      SELECT 1 + starts::int, attempt + starts::int, CASE WHEN starts THEN {NOW} ELSE started_at END,
        {NOW} + CASE WHEN starts THEN $12::bigint ELSE $9::bigint END
      FROM (SELECT (attempt = 0 AND dedupe_until IS DISTINCT FROM 1
        AND concat(task, ' ', max_attempts, ' ', max_age, ' ', retry_after_crash) = ANY ({_PERMITTED})) IS TRUE
        OFFSET 0) AS decided (starts))
  WHERE ctid = ANY (ARRAY({rows}
    WHERE NOT EXISTS (SELECT FROM declined) AND NOT EXISTS (SELECT FROM too_shallow)))
  RETURNING id, fence, task, queue, node, rank_key, max_attempts, due_at, created_at, scheduled_for,
    state = 2 AS is_started, attempt - (state = 2)::int AS attempt,
    occurrence, payload, content_type, headers, tags, created_by, after_ids, requeued_by, turn)
SELECT taken.*, {NOW} AS now, (SELECT count(*) FROM ready) AS ready,
  EXISTS (SELECT FROM declined) AS is_declined, EXISTS (SELECT FROM ready WHERE has_turns) AS has_turns,
  EXISTS (SELECT FROM ready WHERE is_limited) AS is_limited,
  CASE WHEN id IS NOT DISTINCT FROM (SELECT id FROM taken LIMIT 1) AND NOT EXISTS (SELECT FROM declined) THEN (
    SELECT json_object_agg(subqueue, needed)::text FROM depths) END AS needs,
  NOT EXISTS (SELECT FROM declined) AND EXISTS (SELECT FROM too_shallow) AS is_too_shallow,
  (SELECT json_object_agg(task, generation)::text FROM ready WHERE generation IS NOT NULL) AS generations,
  CASE WHEN id IS NULL THEN (
    SELECT min((SELECT due_at FROM {_PENDING} AND due_at > {NOW} ORDER BY due_at LIMIT 1)) FROM open o)
  END AS next_due,
  extract(epoch FROM clock_timestamp() - statement_timestamp())::float8 AS seconds
FROM (SELECT) one LEFT JOIN taken ON true"""


FETCH = f"""
WITH {_OPEN},
ready AS MATERIALIZED (
  SELECT queue, task, node, rank_key, subqueue, depth, generation, is_limited, {_HAS_TURNS} AS has_turns, j.*
  FROM open o, LATERAL (SELECT due_at, created_at, id FROM {_DUE} LIMIT 1) j (from_due, from_created, from_id)),
declined AS MATERIALIZED (
  SELECT FROM ready WHERE is_limited OR has_turns UNION ALL SELECT FROM {_HAS_FOLLOWUPS} f WHERE NOT $17::bool),
needs AS MATERIALIZED (
  SELECT subqueue, count(*) AS needed FROM (
    SELECT subqueue FROM ready o, LATERAL (SELECT due_at, created_at, id FROM {_DUE} LIMIT depth) j
    ORDER BY rank_key, row_number() OVER (PARTITION BY rank_key, queue ORDER BY due_at, created_at, id),
      array_position($2::text[], queue::text)
    LIMIT $6) chosen GROUP BY subqueue),
""" + _taking(f"""
    SELECT j.ctid FROM ready o, LATERAL (
      SELECT ctid FROM {_DUE}
      LIMIT CASE WHEN {_ARE_SEVERAL} THEN (SELECT needed FROM depths WHERE subqueue = o.subqueue) ELSE $6 END
      FOR UPDATE SKIP LOCKED) j""")
"""Returns one row at least. It takes nothing if a cap or a half-open breaker limits a sub-queue with due jobs: the
count of running jobs needs a snapshot from after the lock. A rate limit has the same effect; `$13` has its tasks.
A group rate, whose tasks are in `$15`, has it only if the queue has stored holds. Until then, the start refuses the
jobs beyond the rate, and stores the first hold. Stored follow-ups have that effect too, unless `$17` says that they
have just been handled.

`$5` says where to begin in some sub-queues, and `$14` at which due time in the others. A row that changed before it
was locked is missed, and fetched next time. If jobs take turns, it leaves them to `FETCH_IN_TURNS`.

`$16` has the depth of some sub-queues: how many of their jobs it lists. If it chooses all of these, a later job might
have come first, so it takes nothing and returns `is_too_shallow`.

The later parts begin at the job that `ready` has found, so that the entries of finished jobs are read only once."""

_FIRST_AFTER = f"SELECT turn, due_at, created_at, id FROM {_TURNS} AND turn > {{}} AND turn <= high {_IN_TURN} LIMIT 1"

FETCH_IN_TURNS = f"""
WITH {_OPEN},
ready AS MATERIALIZED (
  SELECT o.*, {_HAS_TURNS} AS has_turns, j.turn IS NULL AS has_unturned,
    coalesce((($17::text::jsonb) ->> concat(queue, ' ', rank_key))::bigint, $18::bigint) AS cursor
  FROM open o, LATERAL (SELECT turn FROM {_DUE} LIMIT 1) j),
declined AS MATERIALIZED (
  SELECT FROM ready o WHERE is_limited OR (has_turns AND has_unturned) OR {_IS_LATER_DUE} UNION ALL {_HAS_FOLLOWUPS}),
listed AS MATERIALIZED (
  SELECT subqueue, queue, rank_key, j.*, (coalesce(turn, 0) - cursor - 1 + {TURNS}) % {TURNS} AS distance FROM ready o,
    LATERAL (
      SELECT * FROM (
        WITH RECURSIVE rounds AS (
          SELECT walk.*, 1::bigint AS own_round FROM (VALUES (cursor, {TURNS}), (-1, cursor)) AS ranges (low, high),
            LATERAL (
              WITH RECURSIVE walk AS (
                ({_FIRST_AFTER.replace("{}", "low")})
                UNION ALL SELECT next.* FROM walk, LATERAL ({_FIRST_AFTER.replace("{}", "walk.turn")}) next)
              SELECT * FROM walk) walk
          UNION ALL SELECT next.*, own_round + 1 FROM rounds r, LATERAL (
            SELECT turn, due_at, created_at, id FROM {_TURNS} AND turn = r.turn
              AND (due_at, created_at, id) > (r.due_at, r.created_at, r.id) {_IN_TURN} LIMIT 1) next)
        SELECT * FROM rounds LIMIT {_DEPTH}) turned
      UNION ALL SELECT *, row_number() OVER () FROM (
        SELECT NULL::bigint, due_at, created_at, id FROM {_DUE} LIMIT {_DEPTH} * (NOT has_turns)::int) unturned) j),
first AS MATERIALIZED (
  SELECT * FROM (
    SELECT subqueue, queue, rank_key, turn, distance,
      row_number() OVER (PARTITION BY distance, rank_key, queue ORDER BY due_at, created_at, id) AS round
    FROM listed) numbered
  ORDER BY rank_key, row_number() OVER (PARTITION BY rank_key, queue ORDER BY round, distance),
    array_position($2::text[], queue::text)
  LIMIT $6),
chosen AS MATERIALIZED (SELECT subqueue, turn, count(*) AS quota FROM first GROUP BY subqueue, turn),
reach AS MATERIALIZED (
  SELECT subqueue, last.round, last.distance,
    1 + (SELECT coalesce(max(quota), 0) FROM chosen WHERE subqueue = o.subqueue) AS own_rounds
  FROM ready o JOIN (
    SELECT DISTINCT ON (rank_key, queue) rank_key, queue, round, distance FROM first
    ORDER BY rank_key, queue, round DESC, distance DESC) last USING (rank_key, queue)),
needs AS MATERIALIZED (
  SELECT subqueue, count(*) AS needed FROM listed l JOIN reach r USING (subqueue)
  WHERE (own_round, l.distance) <= (round, r.distance) AND own_round <= own_rounds GROUP BY subqueue),
""" + _taking(f"""
    SELECT j.ctid FROM chosen JOIN ready o USING (subqueue), LATERAL (
      SELECT * FROM (
        SELECT ctid FROM {_TURNS} AND turn = chosen.turn {_IN_TURN} LIMIT quota FOR UPDATE SKIP LOCKED) turned
      UNION ALL SELECT * FROM (
        SELECT ctid FROM {_DUE} LIMIT quota * (chosen.turn IS NULL)::int FOR UPDATE SKIP LOCKED) unturned) j""")
"""`FETCH` for queues with groups. `$17` has the cursors, and `$18` the cursor of all other queues and priorities.

It walks from the cursor to the first job of each group, and goes round again until it has `$6` jobs.
It declines if a job has to be admitted to the index `turns`.

`own_round` is the place of a job among those of its group and sub-queue, and `round` among all of its group. A list is
deep enough if it reaches beyond the last chosen job, or one round beyond the chosen jobs of its own.

With several tasks, it reads the first job that each group has in each of them, as no index spans the tasks."""


class Depths:
    """Guesses from the last fetch how many jobs of each sub-queue the next one must list.

    To choose the first jobs of several sub-queues, a fetch lists and sorts the first ones of each. If it listed its
    whole limit from each, ten tasks would cost the server twice as much as one. A wrong guess costs a round trip.
    """

    def __init__(self) -> None:
        self._shares: dict[str, float] = {}
        """The part of the limit that each sub-queue has needed."""

    def learn(self, needs: str, most: int) -> None:
        needed: dict[str, int] = msgspec.json.decode(needs)
        before = self._shares
        self._shares = {name: max(count / most, before.get(name, 0) * _DEPTH_DECAY) for name, count in needed.items()}

    def to_text(self, most: int) -> str | None:
        return to_text({name: int(share * most * _DEPTH_FACTOR) + _SPARE_DEPTH for name, share in self._shares.items()})


class FastFetches:
    """The fetches of one store. A result of `None` leaves the request to the general fetch."""

    def __init__(
        self, connection: KeptDriverConnection, turns: Turns, pass_on_locks: Callable[[int | None], Awaitable[bool]]
    ) -> None:
        """`pass_on_locks` handles the stored follow-ups, and returns whether none is left."""
        self._connection = connection
        self._turns = turns
        self._pass_on_locks = pass_on_locks
        self._shared: set[tuple[str, ...]] = set()
        """The queues of the requests whose last fetch has found groups."""
        self._bookmarks = Bookmarks()
        self._floors = Floors()
        self._depths: dict[tuple[str, ...], Depths] = {}
        """The depths for the queues of each request that has found jobs in several sub-queues."""

    def name_tables(self, names: Mapping[str, str]) -> None:
        self._fetch = FETCH.format_map(names)
        self._fetch_in_turns = FETCH_IN_TURNS.format_map(names)
        self._find_writers = find_writers(names["jobs"])

    def fetch(self, now: int | None, request: JobFetchRequest) -> Awaitable[Fetched | None]:
        if request.queues in self._shared:
            return self._fetch_turns(now, request)
        return self._fetch_oldest(now, request, has_passed_on=False)

    async def _fetch_oldest(self, now: int | None, request: JobFetchRequest, *, has_passed_on: bool) -> Fetched | None:
        bookmarks = self._bookmarks.to_text()
        floor = self._floors.of(request)
        if not (bookmarks or floor) and self._floors.needs_writers:
            with self._floors.writers.noting_denial():
                (found,) = await self._connection.fetch(self._find_writers)
                self._floors.writers.note(0, *found.values())
        values = _fetch_values(request, bookmarks, floor.due_at if floor else 0)
        rows = await self._run(self._fetch, request, (now, *values), has_passed_on)
        if (first := rows[0])["has_turns"]:
            self._shared.add(request.queues)
            return await self._fetch_turns(now, request)
        if first["is_declined"] and not first["is_limited"]:  # follow-ups are stored
            is_done = await self._pass_on_locks(now)
            return await self._fetch_oldest(now, request, has_passed_on=True) if is_done else None
        taken = [] if first["id"] is None else in_order(rows, request)
        if len(taken) == request.most and now is None:
            self._bookmarks.move_to(taken)
        else:
            self._bookmarks.clear()
            # With several sub-queues, a fetch that loses its chosen jobs to another worker leaves the others.
            if now is None and first["ready"] <= 1 and not (bookmarks or floor or first["is_declined"]):
                self._floors.note_full_look(request, first["now"], first["seconds"])
        if taken:
            return _to_fetched(taken)
        if first["is_declined"] or first["ready"] > 1:  # the chosen jobs were locked, and must not hide others
            return None
        if bookmarks:
            return await self._fetch_oldest(now, request, has_passed_on=has_passed_on)
        soon = first["now"] + RETRY_MICROSECONDS if has_passed_on else None  # another worker may have had some of them
        next_due = min(filter(None, (first["next_due"], floor and floor.next_look, soon)), default=None)
        return Fetched(
            next_due=maybe_time(next_due),
            contended=first["ready"] > 0,
            is_partial=floor is not None,
            now=to_time(first["now"]),
        )

    async def _fetch_turns(self, now: int | None, request: JobFetchRequest) -> Fetched | None:
        turns = self._turns
        if turns.needs_sweep(request.queues):
            self._shared.discard(request.queues)  # the general fetch sweeps only if there still are groups
            return None
        own = (lane for lane in turns.cursors.copy() if lane[2] == request.tasks)
        cursors = to_text({f"{lane[0]} {lane[1]}": turns.cursor(lane) for lane in own})
        values = _fetch_values(request, None, 0)
        rows = await self._run(self._fetch_in_turns, request, (now, *values), cursors, turns.start)
        if not (first := rows[0])["has_turns"]:
            self._shared.discard(request.queues)
        if first["id"] is None:
            is_idle = not (first["ready"] or first["is_declined"])
            return Fetched(next_due=maybe_time(first["next_due"]), now=to_time(first["now"])) if is_idle else None
        taken = in_order(rows, request, turns)
        for lane, turn in {(row["queue"], row["rank_key"], request.tasks): row["turn"] for row in taken}.items():
            turns.move_past(turn, lane)
        return _to_fetched(taken)

    async def _run(self, statement: str, request: JobFetchRequest, values: Sequence[object], *own: object) -> list[Row]:
        """`values` are the parameters that both statements have before the depths."""
        depths = self._depths.pop(request.queues, None)
        rows = await self._connection.fetch(statement, *values, depths and depths.to_text(request.most), *own)
        if rows[0]["is_too_shallow"]:
            rows = await self._connection.fetch(statement, *values, None, *own)
        if needs := rows[0]["needs"]:
            depths = self._depths[request.queues] = depths or Depths()
            depths.learn(needs, request.most)
        return rows


def _fetch_values(request: JobFetchRequest, bookmarks: str | None, floor: int) -> tuple[object, ...]:
    """Return the parameters `$2` to `$15`."""
    where = (rotated(request), list(request.tasks), request.node, bookmarks)
    taker = (request.most, request.worker, request.fetch_id, to_microseconds(request.lease))
    permit = _permit(request.start, frozenset(request.group_rates))
    return *where, *taker, *permit, list(request.rates), floor, list(request.group_rates)


def _to_fetched(rows: Sequence[Row]) -> Fetched:
    generations = msgspec.json.decode(rows[0]["generations"] or "{}")
    jobs = tuple([to_fetched(row, generations.get(row["task"]), row["is_started"]) for row in rows])
    return Fetched(jobs=jobs, now=to_time(rows[0]["now"]))


@lru_cache(maxsize=16)
def _permit(permit: StartPermit | None, with_group_rate: frozenset[str]) -> tuple[str | int | None, ...]:
    """The permit does not cover the tasks with a group rate, as their starts must be counted."""
    if permit is None:
        return None, None, None
    covered = [each for each in stored_limits(permit) if each[0] not in with_group_rate]
    limits = [" ".join("" if value is None else str(value) for value in each) for each in covered]
    return to_array(limits), valid_until(permit), to_microseconds(permit.lease)


# Bookmarks and floors


BOOKMARK_SECONDS = 1.0
SLOW_LOOK_SECONDS = 0.003
"""The server takes about so long for the entries of 10,000 finished jobs."""
_MAX_HORIZON_AGE_SECONDS = 2 * LONGEST_PAUSE_SECONDS

_subqueue_of = itemgetter("queue", "task", "node", "rank_key")
_scope_of = attrgetter("queues", "tasks", "node")


class Bookmarks:
    """Remembers where the last fetch from a backlog began, in each sub-queue. The next one begins there."""

    def __init__(self) -> None:
        self._marks: dict[str, tuple[int, int, str]] = {}
        self._until = 0.0

    def move_to(self, taken: Sequence[Row]) -> None:
        if not self._marks:
            self._until = time.monotonic() + BOOKMARK_SECONDS
        for subqueue, first in {_subqueue_of(row): row for row in reversed(taken)}.items():
            self._marks[" ".join(map(str, subqueue))] = (first["due_at"], first["created_at"], first["id"])

    def clear(self) -> None:
        self._marks.clear()

    def to_text(self) -> str | None:
        if time.monotonic() > self._until:
            self.clear()
        return to_text(self._marks)


class Floor(NamedTuple):
    due_at: int
    """No job that was due before this time was pending."""
    next_look: int
    """When a fetch reads the whole index again, by the server's clock."""
    until: float


class Floors:
    """Remembers where the fetches of workers without a backlog begin, while it is slow to read the whole index."""

    def __init__(self) -> None:
        self._floors: dict[object, Floor] = {}
        self._looks = Durations()
        self.writers = OpenWriters()

    @property
    def needs_writers(self) -> bool:
        """Whether the next floor may last so long that it must stay below the jobs of open transactions."""
        return pause_after(self._looks.least) > BOOKMARK_SECONDS and not self.writers.is_denied

    def of(self, request: JobFetchRequest) -> Floor | None:
        if not self._floors:
            return None
        now = time.monotonic()
        self._floors = {scope: floor for scope, floor in self._floors.items() if floor.until > now}
        return self._floors.get(_scope_of(request))

    def note_full_look(self, request: JobFetchRequest, now: int, seconds: float) -> None:
        """Note a fetch that has read the whole index, and left no due job."""
        self._looks.note(seconds)
        if self._looks.least <= SLOW_LOOK_SECONDS:
            return
        since = self.writers.horizon.at
        pause = pause_after(self._looks.least)
        # Below a transaction that stays open, fetches would read more and more. Frequent looks find its jobs instead.
        if not 0 <= now - since <= _microseconds(_MAX_HORIZON_AGE_SECONDS):
            since = now
            pause = BOOKMARK_SECONDS
        due_at = since - _microseconds(BOOKMARK_SECONDS)
        next_look = now + _microseconds(seconds + pause)
        self._floors[_scope_of(request)] = Floor(due_at, next_look, time.monotonic() + pause)


def _microseconds(seconds: float) -> int:
    return int(seconds * 1_000_000)
