"""A FastAPI application whose own deadline is shorter than any of the client's timeouts."""

import asyncio
import os
import uuid
from contextlib import suppress

from fastapi import FastAPI

from tidaldb import AsyncClient

app = FastAPI()
shop = AsyncClient(os.environ["TIDAL_URL"]).collection()


@app.get("/visit/{item}")
async def visit(item: str) -> object:
    key = uuid.uuid4().hex
    for _ in range(120):
        with suppress(asyncio.TimeoutError):
            await asyncio.wait_for(shop.add_signals([{"item": item, "signal": "view"}], idempotency_key=key), 1)
            return await asyncio.wait_for(shop.get_item(item), 1)
    raise TimeoutError("the client never reached a healthy member")
