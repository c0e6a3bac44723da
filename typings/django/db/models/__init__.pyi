from typing import Any

class QuerySet:
    def none(self) -> QuerySet: ...

class Manager:
    def get_queryset(self) -> QuerySet: ...

class CharField:
    def __init__(self, *, primary_key: bool, max_length: int) -> None: ...

class Model:
    pk: Any
