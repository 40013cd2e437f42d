import asyncio
import contextlib
import logging
import uuid
from collections.abc import AsyncIterator

import fastapi
from work import charge, write_report

import holdfast

client = holdfast.AsyncClient()


async def write_reports(lease: holdfast.Lease) -> None:
    while True:
        await lease.to_thread(write_report, lease.fencing_token)


async def lead() -> None:
    while True:
        try:
            await client.lead("reports", write_reports)
        except Exception:  # The server keeps running, so nothing else would restart this task.
            logging.exception("the reports have failed")
            await asyncio.sleep(1)


@contextlib.asynccontextmanager
async def lifespan(app: fastapi.FastAPI) -> AsyncIterator[None]:
    leader = asyncio.create_task(lead())
    yield
    leader.cancel()
    await asyncio.wait([leader])  # Another pod leads as soon as the work has ended.


app = fastapi.FastAPI(lifespan=lifespan)


@app.post("/orders/{order}/payment")
async def pay(order: uuid.UUID) -> None:
    try:
        async with client.key("orders", order, wait=5) as lease:
            await lease.to_thread(charge, order, lease.fencing_token)
    except holdfast.HeldError:
        raise fastapi.HTTPException(409, "the order is being paid") from None
