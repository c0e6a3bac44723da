from typing import Any

from django.forms import Form

ACTION_CHECKBOX_NAME: str

class AdminForm:
    form: Form
    media: Any
    def __init__(self, form: Form, fieldsets: object, prepopulated_fields: object) -> None: ...
