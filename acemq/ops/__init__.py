"""Questions and actions of an operator, as values. The command line and other surfaces only render them.

`messages/`, `jobs/`, `processes/` and `outbox.py` each read and repair one source, and `setup/` checks a service
before it runs. `attention/` has the attention list, `explain/` the tree of one id, and `erasure.py` the data of one
person. These three read all sources.

Nothing is cached here: each number comes from the broker or the store at the time of the call.
"""
