"""`make fuzz`: gives generated input to our own parsers, guided by the branches taken. CI does not run it.

A target is a module of this folder with `SEEDS`, `WORDS` for the fuzzer's dictionary, and a context manager `checker`.
That yields a function of bytes, which raises if a property does not hold.

build/fuzz/TARGET keeps the inputs that reached new branches. A finding is a file beside that folder. Repeat it with
`make fuzz TARGET=cron ARGS=build/fuzz/cron-crash-…`, and add a plain test for it to the tests of its parser.
"""

import logging
import subprocess
import sys
import time
from importlib import import_module
from pathlib import Path
from typing import Any

TARGETS = {
    "amqp": ("transports/rabbitmq/*",),
    "avro": ("codec/avro/*",),
    "control": ("control/*",),
    "cron": ("jobs/cron/*",),
    "cursors": ("deck/fields", "deck/addresses", "deck/access", "jobs/admin/readers", "jobs/values/*"),
    "kafka": ("transports/kafka/progress",),
    "sqs": ("transports/aws/envelope", "transports/aws/filters", "core/headers"),
    "urls": (
        "_util/urls",
        "**/address",
        "**/*registry",
        "transports/*/options",
        "core/security/url_settings",
        "_drivers/sql/*_driver*",
    ),
}
"""Each target, and the modules of acemq whose branches guide it."""
FOLDER = Path("build/fuzz")
PACKAGE = Path(__file__).parents[2] / "acemq"
MAX_SECONDS_PER_INPUT = 2
"""Processor time, which a busy machine does not change. libFuzzer's `-timeout` ends an endless loop."""
DEFAULT_OPTIONS = ("-max_total_time=600", "-max_len=8192", "-timeout=120", "-rss_limit_mb=1024", "-print_final_stats=1")


def main(arguments: list[str]) -> int | str:
    """Run the target that the first argument names, or all. The other arguments are for libFuzzer."""
    if not arguments or arguments[0].startswith("-"):
        failed = [name for name in TARGETS if not _passes(name, arguments)]
        return f"These targets have failed: {', '.join(failed)}. Their inputs are in {FOLDER}." if failed else 0
    name, *options = arguments
    if name not in TARGETS:
        return f"There is no fuzz target {name!r}. Set TARGET to one of {', '.join(TARGETS)}, or leave it out for all."
    _fuzz(name, options)
    return 0


def _passes(name: str, options: list[str]) -> bool:
    """Each target needs a process of its own, as libFuzzer ends the process."""
    print(f"== {name}", flush=True)
    return subprocess.run([sys.executable, "-m", "tests.fuzz", name, *options], check=False).returncode == 0


def _fuzz(name: str, options: list[str]) -> None:
    atheris: Any = import_module("atheris")  # of the extra `fuzz`, without types
    logging.disable()  # a warning about bad input would appear a million times
    # `include` takes only whole packages.
    with atheris.instrument_imports(include=["acemq"], exclude=_modules("**/*") - _modules(*TARGETS[name])):
        target = import_module(f"tests.fuzz.{name}")
    corpus, words = FOLDER / name, FOLDER / f"{name}.dict"
    corpus.mkdir(parents=True, exist_ok=True)
    for number, seed in enumerate(target.SEEDS):
        (corpus / f"seed-{number}").write_bytes(seed)
    words.write_text("".join(f'"{_escaped(word)}"\n' for word in target.WORDS))
    inputs = [] if any(not option.startswith("-") for option in options) else [str(corpus)]

    with target.checker() as check:

        def check_in_time(data: bytes) -> None:
            start = time.process_time()
            check(data)
            assert time.process_time() - start < MAX_SECONDS_PER_INPUT, "this input takes too long"

        paths = f"-dict={words}", f"-artifact_prefix={corpus}-"
        atheris.Setup([sys.argv[0], *DEFAULT_OPTIONS, *paths, *options, *inputs], check_in_time)
        atheris.Fuzz()


def _modules(*patterns: str) -> set[str]:
    files = (file.relative_to(PACKAGE.parent) for pattern in patterns for file in PACKAGE.glob(f"{pattern}.py"))
    return {".".join(file.with_suffix("").parts).removesuffix(".__init__") for file in files}


def _escaped(word: str | bytes) -> str:
    return "".join(f"\\x{byte:02x}" for byte in (word.encode() if isinstance(word, str) else word))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
