from django.http import HttpRequest, HttpResponse

class TemplateResponse(HttpResponse):
    def __init__(self, request: HttpRequest, template: str, context: object, *, status: int | None = None) -> None: ...
