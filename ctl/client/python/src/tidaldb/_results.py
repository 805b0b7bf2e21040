"""The results that the client puts together from several responses."""

from dataclasses import dataclass
from typing import Any

from .types import Change


@dataclass(frozen=True)
class Written:
    """An acknowledged write."""

    index: int
    """The log index, which another client can pass as min_index to read this write. It is 0 if there was nothing to write."""
    accepted: int
    """The number of records that were written."""


@dataclass(frozen=True)
class Replaced(Written):
    """The result of replace_all. accepted is the sum of created, updated and withdrawn."""

    created: int
    """The number of items that the collection lacked, including withdrawn items that have returned."""
    updated: int
    unchanged: int
    withdrawn: int


@dataclass(frozen=True)
class Refusal:
    """A record that the cluster rejected."""

    position: int
    """The record's zero-based position in the call's input."""
    record: Any
    code: str
    detail: str


@dataclass(frozen=True)
class ChangeBatch:
    """The changes between two positions of a change feed, in order. There may be none."""

    changes: list[Change]
    position: str
    """Save this once the changes are processed, and pass it as `after` to continue."""
