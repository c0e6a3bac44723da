"""The soak: all patterns together in real processes, while servers, connections and workers are killed.

`program` is what the workers run. It writes the history, which `checker` reads. `runner` starts `servers` and workers,
and carries out `kills`. `results` has the figures of a run, and adds up those of several.

With `--bad-day`, `day` draws the events of `tests/support/bad_day.py` and `tests/support/rollback.py`, and kills
between them. `stage` carries them out on processes of `payments`, each with its `plan`. `day_results` has the figures.
"""
