"""Decides which differences between two results of a job break a promise. It runs no program."""
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

PASS = 'pass'
SLOWDOWN_FACTOR, SLOWDOWN_S = 1.5, 10
UNSTABLE_MEMBER = 'details'  # The manual says that its contents may change.


@dataclass
class Result:
    verdict: str
    seconds: float = 0
    document: dict[str, Any] = field(default_factory=dict)  # The job has printed this JSON.
    log: str = ''
    features: set[str] = field(default_factory=set)  # An example is 'option --save'.

    def expectations(self) -> dict[str, dict[str, Any]]:
        entries = self.document.get('expectations') or []
        return {entry.get('expectation'): entry for entry in entries}

    def rows(self) -> dict[str, dict[str, Any]]:
        """Returns the first row of each name in the table of a try."""
        rows: dict[str, dict[str, Any]] = {}
        for row in self.document.get('rows') or []:
            rows.setdefault(row.get('fault'), row)
        return rows

    def count_passes(self) -> int:
        verdicts = [entry.get('verdict') for entry in self.expectations().values()]
        return [self.verdict, *verdicts].count(PASS)


def time_limit_s(old_s: float) -> float:
    return SLOWDOWN_FACTOR * old_s + SLOWDOWN_S


def lost_members(old: Any, candidates: list[Any], path: str) -> Iterator[str]:
    """Yields the paths of the members of `old` that none of the candidates has.

    The length and the order of an array are data. Each of its old items is therefore compared with
    all new items together, and an array that has become empty has lost nothing."""
    if isinstance(old, dict):
        objects = [one for one in candidates if isinstance(one, dict)]
        for name, value in old.items():
            values = [one[name] for one in objects if name in one]
            if not values:
                yield f'{path}.{name}'
            elif name != UNSTABLE_MEMBER:
                yield from lost_members(value, values, f'{path}.{name}')
    elif isinstance(old, list):
        arrays = [one for one in candidates if isinstance(one, list)]
        if not arrays:
            yield f'{path}[]'
        elif items := [item for array in arrays for item in array]:
            for item in old:
                yield from lost_members(item, items, f'{path}[]')


def compare_members(old: Result, new: Result) -> Iterator[str]:
    """Members such as `violation` depend on the verdict, so only equal verdicts are compared."""
    if old.verdict == new.verdict:
        document = dict(old.document)
        document.pop('warnings', None)  # It is present only if there are any.
        if 'expectations' in document:
            document['expectations'] = []
        yield from lost_members(document, [new.document], '')
    for name, before in old.expectations().items():
        after = new.expectations().get(name, {})
        if after.get('verdict') == before['verdict']:
            yield from lost_members(before, [after], '.expectations[]')


def measure_row_s(row: dict[str, Any]) -> float:
    """The row's own figures do not depend on which other rows are played, or on their order."""
    effect = row.get('effect') or {}
    return (effect.get('length_ns', 0) + effect.get('back_after_ns', 0)) / 1e9


def compare_rows(old: Result, new: Result) -> Iterator[tuple[str, str]]:
    """A try that has stopped before its table is reported by its verdict alone."""
    rows = new.rows()
    for name, before in old.rows().items():
        if before['result'] != PASS or not (rows or new.verdict == PASS):
            continue
        after = rows.get(name, {})
        old_s, new_s = measure_row_s(before), measure_row_s(after)
        if after.get('result') != PASS:
            yield f'row {name}', f"it was 'pass', and is '{after.get('result', 'missing')}'"
        elif new_s > time_limit_s(old_s):
            yield f'time of row {name}', f'it was {old_s:.0f} s, and is {new_s:.0f} s'


def find_differences(old: Result, new: Result, must_pass: bool = False) -> dict[str, str]:
    """Returns a description for the subject of each difference.

    A job that must pass is reported even if the release fails it too, because it would otherwise
    stop testing anything without notice."""
    found = {}
    if new.verdict != PASS and (old.verdict == PASS or must_pass):
        found['verdict'] = f"it was '{old.verdict}', and is '{new.verdict}'"
    for name, before in old.expectations().items():
        after = new.expectations().get(name, {})
        if before['verdict'] == PASS and after.get('verdict') != PASS:
            found[name] = f"it was 'pass', and is '{after.get('verdict', 'missing')}'"
    for path in compare_members(old, new):
        found[f'member {path}'] = 'it has disappeared'
    found.update(compare_rows(old, new))
    if old.verdict == new.verdict:
        found.update(dict.fromkeys(sorted(old.features - new.features), 'it has disappeared'))
    # A failure may end a job early, so its time says nothing about that of a pass.
    is_time_comparable = old.verdict in (PASS, new.verdict)
    if is_time_comparable and new.seconds > time_limit_s(old.seconds):
        found['time'] = f'it was {old.seconds:.0f} s, and is {new.seconds:.0f} s'
    return found
