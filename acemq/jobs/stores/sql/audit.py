"""Writes the audit record of an act, in the transaction of that act."""

import time
from secrets import token_hex
from typing import Unpack

from msgspec.structs import asdict

from acemq.jobs.stores.rules import AuditDetails, audit_record
from acemq.jobs.stores.sql.rows import Values, to_text, to_time
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import Actor


def write_audit(tx: JobTransaction, actor: Actor, action: str, target: str, **details: Unpack[AuditDetails]) -> None:
    tx.insert(tx.tables.audit, [audit_row(tx, actor, action, target, **details)])


def audit_row(tx: JobTransaction, actor: Actor, action: str, target: str, **details: Unpack[AuditDetails]) -> Values:
    id = f"{time.time_ns():020}-{token_hex(7)}"  # The ids keep the order of the records, as several may have one time.
    record = audit_record(id, to_time(tx.now), actor, action, target, **details)
    return {**asdict(record), "at": tx.now, "sample": to_text(record.sample)}
