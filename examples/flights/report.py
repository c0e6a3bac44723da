"""Prints the story: its headings and sentences, the progress of a wait, the final count, and the tree of one flight."""

import asyncio
import os
import shutil
import subprocess
import sys
import sysconfig
import textwrap
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, Progress, SpinnerColumn, TextColumn, TimeElapsedColumn

from examples.flights import shell
from examples.flights.count import Count
from examples.flights.setting import DEFAULT_FILE, Setting

APP = "examples.flights.service:app"
POLL_SECONDS = 0.25
STANDSTILL_SECONDS = 3
"""A wait says what it is waiting for when it has made no progress for this long."""

console = Console(highlight=False, markup=False, emoji=False, soft_wrap=True)


class StepTimeoutError(Exception):
    """A step has not ended within `--limit`."""


def heading(text: str) -> None:
    console.print(f"\n{text}", style="bold")


def say(text: str, style: str = "") -> None:
    indented = textwrap.fill(text, max(console.width, 40), initial_indent="   ", subsequent_indent="   ")
    console.print(indented, style=style)


async def follow(what: str, done: Callable[[], Awaitable[int]], total: int, *, waits_for: str, limit: float) -> None:
    """Show a progress bar until `done` reaches `total`. Raises `StepTimeoutError` after `limit` seconds."""
    extent = (BarColumn(), MofNCompleteColumn()) if total > 1 else (SpinnerColumn(),)
    columns = (TextColumn("   {task.description}"), *extent, TimeElapsedColumn())
    began = moved_at = time.monotonic()
    last = 0
    has_explained = False
    with Progress(*columns, console=console, transient=True, disable=not console.is_terminal) as bar:
        task = bar.add_task(what, total=total)
        while (reached := await done()) < total:
            now = time.monotonic()
            if now - began >= limit:
                raise StepTimeoutError(f"Not done after {limit:g} s of waiting for {waits_for}; raise --limit.")
            if reached != last:
                last, moved_at = reached, now
            elif now - moved_at >= STANDSTILL_SECONDS and not has_explained:
                has_explained = True
                say(f"Waiting for {waits_for} …", style="dim")
            bar.update(task, completed=reached)
            await asyncio.sleep(POLL_SECONDS)


def show_count(count: Count) -> None:
    heading("The count: SQL compares the CSV file with tables that would accept a double")
    for table in ("flights", "arrivals", "bookings"):
        wanted, found = count.totals.get(table, (0, 0))
        say(f"{table:<9} {found:>5,} rows, expected {wanted:,}")
    faults = {"lost": count.lost, "twice": count.twice, "out of order": count.out_of_order}
    verdict = ", ".join(f"{name} {len(flights):,}" for name, flights in faults.items())
    console.print(f"\n   {verdict}", style="bold green" if count.is_right else "bold red")
    for name, flights in faults.items():
        if flights:
            print(f"{name}: {', '.join(flights[:3])}{' …' if len(flights) > 3 else ''}", file=sys.stderr)


def show_tree(setting: Setting, replayed: str | None) -> None:
    """Run `acemq explain` for the id of a replayed flight, or else for the grounded aircraft, and print its tree."""
    id = replayed or setting.grounded
    heading(
        f"What has happened to {'a flight that was replayed' if replayed else id}: `acemq explain` answers by its id"
    )
    command = [sys.executable, "-m", "acemq", "explain", "--app", APP, "--", id]
    environment = os.environ | {"PYTHONIOENCODING": console.encoding}
    done = subprocess.run(command, env=environment, capture_output=True, encoding=console.encoding, check=False)
    # Its paragraphs are the answer, the tree, and the places where it has looked.
    paragraphs = done.stdout.split("\n\n")
    for line in (paragraphs[1] if done.returncode == 0 else done.stderr or done.stdout).splitlines():
        console.print(
            f"   {line}", soft_wrap=False, no_wrap=True, overflow="crop" if console.options.ascii_only else "ellipsis"
        )


def show_next_steps(setting: Setting, seconds: float) -> None:
    service = _short(Path(__file__).with_name("service.py"))
    console.print(f"\nThat took {seconds:.0f} s. The service, which you can copy, is {service}.")
    console.print(f"Its log is {setting.log}.")
    if setting.is_in_memory:
        console.print("The queues were in memory, and are gone. Run the demo without ACEMQ_URL to look at them.")
        return
    # A given URL may have a password, so it is not printed.
    console.print("To look at this run" + (", with the same ACEMQ_URL:" if setting.given_url else ":"))
    lines: list[str] = []
    if setting.file != DEFAULT_FILE:
        if setting.given_url is None:
            lines.append(shell.export("ACEMQ_URL", setting.broker_url))
        lines.append(shell.export("FLIGHTS_DATABASE_URL", setting.database_url))
    acemq = _command()
    lines += [f"{acemq} explain {shell.quote(setting.grounded)} --app {APP}", f"{acemq} deck --app {APP}"]
    for line in lines:
        console.print(f"   {line}")
    console.print(
        f"In the Deck, find the id {setting.grounded}. To repair a service that is in trouble:\n   {acemq} deck --demo"
    )


def _command() -> str:
    """After `pip install --user`, the script is not among those of this Python."""
    if script := shutil.which("acemq", path=sysconfig.get_path("scripts")):
        return shell.program(_short(Path(script)))
    return f"{shell.program(_short(Path(sys.executable)))} -m acemq"


def _short(path: Path) -> str:
    return os.path.relpath(path) if path.is_relative_to(Path.cwd()) else str(path)
