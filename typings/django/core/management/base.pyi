from argparse import ArgumentParser
from collections.abc import Sequence
from typing import Any, TextIO

class CommandError(Exception):
    def __init__(self, *args: object, returncode: int = ...) -> None: ...

class BaseCommand:
    help: str
    stderr: TextIO
    requires_system_checks: Sequence[str]
    def add_arguments(self, parser: ArgumentParser) -> None: ...
    def handle(self, *args: object, **options: Any) -> None: ...
    def check(self) -> None: ...
