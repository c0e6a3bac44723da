"""Guards for the threads and tasks that a handler leaves behind with its session. `left_work.py` is the entry."""
