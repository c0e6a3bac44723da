"""Pipelines: steps that each have a queue, and whose types are checked before anything runs."""

from acemq.patterns.pipeline.course import SlipForm as SlipForm
from acemq.patterns.pipeline.definition import Pipeline as Pipeline
from acemq.patterns.pipeline.running import PipelineCounters as PipelineCounters
from acemq.patterns.pipeline.running import RunningPipeline as RunningPipeline
from acemq.patterns.pipeline.steps import StepOptions as StepOptions
