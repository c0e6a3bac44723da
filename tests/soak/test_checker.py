"""The checker finds each kind of violation, and accepts what the manual allows."""

import msgspec
import pytest

from tests.crash.recording import Line
from tests.simulation.quotes import text_of
from tests.soak.checker import FLOWS, RULES, Checker
from tests.soak.kills import KINDS, SURVIVOR, draw_kills
from tests.soak.results import Growth, Result, stored_table

pytestmark = pytest.mark.full


def lines(history):
    """`history`: lines between commas, each as `what id`, with a fencing token where it has one.

    A line takes a nanosecond. `tick N` comes N seconds after the line before it.
    """
    found, at = [], 0
    for what, id, *fence in map(str.split, history.split(",")):
        at += 1 + (int(id) * 10**9 if what == "tick" else 0)
        found.append(Line(what, id, int(fence[0]) if fence else 0, 1, 0, at))
    return found


def checked(history):
    checker = Checker()
    checker.read(lines(history))
    checker.finish()
    return checker


def sent(*ids):
    return ", ".join(f"sending {id}, accepted {id}" for id in ids)


def calls(id, fence, *names):
    return ", ".join(f"call:{name} {id} {fence}" for name in names)


A, B, RUN, SAGA = "ordered/w-0/0", "ordered/w-0/1", "pipeline/w-0/0", "saga/w-0/0"
JOB, NEXT = "job/w-0/0", "job/w-0/1"
OVERTAKEN = f"{sent(JOB)}, began {JOB} 1, began {JOB} 2"
"""The first run of a job has lost its lease."""


def whole_run(job, fence):
    return f"began {job} {fence}, {calls(job, fence, 'step', 'finish')}, ended:succeeded {job} {fence}"


FLOW, GROUP = "workflow/w-0/0", "group/w-0/0"
PREPARED = f"{sent(FLOW)}, part:prepare {FLOW} 1, call:prepare {FLOW} 1, done:prepare {FLOW} 1"
SHIPPED = f"{calls(FLOW, 3, 'ship', 'finish')}, ended:succeeded {FLOW} 3"
RESULTS = "0.1+1.1+2.1+3.1"


def workflow(*whats):
    return ", ".join([PREPARED, *(f"{what} {FLOW} 2" for what in whats), SHIPPED])


def members(*batches):
    """The members of a batch run side by side."""
    return ", ".join(f"{what}:{number} {GROUP} 1" for batch in batches for what in ("part", "done") for number in batch)


def fault(victim, seconds):
    return f"fault:begins {victim}/text, tick {seconds}, fault:ends {victim}/text"


def others_move(flow, key, what):
    """For 70 s, under faults without a pause between them."""
    ids = [f"{flow}/{key}/{number}" for number in range(1, 8)]
    return ", ".join(f"{sent(id)}, {fault('w', 10)}, " + ", ".join(f"{each} {id}" for each in what) for id in ids)


STEPS = ("step:1", "step:2", "step:3")

WRONG = [
    ("lost", sent(A)),
    ("lost", f"{sent(A)}, killed w"),
    ("lost", f"{sent(RUN)}, step:1 {RUN}, step:2 {RUN}"),
    ("lost", f"sending {RUN}, killed w, step:1 {RUN}"),
    ("lost", f"{sent(JOB)}, began {JOB} 1, {calls(JOB, 1, 'step', 'finish')}"),
    ("lost", f"{sent(JOB)}, began {JOB} 1, ended:zombie {JOB}"),
    ("lost", sent(SAGA)),
    ("out of order", f"{sent(A, B)}, handled {B}, handled {A}"),
    ("out of order", f"{sent(RUN)}, step:1 {RUN}, step:3 {RUN}"),
    ("out of order", f"{sent(JOB, NEXT)}, began {JOB} 1, {whole_run(NEXT, 1)}, {whole_run(JOB, 2)}"),
    ("handled without a commit", "handled outbox/rolled-back-w-0/0"),
    ("handled without a commit", f"{sent(A)}, handled {A}, handled {B}"),
    ("writes without a lease", f"{OVERTAKEN}, {calls(JOB, 1, 'step', 'finish')}, ended:succeeded {JOB} 2"),
    ("writes without a lease", f"{OVERTAKEN}, call:finish {JOB} 1, ended:succeeded {JOB} 1"),
    ("writes without a lease", f"{sent(JOB)}, {whole_run(JOB, 2)}, {calls(JOB, 1, 'step', 'finish')}"),
    ("half-done sagas", f"{sent(SAGA)}, call:pay {SAGA} 1"),
    *(
        ("half-done sagas", f"{sent(SAGA)}, {calls(SAGA, 1, *names.split())}, ended:{outcome} {SAGA}")
        for names, outcome in (
            ("pay reserve", "succeeded"),
            ("pay reserve pay reserve book", "succeeded"),
            ("pay reserve fail release", "compensated"),
            ("pay reserve fail refund release", "compensated"),
            ("pay reserve fail release refund", "unresolved"),
        )
    ),
    ("lost", PREPARED),
    ("lost", f"{PREPARED}, call:finish {FLOW} 2, ended:succeeded {FLOW} 2"),
    ("lost", f"sending {GROUP}, killed w, {members('01')}"),
    ("recorded steps run again", workflow("part:prepare")),
    ("wrong signals", workflow("offered:a", "signal:b")),
    ("wrong signals", workflow("offered:a", "signal:a", "offered:b", "signal:b")),
    ("wrong signals", workflow("offered:a", "signal:a", "signal:timeout")),
    ("sleeps that ended early", workflow("asleep", "awake")),
    ("incomplete groups", f"{sent(GROUP)}, {members('01', '2')}, part:3 {GROUP} 1, joined:{RESULTS} {GROUP}"),
    ("incomplete groups", f"{sent(GROUP)}, {members('01', '23')}, joined:0.1++2.1+3.1 {GROUP}"),
    ("incomplete groups", f"{sent(GROUP)}, {members('01', '23')}, joined:1.1+0.1+2.1+3.1 {GROUP}"),
    ("writes without a lease", f"{sent(GROUP)}, {members('01', '23')}, part:3 {GROUP} 2, joined:{RESULTS} {GROUP}"),
    ("groups above their cap", f"{sent(GROUP)}, {members('012', '3')}, joined:{RESULTS} {GROUP}"),
    ("standstills", f"{sent(A, B)}, tick 0, tick 61, tick 61, handled {A}, handled {B}"),
    ("standstills", f"{sent(A)}, {others_move('ordered', 'w-1', ['handled'])}, handled {A}"),
    ("standstills", f"{sent(RUN)}, {others_move('pipeline', 'w-0', STEPS)}, " + ", ".join(f"{s} {RUN}" for s in STEPS)),
    ("standstills", f"{sent(A)}, tick 0, tick 40, {fault('broker', 5)}, tick 21, handled {A}"),
    ("standstills", f"sending {A}, {fault('another', 61)}, handled {A}"),
    ("standstills", f"{sent(JOB)}, tick 0, began {JOB} 1, tick 40, began {JOB} 2, tick 21, {whole_run(JOB, 3)}"),
    ("standstills", f"{sent(JOB)}, delayed:30 {JOB}, tick 0, tick 29, tick 62, {whole_run(JOB, 1)}"),
    ("standstills", f"{sent(JOB)}, delayed:9999 {JOB}, tick 0, tick 61, {whole_run(JOB, 1)}"),
    ("standstills", "occurrence 10/a, tick 0, tick 61"),
    ("missed occurrences", "occurrence 10/a, occurrence 12/b, due 10/13"),
    ("doubled occurrences", "occurrence 10/a, occurrence 10/b"),
    ("senders that never recovered", f"sending {A}, killed another"),
]

ALLOWED = {
    "a message handled before its sender has the confirm": f"sending {A}, handled {A}, accepted {A}",
    "a message of a killed sender that never arrives": f"sending {A}, killed w",
    "keys that pass each other": f"{sent(A, 'ordered/w-1/0')}, handled ordered/w-1/0, handled {A}",
    "a write that the store refuses": f"{OVERTAKEN}, call:step {JOB} 1, call:finish {JOB} 2, ended:succeeded {JOB} 2",
    "a job that begins before the end of the last one is known": (
        f"{sent(JOB, NEXT)}, began {JOB} 1, call:finish {JOB} 1, {whole_run(NEXT, 1)}, ended:succeeded {JOB} 1"
    ),
    "an interrupted step of a saga that runs again, and late": (
        f"{sent(SAGA)}, call:pay {SAGA} 1, {calls(SAGA, 2, 'pay', 'reserve', 'fail', 'release')}, "
        f"call:reserve {SAGA} 1, {calls(SAGA, 3, 'release', 'refund')}, ended:compensated {SAGA}"
    ),
    "a second signal that does not count": workflow("offered:a", "offered:b", "signal:a", "signal:a"),
    "a signal after the timeout": workflow("signal:timeout", "offered:a", "signal:timeout"),
    "a sleep that a later run ends": f"{PREPARED}, asleep {FLOW}, tick 1, asleep {FLOW}, awake {FLOW}, {SHIPPED}",
    "a step that runs again before it is recorded": workflow("part:ship", "part:ship", "done:ship"),
    "a member without a lease beside a full cap": (
        f"{sent(GROUP)}, part:3 {GROUP} 0, {members('01', '23')}, done:3 {GROUP} 0, joined:{RESULTS} {GROUP}"
    ),
    "a backlog of a key that moves": f"{sent(A, B)}, tick 0, tick 59, handled {A}, tick 59, handled {B}",
    "a wait for a server": f"{sent(A)}, {fault('database', 100)}, tick 59, handled {A}",
    "a send of a frozen or killed sender": f"sending {A}, {fault('w', 100)}, killed w, tick 100",
    "a wait for the due time": f"{sent(JOB)}, delayed:96 {JOB}, tick 0, tick 95, tick 59, {whole_run(JOB, 1)}",
    "the job of an occurrence that runs twice": "occurrence 10/a, occurrence 10/a, due 10/11",
}


@pytest.mark.parametrize(("kind", "history"), WRONG, ids=[kind for kind, _ in WRONG])
def test_it_finds_a_violation(kind, history):
    assert checked(history).violations == {kind: 1}


@pytest.mark.parametrize("history", ALLOWED.values(), ids=ALLOWED.keys())
def test_it_allows(history):
    assert checked(history).violations == {}


def test_each_rule_has_a_wrong_history_and_quotes_the_manual():
    assert RULES.keys() - {kind for kind, _ in WRONG} == {"workers that crashed"}  # the runner sees those
    for quote in (each for quotes in RULES.values() for each in quotes):
        page, sentence = quote.split(": ", 1)
        assert sentence.strip('"') in text_of(page)


def test_duplicates_are_counted_and_are_no_violation():
    steps = ", ".join(f"step:{number} {RUN}" for number in (1, 2, 1, 2, 3, 3))
    checker = checked(f"{sent(A, B, RUN)}, handled {A}, handled {B}, handled {A}, {steps}")
    assert checker.counts["ordered"] == {"accepted": 2, "handled": 2, "doubled": 1}
    assert checker.counts["pipeline"] == {"accepted": 1, "handled": 1, "doubled": 3}
    assert checker.violations == {}


def test_it_records_the_longest_standstill():
    checker = checked(f"{sent(A, B)}, tick 0, tick 7, handled {A}, tick 20, {fault('broker', 9)}, tick 3, handled {B}")
    assert checker.longest_standstill == (pytest.approx(23), B)


def test_it_keeps_nothing_of_work_that_has_ended():
    def size_after(count):
        checker = Checker()
        for number in range(count):
            id, job = f"ordered/w-0/{number}", f"job/w-0/{number}"
            checker.read(lines(f"{sent(id, job)}, handled {id}, {whole_run(job, 1)}"))
        return len(repr(vars(checker)))

    assert size_after(999) == size_after(100)


def test_messages_of_killed_senders_do_not_fill_the_backlog():
    checker = Checker()
    checker.read(lines(f"{sent(A)}, sending {B}, killed w"))
    assert checker.backlog("ordered") == 1


def test_a_seed_draws_the_same_kills_of_all_kinds_and_spares_the_survivor():
    kills = draw_kills(7, 600, 10)
    assert kills == draw_kills(7, 600, 10) != draw_kills(8, 600, 10)
    assert len(kills) == 100
    assert {kill.kind for kill in kills[: sum(KINDS.values())]} == KINDS.keys()
    assert SURVIVOR not in {kill.worker for kill in kills if kill.kind == "worker killed"}


RESULT = Result(
    broker="Redis 7.0",
    database="PostgreSQL 15",
    seed=1,
    date="2027-01-01",
    commit="abc",
    cpus=2,
    seconds=600,
    kills={"worker killed": 100},
    counts={flow: {"accepted": 1_000} for flow in (*FLOWS, "schedule")},
    violations={},
    examples={},
    late_writes=3,
    longest_wait_seconds=20,
    megabytes=Growth(100, 101),
    longest_standstill_seconds=12,
    rate=100,
    paused_seconds=4,
    files=Growth(20, 22),
    megabytes_on_disk=50,
)


@pytest.mark.parametrize(("what", "text"), [("megabytes", "memory grows"), ("files", "file handles grow")])
def test_steady_growth_fails_a_run_and_warming_up_does_not(what, text):
    def failures(samples):
        return msgspec.structs.replace(RESULT, **{what: Growth.of(samples)}).failures

    assert failures([min(50 + 3 * at, 100) for at in range(100)]) == []
    assert failures([100 + at / 2 for at in range(100)])[0].startswith(text)


def test_the_table_adds_up_the_stored_runs_and_hides_no_violation(tmp_path):
    with pytest.raises(ValueError, match="no run of the soak is stored"):
        stored_table(tmp_path)
    RESULT.store(tmp_path)
    msgspec.structs.replace(RESULT, seed=2, megabytes=Growth(90, 95)).store(tmp_path)
    msgspec.structs.replace(RESULT, broker="RabbitMQ 4.2, 3 nodes", violations={"lost": 4}).store(tmp_path)
    assert {
        "|  | RabbitMQ 4.2, 3 nodes | Redis 7.0 | all |",
        "| injected failures | 100 | 200 | 300 |",
        "| messages accepted | 3,000 | 6,000 | 9,000 |",
        "| lost | 4 | 0 | 4 |",
        "| memory of the surviving worker, MB | 100 → 101 | 90 → 95 | 90 → 95 |",
        "| senders paused, s | 4 | 8 | 12 |",
        "| longest standstill, s | 12 | 12 | 12 |",
    } <= set(stored_table(tmp_path).splitlines())
