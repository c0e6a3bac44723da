"""`make fuzz`: gives generated input to our own parsers, guided by the branches taken. CI does not run it.

A target is a module of this folder with `SEEDS`, `WORDS` for the fuzzer's dictionary, and a context manager `checker`.
That yields a function of bytes, which raises if a property does not hold.

build/fuzz/TARGET keeps the inputs that reached new branches. A finding is a file beside that folder. Repeat it with
`make fuzz TARGET=cron ARGS=build/fuzz/cron-crash-…`, and add a plain test for it to the tests of its parser.
"""

import faulthandler
import logging
import resource
import signal
import subprocess
import sys
import time
import warnings
from argparse import ArgumentParser
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from hashlib import sha256
from importlib import import_module
from pathlib import Path
from random import Random

from tests.fuzz.engine import Coverage, Fuzzer

TARGETS = {
    "amqp": ("transports/rabbitmq/*",),
    "avro": ("codec/avro/*",),
    "control": ("control/*",),
    "cron": ("jobs/cron/*",),
    "cursors": ("deck/fields", "deck/addresses", "deck/access", "jobs/admin/readers", "jobs/values/*"),
    "kafka": ("transports/kafka/feed",),
    "sqs": ("transports/aws/envelope", "transports/aws/filters", "core/headers"),
    "urls": (
        "_util/urls",
        "**/address",
        "**/*registry",
        "transports/*/options",
        "core/security/tls",
        "_drivers/sql/*_driver*",
    ),
}
"""Each target, and the modules of acemq whose branches guide it."""
FOLDER = Path("build/fuzz")
PACKAGE = Path(__file__).parents[2] / "acemq"
MAX_SECONDS_PER_INPUT = 2
"""Processor time, which a busy machine does not change."""
HANG_SECONDS = 120
"""Ends an endless loop, also in compiled code."""
MAX_MEMORY_BYTES = 2**30


def main(arguments: list[str]) -> int | str:
    parser = ArgumentParser("python -m tests.fuzz", description=__doc__)
    parser.add_argument("target", nargs="?", help="default: all in turn")
    parser.add_argument("files", nargs="*", type=Path, help="check only the inputs in these files")
    parser.add_argument("--seconds", type=float, default=600, help="for each target; default: 600")
    chosen = parser.parse_args(arguments)
    if chosen.target is not None and chosen.target not in TARGETS:
        known = ", ".join(TARGETS)
        return f"There is no fuzz target {chosen.target!r}. Set TARGET to one of {known}, or leave it out for all."
    if chosen.files:
        with _checker(chosen.target) as check:
            for file in chosen.files:
                check(file.read_bytes())
        return 0
    failed = [name for name in ([chosen.target] if chosen.target else TARGETS) if not _passes(name, chosen.seconds)]
    return f"These targets have failed: {', '.join(failed)}. Their inputs are in {FOLDER}." if failed else 0


def _passes(name: str, seconds: float) -> bool:
    """Each target has a process of its own, as an input may end that process."""
    print(f"== {name}", flush=True)
    (FOLDER / name).mkdir(parents=True, exist_ok=True)
    current = FOLDER / f"{name}-current"
    current.unlink(missing_ok=True)
    program = f"from tests.fuzz.__main__ import fuzz; fuzz({name!r}, {seconds})"
    passed = subprocess.run([sys.executable, "-c", program], check=False).returncode == 0
    if not passed and current.exists():
        finding = current.replace(FOLDER / f"{name}-crash-{_digest(current.read_bytes())}")
        print(f"Repeat it with: make fuzz TARGET={name} ARGS={finding}", flush=True)
    return passed


def fuzz(name: str, seconds: float) -> None:
    """Raise at the first finding. The file `NAME-current` then has its input, also if the process has died."""
    target = import_module(f"tests.fuzz.{name}")
    words = [word.encode() if isinstance(word, str) else word for word in target.WORDS]
    files = {str(file) for pattern in TARGETS[name] for file in PACKAGE.glob(f"{pattern}.py")}
    corpus, current = FOLDER / name, FOLDER / f"{name}-current"

    with _checker(name) as check, current.open("wb", buffering=0) as record, Coverage(files) as coverage:

        def record_and_check(data: bytes) -> None:
            record.seek(0)
            record.write(data)
            record.truncate()
            check(data)

        fuzzer = Fuzzer(record_and_check, coverage, words, Random())
        for data in dict.fromkeys((*target.SEEDS, *(file.read_bytes() for file in corpus.iterdir()))):
            fuzzer.add(data)
        known, count, deadline = len(coverage), 0, time.monotonic() + seconds
        while time.monotonic() < deadline:
            count += 1
            if (data := fuzzer.try_one()) is not None:
                (corpus / _digest(data)).write_bytes(data)
    current.unlink()
    print(f"{count:,} inputs have reached {len(coverage):,} lines and branches, {len(coverage) - known:,} of them new")


@contextmanager
def _checker(name: str) -> Iterator[Callable[[bytes], None]]:
    """The check of a target, with limits on time and memory."""
    # A warning about bad input would appear a million times.
    logging.disable()
    warnings.simplefilter("ignore")
    faulthandler.enable()
    faulthandler.register(signal.SIGALRM, chain=True)  # prints the stack before the signal ends the process
    if sys.platform == "linux":  # An input must not take the memory of the machine before it is reported.
        resource.setrlimit(resource.RLIMIT_DATA, (4 * MAX_MEMORY_BYTES, 4 * MAX_MEMORY_BYTES))

    with import_module(f"tests.fuzz.{name}").checker() as check:

        def check_within_limits(data: bytes) -> None:
            start = time.process_time()
            signal.alarm(HANG_SECONDS)
            check(data)
            signal.alarm(0)
            assert time.process_time() - start < MAX_SECONDS_PER_INPUT, "this input takes too long"
            peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
            assert peak < MAX_MEMORY_BYTES, "this input takes too much memory"

        yield check_within_limits


def _digest(data: bytes) -> str:
    return sha256(data).hexdigest()[:16]


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
