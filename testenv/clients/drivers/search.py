"""Prints the CPU seconds of 2,000 searches. The arguments are the endpoint and the library: tidaldb, httpx or http.client."""

import http.client
import json
import sys
import time
from collections.abc import Callable

import httpx

from tidaldb import Client

PATH = "/search?q=lamp"


def searcher(endpoint: str, library: str) -> Callable[[], object]:
    if library == "tidaldb":
        shop = Client(endpoint).collection()
        return lambda: shop.search("lamp")

    if library == "httpx":
        session = httpx.Client(base_url=endpoint, trust_env=False)
        return lambda: session.get(PATH).json()

    connection = http.client.HTTPConnection(endpoint.removeprefix("http://"))

    def search() -> object:
        connection.request("GET", PATH)
        return json.load(connection.getresponse())

    return search


def main(endpoint: str, library: str) -> None:
    lamps = [{"id": f"lamp-{n}", "title": f"Desk lamp {n}", "about": "A steel lamp with a linen shade. " * 12} for n in range(20)]
    Client(endpoint).collection().put_items(lamps)

    search = searcher(endpoint, library)
    for _ in range(10):  # The first calls import modules.
        search()

    began = time.process_time()
    for _ in range(2000):
        search()
    print(time.process_time() - began)


main(sys.argv[1], sys.argv[2])
