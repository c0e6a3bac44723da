from clients import catalog
from tasks import jobs

from acemq.jobs import Rate


# [groups]
@jobs.task("catalog.import.v1", queue="imports")
async def import_file(file: str) -> None:
    await catalog.load(file)


async def start_import(tenant: str, files: list[str]) -> None:
    of_tenant = import_file.options(group=tenant)
    await jobs.enqueue_many(of_tenant.call(file) for file in files)


# [rates]
@jobs.task("catalog.index.v1", queue="index", group_rate=Rate(50_000, per=60))
async def index_file(file: str) -> None:
    await catalog.load(file)


async def start_indexing(
    tenant: str, file: str, tokens: int, is_premium: bool
) -> None:
    plan = Rate(500_000, per=60) if is_premium else None
    await index_file.options(
        group=tenant, cost=tokens, group_rate=plan
    ).enqueue(file)
