"""Python client for Tidal, a replicated database for search and recommendations.

Use Client, or AsyncClient with asyncio. Request and response types are defined in tidaldb.types.
"""

from . import types
from ._async import AsyncClient, AsyncCollection
from ._errors import (
    InvalidError,
    LostError,
    PartialWriteError,
    ProblemError,
    RefusedError,
    TidalError,
    TooManyMissingError,
    UnknownOutcomeError,
    UnreachableError,
)
from ._multi import PreparedRead
from ._results import ChangeBatch, Refusal, Replaced, Written
from ._sync import Client, Collection
from ._token import scoped_token
from ._values import quote

__all__ = [
    "AsyncClient",
    "AsyncCollection",
    "ChangeBatch",
    "Client",
    "Collection",
    "InvalidError",
    "LostError",
    "PartialWriteError",
    "PreparedRead",
    "ProblemError",
    "Refusal",
    "RefusedError",
    "Replaced",
    "TidalError",
    "TooManyMissingError",
    "UnknownOutcomeError",
    "UnreachableError",
    "Written",
    "quote",
    "scoped_token",
    "types",
]
