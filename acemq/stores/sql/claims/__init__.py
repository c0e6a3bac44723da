"""The table of idempotency claims.

store.py       `DbIdempotencyStore`               claiming.py  one claim or refusal in one table
statements.py  its SQL                            horizons.py  the purge, and what it has deleted
rows.py        claims as an operator reads them   legacy.py    the keys of early versions
tenants.py     copies in the schemas of tenants
"""
