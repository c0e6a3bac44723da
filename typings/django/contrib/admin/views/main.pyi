from collections.abc import Mapping

from django.db.models import QuerySet
from django.http import HttpRequest

class ChangeList:
    params: dict[str, object]
    query: str
    def get_query_string(self, new_params: Mapping[str, str] | None = None) -> str: ...
    def get_queryset(self, request: HttpRequest) -> QuerySet: ...
