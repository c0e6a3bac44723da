"""Sagas among the patterns. Their code is one layer lower, because jobs run them too."""

from acemq.saga import Saga, SagaResult, SagaStep

__all__ = ["Saga", "SagaResult", "SagaStep"]
