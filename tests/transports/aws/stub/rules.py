"""Rules that SQS and SNS share, as their API references state them."""

import base64
import re

REGION = "eu-west-1"
ACCOUNT = "123456789012"

_LEGAL_TEXT = re.compile("[\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]+")
_ATTRIBUTE_NAME = re.compile(r"(?!aws\.|amazon\.)(?=.{1,256}$)[\w-]+(\.[\w-]+)*", re.ASCII | re.IGNORECASE)
_TOKEN = re.compile(r"[!-~]{1,128}")


class Refusal(Exception):
    def __init__(self, code, message="refused by the stub", status=400):
        self.code, self.message, self.status = code, message, status


def require(condition, code, message="refused by the stub"):
    if not condition:
        raise Refusal(code, message)


def size_of(body, attributes):
    size = len(body.encode(errors="surrogatepass"))
    for name, each in attributes.items():
        value = base64.b64decode(each["BinaryValue"]) if "BinaryValue" in each else each["StringValue"].encode()
        size += len(name.encode()) + len(each["DataType"].encode()) + len(value)
    return size


def check_message(body, attributes, limit):
    require(body, "InvalidParameterValue", "the body is empty")
    require(_LEGAL_TEXT.fullmatch(body), "InvalidMessageContents")
    require(len(attributes) <= 10, "InvalidParameterValue", "more than 10 attributes")
    for name, each in attributes.items():
        require(_ATTRIBUTE_NAME.fullmatch(name), "InvalidParameterValue", f"attribute name {name}")
        require(each["DataType"].partition(".")[0] in ("String", "Number", "Binary"), "InvalidParameterValue")
        value = each.get("StringValue", each.get("BinaryValue", ""))
        require(_LEGAL_TEXT.fullmatch(value), "InvalidParameterValue", f"value of attribute {name}")
    require(size_of(body, attributes) <= limit, "InvalidParameterValue", f"longer than {limit} bytes")


def check_group(entry, *, is_fifo):
    for field in ("MessageGroupId", "MessageDeduplicationId"):
        require(field in entry or not is_fifo, "MissingParameter", field)
        require(_TOKEN.fullmatch(entry.get(field, "-")), "InvalidParameterValue", field)
    require(is_fifo or "MessageDeduplicationId" not in entry, "InvalidParameterValue", "MessageDeduplicationId")


def run_batch(entries, carry_out):
    ids = [entry["Id"] for entry in entries]
    require(entries, "EmptyBatchRequest")
    require(len(entries) <= 10, "TooManyEntriesInBatchRequest")
    require(len(set(ids)) == len(ids), "BatchEntryIdsNotDistinct")
    require(all(re.fullmatch(r"[\w-]{1,80}", each, re.ASCII) for each in ids), "InvalidBatchEntryId")
    answer = {"Successful": [], "Failed": []}
    for entry in entries:
        try:
            answer["Successful"].append({"Id": entry["Id"], **(carry_out(entry) or {})})
        except Refusal as refusal:
            failed = {"Id": entry["Id"], "Code": refusal.code, "Message": refusal.message, "SenderFault": True}
            answer["Failed"].append(failed)
    return answer
