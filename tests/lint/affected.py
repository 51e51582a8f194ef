"""Prints the files that have changed since a commit, or that include such a file, directly or
not. It prints all of them if the linters' settings have changed, or if the commit is unknown, as
in a shallow clone.

    usage: affected.py COMMIT FILE..."""
import os
import re
import subprocess
import sys
from pathlib import Path

SETTINGS = {".clang-format", ".clang-tidy", "tests/lint/cppcheck.h", "tests/lint/cppcheck.txt",
            "tests/lint/run.sh"}


def git(command: str, *words: str) -> set[str]:
    return set(subprocess.check_output(["git", command, "-z", *words], text=True).split("\0"))


def includes(source: str) -> set[str]:
    if not source.endswith((".c", ".h")) or not os.path.exists(source):
        return set()
    names = re.findall(r'^\s*#\s*include "(.*?)"', Path(source).read_text(), re.MULTILINE)
    return {*names, *(os.path.normpath(Path(source).parent / name) for name in names)}


def affected(commit: str, sources: list[str]) -> list[str]:
    try:
        changed = git("diff", "--name-only", "--no-renames", commit, "--")
    except subprocess.CalledProcessError:
        return sources
    changed |= git("ls-files", "--others", "--exclude-standard")
    if changed & SETTINGS:
        return sources
    included = {source: includes(source) for source in sources}
    while more := {source for source in sources if included[source] & changed} - changed:
        changed |= more
    return [source for source in sources if source in changed]


if __name__ == "__main__":
    for name in affected(sys.argv[1], sys.argv[2:]):
        print(name)
