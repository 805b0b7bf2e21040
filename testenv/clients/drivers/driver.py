"""Carries out one task of driver_test.go with the Python client, and prints the report. The arguments are the mode and the task."""

import asyncio
import json
import sys
import time
from collections.abc import Iterator
from dataclasses import asdict
from datetime import datetime
from pathlib import Path
from typing import Any

from tidaldb import AsyncClient, ChangeBatch, Client, ProblemError, TidalError, quote, scoped_token
from tidaldb.types import FeedAnswer, ItemAnswer, Rule, SearchAnswer, Signal

mode, task = sys.argv[1], json.loads(sys.argv[2])
report: dict[str, Any] = {"users": []}
options: dict[str, Any] = {"endpoints": task["endpoints"], "key": task["key"], "ca_file": task["authority"] or None, "timeout": 300}
key = task["idempotency_key"] or None
limit: dict[str, float] = {"max_missing": task["max_missing"]} if "max_missing" in task else {}
sale: Rule = {"filter": "kind:mug", "until": datetime(2100, 1, 1), "pin": [{"id": 7, "position": 1}], "hide": [6]}
mugs: dict[str, Any] = {"filter": "kind:mug", "require": "complete"}


def signals() -> Iterator[Signal]:
    items, misspelled = task["items"], task["misspelled"] or -1
    for i in range(task["signals"]):
        yield {"item": f"i{i % items}", "signal": "veiw" if i == misspelled else "view", "user": f"u{i}"}


def catalogue() -> Iterator[dict[str, object]]:
    yield from json.loads(Path(task["catalogue"]).read_bytes())


def note_count(item: ItemAnswer | None) -> None:
    assert item is not None and item["signals"] is not None
    report["read"] = item["signals"]["view"]["count"]


def note_outcomes(*outcomes: SearchAnswer | FeedAnswer | ProblemError) -> None:
    report["outcomes"] = [outcome.code if isinstance(outcome, ProblemError) else outcome["results"][0]["id"] for outcome in outcomes]


def is_last(batch: ChangeBatch) -> bool:
    report["users"] += [change["user"] for change in batch.changes]
    report["position"] = batch.position
    return bool(len(report["users"]) >= task["signals"])


def run() -> None:
    with Client(**options) as client:
        if task["do"] == "follow":
            next(filter(is_last, client.follow(after=task["after"], collection=task["collection"], kind=["signal"])))
            return

        shop = client.collection(task["collection"])
        if task["do"] == "sync":
            report.update(asdict(shop.replace_all(catalogue(), **limit)))
            return

        if task["do"] == "multi":
            report["index"] = shop.put_items([{"id": "mug", "title": "Blue mug"}]).index
            other, missing = client.collection(f"{shop.name} other"), client.collection(f"{shop.name} missing")
            reads = shop.prepare_search("blue", require="complete"), other.prepare_feed(limit=1), missing.prepare_feed()
            note_outcomes(*client.multi(*reads))
            return

        if task["do"] == "rules":
            shop.set_rule("sale", sale)
            shop.delete_rule("old")
            report["rules"] = sorted(shop.rules())
            note_outcomes(
                *client.multi(shop.prepare_search(**mugs), shop.prepare_feed(**mugs), shop.prepare_feed(**mugs, rules="off")),
                shop.search(**mugs, rules="off"),
                shop.feed(**mugs, rules="off"),
                shop.search(**mugs, preview={"rules": {"sale": None}}),
            )
            settings: Any = shop.settings()
            client.collection(f"{shop.name} twin").create(**settings)
            return

        start = time.perf_counter()
        report["accepted"] = shop.add_signals(signals(), idempotency_key=key).accepted
        report["seconds"] = time.perf_counter() - start
        note_count(shop.get_item("i0"))


async def run_async() -> None:
    async with AsyncClient(**options) as client:
        if task["do"] == "follow":
            async for batch in client.follow(after=task["after"], collection=task["collection"], kind=["signal"]):
                if is_last(batch):
                    return

        shop = client.collection(task["collection"])
        if task["do"] == "sync":
            report.update(asdict(await shop.replace_all(catalogue(), **limit)))
            return

        if task["do"] == "multi":
            report["index"] = (await shop.put_items([{"id": "mug", "title": "Blue mug"}])).index
            other, missing = client.collection(f"{shop.name} other"), client.collection(f"{shop.name} missing")
            reads = shop.prepare_search("blue", require="complete"), other.prepare_feed(limit=1), missing.prepare_feed()
            note_outcomes(*await client.multi(*reads))
            return

        if task["do"] == "rules":
            await shop.set_rule("sale", sale)
            await shop.delete_rule("old")
            report["rules"] = sorted(await shop.rules())
            note_outcomes(
                *await client.multi(shop.prepare_search(**mugs), shop.prepare_feed(**mugs), shop.prepare_feed(**mugs, rules="off")),
                await shop.search(**mugs, rules="off"),
                await shop.feed(**mugs, rules="off"),
                await shop.search(**mugs, preview={"rules": {"sale": None}}),
            )
            settings: Any = await shop.settings()
            await client.collection(f"{shop.name} twin").create(**settings)
            return

        start = time.perf_counter()
        report["accepted"] = (await shop.add_signals(signals(), idempotency_key=key)).accepted
        report["seconds"] = time.perf_counter() - start
        note_count(await shop.get_item("i0"))


try:
    if task["do"] == "sign":
        visible = f"brand:{quote(task['brand'])}"
        report["token"] = scoped_token("shop", task["key"], collections=[task["collection"]], user="ann", filter=visible, expires_in=3600)
    elif mode == "asyncio":
        asyncio.run(run_async())
    else:
        run()
except TidalError as error:
    report.update(
        error=type(error).__name__,
        message=repr(error),
        effect=error.effect,
        accepted=error.written.accepted,
        refused=[refusal.position for refusal in error.refused],
        idempotency_key=error.idempotency_key,
    )
print(json.dumps(report))
