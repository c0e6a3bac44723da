"""The table of idempotency claims.

store.py       `DbIdempotencyStore`               claiming.py  one claim in one table
statements.py  its SQL                            horizons.py  the purge, and what it has deleted
refusals.py    the row of a failed message        rows.py      claims as an operator reads them
tenants.py     copies in the schemas of tenants   legacy.py    the keys of early versions
"""
