"""The runner of the benchmarks: that it takes turns, divides rightly, and writes down what it should and no more."""

import json
import re
import socket
import time
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest

from benches import __main__ as benches
from benches import backup, distant, growth, jobs, page, parts
from benches.bursts import Burst, ResidentClient
from benches.clients.ledger import check_order
from benches.databases import POSTGRESQL, Places
from benches.forwarder import DELAY_SECONDS, at_a_distance
from benches.order import SIZE, new_order, now, orders
from benches.results import Results, conclude, read, summary, write
from benches.rounds import BurstMeasure, Measure, Run, run_rounds
from benches.running import ROOT, Arrivals, Figures, RunFailed, Task, run_client
from benches.targets import Target, judge

pytestmark = pytest.mark.full

OF_PEER = Target(name="speed", measure="speed", ours="we", peer="they", at_least=0.9)


def runs(*rates: tuple[float, float]) -> list[Run]:
    """A round for each pair, ours first."""
    return [
        Run("speed", candidate, number, {"rate": rate})
        for number, pair in enumerate(rates)
        for candidate, rate in zip(("we", "they"), pair, strict=True)
    ]


@pytest.fixture
def suites():
    """The targets and measures of each suite. No client starts before its first run, so nothing connects."""
    database = SimpleNamespace(url="postgresql://127.0.0.1:1/db", create_database=str)
    places, redis = Places({}, Path()), SimpleNamespace(url="")
    with (
        distant.services(Task(job="", url="amqp://127.0.0.1:1"), database) as services,
        backup.service_measures(Task(job=""), str) as during_backup,
    ):
        yield {
            "distant-rabbitmq": (distant.ON_RABBITMQ, services.on_rabbitmq()),
            "distant-postgresql": (distant.ON_POSTGRESQL, services.on_postgresql()),
            "distant-backlog": (distant.ON_A_BACKLOG, services.on_a_backlog()),
            "backlogs": (jobs.OF_BACKLOGS, jobs.backlogs(places)),
            "tenants": (jobs.OF_TENANTS, jobs.tenants(places)),
            "enqueues": (jobs.OF_ENQUEUES, jobs.enqueues(places)),
            "steps": (jobs.OF_STEPS, jobs.steps(places)),
            "sagas": (jobs.OF_SAGAS, jobs.sagas(places)),
            "rabbitmq": (parts.ON_RABBITMQ, parts.on_rabbitmq("")),
            "kafka": (parts.ON_KAFKA, parts.on_kafka("")),
            "redis": (parts.ON_REDIS, parts.on_redis(places, redis)),
            "django": (parts.IN_DJANGO, parts.in_django(places, redis)),
            "backup": (backup.TARGETS, during_backup),
        }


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


def test_every_target_speaks_of_what_is_measured(suites):
    for targets, measures in suites.values():
        candidates = {measure.name: {*measure.candidates} for measure in measures}
        for target in targets:
            peer = distant.PREFETCHING if target.peer == distant.FASTSTREAM else target.peer
            assert {target.ours, peer or target.ours} <= candidates[target.measure], target.label


def test_the_group_of_goals_has_the_suites_with_a_goal_and_no_other(suites):
    with_goals = {suite for suite, (targets, _) in suites.items() if any(each.promised for each in targets)}

    assert with_goals == {*benches.GROUPS["goals"]}


def test_both_sides_of_the_row_on_jobs_have_ten_tasks():
    (measure,) = jobs.backlogs(Places({}, Path()))
    ours, theirs = (measure.candidates[each].args[-1] for each in (jobs.BESIDE_PGQUEUER.ours, jobs.PGQUEUER))

    assert ours == theirs
    assert ours.tasks == 10


@pytest.mark.parametrize(
    ("unprefetched", "prefetching", "compared"),
    [([70, 72], [80, 82], [80, 82]), ([90, 92], [80, 82], [90, 92]), ([90], [80, 82], [80, 82]), ([90], [], [])],
)
def test_the_service_is_compared_with_the_faster_faststream_that_has_passed(unprefetched, prefetching, compared):
    rates = {distant.DEFAULTS: [120, 125], distant.UNPREFETCHED: unprefetched, distant.PREFETCHING: prefetching}
    done = [Run(distant.RATE, name, n, {"rate": rate}) for name, each in rates.items() for n, rate in enumerate(each)]
    found = [run for run in distant.with_faster_faststream(done) if run.candidate == distant.FASTSTREAM]
    assert [run.figures["rate"] for run in found] == compared


@pytest.mark.parametrize("ids", [(0, 1), (0, 1, 2, 2), (2, 1, 0)], ids=["lost", "twice", "passed"])
def test_a_run_of_the_service_fails_unless_each_order_is_handled_once_and_in_its_turn(ids: tuple[int, ...]) -> None:
    order, replace = new_order(), msgspec.structs.replace
    placed = [replace(order, id=n, customer=replace(order.customer, id=n % 2)) for n in range(3)]

    check_order(placed, [placed[1], placed[0], placed[2]])
    with pytest.raises(SystemExit, match="an order is lost"):
        check_order(placed, [placed[n] for n in ids])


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


# The pages


def test_the_page_says_when_there_are_no_results(tmp_path: Path) -> None:
    assert "no results" in page.headline(tmp_path)


def test_the_report_shows_a_goal_that_is_missed_and_one_that_was_not_measured(tmp_path: Path) -> None:
    other = msgspec.structs.replace(OF_PEER, name="size", measure="size")
    write(conclude("new", [OF_PEER, other], runs((80, 100)), rounds=9, quick=False), tmp_path)

    assert "| speed, of they | ≥ 0.9 | 0.8 | 0.8 – 0.8 | 1 | **no** |" in page.goals(tmp_path)
    assert "| size, of they | ≥ 0.9 | not measured |  | 0 | **no** |" in page.goals(tmp_path)
    assert "| we | 80 |" in page.benchmarks(tmp_path)


def test_a_target_that_one_round_meets_is_within_the_spread(tmp_path):
    write(conclude("memory", [OF_PEER], runs((80, 100), (80, 100), (90, 100)), rounds=5, quick=False), tmp_path)

    assert "| ≥ 0.9 | 0.8 | 0.8 – 0.9 | 3 | within the spread |" in page.goals(tmp_path)


def test_each_published_target_stands_once_in_the_report():
    report = page.goals() + page.benchmarks()
    for path in page.PUBLISHED.glob("*.json"):
        for verdict in read(path).verdicts:
            assert report.count(f"| {verdict.target.label} |") == 1


def test_the_published_results_are_full_runs_with_the_targets_of_their_suites(suites):
    for results in map(read, page.PUBLISHED.glob("*.json")):
        assert results.suite in benches.RUN
        assert not results.quick
        if results.suite in suites:
            assert tuple(each.target for each in results.verdicts) == suites[results.suite][0]


def test_the_pages_show_each_ratio_with_its_range_its_rates_and_its_machine(suites, tmp_path):
    rates = {distant.DEFAULTS: (300, 320, 280), distant.BATCHES: (500, 500, 500), jobs.TEN_TASKS: (240, 260, 250)}
    for suite in ("distant-rabbitmq", "distant-postgresql", "backlogs"):
        targets, measures = suites[suite]
        done = [
            Run(measure.name, name, number, {"rate": rate, "p50_ms": 9, "cpu_per_10k": 25})
            for measure in measures
            for name in measure.candidates
            for number, rate in enumerate(rates.get(name, (200, 200, 200)))
        ]
        write(conclude(suite, targets, distant.with_faster_faststream(done), rounds=3, quick=False), tmp_path)
    headline = page.headline(tmp_path)

    assert "| acemq with its defaults | 300 (280 – 320) | 9 | 2.5 |" in page.service(tmp_path)
    assert "| acemq with a batch handler | 500 | 9 | 2.5 |" in page.service_alone(tmp_path)
    assert "| A whole service | FastStream with faststream-outbox | 1.5 × | 1.4 – 1.6 | 300 | 200 |" in headline
    assert "| A whole service with a batch handler | DBOS | 2.5 × | 2.5 – 2.5 | 500 | 200 |" in headline
    assert "| pgqueuer with ten entrypoints | 1.2 × | 1.2 – 1.3 | 250 | 200 |" in headline
    assert re.search(r"in 3 rounds, with CPython .* CPUs", headline)


def test_the_pages_show_the_slope_between_both_sizes_of_a_service(tmp_path):
    done = [
        Run(case.measure, case.candidate, 0, dict.fromkeys(growth.FIGURES, 10) | {"files": 6 + 3 * case.size})
        for case in growth.CASES
    ]
    write(conclude("growth", (), done, rounds=9, quick=False), tmp_path)

    assert "| acemq with 50 | 10 | 156 |" in page.benchmarks(tmp_path)
    assert "| PostgreSQL tenant | 0 | 3 | 0 | 0 | 0 |" in page.unit_costs(tmp_path)


def test_each_published_result_names_its_commit():
    for path in page.PUBLISHED.glob("*.json"):
        assert re.fullmatch(r"[0-9a-f]{8}", read(path).commit), f"{path.name} was measured with uncommitted changes"


def test_the_published_page_has_no_table_without_figures() -> None:
    assert "| --- |" not in page.benchmarks().splitlines()


# From the processes to the file


def test_a_suite_runs_from_the_processes_to_the_file_which_tells_nothing_of_this_machine(postgresql, tmp_path):
    measures = jobs.enqueues(Places({POSTGRESQL: postgresql}, tmp_path), quick=True)
    results = conclude("enqueues", jobs.OF_ENQUEUES, list(run_rounds(measures, 1, print)), rounds=1, quick=True)
    path = write(results, tmp_path)

    assert all(verdict.median >= 1 for verdict in results.verdicts)
    text = path.read_text()
    assert read(path) == results
    assert {*json.loads(text)} == {*Results.__struct_fields__}
    assert str(ROOT) not in text
    assert socket.gethostname() not in text
    assert "Round trips of an enqueue with a lock" in summary(results)


def test_growth_counts_a_connection_for_each_queue_on_redis():
    pytest.importorskip("psutil")
    cases = [growth.Case(growth.REDIS, growth.QUEUES, size) for size in (1, 4)]
    (few, more), _ = growth.measure(cases, print, quick=True)

    assert more.figures["connections"] - few.figures["connections"] == 3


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
    monkeypatch.setitem(benches.RUN, "memory", _suite_of_two)

    assert benches.main(["memory", "--only", "b"]) == 0
    (path,) = tmp_path.rglob("*.json")
    assert path.parent.name == "scratch"
    assert [verdict.target.name for verdict in read(path).verdicts] == ["b"]


def test_a_group_runs_each_of_its_suites_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ran: list[str] = []

    def run(suite: str, rounds: int, quick: bool, only: str) -> Results:
        ran.append(suite)
        return conclude(suite, [], [], rounds=rounds, quick=quick)

    monkeypatch.setattr(benches, "RUN", {suite: partial(run, suite) for suite in benches.RUN})
    benches.main(["parts", "redis", "steps", "--into", str(tmp_path)])

    assert ran == ["rabbitmq", "kafka", "redis", "django", "steps"]


def _suite_of_two(rounds, quick, only):
    measures = [Measure(name=each, candidates={"we": lambda: {"rate": 2.0}}) for each in "ab"]
    targets = [Target(name=each, measure=each, ours="we", at_least=1) for each in "ab"]
    done = benches._runs(measures, rounds, only)
    return conclude("memory", benches._of(targets, only), done, rounds=rounds, quick=quick)


def test_an_unknown_suite_is_refused_before_anything_runs(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        benches.main(["nats"])
    known = ", ".join((*benches.GROUPS, *benches.RUN))
    assert f"unknown suite 'nats'; known: {known}" in capsys.readouterr().err


def test_a_check_that_measures_nothing_fails_and_writes_no_results(tmp_path, capsys, monkeypatch):
    monkeypatch.setitem(benches.RUN, "memory", _suite_of_two)
    assert benches.main(["memory", "--only", "zzzz", "--check", "--into", str(tmp_path)]) == 1
    assert "no run with 'zzzz' in its name" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []
    with pytest.raises(SystemExit):
        benches.main(["memory", "--rounds", "0"])
