"""Compares JSON values by digest, regardless of their key order, escape sequences and number spelling."""

import hashlib
import json
import math
from typing import Any

from ._errors import InvalidError

_MAX_DEPTH = 32

# Neither a member nor to_json accepts an unpaired surrogate, so no real string starts with this one.
_NUMBER_MARK = "\ud800"


def _marked_number(number: str) -> str:
    """Spells a JSON number as its significant digits and an exponent, without rounding: 1.50 becomes 15e-1."""
    if math.isinf(float(number)):
        raise InvalidError(f"the number {number[:40]} is outside the range of a 64-bit float")

    sign = "-" if number.startswith("-") else ""
    mantissa, _, power = number.lstrip("-").lower().partition("e")
    whole, _, fraction = mantissa.partition(".")
    digits = (whole + fraction).lstrip("0")
    if not digits:
        return f"{_NUMBER_MARK}{sign}0"

    significant = digits.rstrip("0")
    exponent = int(power or 0) + len(digits) - len(significant) - len(fraction)
    return f"{_NUMBER_MARK}{sign}{significant}e{exponent}"


def _unique_members(members: list[tuple[str, Any]]) -> dict[str, Any]:
    unique = dict(members)
    if len(unique) < len(members):
        raise InvalidError('has two keys that are equal as JSON, such as 1 and "1"')
    return unique


_decode = json.JSONDecoder(parse_int=_marked_number, parse_float=_marked_number, object_pairs_hook=_unique_members).decode
_encode = json.JSONEncoder(sort_keys=True, check_circular=False).encode


def parse_exactly(data: bytes) -> Any:
    """Parses JSON for digest_of. Numbers become marked strings, because rounding them to floats would hide some changes."""
    return _decode(data.decode())


def digest_of(parsed: object) -> bytes:
    """Returns the digest of a value from parse_exactly."""
    return hashlib.sha256(_encode(parsed).encode()).digest()


def check_depth(parsed: object, level: int = 1) -> None:
    """Raises InvalidError if a member would reject attributes for their nesting."""
    if not isinstance(parsed, dict | list):
        return
    if level > _MAX_DEPTH:
        raise InvalidError(f"is nested more than {_MAX_DEPTH} levels deep")

    for part in parsed.values() if isinstance(parsed, dict) else parsed:
        check_depth(part, level + 1)
