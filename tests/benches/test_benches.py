"""The runner of the benchmarks: that it takes turns, divides rightly, and writes down what it should and no more."""

import json
import re
import socket
import time
from collections.abc import Callable
from contextlib import closing
from functools import partial
from itertools import pairwise
from pathlib import Path
from types import SimpleNamespace
from typing import cast

import msgspec
import pytest

from benches import __main__ as benches
from benches import (
    backup,
    c_client,
    costs,
    databases,
    distant,
    django,
    drivers,
    growth,
    imports,
    jobs,
    memory,
    million,
    others,
    outbox,
    page,
    patterns,
    peers,
    rabbitmq,
    releases,
    service,
    telemetry,
)
from benches.bursts import Burst, ResidentClient
from benches.clients.ledger import check_order
from benches.forwarder import DELAY_SECONDS, at_a_distance
from benches.order import SIZE, new_order, now, orders
from benches.results import Results, conclude, read, summary, write
from benches.rounds import BurstMeasure, Measure, Run, run_rounds
from benches.running import ROOT, Arrivals, Figures, RunFailed, Task, python_client, run_client, run_pair
from benches.targets import Target, judge

pytestmark = pytest.mark.full

OF_PEER = Target(name="speed, of the peer", measure="speed", ours="we", peer="they", at_least=0.9)


def runs(*rates: tuple[float, float]) -> list[Run]:
    """A round for each pair, ours first."""
    return [
        Run("speed", candidate, number, {"rate": rate})
        for number, pair in enumerate(rates)
        for candidate, rate in zip(("we", "they"), pair, strict=True)
    ]


@pytest.fixture
def service_measures():
    with service.measures(Task(job=""), lambda name: name) as measures:
        yield measures


@pytest.fixture
def distant_measures():
    """No client starts before its first burst, so nothing connects to these servers."""
    database = SimpleNamespace(url="postgresql://127.0.0.1:1/db", create_database=str, execute=str)
    with distant.measures(Task(job="", url="amqp://127.0.0.1:1"), database) as measures:
        yield measures


@pytest.fixture
def release_measures():
    with releases.measures("amqp://127.0.0.1:1", quick=True) as measures:
        yield measures


def test_a_verdict_is_the_median_of_the_ratios_of_each_round() -> None:
    verdict = judge(OF_PEER, runs((50, 100), (300, 100), (95, 100)))

    assert verdict.per_round == [0.5, 3.0, 0.95]
    assert (verdict.median, verdict.lowest, verdict.highest, verdict.met) == (0.95, 0.5, 3.0, True)


@pytest.mark.parametrize(("at_least", "at_most", "met"), [(2.0, None, True), (2.1, None, False), (None, 1.9, False)])
def test_a_target_has_a_floor_or_a_ceiling(at_least: float | None, at_most: float | None, met: bool) -> None:
    target = msgspec.structs.replace(OF_PEER, at_least=at_least, at_most=at_most)

    assert judge(target, runs((200, 100))).met is met


def test_without_a_peer_the_figure_itself_counts() -> None:
    target = Target(name="growth", measure="speed", ours="we", figure="rate", at_most=20)

    assert judge(target, runs((19, 1), (21, 1), (18, 1))).median == 19


def test_a_round_in_which_one_of_both_failed_does_not_count_and_no_round_is_not_met() -> None:
    assert judge(OF_PEER, [*runs((100, 100)), Run("speed", "we", 1, {"rate": 1})]).per_round == [1.0]
    assert judge(OF_PEER, []).met is False
    assert judge(msgspec.structs.replace(OF_PEER, at_least=None), []).met is None


def test_candidates_take_turns_and_a_failed_run_is_said_and_left_out() -> None:
    said: list[str] = []

    def runs_at(rate: float) -> Callable[[], Figures]:
        return lambda: {"rate": rate}

    def fails() -> Figures:
        raise RunFailed("no broker")

    speed = Measure(name="speed", candidates={"a": runs_at(1), "b": runs_at(2), "c": fails})
    once = Measure(name="once", candidates={"a": runs_at(3)}, most_rounds=1)
    done = list(run_rounds((speed, once), 2, said.append))

    assert [(run.round, run.measure, run.candidate) for run in done] == [
        (0, "speed", "a"),
        (0, "speed", "b"),
        (0, "once", "a"),
        (1, "speed", "b"),
        (1, "speed", "a"),
    ]
    assert [line for line in said if "FAILED" in line] == [
        "round 1, speed, c: FAILED, no broker",
        "round 2, speed, c: FAILED, no broker",
    ]


def test_a_client_that_fails_or_never_ends_gives_no_figures() -> None:
    with pytest.raises(RunFailed, match="ended with 1: "):
        run_client(["sh", "-c", "echo no use >&2; exit 1"], 5)
    with pytest.raises(RunFailed, match="no figures within"):
        run_client(["sleep", "5"], 0.1)


def test_of_a_pair_the_sender_starts_when_the_receiver_receives_and_the_figures_are_the_receivers(
    tmp_path: Path,
) -> None:
    sent = tmp_path / "sent"
    receiver = ["sh", "-c", f"until test -e {sent}; do :; done; echo '{{\"rate\": 7}}'"]
    sender = ["sh", "-c", f"echo > {sent}; echo '{{\"rate\": 9}}'"]

    assert run_pair(receiver, sender, lambda: None, 5) == {"rate": 7}


def test_of_a_pair_nothing_is_left_when_one_fails() -> None:
    def never() -> None:
        raise RunFailed("nobody receives")

    with pytest.raises(RunFailed, match="nobody receives"):
        run_pair(["sleep", "50"], ["true"], never, 5)
    with pytest.raises(RunFailed, match="ended with 1: no broker"):
        run_pair(["sleep", "50"], ["sh", "-c", "echo no broker >&2; exit 1"], lambda: None, 5)


async def test_arrivals_are_timed_from_the_sending() -> None:
    meter = Arrivals(count=100, limit=60)
    began = now() - 2_000_000
    for number in range(100):
        meter.hit(began + 10_000 * number)

    assert meter.over.is_set()
    figures = meter.figures()
    assert 45 < figures["rate"] < 51  # a hundred in the two seconds since the first was sent
    assert figures["p50_ms"] == pytest.approx(1_500, abs=100)
    assert figures["p99_ms"] == pytest.approx(2_000, abs=100)


def test_an_order_has_its_size_and_no_two_are_alike() -> None:
    written = [msgspec.json.encode(order) for order in orders(100)]

    assert {len(each) for each in written} == {SIZE} == {len(msgspec.json.encode(new_order()))}
    assert len(set(written)) > 1
    assert len(msgspec.json.encode(new_order(4096))) == 4096


def test_every_target_speaks_of_what_is_measured(service_measures, distant_measures, release_measures) -> None:
    with_installed_peers = [target for target in jobs.TARGETS if target.peer not in jobs.left_out()]
    for targets, measures in (
        (rabbitmq.TARGETS, rabbitmq.measures("amqp://localhost", c=Path("client"))),
        (costs.TARGETS, costs.measures("amqp://localhost")),
        (patterns.TARGETS, patterns.measures("amqp://localhost")),
        (outbox.TARGETS, outbox.measures("amqp://localhost", {outbox.POSTGRESQL: "", outbox.SQLITE: ""})),
        (service.TARGETS, service_measures),
        ([each for each in distant.TARGETS if each.peer != distant.FASTSTREAM], distant_measures),
        (releases.TARGETS, release_measures),
        (peers.TARGETS, peers.measures("amqp://localhost")),
        (million.TARGETS, million.measures("amqp://localhost")),
        (databases.TARGETS, databases.measures(databases.Places({}, Path()))),
        (with_installed_peers, jobs.measures(databases.Places({}, Path()))),
        (
            [target for target in django.TARGETS if target.peer not in django.left_out()],
            django.measures(databases.Places({}, Path()), "redis://localhost"),
        ),
        (others.TARGETS, others.measures(databases.Places({}, Path()))),
        (memory.TARGETS, memory.measures()),
        (telemetry.TARGETS, telemetry.measures()),
        (imports.TARGETS, imports.measures()),
    ):
        candidates = {measure.name: {*measure.candidates} for measure in measures}
        for target in (each for each in targets if each.peer not in databases.left_out()):
            assert {target.ours, target.peer or target.ours} <= candidates[target.measure], target.name


def test_every_target_of_the_drivers_and_of_growth_speaks_of_what_is_measured():
    with drivers.measures(databases.Places({}, Path()), "") as measures:
        measured = {(measure.name, name) for measure in measures for name in measure.candidates}
    measured |= {(case.measure, case.candidate) for case in growth.CASES}
    for target in (each for each in (*drivers.TARGETS, *growth.TARGETS) if each.peer not in drivers.left_out()):
        assert {(target.measure, name) for name in (target.ours, target.peer or target.ours)} <= measured, target.name


def test_every_target_of_the_backup_speaks_of_what_is_measured():
    with backup.service_measures(Task(job=""), str) as busy:
        measures = (*backup.quiet_measures(databases.Places({}, Path()), {}), *busy)
    candidates = {measure.name: {*measure.candidates} for measure in measures}
    for target in backup.TARGETS:
        assert {target.ours, target.peer or target.ours} <= candidates[target.measure], target.name


@pytest.mark.parametrize(
    ("unprefetched", "prefetching", "compared"),
    [([70, 72], [80, 82], [80, 82]), ([90, 92], [80, 82], [90, 92]), ([90], [80, 82], [80, 82]), ([90], [], [])],
)
def test_the_service_is_compared_with_the_faster_faststream_that_has_passed(unprefetched, prefetching, compared):
    rates = {distant.DEFAULTS: [120, 125], distant.UNPREFETCHED: unprefetched, distant.PREFETCHING: prefetching}
    done = [Run(distant.RATE, name, n, {"rate": rate}) for name, each in rates.items() for n, rate in enumerate(each)]
    found = [run for run in distant.with_faster_faststream(done) if run.candidate == distant.FASTSTREAM]
    assert [run.figures["rate"] for run in found] == compared


def test_what_a_measure_asks_of_a_candidate_is_changed_by_what_the_candidate_is() -> None:
    task = Task(job="publish", queue="q", count=400, window=256)
    every = rabbitmq.candidates(Path("client"))

    assert every[rabbitmq.OURS].task(task) == task
    assert every[rabbitmq.UVLOOP].task(task).loop == "uvloop"
    assert (every[rabbitmq.MANY].task(task).window, every[rabbitmq.MANY].task(task).batch) == (1, 200)


def test_each_step_of_the_costs_has_all_promises_of_those_before_it() -> None:
    for measure in costs.measures("amqp://localhost"):
        tasks = [cast("partial[Figures]", run).args[0] for run in measure.candidates.values()]
        for before, task in pairwise(tasks):
            assert {*before.promises} < {*task.promises}
        assert {task.queue_type for task in tasks if "quorum" in task.promises} == {"quorum"}
        assert tasks[-1].queue_type == "quorum"


@pytest.mark.parametrize("ids", [(0, 1), (0, 1, 2, 2), (2, 1, 0)], ids=["lost", "twice", "passed"])
def test_a_run_of_the_service_fails_unless_each_order_is_handled_once_and_in_its_turn(ids: tuple[int, ...]) -> None:
    order, replace = new_order(), msgspec.structs.replace
    placed = [replace(order, id=n, customer=replace(order.customer, id=n % 2)) for n in range(3)]

    check_order(placed, [placed[1], placed[0], placed[2]])
    with pytest.raises(SystemExit, match="an order is lost"):
        check_order(placed, [placed[n] for n in ids])


def test_the_service_is_loaded_with_half_of_the_lower_rate(service_measures, monkeypatch):
    def burst(client, count, rate=0):
        return Burst(
            messages=count, seconds=count / (rate or (100 if client._module == "acemq_service" else 300)), cpu=1
        )

    monkeypatch.setattr(ResidentClient, "burst", burst)
    done = run_rounds(service_measures[:2], 1, print)

    assert [run.figures["rate"] for run in done if run.measure == service.SAME_LOAD] == [50, 50]


def test_bursts_take_turns_and_add_up_to_one_run_unless_one_fails():
    turns, said = [], []

    def burst(name):
        turns.append(name)
        if turns.count("c") == 2 and name == "c":
            raise RunFailed("no broker")
        return Burst(messages=10_000, seconds=turns.count(name), cpu=1, database_cpu=2, broker_cpu=4)

    measure = BurstMeasure(name="speed", candidates={name: partial(burst, name) for name in "abc"}, bursts=3)
    done = {run.candidate: run.figures for run in run_rounds([measure], 1, said.append)}

    assert "".join(turns) == "abcbcaab"
    assert done.keys() == {"a", "b"}
    assert (done["a"]["rate"], done["a"]["cpu_per_10k"], done["a"]["total_cpu_per_10k"]) == (5_000, 1, 7)
    assert said[0] == "round 1, speed, c: FAILED, no broker"


def test_a_resident_client_that_has_ended_fails_each_burst():
    with closing(ResidentClient("missing", Task(job=""))) as client:
        for _ in range(2):
            with pytest.raises(RunFailed, match="ended with 1"):
                client.burst(1)


def test_the_forwarder_passes_on_all_bytes_and_their_end_after_its_delay():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        with at_a_distance(f"tcp://127.0.0.1:{listener.getsockname()[1]}") as url:
            client = socket.create_connection(("127.0.0.1", int(url.rpartition(":")[2])))
            with client, listener.accept()[0] as server:
                for sender, receiver in [(client, server), (server, client)] * 20:
                    began = time.perf_counter()
                    sender.sendall(b"?")
                    assert receiver.recv(1) == b"?"
                    assert time.perf_counter() - began >= DELAY_SECONDS

                for number in range(256):
                    client.sendall(bytes([number]))
                client.shutdown(socket.SHUT_WR)
                assert server.recv(257, socket.MSG_WAITALL) == bytes(range(256))


def test_a_client_runs_on_the_release_that_its_task_names(tmp_path):
    releases.unpack(tmp_path)
    command = python_client("patterns", Task(job="saga", count=10, release=str(tmp_path)))
    assert run_client(command, 120)["messages"] == 10

    (tmp_path / "acemq" / "__init__.py").write_text("raise SystemExit('the release is imported')")
    with pytest.raises(RunFailed, match="the release is imported"):
        run_client(command, 120)


def test_the_writing_transactions_on_sqlite_are_counted():
    task = Task(job="writes", queue="bench", count=40, keys=10, prefetch=1)

    assert run_client(python_client("acemq_releases", task), 120)["writes"] >= 0.25  # four partitions can share one


# The client in C


def test_the_client_in_c_is_told_everything_in_its_order() -> None:
    task = Task(job="publish", url="amqp://ada:pa%2Fss@host:5673", queue="q", count=3, window=2, limit=8)

    assert c_client.command(Path("c"), task) == [
        *("c", "publish", "host", "5673", "ada", "pa/ss", "q"),
        *("3", "256", "2", "200", "1", "0", "8"),
    ]


def test_without_a_compiler_or_the_headers_there_is_no_client_in_c(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(c_client.CannotBeBuilt, match="no C compiler"):
        c_client.build(tmp_path)

    compiler = tmp_path / "cc"
    compiler.write_text("#!/bin/sh\necho 'fatal error: amqp.h: No such file' >&2; exit 1\n")
    compiler.chmod(0o755)
    with pytest.raises(c_client.CannotBeBuilt, match="librabbitmq-dev"):
        c_client.build(tmp_path)


def test_what_is_left_out_is_said_and_nothing_is_judged_beside_it() -> None:
    of_c = msgspec.structs.replace(OF_PEER, name="speed, of C", peer="C")
    done = runs((95, 100))
    results = conclude(
        "rabbitmq", [OF_PEER, of_c], done, rounds=5, quick=False, left_out={"C": "there is no C compiler"}
    )

    assert [verdict.target for verdict in results.verdicts] == [OF_PEER]
    assert "C is left out: there is no C compiler" in summary(results)


# The pages


def test_the_page_says_when_there_are_no_results(tmp_path: Path) -> None:
    assert "no results" in page.benchmarks(tmp_path)
    assert "no results" in page.costs(tmp_path)


def test_the_page_shows_a_target_that_is_missed_and_who_is_left_out(tmp_path: Path) -> None:
    target = msgspec.structs.replace(OF_PEER, name="speed, of they")
    missing = {"C": "there is no C compiler"}
    write(conclude("rabbitmq", [target], runs((80, 100)), rounds=5, quick=False, left_out=missing), tmp_path)
    shown = page.benchmarks(tmp_path)

    assert "| speed | they | ≥ 0.9 | 0.8 | 0.8 – 0.8 | **no** |" in shown
    assert "| we | 80 |" in shown
    assert "**C** is left out: there is no C compiler." in shown


def test_a_target_that_one_round_meets_is_within_the_spread(tmp_path):
    write(conclude("memory", [OF_PEER], runs((80, 100), (80, 100), (90, 100)), rounds=5, quick=False), tmp_path)

    assert "| ≥ 0.9 | 0.8 | 0.8 – 0.9 | within the spread |" in page.benchmarks(tmp_path)


def test_each_ratio_stands_in_the_summary_or_in_the_report():
    ratios = [re.findall(r"\| [\d.,]+ \| [\d.,]+ – [\d.,]+ \|", text) for text in (page.summary(), page.benchmarks())]
    published = [read(path) for path in page.PUBLISHED.glob("*.json") if path.stem != "costs"]

    assert sum(map(len, ratios)) == sum(len(each.verdicts) for each in published)


def test_each_row_of_the_summary_names_a_target():
    for suite, rows in page._MAIN.items():
        assert rows.keys() <= {target.name for target in getattr(benches, suite).TARGETS}


def test_each_goal_stands_in_the_summary_and_the_published_results_have_no_other():
    for suite in benches.RUN:
        targets = getattr(benches, {"import": "imports"}.get(suite, suite)).TARGETS
        goals = {target for target in targets if target.promised}
        assert {goal.name for goal in goals} <= page._MAIN.get(suite, {}).keys()
        if (path := page.PUBLISHED / f"{suite}.json").exists():
            assert {each.target for each in read(path).verdicts if each.target.promised} == goals


def test_the_pages_show_the_distant_service(distant_measures, tmp_path):
    done = [
        Run(measure.name, name, 0, {"rate": 300 if name == distant.DEFAULTS else 200, "p50_ms": 9, "cpu_per_10k": 25})
        for measure in distant_measures
        for name in measure.candidates
    ]
    write(conclude("distant", distant.TARGETS, distant.with_faster_faststream(done), rounds=5, quick=False), tmp_path)

    assert "| acemq with its defaults | 300 | 9 | 2.5 |" in page.service(tmp_path)
    assert "| A whole service, 1 ms away: rate | DBOS | 1.5 | 1.5 – 1.5 |" in page.summary(tmp_path)
    assert "| A whole service | DBOS | 1.5 × |" in page.headline(tmp_path)
    assert "| A whole service | FastStream with faststream-outbox | 1.5 × |" in page.headline(tmp_path)
    assert "| A whole service | SQLAlchemy and aio-pika | 1.5 × |" in page.headline(tmp_path)


def test_the_pages_show_both_sizes_of_a_service_and_the_slope_between_them(tmp_path):
    done = [
        Run(case.measure, case.candidate, 0, dict.fromkeys(growth.FIGURES, 10) | {"files": 6 + 3 * case.size})
        for case in growth.CASES
    ]
    assert "no results" in page.unit_costs(tmp_path)
    write(conclude("growth", growth.TARGETS, done, rounds=5, quick=False), tmp_path)

    assert "| Kafka, 5 → 50 queues | 10 → 10 | 21 → 156 |" in page.benchmarks(tmp_path)
    assert page.benchmarks(tmp_path).count("| the same with FastStream | 10 → 10 | 21 → 156 |") == 2
    assert "| PostgreSQL tenant | 0 | 3 | 0 | 0 | 0 |" in page.unit_costs(tmp_path)
    assert "| Kafka, 50 queues: open files | FastStream with 50 | 1 | 1 – 1 |" in page.summary(tmp_path)


def test_each_published_result_names_its_commit():
    for path in page.PUBLISHED.glob("*.json"):
        assert re.fullmatch(r"[0-9a-f]{8}", read(path).commit), f"{path.name} was measured with uncommitted changes"


def test_the_published_page_has_no_table_without_figures() -> None:
    assert "| --- |" not in page.benchmarks().splitlines()


def test_the_page_of_costs_shows_what_each_step_leaves(tmp_path: Path) -> None:
    before, after = list(costs.STEPS[costs.CONSUME])[:2]
    done = [
        Run(costs.CONSUME, step, 0, {"rate": rate, "cpu_per_10k": 0.25}) for step, rate in ((before, 200), (after, 150))
    ]
    write(conclude("costs", costs.TARGETS, done, rounds=5, quick=False), tmp_path)

    assert f"| {before} | 200 | – | 0.25 |\n| + {after} | 150 | 0.75 | 0.25 |" in page.costs(tmp_path)


# From the processes to the file


def test_memory_runs_from_the_processes_to_the_file_which_tells_nothing_of_this_machine(tmp_path: Path) -> None:
    said: list[str] = []
    done = list(run_rounds(memory.measures(count=300), 1, said.append))
    results = conclude("memory", memory.TARGETS, done, rounds=1, quick=True)
    path = write(results, tmp_path)

    assert not [line for line in said if "FAILED" in line]
    assert {(run.measure, run.candidate) for run in done} == {
        (memory.THROUGH, "asyncio.Queue"),
        (memory.THROUGH, "acemq"),
        (memory.STANDING, "1,000 waiting"),
        (memory.STANDING, "100,000 waiting"),
        (memory.GROWTH, "acemq"),
        *((memory.HANDLING, f"takes the {each}") for each in ("message", "payload")),
        *((memory.HANDLING, f"depends on a {each}") for each in ("function", "generator")),
    }
    assert all(run.figures["messages"] == 300 for run in done if run.measure != memory.GROWTH)
    assert all(verdict.median is not None for verdict in results.verdicts)

    text = path.read_text()
    assert read(path) == results
    assert {*json.loads(text)} == {*Results.__struct_fields__}
    assert str(ROOT) not in text
    assert socket.gethostname() not in text
    assert "send and consume, one process, of asyncio.Queue" in summary(results)
    assert "| send and consume, one process | asyncio.Queue | 0." in page.benchmarks(tmp_path)


@pytest.mark.parametrize("job", ["send", "consume"])
def test_the_statements_by_hand_work_on_sqlite(tmp_path: Path, job: str) -> None:
    task = Task(job=job, queue="bench", count=200, batch=100, prefetch=100)
    places = databases.Places({}, tmp_path)

    assert databases.run_on(places, databases.SQLITE, "raw_sql", task, filled=job == "consume")["messages"] == 200


@pytest.mark.full
@pytest.mark.parametrize("job", ["send", "consume"])
def test_the_statements_by_hand_work_on_postgresql(tmp_path: Path, postgresql, job: str) -> None:
    task = Task(job=job, queue="bench", count=200, batch=100, prefetch=100)
    places = databases.Places({databases.POSTGRESQL: postgresql}, tmp_path)

    assert databases.run_on(places, databases.POSTGRESQL, "raw_sql", task, filled=job == "consume")["messages"] == 200


def test_growth_counts_a_connection_for_each_queue_on_redis():
    pytest.importorskip("psutil")
    cases = [growth.Case(growth.REDIS, growth.QUEUES, size) for size in (1, 4)]
    (few, more), _ = growth.measure(cases, print, quick=True)

    assert more.figures["connections"] - few.figures["connections"] == 3
    assert 0 < few.figures["start_trips"] <= few.figures["start_requests"] < more.figures["start_requests"]


def test_a_counted_client_reports_one_round_trip_for_an_enqueue(postgresql):
    url = postgresql.create_database("bench_counted")
    task = Task(job="acemq", url=url, backend="asyncpg", is_counted=True, limit=60)
    with closing(ResidentClient("job_calls", task)) as client:
        burst = client.burst(3, job="enqueue plain")

    assert (burst.messages, burst.round_trips) == (3, 1)


def test_check_ends_with_1_when_a_target_is_missed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def missed(rounds: int, quick: bool, only: str) -> Results:
        return conclude("memory", [OF_PEER], runs((1, 2)), rounds=rounds, quick=quick)

    monkeypatch.setitem(benches.RUN, "memory", missed)
    arguments = ["memory", "--quick", "--into", str(tmp_path)]

    assert benches.main(arguments) == 0
    assert benches.main([*arguments, "--check"]) == 1
    assert read(tmp_path / "memory.json").quick


def test_a_look_at_some_measures_judges_them_alone_and_is_not_published(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(benches, "HERE", tmp_path)
    monkeypatch.setattr(memory, "measures", lambda quick: (_measure("a"), _measure("b")))
    targets = [Target(name=each, measure=each, ours="we", at_least=1) for each in "ab"]
    monkeypatch.setitem(benches.RUN, "memory", benches._in_process("memory", memory.measures, targets))

    assert benches.main(["memory", "--only", "b"]) == 0
    (path,) = tmp_path.rglob("*.json")
    assert path.parent.name == "scratch"
    assert [verdict.target.name for verdict in read(path).verdicts] == ["b"]


def test_jobs_includes_the_suites_for_django_and_the_drivers_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    ran: list[str] = []

    def run(suite: str, rounds: int, quick: bool, only: str) -> Results:
        ran.append(suite)
        return conclude(suite, [], [], rounds=rounds, quick=quick)

    monkeypatch.setattr(benches, "RUN", {suite: partial(run, suite) for suite in benches.RUN})
    for named in (["jobs"], ["jobs", "django"]):
        benches.main([*named, "--into", str(tmp_path)])

    assert ran == ["jobs", "django", "drivers"] * 2


@pytest.mark.parametrize(
    ("module", "left_out"),
    [
        ("celery", {django.CELERY}),
        ("django_tasks_db", {django.TASKS_DB}),
        ("django", {django.OURS, django.CREATE, django.CELERY, django.TASKS_DB}),
    ],
)
def test_a_candidate_for_django_is_left_out_without_its_package(
    module: str, left_out: set[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(django, "find_spec", lambda name: None if name == module else name)
    measures = django.measures(databases.Places({}, Path()), "redis://localhost")

    assert django.left_out().keys() == left_out
    assert all(measure.candidates and left_out.isdisjoint(measure.candidates) for measure in measures)


def _measure(name: str) -> Measure:
    return Measure(name=name, candidates={"we": lambda: {"rate": 2.0}})


def test_an_unknown_suite_is_refused_before_anything_runs(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        benches.main(["nats"])
    known = ", ".join((*benches.SUITES, *benches.ASKED_FOR))
    assert f"unknown suite 'nats'; known: {known}" in capsys.readouterr().err


def test_a_check_that_measures_nothing_fails_and_writes_no_results(tmp_path, capsys):
    assert benches.main(["memory", "--only", "zzzz", "--check", "--into", str(tmp_path)]) == 1
    assert "no run with 'zzzz' in its name" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []
    with pytest.raises(SystemExit):
        benches.main(["memory", "--rounds", "0"])
