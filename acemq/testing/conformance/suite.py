"""The suites: one with all scenarios, and a small one for simple transports."""

from typing import Any

from acemq.testing.conformance.bodies import BodyScenarios
from acemq.testing.conformance.cancelling import CancellationScenarios
from acemq.testing.conformance.connecting import ConnectingScenarios
from acemq.testing.conformance.delays import DelayScenarios
from acemq.testing.conformance.delivery_limit import DeliveryLimitScenarios
from acemq.testing.conformance.depth import DepthScenarios
from acemq.testing.conformance.engine import EngineScenarios
from acemq.testing.conformance.hooks import Hooks
from acemq.testing.conformance.leases import LeaseScenarios
from acemq.testing.conformance.opening import OpeningScenarios
from acemq.testing.conformance.publishing import PublishingScenarios
from acemq.testing.conformance.receiving import ReceivingScenarios
from acemq.testing.conformance.recovery import RecoveryScenarios
from acemq.testing.conformance.routing import RoutingScenarios
from acemq.testing.conformance.scenario import Scenario
from acemq.testing.conformance.settling import SettlingScenarios
from acemq.testing.conformance.topology import TopologyScenarios
from acemq.testing.conformance.transactions import TransactionScenarios
from acemq.testing.conformance.undeclared import UndeclaredScenarios


class TransportConformance(
    OpeningScenarios,
    PublishingScenarios,
    BodyScenarios,
    TopologyScenarios,
    RoutingScenarios,
    ReceivingScenarios,
    SettlingScenarios,
    LeaseScenarios,
    DelayScenarios,
    RecoveryScenarios,
    CancellationScenarios,
    DepthScenarios,
    TransactionScenarios,
    UndeclaredScenarios,
    EngineScenarios,
    DeliveryLimitScenarios,
    ConnectingScenarios,
):
    """All scenarios. Inherit it, define `make`, and run pytest. Capabilities and hooks decide which of them run."""


class SmallConformance(Hooks):
    """Scenarios for every transport: messages, batches, bodies, headers, queues, settling. No faults and no delays."""


for _name in dir(TransportConformance):
    _test: Any = getattr(TransportConformance, _name)
    _which: object = getattr(_test, "scenario", None)
    if isinstance(_which, Scenario) and _which.small:
        setattr(SmallConformance, _name, _test)
