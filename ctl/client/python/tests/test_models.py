"""Records as applications hold them: pandas rows, Pydantic models and dataclasses."""

import io
import json
import unittest
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from typing import Any

import httpx
import numpy as np
import pandas as pd
import pydantic

import tidaldb


@dataclass(slots=True)
class Size:
    width: float


class Product(pydantic.BaseModel):
    id: int
    price: Decimal
    added: date
    link: pydantic.HttpUrl
    size: Size
    token: pydantic.SecretStr
    cost: int = pydantic.Field(exclude=True)


MUG = Product(id=7, price="9.90", added="2026-03-01", link="https://example.com/mug", size=Size(8), token="secret", cost=2)


class ModelsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.sent: Any = None

        def respond(request: httpx.Request) -> httpx.Response:
            self.sent = json.loads(request.content)
            return httpx.Response(200, headers={"Tidal-Member": "m"}, json={})

        self.shop = tidaldb.Client("http://a", transport=httpx.MockTransport(respond)).collection()

    def test_empty_cells_are_missing_values(self) -> None:
        table = pd.read_csv(io.StringIO("id,name,stock,added\n1,Mug,3,2026-03-01\n2,,,\n"), parse_dates=["added"])
        want = [{"name": "Mug", "stock": 3, "added": "2026-03-01T00:00:00"}, {"name": None, "stock": None, "added": None}]
        for frame in (table, table.convert_dtypes()):
            for rows in (frame.to_dict("records"), [dict(row) for _, row in frame.iterrows()]):
                self.shop.put_items(rows)
                self.assertEqual([item["attrs"] for item in self.sent], want)

    def test_every_marker_is_missing_at_any_depth(self) -> None:
        for marker in (float("nan"), np.float32("nan"), Decimal("NaN"), pd.NA, pd.NaT, np.datetime64("NaT", "s")):
            with self.subTest(repr(marker)):
                self.shop.patch_item("a", {"a": marker, "b": {"c": [marker]}, "d": np.array([marker])})
                self.assertEqual(self.sent["attrs"], {"a": None, "b": {"c": [None]}, "d": [None]})

    def test_values_that_would_be_misread_are_rejected(self) -> None:
        view = {"item": "a", "signal": "view"}
        for call, want in [
            (lambda: self.shop.put_items([{"id": np.nan}]), "id"),
            (lambda: self.shop.put_items([{"id": "a", "price": np.inf}]), "price"),
            (lambda: self.shop.add_signals([{**view, "ts": pd.NaT}]), "ts"),
            (lambda: self.shop.add_signals([{**view, "weight": np.nan}]), "weight"),
            (lambda: self.shop.put_embeddings([{"item": "a", "vector": [np.nan]}]), "vector"),
            (lambda: self.shop.put_items(Size(1)), "expected a list"),
            (lambda: self.shop.patch_item("a", MUG), "exclude_unset"),
        ]:
            with self.subTest(want), self.assertRaisesRegex(tidaldb.InvalidError, want):
                call()
        self.assertIsNone(self.sent)

    def test_a_pydantic_model_keeps_its_secrets(self) -> None:
        self.shop.put_items([MUG])
        attrs = {"price": 9.9, "added": "2026-03-01", "link": "https://example.com/mug", "size": {"width": 8}, "token": "**********"}
        self.assertEqual(self.sent, [{"id": "7", "collection": "default", "attrs": attrs}])

    def test_dataclasses(self) -> None:
        @dataclass
        class View:
            item: str
            signal: str = "view"

        @pydantic.dataclasses.dataclass
        class Checked:
            id: str
            size: Size
            cost: int = pydantic.Field(exclude=True)

        self.shop.add_signals([View("a")])
        self.assertEqual(self.sent, [{"item": "a", "signal": "view", "collection": "default"}])

        self.shop.put_items([Checked("a", Size(8), 2), {"id": "b", "size": Size(8)}])
        self.assertEqual([item["attrs"] for item in self.sent], [{"size": {"width": 8}}] * 2)

    def test_both_names_catch_the_same_errors(self) -> None:
        self.assertIs(tidaldb.UnknownOutcomeError, tidaldb.LostError)
        self.assertIs(tidaldb.PartialWriteError, tidaldb.RefusedError)
