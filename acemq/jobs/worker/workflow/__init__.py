"""Steps and waits, for tasks and sagas. A handler runs again from its first line, and must take the same path.

Two rules achieve that:

1. What the handler has seen is stored before it acts: before a step or wait begins, and before the job is suspended.
   A failure after which it does neither is not stored, so the next attempt repeats that step. See `journal`.
2. Its branches get one outcome at a time, and a replay gives them out in the recorded order. A wait blocks its branch,
   and the job is suspended when no branch can go on. See `turns`, and `path` for the outcomes that a
   replay holds back.
"""
