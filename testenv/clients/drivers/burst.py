"""Prints the CPU seconds of 1,000 reads. The arguments are the endpoint and the number of concurrent calls."""

import asyncio
import sys
import time

from tidaldb import AsyncClient


async def main(endpoint: str, concurrency: int) -> None:
    async with AsyncClient(endpoint) as client:

        async def read(times: int) -> None:
            for _ in range(times):
                await client.collection().feed()

        await read(10)  # The first calls import modules.
        began = time.process_time()
        await asyncio.gather(*(read(1000 // concurrency) for _ in range(concurrency)))
        print(time.process_time() - began)


asyncio.run(main(sys.argv[1], int(sys.argv[2])))
