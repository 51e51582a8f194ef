#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Applies Sever's patches to a Linux source tree. It prints the changes as a unified diff.
README.md describes the format of the patches.

usage: apply.py TREE PATCH...
       apply.py --hash TEXT
"""

import difflib
import hashlib
import re
import sys
from pathlib import Path

NOTICE = "/* The authors of Sever modified this file in 2026. */"
INCLUDE = "#include <sever.h>"


class Mismatch(Exception):
    """A patch does not identify exactly one place in the source."""


def hash_text(text: str) -> str:
    return hashlib.sha256("".join(text.split()).encode()).hexdigest()[:8]


def only(matches: list[int], what: str) -> int:
    if len(matches) != 1:
        raise Mismatch(f"expected one {what}, but found {len(matches)}")
    return matches[0]


def find_body(lines: list[str], function: str) -> range:
    """Returns the indexes of the lines between a function's braces."""
    text = "\n".join(lines)
    heads = re.finditer(rf"^(\w.*\W)?{re.escape(function)}\([^;{{}}]*\)\n{{\n", text, re.M)
    first = only([text.count("\n", 0, head.end()) for head in heads], f"definition of {function}")
    return range(first, lines.index("}", first))


def edit_function(lines: list[str], place: list[str], new: list[str]) -> None:
    function, action, *anchor = place
    body = find_body(lines, function)
    if action == "start" and not anchor:
        begin = end = body.start
    elif action == "body" and len(anchor) == 1:
        begin, end = body.start, body.stop
        found = hash_text("".join(lines[begin:end]))
        if found != anchor[0]:
            raise Mismatch(f"the function has changed, and the hash of its body is now {found}")
    elif action in ("before", "after", "replace") and len(anchor) == 1:
        at = only([i for i in body if hash_text(lines[i]) == anchor[0]], "line with this hash")
        begin, end = at + (action == "after"), at + (action != "before")
    else:
        raise Mismatch("expected start, body HASH, before HASH, after HASH or replace HASH")
    lines[begin:end] = new
    if NOTICE not in lines:
        lines.insert(0, NOTICE)
    if INCLUDE not in lines and any("sever_" in line for line in new):
        lines.insert(1, INCLUDE)


def apply_hunk(tree: Path, files: dict[Path, list[str]], hunk: str) -> None:
    header, *new = hunk.rstrip("\n").split("\n")
    address, _, description = header.partition(":")
    name, *place = address.split()
    if len(place) == 3 and place[1] != "body" and not description.strip():
        raise Mismatch("expected a colon and a description of the line after its hash")
    path = tree / name
    if place == ["create"]:
        if path in files or path.exists():
            raise Mismatch("the file already exists")
        files[path] = new
        return
    if path not in files:
        files[path] = path.read_text("utf-8").rstrip("\n").split("\n")
    if place == ["append"]:
        files[path] += ["", *new]
    else:
        edit_function(files[path], place, new)


def print_diff(tree: Path, path: Path, lines: list[str]) -> None:
    name = path.relative_to(tree)
    old = path.read_text("utf-8").removesuffix("\n").split("\n") if path.exists() else []
    source = f"a/{name}" if old else "/dev/null"
    print(*difflib.unified_diff(old, lines, source, f"b/{name}", lineterm=""), sep="\n")


def apply_patches(tree: Path, patches: list[str]) -> None:
    """Changes no file unless every hunk applies."""
    files: dict[Path, list[str]] = {}
    for patch in patches:
        for hunk in re.split(r"^@@ ", Path(patch).read_text("utf-8"), flags=re.M)[1:]:
            try:
                apply_hunk(tree, files, hunk)
            except (Mismatch, OSError, ValueError) as error:
                sys.exit(f"{patch}: cannot apply '{hunk.splitlines()[0]}': {error}")
    for path, lines in files.items():
        print_diff(tree, path, lines)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("\n".join(lines) + "\n", "utf-8")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    if sys.argv[1] == "--hash":
        print(hash_text(sys.argv[2]))
    else:
        apply_patches(Path(sys.argv[1]), sys.argv[2:])
