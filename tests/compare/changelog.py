"""Reads which differences from the last release the changelog announces.

An entry under "Next release" is a paragraph that begins with a bold sentence. Each line directly
below it may accept one subject in some jobs, and is a comment that users do not see:

    <!-- accepts "minority stops *" in "simulated/017" "simulated/02*" -->

The subject and the jobs are as in the comparison's report, and a * stands for any text."""
import re
import shlex
from dataclasses import dataclass

PATH = 'chaos/doc/CHANGELOG.md'
SECTION = 'Next release'
FORM = '<!-- accepts "SUBJECT" in "JOB" "JOB"... -->'


def matches(pattern: str, text: str) -> bool:
    return re.fullmatch('.*'.join(map(re.escape, pattern.split('*'))), text) is not None


def list_names(text: str) -> set[str]:
    return set(re.findall(r'[\w-]+', text))


@dataclass
class Change:
    entry: str  # This is the paragraph that users read.
    subject: str
    jobs: list[str]

    def headline(self) -> str:
        return self.entry.split('**')[1]

    def tells_users_of(self, subject: str) -> bool:
        """The entry must name an option or a member, because users search for that name."""
        kind, _, name = subject.partition(' ')
        quoted = list_names(' '.join(re.findall('`([^`]+)`', self.entry)))
        return kind not in ('option', 'member') or bool(list_names(name) & quoted)

    def accepts(self, job: str, subject: str) -> bool:
        if not any(matches(pattern, job) for pattern in self.jobs):
            return False
        return matches(self.subject, subject) and self.tells_users_of(subject)


def parse_change(entry: str, comment: str) -> Change:
    found = re.fullmatch('<!-- accepts (.*) -->', comment)
    words = shlex.split(found[1]) if found else []
    if len(words) < 3 or words[1] != 'in':
        raise ValueError(f'write it on one line, as {FORM}')
    if not re.match(r'\*\*.+?\*\* \S', entry):
        raise ValueError("put it directly below an entry, which has a bold sentence and then the "
                         "user's step")
    return Change(entry, words[0], words[2:])


def parse_changes(text: str) -> list[Change]:
    """Raises a ValueError with the place of a malformed comment."""
    changes, section, entry = [], '', ''
    for number, line in enumerate(text.splitlines(), 1):
        if line.startswith('## '):
            section = line.removeprefix('## ')
        if section == SECTION and '<!--' in line:
            try:
                changes.append(parse_change(entry, line))
            except ValueError as error:
                raise ValueError(f'{PATH}:{number}: this comment is invalid: {error}') from error
        else:
            entry = f'{entry} {line}'.lstrip() if line else ''
    return changes
