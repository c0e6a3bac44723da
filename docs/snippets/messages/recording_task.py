from parcels_db import Parcel
from recording import get_session
from sqlalchemy import delete
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import Depends, MemoryJobStore
from acemq.jobs import Jobs

jobs = Jobs(MemoryJobStore())


# [task]
@jobs.task("forget")
async def forget(id: str, session: AsyncSession = Depends(get_session)) -> None:
    await session.execute(delete(Parcel).filter_by(id=id))
