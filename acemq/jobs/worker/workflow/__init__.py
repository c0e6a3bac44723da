"""Steps and waits, for tasks and sagas. A handler runs again from its first line, and must take the same path.

Five rules achieve that:

1. All that the handler has seen is stored before a step or wait begins, and before a suspension. See `journal`.
2. A run begins nothing until it has come to each record, and gets its outcomes in their first order. See `replay`.
   The sleeps and timeouts of its branches keep their places in that order. See `timers`.
3. A failure is final once the code that could see it makes another call. Retries come first. See `open_failures`.
4. A suspension cancels the handler, and counts only if that interrupts nothing but waits. See `branches`.
5. Changed code begins no step, and does not end the job, before a wait that has finished. See `past`.

`turns` applies them to the calls of a run, and `names` refuses a name that the run has used.
"""
