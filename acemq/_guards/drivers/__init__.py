"""Guards for a dependency that is a driver's own connection. A program without one never imports them.

`left_connections.py` takes such a connection from the work that a handler has left behind.
`open_transactions.py` tells whether a step has left a write or a lock in it.
"""
