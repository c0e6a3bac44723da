"""Checks the history of a scenario of messages against all rules."""

from dataclasses import dataclass

from tests.simulation.rules import delivery, handlers, outcomes, patterns


@dataclass(frozen=True)
class Violation:
    rule: int
    text: str

    def __str__(self):
        return f"rule {self.rule}: {self.text}"


def check(scenario, history):
    """Return what the history violates."""
    return [Violation(number, text) for number, rule in RULES.items() for text in rule(scenario, history)]


RULES = {
    1: delivery.nothing_is_lost,
    2: delivery.repeats_are_explained,
    3: patterns.order_is_kept,
    4: patterns.routes_are_followed,
    5: outcomes.dead_letters_are_deserved,
    6: handlers.everything_ends,
    7: delivery.messages_arrive_as_sent,
    8: delivery.times_are_kept,
    9: delivery.transactions_are_whole,
    10: outcomes.deliveries_are_settled_by_their_result,
    11: outcomes.attempts_are_counted_and_on_time,
    12: handlers.limits_of_consumers_hold,
    13: handlers.no_message_waits_for_a_free_handler,
    14: handlers.cancellations_have_a_cause,
    15: patterns.streams_are_read_in_order,
    16: patterns.replays_are_exact,
    17: delivery.relays_keep_their_waits,
    18: outcomes.refusals_are_remembered,
}
