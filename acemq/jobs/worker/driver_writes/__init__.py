"""Notices the writes that a step leaves uncommitted on a driver's own connection, like `open_writes.py` in a session.

This code only observes. It sends a query only after a step has left writes open, and only on psycopg2.
It leaves sqlite3 alone. That shows its commits only to a callback, which can deadlock with another thread.
"""
