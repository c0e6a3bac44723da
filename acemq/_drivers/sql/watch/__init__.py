"""One watch for each engine ends the connections of a server that is gone, and the transactions of frozen processes.

`inspector.py` has the rules, and `thread.py` runs them. `engines.py` and `django.py` show the watch its connections.
"""
