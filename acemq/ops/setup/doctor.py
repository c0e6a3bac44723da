"""Checks of a URL and of the broker behind it. They create nothing and publish nothing."""

import asyncio
import time
from collections.abc import Sequence
from datetime import timedelta
from typing import Any, Literal
from urllib.parse import urlsplit

import msgspec

from acemq._util.inspection import implements
from acemq._util.urls import read_query, without_secrets
from acemq.core.clock import Duration, check_duration
from acemq.core.known_transports import TRANSPORTS
from acemq.core.optional_parts import FindsRisks
from acemq.core.security import is_loopback
from acemq.core.security.tls import split_tls
from acemq.core.topology import Finding, Topology
from acemq.core.transport import Capabilities, SchemaMissing, ServerTooOld
from acemq.engine.connection import runtime_of
from acemq.engine.connection.health import Status
from acemq.errors import (
    AcemqError,
    AuthenticationError,
    ConfigurationError,
    ConnectionFailedError,
    MissingExtraError,
    SecurityError,
)
from acemq.mq import AceMQ, connect
from acemq.ops.messages.queues import list_queues
from acemq.ops.processes.worker_health import HealthEndpoint
from acemq.ops.setup.capabilities import CAPABILITY_ROWS, format_capability

type Verdict = Literal["ok", "look", "wrong"]

_VERDICTS: dict[Status, Verdict] = {"up": "ok", "degraded": "look", "down": "wrong"}
_ABSENT_QUEUE = "acemq.doctor"
"""Name of a queue that does not exist. Asking for it makes the broker answer."""
_BACKLOG_INTERVAL_SECONDS = 2
"""Time between two depths of a queue, to see whether it gets shorter."""


class DoctorCheck(msgspec.Struct, frozen=True):
    """Result of one check. `look`: it works, but an operator should look at it. `wrong`: it does not work."""

    what: str
    verdict: Verdict
    detail: str


class DoctorReport(msgspec.Struct, frozen=True):
    """Results of all checks of one URL."""

    checks: tuple[DoctorCheck, ...]
    capabilities: dict[str, str]
    """The capabilities of the transport, as text. There are none if the connection failed."""
    notes: tuple[str, ...]
    """Advice about the topology, and notes of the transport about itself."""
    answered: bool
    """The broker accepted the connection."""

    @property
    def is_healthy(self) -> bool:
        return all(check.verdict == "ok" for check in self.checks)


async def run_checks(
    url: str, topology: Topology | None = None, *, within: Duration, workers: Sequence[str] = (), **options: Any
) -> DoctorReport:
    """Connect, check the broker and the topology, if one is given, and disconnect.

    A failed check is part of the report and raises nothing. The report contains no password.

    `workers`: addresses of processes to ask for their health, each `HOST:PORT` or a URL. `options` are for `connect`.
    """
    within = check_duration("within", within)
    endpoints = [HealthEndpoint(address) for address in workers]
    report = await _check_broker(url, topology, within, options)
    answers = await asyncio.gather(*(asyncio.to_thread(endpoint.read, within) for endpoint in endpoints))
    checks = (DoctorCheck(part.name, _VERDICTS[part.status], part.detail) for parts in answers for part in parts)
    return msgspec.structs.replace(report, checks=(*report.checks, *checks))


async def _check_broker(
    url: str, topology: Topology | None, within: timedelta, options: dict[str, Any]
) -> DoctorReport:
    checks: list[DoctorCheck] = []
    try:
        opening = connect(url, connect_timeout=within, name="acemq doctor", **options)
    except ConfigurationError as error:
        what = "driver" if isinstance(error, MissingExtraError) else "URL"
        return DoctorReport((DoctorCheck(what, "wrong", without_secrets(str(error))),), {}, (), answered=False)
    began = time.monotonic()
    try:
        async with opening as mq:
            checks.append(
                DoctorCheck("connection", "ok", f"{mq.state.endpoint}, in {_milliseconds(time.monotonic() - began)}")
            )
            checks += _check_security(url, mq)
            checks += await _check_answers(mq)
            checks += await _check_settings(mq)
            advice: tuple[str, ...] = ()
            if topology is not None:
                found, advice = await _check_topology(mq, topology)
                checks += found
            can = mq.capabilities
            capabilities = {
                what.replace("`", ""): format_capability(value(can)) for what, value in CAPABILITY_ROWS.items()
            }
            if can.retention is not None:
                capabilities["messages are deleted after"] = format_capability(can.retention)
            return DoctorReport(tuple(checks), capabilities, (*advice, *can.notes), answered=True)
    except (ConnectionFailedError, SecurityError, ConfigurationError) as error:
        if isinstance(error, ConfigurationError) and checks:
            raise  # the topology is wrong, and not the server
        detail = f"{without_secrets(str(error)).rstrip('.')}{_hint(error, url)}"
        return DoctorReport((*checks, DoctorCheck("connection", "wrong", detail)), {}, (), answered=False)


def _hint(error: AcemqError, url: str) -> str:
    places = {"amqp": "virtual host", "kafka": "listener"}
    place = next((place for scheme, place in places.items() if url.lower().startswith(scheme)), "database")
    if isinstance(error, SecurityError):
        return "" if "?tls_" in str(error) else f". Correct {error.setting}"
    if isinstance(error, ConfigurationError) or isinstance(error.__cause__, SchemaMissing | ServerTooOld):
        return ""  # its text says what to do
    if isinstance(error, AuthenticationError):
        return f". Check user, password and {place}"
    return f". Check host, port and {place}, that the broker runs, and that no firewall blocks the port"


def _check_security(url: str, mq: AceMQ) -> list[DoctorCheck]:
    scheme, plus, mode = url.partition("://")[0].lower().partition("+")
    known = next((known for known in TRANSPORTS.values() if scheme in known.schemes), None)
    if known is None or known.tls_scheme is None:
        return []
    hosts = [host.rpartition(":")[0].strip("[]") for host in mq.state.endpoint.partition("/")[0].split(",")]
    tls, _ = split_tls(read_query(url.partition("?")[2]))
    if tls is not None and not tls.is_verified:
        detail = "TLS, but the certificate is not checked; name its authority with ?tls_ca_file=… instead"
        encrypted = DoctorCheck("encryption", "look", detail)
    elif scheme == known.tls_scheme:
        encrypted = DoctorCheck("encryption", "ok", "TLS with a checked certificate")
    elif all(map(is_loopback, hosts)):
        encrypted = DoctorCheck("encryption", "ok", "none; the connection stays on this machine")
    else:
        encrypted = DoctorCheck(
            "encryption",
            "look",
            f"none: the network can read passwords and messages; use {known.tls_scheme}{plus}{mode}://",
        )
    checks = [encrypted]
    if known.default_user and urlsplit(url).username in (None, known.default_user) and not all(map(is_loopback, hosts)):
        checks.append(
            DoctorCheck("user", "look", f"{known.default_user}, whose password is public; create a user of your own")
        )
    return checks


async def _check_answers(mq: AceMQ) -> list[DoctorCheck]:
    took: list[float] = []
    for _ in range(5):
        began = time.monotonic()
        await mq.exists(_ABSENT_QUEUE)
        took.append(time.monotonic() - began)
    health = await mq.health()
    checks = [DoctorCheck("answers", "ok", f"within {_milliseconds(max(took))}")]
    for part in health.parts:
        if part.status != "up" or part.detail:
            checks.append(DoctorCheck(part.name, "look" if part.status == "up" else "wrong", part.detail))
    return checks


async def _check_settings(mq: AceMQ) -> list[DoctorCheck]:
    runtime = runtime_of(mq)
    if not implements(runtime.transport, FindsRisks):
        return []
    return [DoctorCheck("settings", "look", risk) for risk in await runtime.ask(runtime.transport.find_risks())]


async def _check_topology(mq: AceMQ, topology: Topology) -> tuple[list[DoctorCheck], tuple[str, ...]]:
    plan = await mq.plan(topology)
    checks = [
        _check_of(finding, mq.capabilities) for finding in plan.findings if finding.verdict in ("missing", "drift")
    ]
    if not checks:
        checks.append(DoctorCheck("topology", "ok", f"as described; objects: {len(plan.findings):,}"))
    missing = {finding.name for finding in plan.findings if finding.verdict == "missing"}
    there = Topology(
        queues=tuple(queue for queue in topology.queues if queue.name not in missing and not queue.external)
    )
    lines = await list_queues(mq, (), there) if there.queues else []
    checks += await _check_backlogs(mq, {line.queue: line.ready for line in lines if line.ready})
    for line in lines:
        if line.needs_attention:
            detail = f"{line.dead or 0:,} dead-lettered, {line.parked or 0:,} parked; `acemq dlq ls {line.queue}`"
            checks.append(DoctorCheck(f"queue {line.queue}", "look", detail))
    queues = [finding.name for finding in plan.findings if finding.kind == "queue" and finding.name not in missing]
    return [*checks, *_check_retentions(mq, queues)], plan.advice


def _check_retentions(mq: AceMQ, queues: Sequence[str]) -> list[DoctorCheck]:
    """Return a check for each queue that deletes its messages sooner than a queue that acemq creates."""
    transport = runtime_of(mq).transport
    usual = mq.capabilities.retention
    checks: list[DoctorCheck] = []
    for queue in dict.fromkeys(queues):
        retention = transport.capabilities_of("queue", queue).retention
        if usual is not None and retention is not None and retention < usual:
            detail = (
                f"the broker deletes its messages after {format_capability(retention)}, without a dead letter; "
                f"raise its retention to {format_capability(usual)}"
            )
            checks.append(DoctorCheck(f"queue {queue}", "look", detail))
    return checks


async def _check_backlogs(mq: AceMQ, ready: dict[str, int]) -> list[DoctorCheck]:
    """Return a check for each queue that has no consumer for its messages, or does not get shorter.

    The latter are `ok`: from outside, a stalled consumer looks like a busy one.
    """
    if not ready:
        return []
    await asyncio.sleep(_BACKLOG_INTERVAL_SECONDS)
    depths = await asyncio.gather(*(mq.depth(queue) for queue in ready))
    checks: list[DoctorCheck] = []
    for (queue, before), depth in zip(ready.items(), depths, strict=True):
        waiting = f"{depth.ready:,} waiting"
        if depth.ready and depth.consumers == 0:
            detail = f"{waiting}, and it has no consumer; start one, or resume it if it is paused"
            checks.append(DoctorCheck(f"queue {queue}", "look", detail))
        elif depth.ready >= before:
            detail = (
                f"{waiting}, no fewer than {_BACKLOG_INTERVAL_SECONDS} s ago; check that its consumer runs; "
                "if it does, its log and `acemq doctor --worker HOST:PORT` say what it waits for"
            )
            checks.append(DoctorCheck(f"queue {queue}", "ok", detail))
    return checks


def _check_of(finding: Finding, can: Capabilities) -> DoctorCheck:
    what = f"{finding.kind} {finding.name}"
    if finding.verdict == "drift":
        detail = f"{finding.argument} is {finding.found!r}; your topology says {finding.wanted!r}"
        return DoctorCheck(what, "wrong", finding.note if finding.argument is None else detail)
    detail = "is missing; `acemq topology apply` creates it"
    if not finding.note:
        return DoctorCheck(what, "wrong", detail)
    # Where retry queues exist, the note names the one that is used until this one is created.
    return DoctorCheck(what, "look" if can.dead_letter_routes else "wrong", f"{detail}. {finding.note}")


def _milliseconds(seconds: float) -> str:
    return f"{seconds * 1000:.1f} ms"
