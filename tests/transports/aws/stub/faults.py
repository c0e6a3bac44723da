"""Faults for `Stub.once` and `Stub.always`. Each gets the parameters of a call, and a function that carries it out."""

import random

from tests.transports.aws.stub.rules import Refusal


class AnswerLost(Exception):
    pass


def refuse(code, status=400, message="refused by the stub"):
    async def fault(parameters, carry_out):
        raise Refusal(code, message, status)

    return fault


async def lose_answer(parameters, carry_out):
    await carry_out(parameters)
    raise AnswerLost


def after(action):
    """Do something between the call and its answer, as another program might."""
    return edit_answer(lambda _: action())


def edit_answer(edit):
    async def fault(parameters, carry_out):
        answer = await carry_out(parameters)
        edit(answer)
        return answer

    return fault


def fail_entries(is_hit, code, *, sender_fault=False):
    """Carry out a batch without the entries for which `is_hit` holds."""

    async def fault(parameters, carry_out):
        field = "Entries" if "Entries" in parameters else "PublishBatchRequestEntries"
        hit = [entry for entry in parameters[field] if is_hit(entry)]
        rest = [entry for entry in parameters[field] if entry not in hit]
        answer = await carry_out({**parameters, field: rest}) if rest else {"Successful": [], "Failed": []}
        answer["Failed"] += [{"Id": entry["Id"], "Code": code, "SenderFault": sender_fault} for entry in hit]
        return answer

    return fault


class Unruly:
    """Throttles some calls and entries, but none twice, and delivers out of order."""

    def __init__(self, stub, seed=0, share=0.05):
        self._chance, self._share, self.hit = random.Random(seed), share, set()
        stub.sqs.shuffle = self._chance.shuffle
        for operation in ("SendMessageBatch", "PublishBatch", "DeleteMessageBatch", "ChangeMessageVisibilityBatch"):
            stub.always[operation] = self._throttle

    def _is_hit(self, entry):
        key = repr({**entry, "Id": ""})
        if key in self.hit or self._chance.random() >= self._share:
            return False
        self.hit.add(key)
        return True

    async def _throttle(self, parameters, carry_out):
        entries = parameters.get("Entries") or parameters["PublishBatchRequestEntries"]
        if self._is_hit(entries[0]):
            raise Refusal("RequestThrottled" if "Entries" in parameters else "Throttled")
        return await fail_entries(self._is_hit, "RequestThrottled")(parameters, carry_out)
