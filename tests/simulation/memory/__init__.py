"""Runs a scenario in one thread: on the memory broker and SQLite, in virtual time, and the same way each time."""

from tests.simulation.memory.runner import run

__all__ = ["run"]
