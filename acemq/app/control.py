"""Which `control=` a run of an `App` has."""

from __future__ import annotations

import os

from acemq.connection.options import ConnectOptions, Control, check_control
from acemq.topology import TopologyMode

CONTROL_VARIABLE = "ACEMQ_CONTROL"


def control_of(options: ConnectOptions, transport: str, *, consumes: bool) -> Control:
    """The variable overrides the program, so that an operator needs a restart and no new build."""
    if text := os.environ.get(CONTROL_VARIABLE):
        return check_control(CONTROL_VARIABLE, text)
    # On AWS, each process would cost a queue.
    is_default = consumes and options.get("topology") is not TopologyMode.NONE and transport != "aws"
    return options.get("control", "resume" if is_default else "off")
