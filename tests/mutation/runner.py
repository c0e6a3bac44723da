"""A pytest plugin that collects the tests once, and runs them in a fork for each mutant.

`mutmut run` would collect them for each mutant, and run all that enter its function, even if they miss its line.
"""

import gc
import os
import resource
import signal
import sys
import time
import traceback
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from itertools import pairwise
from multiprocessing.connection import Connection, Pipe
from typing import NamedTuple

import coverage
import pytest

from tests.mutation.mutants import Mutant

MAX_MEMORY_BYTES = 2 * 2**30
PRELOADED = ("acemq.", "aiosqlite", "opentelemetry", "sqlalchemy")


class Baseline(NamedTuple):
    seconds: float
    processor_seconds: float
    lines: dict[str, frozenset[int]]

    @property
    def cost(self) -> float:
        """Waiting counts less, so that a busy machine chooses much the same tests."""
        return max(self.processor_seconds, self.seconds / 5)


class Runner:
    def __init__(self, mutants: list[Mutant], seconds: float, record: Callable[[Mutant, str, str], None]) -> None:
        self._mutants, self._seconds, self._record = mutants, seconds, record
        self._baselines: dict[pytest.Item, Baseline] = {}
        self._killers: defaultdict[str, set[pytest.Item]] = defaultdict(set)
        self._passing_alone: set[pytest.Item] = set()
        self._on_failure: Callable[[], None]

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        if session.testsfailed or not session.items:
            pytest.exit("The tests were not collected.", 1)
        with _forked(self._measure, session.items) as pipe:
            for test in session.items:
                if baseline := pipe.recv():
                    self._baselines[test] = baseline
                else:
                    session.testsfailed += 1
                    print(f"left out, as it fails without a mutant: {test.nodeid}")
            for module in pipe.recv():  # or each fork would import them again
                import_module(module)
        print(f"{len(self._baselines)} of {len(session.items)} tests pass without a mutant")
        gc.freeze()
        for mutant in self._mutants:
            self._record(mutant, *self._judge(mutant))
        return True

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.failed:
            self._on_failure()

    @pytest.hookimpl(tryfirst=True)
    def pytest_report_teststatus(self) -> tuple[str, str, str]:
        """Print no dot for each test."""
        return "", "", ""

    def _measure(self, pipe: Connection, tests: list[pytest.Item]) -> None:
        files = {str(mutant.path.resolve()) for mutant in self._mutants}
        tracer = coverage.Coverage(data_file=None, config_file=False, include=files, concurrency=["thread", "greenlet"])
        tracer.set_option("run:disable_warnings", ["no-data-collected"])
        tracer.set_option("run:core", "ctrace")  # the default has no contexts
        failed, seconds = set(), {}
        self._on_failure = lambda: failed.add(test)
        with tracer.collect():
            for test, following in pairwise([*tests, None]):
                tracer.switch_context(test.nodeid)
                began, work_began = time.monotonic(), time.process_time()
                test.ihook.pytest_runtest_protocol(item=test, nextitem=following)
                seconds[test] = time.monotonic() - began, time.process_time() - work_began
        data = tracer.get_data()
        for test in tests:
            data.set_query_context(test.nodeid)
            lines = {file: frozenset(data.lines(file) or ()) for file in files}
            pipe.send(None if test in failed else Baseline(*seconds[test], lines))
        pipe.send([module for module in sys.modules if module.startswith(PRELOADED) and "django" not in module])

    def _judge(self, mutant: Mutant) -> tuple[str, str]:
        covering = self._covering(mutant)
        if not covering:
            return "uncovered", "no test"
        tests = self._affordable(covering)
        verdict, test = self._run(mutant, tests)
        if verdict == "survived":
            return verdict, f"{len(tests)} of {len(covering)} tests"
        if test not in self._passing_alone and self._run(None, [test])[0] != "survived":
            return "unsure", test.nodeid
        self._passing_alone.add(test)
        if verdict == "killed":
            if self._run(mutant, [test])[0] != "killed":
                return "unsure", test.nodeid
            self._killers[mutant.function].add(test)
        return verdict, test.nodeid

    def _covering(self, mutant: Mutant) -> list[pytest.Item]:
        """First the tests that killed in this function, then the fastest for each path through it, then the others."""
        file, paths, ranks = str(mutant.path.resolve()), Counter(), {}
        for test, baseline in sorted(self._baselines.items(), key=lambda each: each[1].cost):
            lines = baseline.lines[file]
            if not lines.isdisjoint(mutant.lines):
                in_function = lines.intersection(mutant.function_lines)
                ranks[test] = (test not in self._killers[mutant.function], in_function in paths, paths[lines])
                paths.update([in_function, lines])
        return sorted(ranks, key=ranks.get)

    def _affordable(self, tests: list[pytest.Item]) -> list[pytest.Item]:
        chosen, left = [], self._seconds
        for test in tests:
            cost = self._baselines[test].cost
            if cost <= left:
                chosen.append(test)
                left -= cost
        return chosen or tests[:1]

    def _run(self, mutant: Mutant | None, tests: list[pytest.Item]) -> tuple[str, pytest.Item]:
        """Return the verdict, and the last test that ran."""
        with _forked(self._try, mutant, tests) as pipe:
            pipe.recv()  # raises if the mutant could not be applied
            for test in tests:
                try:
                    verdict = pipe.recv() if pipe.poll(2 + 3 * self._baselines[test].seconds) else "timed out"
                except EOFError:
                    verdict = "timed out"
                if verdict != "survived":
                    break
        return verdict, test

    def _try(self, pipe: Connection, mutant: Mutant | None, tests: list[pytest.Item]) -> None:
        resource.setrlimit(resource.RLIMIT_DATA, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
        if mutant:
            mutant.apply()
        pipe.send("ready")
        self._on_failure = lambda: pipe.send("killed")
        for test, following in pairwise([*tests, None]):
            signal.setitimer(signal.ITIMER_PROF, 1 + 3 * self._baselines[test].processor_seconds)  # ends the process
            test.ihook.pytest_runtest_protocol(item=test, nextitem=following)
            pipe.send("survived")


@contextmanager
def _forked(work: Callable[..., None], *args: object) -> Iterator[Connection]:
    """Yield the pipe from a child that calls `work`. The end of the block kills it, and the processes it started."""
    reader, writer = Pipe(duplex=False)
    if (child := os.fork()) == 0:
        try:
            os.setpgid(0, 0)
            reader.close()
            work(writer, *args)
        except Exception:
            traceback.print_exc()
        finally:
            os._exit(0)
    writer.close()
    try:
        yield reader
    finally:
        with suppress(ProcessLookupError):
            os.killpg(child, signal.SIGKILL)
        os.waitpid(child, 0)
        reader.close()
