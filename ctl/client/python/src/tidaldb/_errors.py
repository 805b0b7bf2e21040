"""The client's exceptions. They never contain an API key."""

from collections.abc import Sequence
from typing import Any, Literal

from ._results import Refusal, Written
from .types import Problem


class TidalError(Exception):
    """The base class for all errors in this package."""

    effect: Literal["none", "partial", "unknown"] = "none"
    """Whether the call wrote nothing, a known subset of its records, or possibly more than `written` reports."""
    written: Written = Written(index=0, accepted=0)
    """What the cluster had acknowledged before the error."""
    refused: Sequence[Refusal] = ()
    """The records that the cluster had refused before the error."""
    idempotency_key: str | None = None
    """To retry without applying any record twice, send the same records with this key within 12 hours."""

    def __reduce__(self) -> tuple[Any, ...]:
        # Task queues pickle errors, and by default that calls the constructor with the message alone.
        return _restore, (type(self), self.args), self.__dict__


def _restore(kind: type[TidalError], args: tuple[Any, ...]) -> TidalError:
    return kind.__new__(kind, *args)


class InvalidError(TidalError, ValueError):
    """An argument is invalid, so the client did not send it."""


class TooManyMissingError(TidalError):
    """replace_all wrote nothing, because the catalogue lacks too many of the collection's items."""

    def __init__(self, missing: int, stored: int, max_missing: float) -> None:
        super().__init__(
            f"the catalogue lacks {missing} of the collection's {stored} items, but max_missing is {max_missing}; "
            "if the catalogue is complete, raise max_missing"
        )
        self.missing = missing
        self.stored = stored
        self.max_missing = max_missing


class ProblemError(TidalError):
    """A member rejected the request."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(f"{problem['code']}: {problem.get('detail', '')}")
        self.problem = problem
        self.code = problem["code"]
        self.status = problem["status"]


class UnreachableError(TidalError):
    """No member responded. The message lists the reason for each endpoint."""


class LostError(TidalError):
    """A write may have been applied, but no member has acknowledged it. __cause__ is the last failure."""

    effect = "unknown"


class RefusedError(TidalError):
    """The cluster wrote every record except those in `refused`. Do not resend the accepted records."""


# These are the documented names. The classes keep their original __name__, which logs, pickles and retry rules depend on.
UnknownOutcomeError = LostError
PartialWriteError = RefusedError
