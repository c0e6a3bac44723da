"""Code that the AWS transport and the S3 store share. Importing it needs the extra `aws`."""

from acemq.errors import MissingExtraError

try:
    from .session import AwsSession, check_endpoint, check_region
except ModuleNotFoundError as missing:
    if (missing.name or "").partition(".")[0] not in ("aiobotocore", "aiohttp", "botocore"):
        raise
    raise MissingExtraError("AWS", "aws") from None

__all__ = ["AwsSession", "check_endpoint", "check_region"]
