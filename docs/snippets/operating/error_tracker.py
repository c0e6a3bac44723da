import sentry_sdk

from acemq import App, Diagnostic


def report(event: Diagnostic) -> None:
    if event.name == "acemq.message.dead.lettered" and event.failure:
        sentry_sdk.capture_exception(event.failure)


app = App(on_diagnostic=report)
