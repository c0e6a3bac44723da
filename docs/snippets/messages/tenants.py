import os
from typing import Any

from acemq import App, ConsumeInterceptor, Draft, Message, PublishInterceptor


class Tenant(PublishInterceptor, ConsumeInterceptor):
    def __init__(self, name: str) -> None:
        self.name = name

    def before_publish(self, draft: Draft) -> None:
        headers = {"x-tenant": self.name, **draft.envelope.headers}
        draft.envelope = draft.envelope.replace(headers=headers)

    def before_handle(self, message: Message[Any]) -> None:
        if message.headers.get("x-tenant") != self.name:
            raise PermissionError("the message is for another tenant")


app = App(name="shipping", interceptors=[Tenant(os.environ["TENANT"])])
