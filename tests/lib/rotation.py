"""Selects the part of a suite that one CI run takes. It also works as a plugin of pytest.

TEST_PART=2/6 selects the second of six parts. A test's part depends only on its name, so a new test
moves no other. No test starts after TEST_DEADLINE, which is in seconds since 1970. The tests do not
inherit these variables, because some of them run a suite of their own."""
import collections
import os
import re
import sys
import textwrap
import time
import zlib
from collections.abc import Callable, Iterable
from typing import Any, TypeVar

Test = TypeVar('Test')
PART = os.environ.pop('TEST_PART', '') or '1/1'
DEADLINE = float(os.environ.pop('TEST_DEADLINE', '') or 'inf')
LATE = 'the time limit was reached'


def is_late() -> bool:
    return time.time() > DEADLINE


def report_omitted(names: Iterable[str], reason: str) -> None:
    """Groups the names by their beginning, which is a file or a behaviour of the truth table."""
    if groups := collections.Counter(re.split(r'::|\.', name)[0] for name in names):
        print(f'  left out: {groups.total()} of the tests, because {reason}')
        text = ', '.join(f'{group} ({count})' for group, count in sorted(groups.items()))
        print(textwrap.indent(textwrap.fill(text, 110, break_on_hyphens=False), ' ' * 6))


def select(tests: list[Test], name_of: Callable[[Test], str]) -> list[Test]:
    match = re.fullmatch(r'(\d+)/(\d+)', PART)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        sys.exit(f"TEST_PART is '{PART}': write 2/6 for the second of six parts")
    omitted = {name for name in map(name_of, tests)
               if zlib.crc32(name.encode()) % int(match[2]) + 1 != int(match[1])}
    report_omitted(omitted, f'this run takes only part {PART}')
    return [test for test in tests if name_of(test) not in omitted]


def pytest_collection_modifyitems(items: list[Any]) -> None:
    import pytest
    selected = select(items, lambda item: item.nodeid)
    if items and not selected:
        pytest.exit(f'Part {PART} has no tests.', 0)
    items[:] = selected


def pytest_runtest_setup() -> None:
    import pytest
    if is_late():
        pytest.skip(LATE)
