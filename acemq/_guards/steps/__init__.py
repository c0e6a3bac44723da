"""Guards for the steps that use the dependencies of their task. `step_guards.py` is the entry."""
