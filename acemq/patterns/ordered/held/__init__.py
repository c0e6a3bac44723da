"""`hold_keys`: a failed message and the later ones of its key wait in a table, and their partition goes on.

The table decides, in the transaction of `once` and right after the claim (`gate.py`):

    the message comes from   its key has rows   what happens
    the broker               no                 The handler runs. Where the partition would halt, a row is added.
    the broker               yes                The claim is rolled back, and a row is added.
    the table                                   Its row is deleted, and the handler runs. A failure undoes both.

A message is acknowledged after its row is committed (`intake.py`), and only then does the next one of its key start. So
the rows of a key are in order. A crash or a frozen process can add a second row for a message. That is harmless, as is
a duplicate in the broker: it comes later than the first, and meets the claim or the refusal.

The owner of a partition runs the rows of each key in their order, beside the messages of the broker (`worker.py`). They
do not pass through the broker again, where they could wait behind a halt that only they can end. What the owner has in
memory (`registry.py`) serves its timers and the operator. A new owner reads the table, and needs no hand-over.

A build without the option does not ask the table for each message, so it must not serve held keys (`fence.py`).
"""
