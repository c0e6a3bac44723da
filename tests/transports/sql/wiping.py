"""Empties the tables of the transport."""

WIPED = ("message", "binding", "exclusive", "owner", "exchange", "queue")
WIPE = "; ".join([*(f"DELETE FROM acemq_{table}" for table in WIPED),
                  "UPDATE acemq_meta SET value = '' WHERE name = 'topology'"])  # fmt: skip
