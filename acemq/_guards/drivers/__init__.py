"""Guards for a dependency that is a driver's own connection. A program without one never imports them.

`left_connections.py` takes such a connection from the work that a handler has left behind.

`step_writes.py` notices the writes that a step leaves uncommitted. It observes, and sends a query only on psycopg2.
It leaves sqlite3 alone. That shows its commits only to a callback, which can deadlock with another thread.
"""
