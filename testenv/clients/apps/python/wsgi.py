"""WSGI applications that use their client at import time, before gunicorn --preload forks its workers."""

import json
import os
from collections.abc import Callable
from typing import Any

from asgiref.sync import async_to_sync

from tidaldb import AsyncClient, Client

shop = Client(os.environ["TIDAL_URL"], timeout=300).collection()
async_shop = AsyncClient(os.environ["TIDAL_URL"], timeout=300).collection()
shop.create()
async_to_sync(async_shop.create)()


def visit(item: str) -> object:
    shop.add_signals([{"item": item, "signal": "view"}])
    return shop.get_item(item)


async def async_visit(item: str) -> object:
    await async_shop.add_signals([{"item": item, "signal": "view"}])
    return await async_shop.get_item(item)


def application(view: Callable[[str], object]) -> Callable[..., list[bytes]]:
    def serve(environ: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
        item = view(environ["PATH_INFO"].removeprefix("/visit/"))
        start_response("200 OK", [("Content-Type", "application/json")])
        return [json.dumps(item).encode()]

    return serve


sync_views = application(visit)

# This is how Django and Flask run an async view under WSGI: in a new event loop for each request.
async_views = application(lambda item: async_to_sync(async_visit)(item))
