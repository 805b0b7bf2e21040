"""What applications pass becomes the right JSON, or a clear error."""

import enum
import unittest
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from types import MappingProxyType
from uuid import UUID

import numpy as np

from tidaldb import InvalidError, quote, scoped_token
from tidaldb._values import to_id, to_json
from tidaldb._wire import encode_parameters


class Colour(enum.Enum):
    RED = "red"


class ValuesTest(unittest.TestCase):
    def test_json(self):
        for value, want in [
            (datetime(2026, 3, 1, 13, tzinfo=timezone(timedelta(hours=1))), '"2026-03-01T13:00:00+01:00"'),
            (datetime(2026, 3, 1, 13), '"2026-03-01T13:00:00"'),
            (date(2026, 3, 1), '"2026-03-01"'),
            (np.datetime64("2026-03-01T12:00:00", "ns"), '"2026-03-01T12:00:00.000000000"'),
            ({"a": [Decimal("0.10000000000000000001"), 2**70], 7: None}, '{"a":[0.10000000000000000001,1180591620717411303424],"7":null}'),
            (UUID(int=1), '"00000000-0000-0000-0000-000000000001"'),
            ([np.float32(19.99), np.float64(0.5), np.int64(7), np.bool_(True), np.str_("é")], '[19.99,0.5,7,true,"é"]'),
            (np.array([[0.5], [1]], dtype=np.float32), "[[0.5],[1.0]]"),
            (np.array([9.9], dtype=np.float32), "[9.9]"),
            (MappingProxyType({"tags": {"b", "a"}, "colour": Colour.RED}), '{"tags":["a","b"],"colour":"red"}'),
        ]:
            with self.subTest(want):
                self.assertEqual(to_json(value, "v").decode(), want)

    def test_an_error_names_the_field(self):
        cycle = []
        cycle.append(cycle)
        for value, want in [
            ({"a": [1, float("nan")]}, r"v\.a\[1\]: nan is not a finite"),
            ({"a": np.array([1, np.inf])}, r"v\.a\[1\]: inf"),
            ({"a": Decimal("NaN")}, r"v\.a: NaN"),
            ({"a": np.datetime64("NaT", "s")}, r"v\.a: NaT"),
            ({"a": b"x"}, r"v\.a: a value of type bytes"),
            ({"a": "\ud800"}, r"v\.a: .* an unpaired surrogate"),
            (cycle, "contains itself"),
        ]:
            with self.subTest(want), self.assertRaisesRegex(InvalidError, want):
                to_json(value, "v")

    def test_ids(self):
        for value in ("7", 7, 7.0, np.int32(7), np.float64(7), np.float32(7), Decimal("7.0"), np.str_("7")):
            self.assertEqual(to_id(value, "id"), "7")
        for value in ("", None, True, np.True_, 7.5, Decimal("7.5"), 2.0**60, "é" * 129, ["a"]):
            with self.subTest(value), self.assertRaises(InvalidError):
                to_id(value, "id")

    def test_quote(self):
        self.assertEqual([quote(value) for value in ('a"\\', True, Decimal("1.50"))], ['"a\\"\\\\"', '"true"', '"1.50"'])
        self.assertEqual({quote(value) for value in (5, 5.0, np.float32(5), Decimal("5.0"))}, {'"5"'})
        self.assertRaises(InvalidError, quote, None)

    def test_parameters_follow_their_table(self):
        table = {"lift": "repeated", "fields": "commas", "like": "commas", "like_ids": "text", "exclude": "commas", "facets": "strings"}
        query, body = encode_parameters(table, {"lift": ["a,b^2", "c^3"], "fields": [], "like": ["a,b", 7], "facets": "brand", "x": None})
        self.assertEqual(query, [("lift", "a,b^2"), ("lift", "c^3"), ("fields", ""), ("like_ids", '["a,b", "7"]')])
        self.assertEqual(body, {"facets": ["brand"]})
        self.assertRaises(InvalidError, encode_parameters, table, {"exclude": ["a,b"]})

    def test_attribute_names_may_contain_commas(self):
        table = {"fields": "commas", "facets": "strings"}
        query, body = encode_parameters(table, {"fields": ["size (w,h)", "title"], "facets": ["size (w,h)"]})
        self.assertEqual((query, body), ([("fields", '"size (w,h)",title')], {"facets": ["size (w,h)"]}))

        query, body = encode_parameters(table, {"fields": "size, title", "facets": "size,brand"})
        self.assertEqual((query, body), ([("fields", "size,title")], {"facets": ["size", "brand"]}))

    def test_an_unset_variable_does_not_widen_a_token(self):
        for scope in ({"filter": None}, {"filter": ""}, {"signals": None}, {"attributes": "title"}, {"user": ""}):
            with self.subTest(scope), self.assertRaises(InvalidError):
                scoped_token("page", "k" * 32, collections=["a"], expires_in=60, **scope)
