"""Dependencies: the values that handlers, steps and tasks ask for with `Depends`."""

from acemq.core.dependencies.injection import Injection, Succeeded, is_success
from acemq.core.dependencies.marker import Depends, dependencies_among
from acemq.core.dependencies.overrides import override_dependencies
from acemq.core.dependencies.plan import DependencyPlan

__all__ = [
    "DependencyPlan",
    "Depends",
    "Injection",
    "Succeeded",
    "dependencies_among",
    "is_success",
    "override_dependencies",
]
