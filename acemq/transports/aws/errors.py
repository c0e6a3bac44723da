"""Translates the errors of botocore and AWS into errors of the port.

The class says what became of the call. After `TimedOut` it may have taken effect; after all others it has not.
`TimedOut`, `Blocked` and `NotConnected` are worth another try.
"""

from collections.abc import Collection, Mapping
from typing import Any

from aiohttp import ClientConnectorCertificateError, ClientConnectorError, ConnectionTimeoutError
from botocore import exceptions as boto

from acemq.core.reasons import no_answer
from acemq.core.transport import (
    AccessDenied,
    Blocked,
    ExchangeMissing,
    NotConnected,
    QueueMissing,
    TimedOut,
    TransportError,
)
from acemq.errors import SecurityError

# Codes in botocore's service models of SQS and SNS
QUEUE_MISSING = "QueueDoesNotExist"
TOPIC_MISSING = frozenset({"NotFound", "ResourceNotFound"})
QUEUE_EXISTS = "QueueNameExists"
THROTTLED = frozenset({"RequestThrottled", "Throttled", "KmsThrottled", "KMSThrottling", "ConcurrentAccess"})
OVER_LIMIT = "OverLimit"
NOT_AUTHORIZED = frozenset({"AuthorizationError", "KmsAccessDenied", "KMSAccessDenied"})
ADVICE = {
    "QueueDeletedRecently": "SQS refuses the name of a deleted queue for 60 s. Wait that long, or choose another name",
    "PurgeQueueInProgress": "SQS purges a queue only once in 60 s. Wait that long",
}

# Codes that all services share. Source: the pages "Common Errors" of both API references, and botocore's retry rules.
_COMMON_THROTTLED = frozenset({"Throttling", "ThrottlingException"})
_COMMON_NOT_AUTHORIZED = frozenset({"AccessDenied", "AccessDeniedException", "NotAuthorized"})
_EXPIRED = frozenset({"ExpiredToken", "ExpiredTokenException", "RequestExpired"})
_NOT_AUTHENTICATED = frozenset(
    {
        "InvalidClientTokenId",
        "UnrecognizedClientException",
        "MissingAuthenticationToken",
        "SignatureDoesNotMatch",
        "InvalidSignatureException",
        "IncompleteSignature",
    }
)


class CredentialsRefused(AccessDenied):
    """AWS does not know the credentials, or they have expired."""


class CallRefused(TransportError):
    """AWS refuses the call or one of its entries as it is. `codes`: its names for the reason."""

    retryable = False

    def __init__(self, text: str, codes: Collection[str] = (), *, code: int | None = None) -> None:
        self.codes = codes
        super().__init__(text, code=code)


def translate(error: Exception, service: str, operation: str, server: str) -> TransportError | SecurityError:
    """Return the error for a failed call. The `code` of a `TimedOut` is its HTTP status, if the server answered."""
    if isinstance(error, boto.ClientError) and error.operation_name == operation:
        return _of_answer(error.response, service, operation, server)
    # aiobotocore raises EndpointConnectionError also for a connection that breaks after the request was written.
    cause = error.__context__
    if isinstance(cause, ClientConnectorCertificateError):
        text = f"the certificate of {server} is not trusted: {cause.certificate_error}"
        return SecurityError(f"{text}. For an authority of your own, set AWS_CA_BUNDLE", setting="tls")
    if isinstance(cause, ClientConnectorError | ConnectionTimeoutError):
        return NotConnected(f"{server}: {cause}", hosts=(server,))
    # botocore has no class for credentials whose known end has passed. Source: its RefreshableCredentials.
    if isinstance(error, RuntimeError) and "credentials are still expired" in str(error):
        return CredentialsRefused("the credentials for AWS have expired, and their source gives no newer. Renew them")
    if isinstance(error, boto.ClientError) or _is_about_credentials(error):
        return no_credentials(error)
    return TimedOut(f"{server}: no answer to {operation}: {str(cause or error) or type(error).__name__}")


def _is_about_credentials(error: Exception) -> bool:
    """botocore finds and refreshes credentials before it writes a request, and has many errors for that."""
    of_network = boto.ConnectionError | boto.HTTPClientError | boto.IncompleteReadError
    return isinstance(error, boto.BotoCoreError) and not isinstance(error, of_network)


def no_credentials(error: Exception) -> SecurityError:
    return SecurityError(
        f"no credentials for AWS: {str(error).rstrip('.')}. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, name a "
        "profile in AWS_PROFILE, or give the program a role",
        setting="credentials",
    )


def silent(server: str, seconds: float) -> TimedOut:
    return TimedOut(f"{server}: {no_answer(seconds)}")


def _of_answer(answer: Mapping[str, Any], service: str, operation: str, server: str) -> TransportError:
    details: Mapping[str, str] = answer.get("Error", {})
    status: int = answer.get("ResponseMetadata", {}).get("HTTPStatusCode", 400)
    # SQS names an error twice: as its older protocol did, and as the service model does.
    name = details.get("QueryErrorCode") or details.get("Code", "")
    codes = {name, details.get("Code", "")}
    if codes & (_EXPIRED | _NOT_AUTHENTICATED):
        # The text of AWS may quote the request, with its session token.
        if codes & _EXPIRED:
            advice = "Renew them"
        else:
            advice = "Check the key, the secret and the clock of this machine"
        return CredentialsRefused(f"{server} refuses the credentials ({name}). {advice}", code=status)
    text = f"{operation}: {name}: {details.get('Message', 'no reason given').rstrip('.')}"
    if codes & (NOT_AUTHORIZED | _COMMON_NOT_AUTHORIZED):
        if name.upper().startswith("KMS"):
            right = "the use of the KMS key"
        else:
            right = right_for(service, operation)
        return AccessDenied(f"{text}. Allow {right} in the policy of the role or user", code=status)
    if codes & {QUEUE_MISSING, "AWS.SimpleQueueService.NonExistentQueue"}:
        return QueueMissing(text, code=status)
    if codes & TOPIC_MISSING and service == "sns":
        return ExchangeMissing(text, code=status)
    if _is_throttled(codes) or status == 429 or (OVER_LIMIT in codes and operation == "ReceiveMessage"):
        return Blocked(text, code=status)
    if status >= 500:
        return TimedOut(f"{server}: {text}", code=status)
    return CallRefused(f"{text}. {ADVICE[name]}" if name in ADVICE else text, codes, code=status)


def of_entry(failed: Mapping[str, Any], operation: str) -> TransportError:
    """Return the error for an item of `Failed` in the answer to a batch."""
    name: str = failed.get("Code", "")
    text = f"{operation}: {name}: {failed.get('Message', 'no reason given')}"
    if _is_throttled({name}):
        return Blocked(text)
    return CallRefused(text, {name}) if failed.get("SenderFault") else TimedOut(text)


def right_for(service: str, operation: str) -> str:
    """A batch needs the right of its single call. Source: SQS Developer Guide, on batch actions."""
    return f"{service}:{operation.removesuffix('Batch')}"


def _is_throttled(codes: set[str]) -> bool:
    return bool(codes & (THROTTLED | _COMMON_THROTTLED))
