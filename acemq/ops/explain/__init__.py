"""What has happened to an id, as far as rows prove it: a tree of the work that it has caused, and the single events.

`search.py` leads the search through the services, and `search.py` asks the sources of one. `outbox.py`,
`broker.py` and `broker.py` give rows of messages, `claims.py` the records of `once`, `jobs.py` the jobs,
and `outbox.py` the acts of the audit.

`answers.py` decides the rest without I/O: `sent_messages.py` finds the queues that each message reaches, `outcomes.py`
how it has ended in each, `tree.py` joins the parts, and `answers.py` says why there may be more.
"""

lazy from acemq.ops.explain.history import Explanation as Explanation
lazy from acemq.ops.explain.parts import TreePart as TreePart
lazy from acemq.ops.explain.search import explain as explain
