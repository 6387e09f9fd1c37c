#!/usr/bin/env python3
"""Copies the inventory service with mistakes that the variable BUG switches on: plant_mistakes.py FROM TO"""

import sys
from pathlib import Path

SWITCH = """
#include <cstdlib>
inline bool Planted(std::string_view bug) { return std::getenv("BUG") != nullptr && bug == std::getenv("BUG"); }
"""
PROPOSE = "    const auto done = co_await replica->ProposeOnce("
# Each text is put before the first occurrence of its place.
MISTAKES = {
    "inventory.h": [
        ('\n// "take ITEM', SWITCH),
        ("number < token_", '!Planted("no fencing") && '),
    ],
    "inventory.cc": [
        ("    (void)co_await process_.Sleep(50ms);", """
    if (Planted("new session") && !session_.empty() && request.starts_with(session_)) {
      const std::string rest = request.substr(session_.size());
      session_ = (co_await Ask("open")).value_or(session_);
      request = session_ + rest;
    }
"""),
        (PROPOSE, """
    if (Planted("no session")) co_return co_await replica->Propose(command, deadline);
    if (Planted("early reply")) {
      Inventory guess = *inventory;
      auto propose = [](auto call) -> Task<void> { (void)co_await std::move(call); };
      process.Spawn(propose(replica->ProposeOnce(*session, number, command, deadline)));
      co_return guess.Apply({.lsn = {}, .time = {}, .command = command});
    }
"""),
        ("      co_return co_await replica->Read(", '      if (Planted("local read")) co_return read();\n'),
        ("    process.Spawn(UntilStop(Restock()));", '    if (Planted("early enable")) (void)co_await replica->Enable(version);\n'),
    ],
    "simulate.cc": [],
}

source, target = map(Path, sys.argv[1:])
target.mkdir(exist_ok=True)
for name, mistakes in MISTAKES.items():
    text = (source / name).read_text()
    for place, mistake in mistakes:
        at = text.index(place)
        text = text[:at] + mistake + text[at:]
    (target / name).write_text(text)
