import shutil

from acemq import AceMQ, App, HealthPart

app = App()


def disk() -> HealthPart:
    if shutil.disk_usage("/").free < 1_000_000_000:
        return HealthPart("disk", "degraded", "less than 1 GB is free")
    return HealthPart("disk", "up")


@app.on_start
async def add_checks(mq: AceMQ) -> None:
    mq.add_health("disk", disk)
