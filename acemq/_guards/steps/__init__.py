"""Guards for the steps that use the dependencies of their task. `run_guards.py` is the entry."""
