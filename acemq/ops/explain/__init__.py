"""What has happened to an id, as far as rows prove it: a tree of the work that it has caused, and the single events.

`search.py` leads the search through the sources of each service. `outbox.py` and `broker.py` give rows of messages,
`claims.py` the records of `once`, and `jobs.py` the jobs.

`answers.py` decides the rest without I/O, and says why there may be more: `sent_messages.py` finds the queues that each
message reaches, `outcomes.py` how it has ended in each, and `tree.py` joins the parts.
"""

lazy from acemq.ops.explain.history import Explanation as Explanation
lazy from acemq.ops.explain.parts import TreePart as TreePart
lazy from acemq.ops.explain.search import explain as explain
