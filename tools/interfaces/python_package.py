"""The facts about the Python package."""

import importlib.util
import inspect
import re
import sys
from collections.abc import Callable, Iterator
from inspect import Parameter
from pathlib import Path

from .facts import REQUIRES, exists

NAME = "virtuallog"


def function_facts(name: str, function: Callable[..., object]) -> Iterator[str]:
    awaited = inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
    yield f"{name} is {'an async' if awaited else 'a'} function"
    for place, each in enumerate(inspect.signature(function).parameters.values()):
        if place == 0 and each.name == "self":
            continue
        if each.kind in (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD):
            yield f"{name} takes {each.kind.description} arguments"
            continue
        if each.kind != Parameter.KEYWORD_ONLY:
            yield f"{name} takes {each.name} at position {place}"
        if each.kind != Parameter.POSITIONAL_ONLY:
            yield f"{name} takes the keyword {each.name}"
        if each.default is Parameter.empty:
            yield name + REQUIRES + each.name
        else:
            yield f"{name} defaults {each.name} to {re.sub(r' (at 0x|from )[^>]*', '', repr(each.default))}"


def class_facts(name: str, cls: type) -> Iterator[str]:
    yield exists(f"{name}.__init__")
    yield from (f"{name} derives from {base.__name__}" for base in cls.__mro__[1:] if base.__name__[0] != "_")
    yield from (f"{name}{REQUIRES}an override of {method}" for method in getattr(cls, "__abstractmethods__", ()))
    if fields := getattr(cls, "_fields", None):
        yield f"{name} unpacks to {', '.join(fields)}"
    for owner in (each for each in cls.__mro__ if each.__module__.startswith(NAME)):
        for key in vars(owner):
            member = getattr(cls, key, None)
            if inspect.isfunction(member) or inspect.ismethod(member):
                if not key.startswith("_") or key.endswith("__"):
                    yield exists(f"{name}.{key}")
                    yield from function_facts(f"{name}.{key}", member)
                    if isinstance(inspect.getattr_static(cls, key), (staticmethod, classmethod)):
                        yield f"{name}.{key} needs no instance"
            elif not key.startswith("_"):
                yield f"{name}.{key} is an attribute"
        source = "" if "_fields" in vars(owner) else inspect.getsource(owner)
        assigned = re.findall(r"\bself\.(\w+)(?=(?:, self\.\w+)*(?::[^=\n]+)? = )", source)
        for key in (*assigned, *vars(owner).get("__annotations__", ())):
            if not key.startswith("_"):
                yield f"{name}.{key} is an attribute"


def read(root: Path) -> set[str]:
    path = root / "python" / NAME / "__init__.py"
    if not path.exists():
        return set()
    spec = importlib.util.spec_from_file_location(NAME, path)
    assert spec and spec.loader
    package = sys.modules[NAME] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(package)
    facts = set()
    for key in package.__all__:
        name, value = f"{NAME}.{key}", getattr(package, key)
        facts.add(exists(name))
        if inspect.isclass(value):
            facts.update(class_facts(name, value))
        elif callable(value):
            facts.update(function_facts(name, value))
    return facts
