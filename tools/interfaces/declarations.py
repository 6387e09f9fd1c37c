"""The facts about the installed C and C++ headers, read with libclang."""

import itertools
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path

from clang.cindex import (AccessSpecifier, AvailabilityKind, Cursor, CursorKind as Kind,  # type: ignore[import]
                          Diagnostic, Index, TranslationUnit, Type)

from .facts import AMBIGUOUS, REQUIRES, Failed, exists
from .headers import Headers

CLASSES = (Kind.CLASS_DECL, Kind.STRUCT_DECL, Kind.UNION_DECL, Kind.CLASS_TEMPLATE)
FUNCTIONS = (Kind.FUNCTION_DECL, Kind.CXX_METHOD, Kind.CONSTRUCTOR, Kind.CONVERSION_FUNCTION,
             Kind.FUNCTION_TEMPLATE)
TEMPLATE_PARAMETERS = (Kind.TEMPLATE_TYPE_PARAMETER, Kind.TEMPLATE_NON_TYPE_PARAMETER)
ALIASES = (Kind.TYPEDEF_DECL, Kind.TYPE_ALIAS_DECL)
PROTECTED = "access from a derived class"
UMBRELLA = "virtuallog.h"
LIBRARIES = ("boost/", "google/protobuf/", "openssl/", "catch2/", "rocksdb/")
# What the declarations do not show, because the compiler provides it.
TRAITS = {"an aggregate": "__is_aggregate(T)", "default-constructible": "__is_constructible(T)",
          "copyable": "__is_constructible(T, const T&)", "movable": "__is_constructible(T, T&&)",
          "assignable": "__is_assignable(T&, T&&)", "derivable": "!__is_final(T)",
          "deletable as a base": "__has_virtual_destructor(T)"}


def parse(headers: Headers, more: str = "") -> TranslationUnit:
    text = "".join(f'#include "{path}"\n' for path in headers.files) + more
    flags = ["-std=c++20", "-w", *(f"-I{headers.root / folder}" for folder in ("src", "src/c", "tests")),
             f"-isystem{headers.root / 'build/unpacked/usr/include'}",  # the Boost of tools/setup
             "-DBOOST_ASIO_HAS_CO_AWAIT", "-DBOOST_ASIO_HAS_STD_COROUTINE"]
    unit = Index.create().parse("all.cc", flags, [("all.cc", text)], TranslationUnit.PARSE_SKIP_FUNCTION_BODIES)
    errors = [str(each) for each in unit.diagnostics if each.severity >= Diagnostic.Error]
    if errors:
        raise Failed("the headers do not compile:\n" + "\n".join(errors))
    return unit


def kind_of(cursor: Cursor) -> Kind:
    try:
        return cursor.kind
    except ValueError:  # The bindings know fewer kinds than the library.
        return Kind.UNEXPOSED_DECL


def spell(type_: Type) -> str:
    text = re.sub(r"\((unnamed|anonymous|lambda)[^)]*\)", r"(\1)", type_.get_canonical().spelling)
    return re.sub(r"std::basic_(string\w*)<char>", r"std::\1", text)


def words(cursor: Cursor) -> list[str]:
    return [token.spelling for token in cursor.get_tokens()]


def parameters(function: Cursor) -> list[Cursor]:
    return [child for child in function.get_children() if kind_of(child) == Kind.PARM_DECL]


def qualifiers(function: Cursor) -> str:
    """What follows the parameters, such as " const &&"."""
    return str(function.type.spelling.rpartition(")")[2])


def signature(function: Cursor) -> str:
    """What an override must match."""
    types = ", ".join(spell(each.type).removeprefix("const " * each.type.is_const_qualified())
                      for each in parameters(function))
    return f"{function.spelling}({types}){qualifiers(function)}"


def function_facts(function: Cursor, name: str) -> Iterator[str]:
    given = parameters(function)
    # A caller passes the same arguments to a value and to a reference to const.
    types = [re.sub(r"^const (.*[^*&])(?: &)?$", r"\1", spell(each.type)).removesuffix(" ") for each in given]
    specifiers = set(itertools.takewhile(lambda word: word != "(", words(function)))
    for count in range(sum("=" not in words(each) for each in given), len(given) + 1):
        call = f"{name}({', '.join(types[:count])})"
        yield f"{call} returns {spell(function.result_type)}"
        if function.is_const_method() or function.is_static_method():
            yield f"{call} works on a const object"
        if function.is_static_method():
            yield f"{call} is static"
        if function.access_specifier == AccessSpecifier.PUBLIC:
            yield f"{call} is public"
        if function.kind in (Kind.CONSTRUCTOR, Kind.CONVERSION_FUNCTION) and "explicit" not in specifiers:
            yield f"{call} is implicit"
        if "constexpr" in specifiers:
            yield f"{call} is constexpr"
        if "&&" in qualifiers(function):
            yield f"{call} works on a temporary"
        elif function.kind == Kind.CXX_METHOD:
            yield from (f"{call} works on a {what}" for what in ("temporary", "variable"))


def ambiguities(cursors: Iterable[tuple[str, Cursor]]) -> Iterator[str]:
    """The calls that match two overloads, because of a default argument or a reference to const."""
    overloads: dict[tuple[str, str], set[str]] = defaultdict(set)
    for scope, cursor in cursors:
        if kind_of(cursor) in FUNCTIONS and cursor.kind != Kind.FUNCTION_TEMPLATE:
            for fact in facts_of(cursor, scope):
                if " returns " in fact:
                    overloads[fact.partition(" returns ")[0], qualifiers(cursor)].add(cursor.get_usr())
    for (call, _), declarations in overloads.items():
        if len(declarations) > 1:
            yield call + AMBIGUOUS


def public_bases(record: Cursor) -> Iterator[Cursor]:
    for child in record.get_children():
        if kind_of(child) == Kind.CXX_BASE_SPECIFIER and child.access_specifier == AccessSpecifier.PUBLIC:
            base = child.type.get_canonical().get_declaration()
            if base.type.spelling.startswith("vlog"):
                yield base
                yield from public_bases(base)


def members(record: Cursor) -> Iterator[Cursor]:
    """Includes inherited members that are not hidden, so that a member may move to a base class."""
    hidden: set[str] = set()
    for owner in (record, *public_bases(record)):
        own = list(owner.get_children())
        yield from (member for member in own if member.spelling not in hidden and
                    (owner is record or kind_of(member) != Kind.CONSTRUCTOR))
        hidden |= ({member.spelling for member in own} -
                   {member.spelling for member in own if kind_of(member) == Kind.USING_DECLARATION})


def class_facts(record: Cursor, name: str) -> Iterator[str]:
    children = list(record.get_children())
    if record.kind == Kind.CLASS_TEMPLATE:
        yield f"{name} is a class template"
        given = [child for child in children if kind_of(child) in TEMPLATE_PARAMETERS]
        for count in range(sum("=" not in words(each) for each in given), len(given) + 1):
            yield f"{name} takes {count} template arguments"
    elif record.kind != Kind.UNION_DECL:
        yield f"{name} is a class"
    if record.access_specifier == AccessSpecifier.PROTECTED:
        yield name + REQUIRES + PROTECTED
    yield from ambiguities((name + "::", child) for child in children)
    yield from (f"{name} derives from {spell(base.type)}" for base in public_bases(record))
    final = any(kind_of(child) == Kind.CXX_FINAL_ATTR for child in children)
    previous = "nothing"
    for member in members(record):
        kind = kind_of(member)
        if kind == Kind.CXX_METHOD and member.is_virtual_method() and not final:
            if all(kind_of(child) != Kind.CXX_FINAL_ATTR for child in member.get_children()):
                yield f"{name}::{signature(member)} can be overridden"
            if member.is_pure_virtual_method():
                yield f"{name}{REQUIRES}an override of {signature(member)}"
        if kind == Kind.FRIEND_DECL:
            for friend in member.get_children():
                if kind_of(friend) in FUNCTIONS:
                    yield from (fact for fact in facts_of(friend, name.rpartition("::")[0] + "::")
                                if " returns " in fact)
        elif member.access_specifier != AccessSpecifier.PRIVATE:
            yield from facts_of(member, name + "::")
            if kind == Kind.FIELD_DECL and member.access_specifier == AccessSpecifier.PUBLIC:
                yield f"{name}::{member.spelling} follows {previous}"
                previous = member.spelling


def facts_of(cursor: Cursor, scope: str) -> Iterator[str]:
    kind, name = kind_of(cursor), scope + cursor.spelling
    if kind == Kind.CONSTRUCTOR:
        name = scope + cursor.spelling.partition("<")[0]
    if kind in FUNCTIONS and cursor.availability != AvailabilityKind.NOT_AVAILABLE:
        yield from function_facts(cursor, name)
    elif kind in CLASSES and cursor.is_definition():
        yield exists(name)
        yield from class_facts(cursor, name)
        if not scope:  # A C struct can grow only if it begins with its size.
            if next((field.spelling for field in cursor.type.get_fields()), "") != "size":
                yield f"{name} has {cursor.type.get_size()} bytes"
    elif kind == Kind.ENUM_DECL:
        for constant in cursor.get_children():
            if kind_of(constant) == Kind.ENUM_CONSTANT_DECL:
                full = (name + "::" if cursor.is_scoped_enum() else scope) + constant.spelling
                yield exists(full) if scope else f"{full} equals {constant.enum_value}"
    elif kind in ALIASES:
        yield f"{name} names {spell(cursor.underlying_typedef_type)}"
    elif kind in (Kind.FIELD_DECL, Kind.VAR_DECL):
        text = spell(cursor.type)  # A constant array may change its length.
        yield f"{name} has the type {text.partition('[')[0] if kind == Kind.VAR_DECL else text}"
    elif kind in (Kind.TYPE_ALIAS_TEMPLATE_DECL, Kind.USING_DECLARATION, Kind.NAMESPACE_ALIAS) or (
            kind == Kind.UNEXPOSED_DECL and cursor.spelling):  # a concept or a variable template
        yield exists(name)


def top_level(parent: Cursor, headers: Headers, scope: str = "") -> Iterator[tuple[str, str, Cursor]]:
    """The header, the scope and the cursor of each declaration outside a class."""
    for cursor in parent.get_children():
        header = cursor.location.file and headers.files.get(cursor.location.file.name)
        kind = kind_of(cursor)
        if not header or cursor.spelling in ("internal", "detail"):
            continue
        if kind == Kind.NAMESPACE:
            yield from top_level(cursor, headers, f"{scope}{cursor.spelling}::")
        elif kind in (Kind.LINKAGE_SPEC, Kind.UNEXPOSED_DECL) and not cursor.spelling:
            yield from top_level(cursor, headers, scope)
        elif cursor.semantic_parent is None or kind_of(cursor.semantic_parent) not in CLASSES:
            yield header, scope, cursor


def trait_facts(headers: Headers, facts: set[str]) -> Iterator[str]:
    others = tuple(fact.split()[0] + "::" for fact in facts
                   if fact.endswith((" is a class template", REQUIRES + PROTECTED)))
    classes = [fact.split()[0] for fact in facts if re.fullmatch(r"vlog::\S*\w is a class", fact)
               and not (fact.split()[0] + "::").startswith(others)]
    questions = {f"{name} is {trait}": test.replace("T", "struct ::" + name)
                 for name in classes for trait, test in TRAITS.items()}
    answers = "".join(f"k{number} = {test},\n" for number, test in enumerate(questions.values()))
    unit = parse(headers, f"enum class Answers {{{answers}}};")
    enum = next(cursor for cursor in unit.cursor.get_children() if cursor.spelling == "Answers")
    yield from (fact for fact, answer in zip(questions, enum.get_children()) if answer.enum_value)


def macro_facts(header: str, text: str) -> Iterator[tuple[str, str]]:
    for name, arguments, value in re.findall(r"^#define (VLOG_\w*[^_\W])\b(\(.*?\))?(.*)", text, re.M):
        if arguments:
            yield name, f"{name} takes {arguments.count(',') + 1} arguments"
        elif value := re.sub(r"/[*/].*", "", value).strip():
            yield name, exists(name) if "/" in header or "VERSION" in name else f"{name} equals {value}"


def read(root: Path, promised_only: bool) -> set[str]:
    """With `promised_only`, internal headers contribute only the data types that public ones use.

    A name is then promised only of the header that declares it, and of virtuallog.h.
    """
    headers = Headers(root)
    described: dict[str, set[str]] = defaultdict(set)  # the facts by top-level name
    declared: dict[str, set[str]] = defaultdict(set)  # the top-level names by header
    data_types = set()
    cursors = list(top_level(parse(headers).cursor, headers))
    for header, scope, cursor in cursors:
        name = scope + cursor.spelling
        if found := set(facts_of(cursor, scope)):
            described[name] |= found
            declared[header].add(name)
            if cursor.kind in (Kind.STRUCT_DECL, Kind.ENUM_DECL):
                data_types.add(name)
    for header, text in headers.texts.items():
        for name, fact in macro_facts(header, text):
            described[name].add(fact)
            declared[header].add(name)

    public = set(headers.texts) - (headers.internal if promised_only else set())
    facts = set(ambiguities((scope, cursor) for _, scope, cursor in cursors))
    names: set[str] = set()
    pending = {name for header in public for name in declared[header]}
    while pending:
        names |= pending
        facts.update(*(described[name] for name in pending))
        pending = set(re.findall(r"vlog::[\w:]+", "\n".join(facts))) & data_types - names
    facts |= set(trait_facts(headers, facts))
    facts |= {exists(header) for header in headers.texts}
    for header in public:
        included = headers.closure(header)
        suppliers = {header} if promised_only and header != UMBRELLA else included
        facts |= {f"{header} supplies {name}" for each in suppliers for name in declared[each] & names if name}
        facts |= {f"{header} compiles without {library}" for library in LIBRARIES
                  if not any(each.startswith(library) for each in included)}
    return facts
