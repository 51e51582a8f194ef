"""Runs a linter on the C files that standard input lists, and prints its output if it fails.

    usage: cached.py VERSIONS COMMAND...

The word {} in the command stands for the files. A file is left out if it has passed with the same
inputs: its text, the files that it includes, the command, the linters' settings, and the text
VERSIONS, which identifies the linter and the system's headers.

With LINT_BASE=COMMIT, only the code that has changed since then must be read. That is each changed
file, and one file that includes each changed header. The other files follow in random order for
LINT_OTHERS_S seconds, so that later runs get through the rest."""
import contextlib
import functools
import hashlib
import math
import os
import random
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import affected

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "sever/lint")
FILES_PER_COMMAND = 4
KEPT_S = 30 * 24 * 3600
includes = functools.cache(affected.includes)


@functools.cache
def digest(name: str) -> str:
    return hashlib.sha256(Path(name).read_bytes()).hexdigest() if os.path.isfile(name) else ""


@functools.cache
def inputs_of(source: str) -> set[str]:
    inputs = {source, *affected.SETTINGS}
    while more := set().union(*map(includes, inputs)) - inputs:
        inputs |= more
    return inputs


def entry_of(source: str) -> Path:
    key = [sys.argv[1:], source, [(name, digest(name)) for name in sorted(inputs_of(source))]]
    return CACHE / hashlib.sha256(repr(key).encode()).hexdigest()


def select_required(sources: list[str], base: str) -> set[str]:
    changed = affected.git("diff", "--name-only", "--no-renames", base, "--")
    unchanged = affected.git("ls-files") - changed
    required = set(sources) - unchanged
    covered = set().union(*map(inputs_of, required))
    for source in sources:
        unread = inputs_of(source) - unchanged - covered - affected.SETTINGS
        if any(map(os.path.isfile, unread)):
            required.add(source)
            covered |= unread
    return required


def lint(sources: list[str], deadline: float) -> str:
    if time.monotonic() >= deadline:
        return ""
    entries = {source: entry_of(source) for source in sources}
    words = [part for word in sys.argv[2:] for part in (entries if word == "{}" else [word])]
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
    if done.returncode != 0:
        return done.stdout or f"{' '.join(entries)}: {words[0]} exited with {done.returncode}\n"
    with contextlib.suppress(OSError):  # Without a cache, lint is only slower.
        CACHE.mkdir(parents=True, exist_ok=True)
        for entry in entries.values():
            entry.touch()
    return ""


def lint_all(sources: list[str], seconds: float = math.inf) -> None:
    new = [source for source in sources if not os.path.exists(entry_of(source))]
    batches = [new[at:at + FILES_PER_COMMAND] for at in range(0, len(new), FILES_PER_COMMAND)]
    deadline = time.monotonic() + seconds
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        sys.stdout.writelines(pool.map(lambda batch: lint(batch, deadline), batches))


def main() -> None:
    with contextlib.suppress(OSError):
        for entry in CACHE.iterdir():
            if entry.stat().st_mtime < time.time() - KEPT_S:
                entry.unlink()
    sources = sys.stdin.read().splitlines()
    base = os.environ.get("LINT_BASE")
    required = select_required(sources, base) if base else set(sources)
    others = [source for source in sources if source not in required]
    random.shuffle(others)
    lint_all(sorted(required))
    lint_all(others, float(os.environ.get("LINT_OTHERS_S") or 0))


if __name__ == "__main__":
    main()
