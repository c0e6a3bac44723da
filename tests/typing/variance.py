"""Type checkers infer the variance of a class from its members, so a new member can change it unnoticed."""

from acemq import (
    AppPipeline,
    Batch,
    BlockingPulledMessage,
    Message,
    MessageStream,
    Opening,
    Pipeline,
    Publisher,
    PulledMessage,
    RunningPipeline,
)
from acemq.jobs import ConfiguredTask, JobHandle, Task
from acemq.testing import Handling, Sent


def message(given: Message[int]) -> Message[object]:
    return given


def batch(given: Batch[int]) -> Batch[object]:
    return given


def pulled(given: PulledMessage[int]) -> PulledMessage[object]:
    return given


def pulled_blocking(given: BlockingPulledMessage[int]) -> BlockingPulledMessage[object]:
    return given


def stream(given: MessageStream[int]) -> MessageStream[object]:
    return given


def publisher(given: Publisher[object]) -> Publisher[int]:
    return given


def pipeline(given: Pipeline[str, int]) -> Pipeline[str, object]:
    return given


def running_pipeline(given: RunningPipeline[str, int]) -> RunningPipeline[str, object]:
    return given


def app_pipeline(given: AppPipeline[str, int]) -> AppPipeline[str, object]:
    return given


def task(given: Task[[str], int]) -> Task[[str], object]:
    return given


def configured_task(given: ConfiguredTask[[str], int]) -> ConfiguredTask[[str], object]:
    return given


def handle(given: JobHandle[int]) -> JobHandle[object]:
    return given


def sent(given: Sent[int]) -> Sent[object]:
    return given


def handling(given: Handling[int]) -> Handling[object]:
    return given


def opening(given: Opening[int]) -> Opening[object]:
    return given
