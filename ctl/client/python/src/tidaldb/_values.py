"""Converts application values to JSON, and to strings for use in paths, parameters and filters."""

import dataclasses
import json
import math
from collections.abc import Iterable, Mapping, Set
from datetime import date, time
from decimal import Decimal
from enum import Enum
from typing import Any, ClassVar, Protocol, TypeAlias
from uuid import UUID

from ._errors import InvalidError

MAX_ID_BYTES = 256

# Members accept only 32 levels, so this limit is just a guard against circular references.
_MAX_DEPTH = 64


class _Dataclass(Protocol):
    __dataclass_fields__: ClassVar[dict[str, Any]]


class _PydanticModel(Protocol):
    def model_dump(self) -> Any: ...


Model: TypeAlias = _Dataclass | _PydanticModel


def is_model(value: object) -> bool:
    """Reports whether a value is an instance of a dataclass or of a Pydantic model."""
    return hasattr(type(value), "model_dump") or dataclasses.is_dataclass(type(value))


def dump_model(model: Any) -> Any:
    """Returns a model's fields. Pydantic serializes its own models and dataclasses, so that excluded fields stay out."""
    if hasattr(type(model), "model_dump"):
        return model.model_dump()  # In JSON mode, a Decimal would become a string.
    if hasattr(type(model), "__pydantic_serializer__"):
        return model.__pydantic_serializer__.to_python(model, by_alias=False)
    return {field.name: getattr(model, field.name) for field in dataclasses.fields(model)}


def _plain(value: Any) -> Any:
    """Returns the equivalent of a value that the json module does not accept, or raises TypeError or ValueError."""
    if isinstance(value, date | time):
        if value != value:
            raise ValueError("NaT is not a timestamp; use None")
        return value.isoformat()
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, Set):
        return sorted(value, key=str)  # A retry from another process must produce the same body.
    if hasattr(value, "tolist"):
        return _plain_array(value)
    if is_model(value):
        return dump_model(value)
    if type(value).__module__.partition(".")[0] in ("pydantic", "pydantic_core") and not isinstance(value, Iterable):
        return str(value)  # A URL becomes its text, and a secret stays masked.
    if type(value).__name__ == "NAType":
        raise ValueError("NA is not a value; use None for a missing value")
    raise TypeError(f"a value of type {type(value).__name__} cannot be written as JSON")


def _plain_array(value: Any) -> Any:
    """Converts a NumPy (or NumPy-compatible) array or scalar without importing the library."""
    kind = getattr(getattr(value, "dtype", None), "kind", None)
    if kind == "m":
        raise TypeError("a timedelta64 cannot be written as JSON; convert it to a number")
    if kind == "M":  # tolist would return nanoseconds as integers.
        if (value != value).any():
            if value.ndim > 0:
                return list(value)
            raise ValueError("NaT is not a timestamp; use None")
        return value.astype(str).tolist()
    if is_float_array(value):  # float32(19.99) stays 19.99, so that a filter for that price finds it.
        return value.astype(str).astype(float).tolist()
    return value.tolist()


def is_float_array(value: object) -> bool:
    """Reports whether value is a floating-point NumPy (or NumPy-compatible) array or scalar."""
    return getattr(getattr(value, "dtype", None), "kind", None) == "f"


_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, check_circular=False, separators=(",", ":"), default=_plain).encode


def to_json(value: object, field: str, *, missing_as_null: bool = False) -> bytes:
    """Returns a value as UTF-8 JSON. Errors give the path of the invalid part, starting with field.

    With missing_as_null, nan, NaT and NA are written as null instead of being rejected.
    """
    try:
        return _encode(value).encode()
    except (TypeError, ValueError, RecursionError):
        pass  # The json module can neither write a Decimal exactly nor say where an invalid value is.
    return _encode_exactly(value, field, 0, missing_as_null)


def _encode_exactly(value: object, field: str, depth: int, missing_as_null: bool) -> bytes:
    if depth > _MAX_DEPTH:
        raise InvalidError(f"{field[:80]}: is nested more than {_MAX_DEPTH} levels deep, or contains itself")

    if isinstance(value, dict):
        members = (
            to_json(to_text(name, field), field) + b":" + _encode_exactly(part, f"{field}.{name}", depth + 1, missing_as_null)
            for name, part in value.items()
        )
        return b"{" + b",".join(members) + b"}"
    if isinstance(value, list | tuple):
        elements = (_encode_exactly(part, f"{field}[{i}]", depth + 1, missing_as_null) for i, part in enumerate(value))
        return b"[" + b",".join(elements) + b"]"

    if missing_as_null and _is_missing(value):
        return b"null"
    if isinstance(value, Decimal):
        return to_text(value, field).encode()
    if isinstance(value, float):
        _check_finite(value, field)
    if value is None or isinstance(value, str | int | float):
        return to_utf8(_encode(value), field)
    return _encode_exactly(_converted(value, field), field, depth + 1, missing_as_null)


def _is_missing(value: Any) -> bool:
    """Reports whether a value is one of the markers that pandas and NumPy use for an empty cell."""
    if isinstance(value, Decimal):
        return value.is_nan()
    if isinstance(value, float | date) or type(value).__name__ == "datetime64":
        return bool(value != value)
    return type(value).__name__ == "NAType"


def _converted(value: object, field: str) -> object:
    try:
        return _plain(value)
    except (TypeError, ValueError) as error:
        raise InvalidError(f"{field}: {error}") from None


def _check_finite(number: float | Decimal, field: str) -> None:
    finite = number.is_finite() if isinstance(number, Decimal) else math.isfinite(number)
    if not finite:
        raise InvalidError(f"{field}: {number} is not a finite number; use None for a missing value")


def to_utf8(text: str, field: str) -> bytes:
    try:
        return text.encode()
    except UnicodeEncodeError:
        raise InvalidError(f"{field}: {text[:80]!a} contains an unpaired surrogate") from None


def to_text(value: object, field: str) -> str:
    """Formats a scalar for use as a request parameter."""
    if isinstance(value, Enum):
        return to_text(value.value, field)
    if isinstance(value, str):
        return value
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return str(value)
    if isinstance(value, float | Decimal):
        _check_finite(value, field)
        return str(value)

    is_single = value is not None and not isinstance(value, list | tuple | Mapping | Set)
    if not is_single:
        raise InvalidError(f"{field}: expected a string, a number or a timestamp, got {type(value).__name__}")
    return to_text(_converted(value, field), field)


def _without_fraction(value: object, field: str) -> object:
    """Formats an integral float or Decimal as an integer, leaving other values unchanged. pandas can turn id columns into floats."""
    if hasattr(value, "tolist"):
        value = _converted(value, field)
    is_exact_float = isinstance(value, float) and value.is_integer() and abs(value) < 2**53
    is_whole_decimal = isinstance(value, Decimal) and value.is_finite() and value == value.to_integral_value()
    if is_exact_float or is_whole_decimal:
        return f"{value:.0f}"
    return value


def to_id(value: object, field: str) -> str:
    """Converts an id to a string. As in a request body, 7, 7.0 and "7" are the same id."""
    value = _without_fraction(value, field)
    if isinstance(value, bool | float | Decimal):
        raise InvalidError(f"{field}: {value} is not an id; use a string or an integer")

    text = to_text(value, field)
    size = len(to_utf8(text, field))
    if not 1 <= size <= MAX_ID_BYTES:
        raise InvalidError(f"{field}: {text[:40]!r} has {size} bytes; an id's length must be 1 to {MAX_ID_BYTES}")
    return text


def quote(value: object) -> str:
    """Quotes a value or attribute name for use in a filter, so that none of its characters is parsed as an operator.

    For example: f"studio:{quote(studio)}, released>={quote(date(1990, 1, 1))}"
    """
    field = "filter value"
    text = to_text(_without_fraction(value, field), field)
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
