"""Prints a program that uses the entire public API of the tidaldb package on PYTHONPATH.

A later version is compatible if the program still passes mypy and runs. Each check is one line, which ends with the name that it uses.
"""

import dataclasses
import inspect
import re
from collections.abc import Callable, Iterator
from inspect import Parameter
from typing import Any, get_args

from typing_extensions import get_type_hints, is_typeddict

import tidaldb

HEADER = """\
from __future__ import annotations
import collections.abc, dataclasses, datetime, decimal, inspect, os, ssl, types, typing, uuid
import httpx, tidaldb
from typing import *"""

PROTOCOL_METHODS = {"__enter__", "__exit__", "__aenter__", "__aexit__", "__iter__", "__aiter__"}

# A check is the name of a part of the API, and a statement that uses it.
Check = tuple[str, str]


def render(annotation: object) -> str:
    """Returns the source text of a type, with aliases expanded and with the public names of classes."""
    text = re.sub(r"<class '([\w.]+)'>", r"\1", repr(annotation))
    text = re.sub(rf"tidaldb\._\w+\.({'|'.join(tidaldb.__all__)})\b", r"tidaldb.\1", text)
    text = re.sub(r"\bellipsis\b", "types.EllipsisType", text)
    return text.replace("NoneType", "None")


def function(parameters: list[str], result: str, expression: str) -> str:
    statement = expression if result == "None" else f"return {expression}"
    return f"async def _({', '.join(parameters)}) -> {result}: {statement}"


def parameters_of(target: Callable[..., object]) -> Iterator[Parameter]:
    """Yields the parameters with resolved types, and replaces **kwargs with the keys of its TypedDict."""
    hints = get_type_hints(target)
    for name, parameter in inspect.signature(target).parameters.items():
        if parameter.kind is Parameter.VAR_KEYWORD:
            (keywords,) = get_args(hints[name])
            for key, annotation in get_type_hints(keywords).items():
                default = Parameter.empty if key in keywords.__required_keys__ else None
                yield Parameter(key, Parameter.KEYWORD_ONLY, default=default, annotation=annotation)
        elif name != "self":
            yield parameter.replace(annotation=hints[name])


def argument(parameter: Parameter, by_name: bool) -> str:
    if parameter.kind is Parameter.VAR_POSITIONAL:
        return ", ".join([f"arg_{parameter.name}"] * 3)  # __exit__ and __aexit__ take three.

    is_keyword = parameter.kind is Parameter.KEYWORD_ONLY or (by_name and parameter.kind is not Parameter.POSITIONAL_ONLY)
    value = f"arg_{parameter.name}"
    return f"{parameter.name}={value}" if is_keyword else value


def call_checks(name: str, target: Callable[..., object], callee: str, owner: str = "") -> Iterator[Check]:
    """Calls target with only the required arguments, with all of them by position, and with all of them by name."""
    parameters = list(parameters_of(target))
    declarations = [f"arg_{p.name}: {render(p.annotation)}" for p in parameters]
    if any("tidaldb._" in declaration for declaration in declarations):
        return  # Users cannot construct the arguments.

    if owner:
        declarations.append(f"instance: {owner}")
    if inspect.iscoroutinefunction(target):
        callee = f"await {callee}"
    result = re.sub(r"typing\w*\.Self\b", owner, render(get_type_hints(target).get("return")))

    required = [p for p in parameters if p.default is Parameter.empty]
    for passed, by_name in (required, False), (parameters, False), (parameters, True):
        arguments = ", ".join(argument(p, by_name) for p in passed)
        yield name, function(declarations, result, f"{callee}({arguments})")

    # A type checker misses swapped parameters of the same type, such as a user and an item.
    positional = [p.name for p in parameters if p.kind is Parameter.POSITIONAL_OR_KEYWORD]
    if positional:
        yield name, f"assert [p for p in inspect.signature({name}).parameters if p != 'self'][:{len(positional)}] == {positional}"


def attributes_of(cls: type[Any]) -> dict[str, object]:
    """Returns the types of the fields and the properties of a class."""
    attributes: dict[str, object] = get_type_hints(cls)
    for name, member in inspect.getmembers(cls):
        if isinstance(member, property):
            attributes[name] = get_type_hints(member.fget)["return"]

    # The constructor assigns these without annotations, so reflection cannot find them.
    if cls is tidaldb.ProblemError:
        attributes.update(problem=tidaldb.types.Problem, code=str, status=int)
    return attributes


def class_checks(name: str, cls: type[Any]) -> Iterator[Check]:
    for base in map(render, cls.__mro__[1:-1]):
        if "tidaldb._" not in base and base != "typing.Generic":
            yield name, function([f"instance: {name}"], base, "instance")

    for attribute, annotation in attributes_of(cls).items():
        if not attribute.startswith("_"):
            yield f"{name}.{attribute}", function([f"instance: {name}"], render(annotation), f"instance.{attribute}")

    for method, target in inspect.getmembers(cls, inspect.isfunction):
        if method == "__init__":
            yield from call_checks(name, target, name)
        elif method in PROTOCOL_METHODS or not method.startswith("_"):
            yield from call_checks(f"{name}.{method}", target, f"instance.{method}", owner=name)

    if dataclasses.is_dataclass(cls):
        yield name, f"assert dataclasses.is_dataclass({name})"


def request_types() -> set[object]:
    """Returns the TypedDicts that occur in the parameters of the clients' methods, at any depth."""
    pending: list[object] = []
    for cls in tidaldb.Client, tidaldb.Collection:
        for name, method in inspect.getmembers(cls, inspect.isfunction):
            if not name.startswith("_"):
                pending.extend(hint for key, hint in get_type_hints(method).items() if key != "return")

    found: set[object] = set()
    while pending:
        annotation = pending.pop()
        if not is_typeddict(annotation):
            pending.extend(get_args(annotation))
        elif annotation not in found:
            found.add(annotation)
            pending.extend(get_type_hints(annotation).values())
    return found


def request_checks(name: str, dictionary: Any) -> Iterator[Check]:
    """Constructs a TypedDict, so its fields may become wider or optional."""
    fields = get_type_hints(dictionary)
    for field in fields:
        keys = sorted({field, *dictionary.__required_keys__})
        declarations = [f"arg_{key}: {render(fields[key])}" for key in keys]
        entries = ", ".join(f"{key!r}: arg_{key}" for key in keys)
        yield f"{name}.{field}", function(declarations, name, "{" + entries + "}")


def response_checks(name: str, dictionary: Any) -> Iterator[Check]:
    """Reads a TypedDict, so its fields may become narrower or required."""
    for field, annotation in get_type_hints(dictionary).items():
        yield f"{name}.{field}", function([f"response: {name}"], render(annotation), f"response[{field!r}]")

        # mypy allows reading an optional key.
        if field in dictionary.__required_keys__:
            yield f"{name}.{field}", f"assert {field!r} in {name}.__required_keys__"


def all_checks() -> Iterator[Check]:
    for export in tidaldb.__all__:
        name = f"tidaldb.{export}"
        value = getattr(tidaldb, export)
        yield name, f"assert {export!r} in tidaldb.__all__ and {name} is not None"

        if inspect.isclass(value):
            yield from class_checks(name, value)
        elif inspect.isfunction(value):
            yield from call_checks(name, value, name)

    requests = request_types()
    aliases = inspect.get_annotations(tidaldb.types)
    for export, value in vars(tidaldb.types).items():
        name = f"tidaldb.types.{export}"
        if export in aliases:
            yield name, function([f"value: {render(value)}"], name, "value")
        elif is_typeddict(value):
            checks = request_checks if value in requests else response_checks
            yield from checks(name, value)


def main() -> None:
    print(HEADER)
    for name, statement in dict.fromkeys(all_checks()):
        print(f"{statement}  # {name}")


if __name__ == "__main__":
    main()
