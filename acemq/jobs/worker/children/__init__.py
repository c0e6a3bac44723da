"""Child processes of a worker, which run the tasks that have `process=True`.

In the worker, `pool` keeps the children, and `child` starts one and talks to it. `main` is the child itself.
"""
