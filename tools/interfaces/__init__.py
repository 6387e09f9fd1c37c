"""Describes the public interfaces of a source tree as sets of facts; see tools/compat."""
