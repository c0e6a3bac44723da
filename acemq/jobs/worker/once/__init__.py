"""Steps and tasks under `once`. Their record is the last write of their own transaction.

`function.py` has the declaration, `claim.py` the part in the shared run of `acemq/patterns/once`, and `records.py` the
records of steps and tasks. `function.py` makes a call without a worker.
"""
