"""Measures how long `import acemq` takes, compared with the two libraries that it needs."""

import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from functools import partial

from benches.rounds import Measure
from benches.running import ROOT, Figures
from benches.targets import Target

IMPORT = "import, without the start of the interpreter"

OURS = "import acemq"
NEEDED = "import msgspec, opentelemetry.trace, opentelemetry.metrics"
LITERAL = "import msgspec, opentelemetry"
"""`opentelemetry` alone is an empty namespace package."""

# Processor time says more, because wall time includes what other processes do.
TARGETS = (
    Target(name=f"processor time, of {NEEDED}", measure=IMPORT, ours=OURS, peer=NEEDED, figure="cpu_ms"),
    Target(name=f"elapsed time, of {NEEDED}", measure=IMPORT, ours=OURS, peer=NEEDED, figure="ms"),
    Target(name=f"processor time, of {LITERAL}", measure=IMPORT, ours=OURS, peer=LITERAL, figure="cpu_ms"),
)


def measures(*, quick: bool = False) -> Sequence[Measure]:
    tries = 3 if quick else 9
    return (
        Measure(
            name=IMPORT,
            candidates={statement: partial(_cost, statement, tries) for statement in (OURS, NEEDED, LITERAL)},
        ),
    )


def _cost(statement: str, tries: int) -> Figures:
    """Return the shortest time of several tries, less the shortest start of a bare interpreter."""
    with tempfile.TemporaryDirectory() as bytecode:
        # The first start, which is not counted, compiles the modules and reads the files into memory.
        environment = {name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"}
        environment["PYTHONPYCACHEPREFIX"] = bytecode
        _start(statement, environment)
        tried = [(_start(statement, environment), _start("pass", environment)) for _ in range(tries)]
    return {
        "ms": round(min(wall for (wall, _), _ in tried) - min(bare for _, (bare, _) in tried), 2),
        "cpu_ms": round(min(cpu for (_, cpu), _ in tried) - min(bare for _, (_, bare) in tried), 2),
    }


def _start(statement: str, environment: dict[str, str]) -> tuple[float, float]:
    """Execute a statement in a new interpreter. Return its wall time and processor time in milliseconds."""
    began, before = time.perf_counter(), resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([sys.executable, "-c", statement], cwd=ROOT, env=environment, check=True)
    wall, after = time.perf_counter() - began, resource.getrusage(resource.RUSAGE_CHILDREN)
    return wall * 1_000, (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) * 1_000
