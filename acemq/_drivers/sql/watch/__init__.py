"""One watch for each engine ends the connections of a server that is gone, and the transactions of frozen processes.

`inspector.py` has the rules, `probe.py` gets their evidence, and `thread.py` runs them. `engines.py` shows the watch
its connections, and `../hooks.py` their waits. `acemq/contrib/django/watch.py` does both for Django.

A watch rests until its process consumes, relays or runs jobs on the database. Until then it only lists the connections.
"""
