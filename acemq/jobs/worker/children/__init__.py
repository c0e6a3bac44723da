"""Child processes of a worker, which run the tasks that have `process=True`.

In the worker, `pool` keeps the children, `child` talks to one, and `spawning` starts one. `main` is the child itself.
"""
