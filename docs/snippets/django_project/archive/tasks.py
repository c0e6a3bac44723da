from acemq.contrib.django import get_jobs


@get_jobs().task("trash.empty")
def empty_trash() -> None:
    print("emptying the trash")
