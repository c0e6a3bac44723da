from clients import catalog
from tasks import jobs


# [groups]
@jobs.task("catalog.import.v1", queue="imports")
async def import_file(file: str) -> None:
    await catalog.load(file)


async def start_import(tenant: str, files: list[str]) -> None:
    of_tenant = import_file.options(group=tenant)
    await jobs.enqueue_many(of_tenant.call(file) for file in files)
