"""Gives the test a database of its own."""

import os
from tempfile import TemporaryDirectory

folder = TemporaryDirectory()
os.environ["DATABASE_URL"] = f"sqlite+aiosqlite:///{folder.name}/payments.db"
