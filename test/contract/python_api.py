"""Prints the breaking changes between two source folders of the Python client: python_api.py OLD NEW."""

import sys

import griffe

old, new = (griffe.load("onceward", search_paths=[path], resolve_aliases=True) for path in sys.argv[1:])
for package in (old, new):
    for name, module in package.modules.items():
        module.public = not name.startswith("_")  # The integrations are not in __all__.
for breakage in griffe.find_breaking_changes(old, new):
    print(breakage.explain())
